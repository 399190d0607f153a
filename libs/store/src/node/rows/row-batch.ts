/**
 * Builds the single batch that a row change writes. A small row is one record (inline-items.ts). For a larger row, the batch
 * holds the changed items, their order index entries and the header. These must be written atomically, because a header without
 * its cell would be data loss that no checksum detects (C8).
 *
 * Once a row has been split into several records, it stays split even if it shrinks. Otherwise a row near the size limit would be
 * rewritten in full every time it crossed the limit.
 */
import { assert, type RowKey } from '@app/contracts';
import { sameValue, showItem, type RowKnowledge, type ShownItem, type SiblingRule } from '../../core/row/causal-map.js';
import type { LiveDelta } from '../../core/row/delta.js';
import type { InlineItems } from '../../core/row/inline-items.js';
import { encodeItem, encodeOrderEntry } from '../../core/row/item-record.js';
import { encodeHeader, xorInto, type RowHasher, type RowHeader } from '../../core/row/row-header.js';
import { MAX_KEY_BYTES, type Mutation } from '../../ports/storage-engine.js';
import type { RecordGrowth } from './record-growth.js';
import { keysOf } from './row-records.js';

export interface RowBatchPorts {
  readonly hasher: RowHasher;
  readonly siblingRuleOf: (table: string) => SiblingRule;
  readonly inlineRowBytes: number;
}

interface ItemRecords {
  /** The versions in the item's own record, if it has one. */
  readonly held: readonly LiveDelta[];
  readonly versions: readonly LiveDelta[];
  readonly before: ShownItem | null;
  readonly shown: ShownItem | null;
}

export class RowBatch {
  readonly gains = new Map<string, number>();
  readonly growth: RecordGrowth[] = [];
  /** New versions of the changed items, or of all items if this batch splits the row. */
  readonly items = new Map<string, readonly LiveDelta[]>();
  readonly #records = new Map<string, ItemRecords>();
  readonly #versionsHash: Uint8Array;
  readonly #siblings: SiblingRule;
  /** Null once the row has been split into one record per item. */
  inline: InlineItems | null;
  #itemCount: number;

  /**
   * @param before the row's current state; use EMPTY_HEADER to write the row from scratch
   * @param mutations the initial mutations, to which the batch appends its own
   */
  constructor(
    private readonly key: RowKey,
    private readonly ports: RowBatchPorts,
    before: { readonly header: RowHeader; readonly inline: InlineItems | null },
    readonly mutations: Mutation[],
  ) {
    this.#versionsHash = new Uint8Array(before.header.versionsHash);
    this.#itemCount = before.header.itemCount;
    this.inline = before.inline;
    this.#siblings = ports.siblingRuleOf(key.table);
  }

  changeItem(item: string, held: readonly LiveDelta[], versions: readonly LiveDelta[]): void {
    assert(!this.#records.has(item), 'a batch changes each item once, or its hash and count would be wrong (C9)');
    for (const version of held) if (!versions.includes(version)) this.#toggleHash(version);
    for (const version of versions) if (!held.includes(version)) this.#toggleHash(version);
    const before = showItem(held, this.#siblings);
    const shown = showItem(versions, this.#siblings);
    this.items.set(item, versions);
    this.#records.set(item, { held, versions, before, shown });
    const gain = Number(shown !== null) - Number(before !== null);
    if (gain === 0) return;
    this.gains.set(item, gain);
    this.#itemCount += gain;
  }

  finish({ context, voided }: RowKnowledge, isDamaged: boolean): RowHeader {
    const header: RowHeader = {
      context,
      voided,
      versionsHash: this.#versionsHash,
      itemCount: this.#itemCount,
      isDamaged,
      isInline: false,
    };
    const key = keysOf(this.key).header();
    if (this.inline !== null) {
      const { inlineRowBytes } = this.ports;
      const inline = this.inline.with(this.items, inlineRowBytes);
      const whole = { ...header, isInline: true };
      const value = inline === null ? null : encodeHeader(whole, inline.bytes);
      if (value !== null && value.length <= inlineRowBytes) {
        this.growth.push({ key, bytes: inline!.byteCount - this.inline.byteCount });
        this.inline = inline;
        this.mutations.push({ key, value });
        return whole;
      }
      this.growth.push({ key, bytes: -this.inline.byteCount });
      this.#splitIntoRecords(this.inline);
    }
    for (const [item, records] of this.#records) this.#writeItem(item, records);
    this.mutations.push({ key, value: encodeHeader(header) });
    return header;
  }

  #splitIntoRecords(inline: InlineItems): void {
    this.inline = null;
    for (const [item, versions] of inline.all()) if (!this.items.has(item)) this.items.set(item, versions);
    for (const [item, versions] of this.items)
      this.#records.set(item, { held: [], versions, before: null, shown: showItem(versions, this.#siblings) });
  }

  #writeItem(item: string, { held, versions, before, shown }: ItemRecords): void {
    const { mutations } = this;
    const keys = keysOf(this.key);
    const key = keys.item(item);
    const value = versions.length === 0 ? null : encodeItem(versions);
    // A removal may name an item that is too long to have a record.
    if (value !== null || key.length <= MAX_KEY_BYTES) mutations.push({ key, value });
    const heldBytes = held.length === 0 ? 0 : item.length + encodeItem(held).length;
    this.growth.push({ key, bytes: (value === null ? 0 : item.length + value.length) - heldBytes });
    if (before !== null && before.position !== shown?.position)
      mutations.push({ key: keys.order(before.position, item), value: null });
    if (shown !== null && (shown.position !== before?.position || !sameValue(shown, before))) {
      mutations.push({ key: keys.order(shown.position, item), value: encodeOrderEntry(shown) });
    }
  }

  #toggleHash(version: LiveDelta): void {
    xorInto(this.#versionsHash, this.ports.hasher.hashVersion(this.key.table, this.key.row, version));
  }
}
