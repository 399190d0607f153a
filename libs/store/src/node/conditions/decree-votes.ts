/**
 * This node's part as an acceptor: its votes in the decrees that its rows do not have yet (README.md). A vote is durable before it is
 * reported. It is deleted once the row has its decree, because the row then rejects every further ballot (F52).
 *
 * A vote whose decree does not arrive is overdue, and this node then finishes the decree itself (F54). Every vote is therefore
 * short-lived, and all of them fit in memory.
 */
import { type RowKey, WRITE_BUDGET } from '@app/contracts';
import { afterReading, backoffMs, type Cancel, type Clock, InFlightMap } from '@app/time';
import { type Dot, dotText } from '../../core/causality/dot.js';
import { sipHash128 } from '../../core/codec/sip-hash.js';
import { decodeDecreeVote, encodeDecreeVote, mergeVotes, type DecreeVote } from '../../core/conditions/decree-vote.js';
import { accept, NO_VOTE, promise, type Vote, type VoteAnswer } from '../../core/membership/epoch-vote.js';
import { hasSeen } from '../../core/row/causal-map.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { DecreeRequestBody } from '../../ports/transport.js';
import { decoded } from '../input/fields.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { Settle } from '../rows/row-drafts.js';
import { rowId } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import { failureOf } from '../store-error.js';

export interface DecreeVotesPorts {
  readonly engine: Pick<StorageEngine, 'scan' | 'write'>;
  readonly rows: Pick<RowStore, 'header'>;
  readonly view: Pick<ClusterView, 'placementOf'>;
  readonly clock: Clock;
  readonly digestKey: Uint8Array;
  /** False if this node may have lost writes to the row, or cannot write. */
  readonly mayVote: (key: RowKey) => boolean;
  readonly onOverdue: (key: RowKey, decree: Dot) => void;
}

interface HeldVote extends DecreeVote {
  readonly record: Mutation & { readonly value: Uint8Array };
  dueMs: number;
  overdueCount: number;
}

const RECORDS = { start: nodeKey('n\0decree\0'), end: nodeKey('n\0decree\x01') };
const FINISH_AFTER_MS = WRITE_BUDGET.relayAfterMs;
/** While no quorum is reachable, each attempt to finish a decree costs a disk sync. */
const FINISH_AGAIN_MAX_MS = 4_000;
/** Votes that are due within this time are handled together, so that their deletions share a disk sync. */
const TOGETHER_MS = 25;
/** A sync sends the votes of its slots in one message. */
const HELD_MAX_BYTES = 1024 * 1024;

export const decreeId = (key: RowKey, decree: Dot): string => `${rowId(key)}\0${dotText(decree)}`;

export class DecreeVotes {
  readonly #held = new InFlightMap<string, HeldVote>();
  #heldBytes = 0;
  #timer: { readonly dueMs: number; readonly cancel: Cancel } | null = null;
  #isStopped = false;

  /** @throws TriptychError STORE_RECORD_CORRUPT, although recovery has verified these records (START_RECORDS) */
  constructor(private readonly ports: DecreeVotesPorts) {
    const stored: Uint8Array[] = [];
    ports.engine.scan(RECORDS, (_, value) => void stored.push(Uint8Array.from(value ?? [])));
    for (const bytes of stored) this.#hold(decodeDecreeVote(bytes));
  }

