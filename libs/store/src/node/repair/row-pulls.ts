/**
 * Pulls rows from a sync source one by one, with the request that read repair uses. This is much slower than a stream, and is
 * used only for rows that a stream cannot carry, and if a node has no compressor. A large row arrives in parts, and
 * its context comes last, from one snapshot (row model, C7).
 */
import { assert, type RowKey } from '@app/contracts';
import { knob } from '../../core/knob.js';
import { decodeLeafRows, type LeafRow } from '../../core/merkle/leaf-rows.js';
import { coversKnowledge } from '../../core/row/causal-map.js';
import { decodeDifference, decodeKnowledge, encodeKnowledge } from '../../core/row/row-difference.js';
import { sameBytes } from '../../core/row/row-header.js';
import type { RowStore } from '../rows/row-store.js';
import type { SourceSession } from './source-session.js';
import { isContained } from '../containment.js';

export interface RowPullsPorts {
  readonly rows: RowStore;
  /** Whether this node has the table. A peer that runs another release may have more tables. */
  readonly hasTable: (table: string) => boolean;
}

/** Rows are pulled concurrently so that they can share a disk sync. */
const PULLS_AT_ONCE = 32;

export class RowPulls {
  readonly listed: readonly LeafRow[];
  readonly #waiting: RowKey[] = [];
  /** Damaged or quarantined at the source. Only a pull tells which. */
  readonly #unusable = new Set<RowKey>();
  #pulling = 0;
  #hasFailed = false;

  /**
   * @param listing the source's rows and digests (leaf-rows.ts)
   * @param done called once all rows that differ are durable. If a row fails, the session fails instead, after the other rows.
   * @throws STORE_RECORD_CORRUPT
   */
  constructor(
    private readonly ports: RowPullsPorts,
    private readonly session: SourceSession,
    listing: Uint8Array,
    private readonly done: () => void,
  ) {
    this.listed = decodeLeafRows(listing);
    session.received(listing.length);
    session.counts.rowsCompared += this.listed.length;
  }

  start(): void {
    const { rows, hasTable } = this.ports;
    for (const { key, digest } of this.listed) {
      // If this node lacks a table, that table cannot be active yet, so the slot is complete without it.
      if (!hasTable(key.table)) continue;
      if (digest === null) this.#unusable.add(key);
      if (digest === null || rows.header(key).isDamaged || !sameBytes(digest, rows.digest(key))) this.#waiting.push(key);
    }
    this.#pullSome();
  }

  #pullSome(): void {
    while (this.#waiting.length > 0 && this.#pulling < knob(PULLS_AT_ONCE)) {
      const { delayMs } = this.session;
      if (delayMs > 0) return this.session.after(delayMs, () => this.#pullSome());
      this.#pulling++;
      this.#pull(this.#waiting.shift()!);
    }
    if (this.#pulling > 0) return;
    if (this.#hasFailed) this.session.end(false);
    else this.done();
  }

  #pull(key: RowKey): void {
    const { session } = this;
    const { rows } = this.ports;
    session.askRow(key, { kind: 'pull', knowledge: encodeKnowledge(rows.header(key)) }, (reply, rejection) => {
      if (reply?.kind !== 'pulled') return this.#failed(key, rejection);
      if (this.#unusable.has(key)) {
        // The source does not count until it has rebuilt the row.
        session.hasMetDamage = true;
        return this.#pulled(false);
      }
      session.received(reply.difference?.length ?? 0);
      if (reply.difference === null)
        return this.#pulled(reply.vote || coversKnowledge(rows.header(key), decodeKnowledge(reply.knowledge)));
      const difference = decodeDifference(reply.difference);
      const applied = (error?: Error): void => {
        if (error !== undefined) return this.#failed(key, error);
        if (difference.kind === 'deltas' && difference.isPartial) this.#waiting.unshift(key);
        else session.counts.rowsPulled++;
        this.#pulled(true);
      };
      rows.applyDifference(key, difference, (error) => session.attempt(() => applied(error)));
    });
  }

  #failed(key: RowKey, error: unknown): void {
    if (isContained(error)) this.session.skipped.push(key);
    this.#pulled(isContained(error));
  }

  #pulled(isTaken: boolean): void {
    assert(this.#pulling > 0, 'each pull of a row ends once');
    if (!isTaken) this.#hasFailed = true;
    this.#pulling--;
    // Continue in a new event loop iteration to avoid recursion, because the next pull may also end synchronously.
    if (this.#pulling === 0 || this.#waiting.length > 0) this.session.after(0, () => this.#pullSome());
  }
}