  /** Whether this node must begin no further decree. It still votes, or two full nodes could not finish each other's decrees. */
  get isFull(): boolean {
    if (this.#heldBytes >= HELD_MAX_BYTES) this.#delete([...this.#held.values()].filter((held) => this.#isObsolete(held)));
    return this.#heldBytes >= HELD_MAX_BYTES;
  }

  voteIn(key: RowKey, decree: Dot): Vote {
    return this.#held.get(decreeId(key, decree))?.vote ?? NO_VOTE;
  }

  /** Handles either phase of Paxos. The answer `elsewhere` means that the decree is over. */
  cast(key: RowKey, { decree, ballot, value }: DecreeRequestBody, answer: (answer: VoteAnswer) => void): void {
    const { rows, view, mayVote, engine } = this.ports;
    if (view.placementOf(key) === null) return answer({ kind: 'abstains' });
    const row = rows.header(key);
    // A damaged row may have lost a decree whose vote is deleted.
    if (row.isDamaged || !mayVote(key)) return answer({ kind: 'abstains' });
    if (hasSeen(row, decree)) return answer({ kind: 'elsewhere' });
    const before = this.voteIn(key, decree);
    const vote = value === undefined ? promise(before, ballot) : accept(before, ballot, Uint8Array.from(value));
    if (vote === null) return answer({ kind: 'refused', promised: before.promised });
    engine.write([this.#hold({ key, decree, vote })], (error) =>
      answer(error === undefined ? { kind: 'granted', vote: value === undefined ? vote : NO_VOTE } : { kind: 'abstains' }),
    );
  }

  /** Returns the field of a reply to a peer that syncs the selected rows. The peer must read these rows no earlier (F53). */
  forSync(isSelected: (key: RowKey) => boolean): { readonly decreeVotes: readonly Uint8Array[] } | undefined {
    if (this.#held.size === 0) return undefined;
    const decreeVotes = [...this.#held.values()].filter(({ key }) => isSelected(key)).map(({ record }) => record.value);
    return decreeVotes.length === 0 ? undefined : { decreeVotes };
  }

  /** Merges the votes of a sync's source. Calls `settle` once they are durable, or at once if there are none. */
  readonly take = (decreeVotes: readonly Uint8Array[] | undefined, settle: Settle): void => {
    if (decreeVotes === undefined) return settle();
    const failure = failureOf(() => {
      const theirs = decreeVotes.map((bytes) => decoded('a vote', bytes, decodeDecreeVote));
      const merged = theirs.map((one) => this.#hold({ ...one, vote: mergeVotes(this.voteIn(one.key, one.decree), one.vote) }));
      this.ports.engine.write(merged, settle);
    });
    if (failure !== undefined) settle(failure);
  };

  rewriteRecords(): void {
    const records = [...this.#held.values()].map(({ record }) => record);
    if (records.length > 0) this.ports.engine.write(records, () => {});
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Returns the record to write. */
  #hold({ key: { table, row }, decree, vote }: DecreeVote): Mutation {
    const { clock, digestKey } = this.ports;
    const key = { table, row };
    const id = decreeId(key, decree);
    // The names of a row can fill a whole key.
    const recordKey = Buffer.concat([RECORDS.start, sipHash128(digestKey, Buffer.from(id))]);
    const record = { key: recordKey, value: Uint8Array.from(encodeDecreeVote({ key, decree, vote })) };
    const before = this.#held.get(id);
    const held = { key, decree, vote, record, dueMs: 0, overdueCount: before?.overdueCount ?? 0 };
    this.#heldBytes += record.value.length - (before?.record.value.length ?? 0);
    this.#held.set(id, held);
    this.#postpone(held, clock.monotonicMs());
    return record;
  }

  #postpone(held: HeldVote, nowMs: number): void {
    held.dueMs = nowMs + backoffMs(Math.max(1, held.overdueCount), FINISH_AFTER_MS, FINISH_AGAIN_MAX_MS, 1);
    this.#wakeAt(held.dueMs, nowMs);
  }

  #wakeAt(dueMs: number, nowMs: number): void {
    if (this.#isStopped || dueMs >= (this.#timer?.dueMs ?? Infinity)) return;
    this.#timer?.cancel();
    this.#timer = { dueMs, cancel: afterReading(this.ports.clock, nowMs, dueMs - nowMs, () => this.#handleDue()) };
  }

  #handleDue(): void {
    const nowMs = this.ports.clock.monotonicMs();
    this.#timer = null;
    this.#delete([...this.#held.values()].filter((held) => this.#isObsolete(held)));
    for (const held of [...this.#held.values()]) {
      if (held.dueMs > nowMs + TOGETHER_MS) this.#wakeAt(held.dueMs, nowMs);
      else {
        held.overdueCount++;
        this.#postpone(held, nowMs);
        this.ports.onOverdue(held.key, held.decree);
      }
    }
  }

  /** A row leaves this node only after its new replicas have synced it, together with its votes. */
  #isObsolete({ key, decree }: DecreeVote): boolean {
    let isObsolete = this.ports.view.placementOf(key) === null;
    if (!isObsolete) failureOf(() => (isObsolete = hasSeen(this.ports.rows.header(key), decree)));
    return isObsolete;
  }

  #delete(obsolete: readonly HeldVote[]): void {
    for (const { key, decree, record } of obsolete) {
      this.#held.delete(decreeId(key, decree));
      this.#heldBytes -= record.value.length;
    }
    const deletions = obsolete.map(({ record }) => ({ key: record.key, value: null }));
    if (deletions.length > 0) this.ports.engine.write(deletions, () => {});
  }
}
