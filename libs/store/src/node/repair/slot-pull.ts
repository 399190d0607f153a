/**
 * One step of a slot sync: reads a batch of slots from one source at a time, until enough sources have been durably merged. Nothing
 * is pushed, because a node without a vote in these slots cannot be a source.
 *
 * Every source is read in the same way. If the Merkle hashes of the slots match, a single message is enough. Otherwise the source
 * sends its leaf hashes, and the leaves that differ are streamed (slot-stream.ts). The first source therefore sends nearly all of
 * the data, and a step that was interrupted skips what has already arrived. A node that lacks most rows first copies them in key
 * order (sorted-copy.ts), and then starts over with the same source.
 *
 * A source without a compressor ignores `canStream` and lists its row digests. Its rows are pulled one by one.
 *
 * A row that cannot be processed (containment.ts) would keep its whole slot from voting. If the other sources are not enough, the step
 * therefore completes without that row, and marks only the row as damaged.
 */
import { assert, type NodeId, type RowKey } from '@app/contracts';
import type { RateLimit } from '@app/time';
import { countLacked, differingRanges, rangesOfSlots } from '../../core/merkle/leaf-ranges.js';
import { encodeSlots, slotMap } from '../../core/sync/unsynced-slots.js';
import type { Compressor } from '../../ports/compressor.js';
import { RowPulls } from './row-pulls.js';
import type { SlotSourcePorts } from './slot-source.js';
import { SlotStream, type SlotStreamPorts } from './slot-stream.js';
import type { SortedCopies, SortedCopy } from './sorted-copy.js';
import { SourceSession, type SourceSessionPorts, type SyncCounts } from './source-session.js';
import { rowId } from '../rows/row-records.js';
import { failureOf } from '../store-error.js';

export interface SlotPullPorts extends SourceSessionPorts, SlotStreamPorts, Pick<SlotSourcePorts, 'treeOver' | 'compressor'> {}

export interface SlotBatch {
  /** In ascending order. */
  readonly slots: readonly number[];
  /** In order of preference. */
  readonly sources: readonly NodeId[];
  /** Number of voting sources required. A sync from all sources is also sufficient, even if some or all of them have no vote. */
  readonly needed: number;
  /** True for a row that needs no sync. After an unclean stop, only the rows of periodic tables do. */
  readonly hasVote: (key: RowKey) => boolean;
  readonly copies: Pick<SortedCopies, 'next'>;
}

export class SlotPull {
  readonly #sources: NodeId[];
  #sourcesTaken = 0;
  #voters = 0;
  #hasMetDamage = false;
  /** The sessions that were complete apart from skipped rows. */
  readonly #partial: SourceSession[] = [];
  #session: SourceSession | null = null;
  /** Sources that were read completely but had themselves lost data in these slots. */
  readonly amnesicSources: NodeId[] = [];
  /** How many of them had lost their whole disks. @internal */
  emptiedSourceCount = 0;
  /** Whether each source supports streaming. A source is absent until one of its responses reveals this. */
  readonly canStream = new Map<NodeId, boolean>();

  constructor(
    private readonly ports: SlotPullPorts,
    private readonly batch: SlotBatch,
    private readonly pace: RateLimit,
    private readonly counts: SyncCounts,
    /** `damaged`: the step failed, possibly only because a source has a damaged row in these slots. */
    private readonly settle: (outcome: 'complete' | 'damaged' | 'failed') => void,
  ) {
    assert(batch.slots.length > 0 && batch.needed >= 1, 'a sync has a slot and needs a source');
    this.#sources = [...batch.sources];
  }

  start(): void {
    this.#nextSource();
  }

  /** Cancels the step without calling `settle`. Pending disk writes still complete. */
  stop(): void {
    this.#session?.stop();
  }

  #nextSource(): void {
    if (this.#hasEnough) return this.settle('complete');
    const source = this.#sources.shift();
    if (source === undefined && this.#partial.length > 0) return this.#countPartial();
    if (source === undefined) return this.settle(this.#hasMetDamage ? 'damaged' : 'failed');
    const session = new SourceSession(this.ports, source, this.pace, this.counts, (isComplete) => {
      this.#hasMetDamage ||= session.hasMetDamage;
      if (isComplete && session.skipped.length > 0) this.#partial.push(session);
      else if (isComplete) this.#sourceTaken(session);
      this.#nextSource();
    });
    this.#session = session;
    // A session can end inside an engine callback, where the tree must not be read.
    session.after(0, () => this.#compare(session, null));
  }

  get #hasEnough(): boolean {
    return this.#voters >= this.batch.needed || this.#sourcesTaken === this.batch.sources.length;
  }

  #countPartial(): void {
    const { rows } = this.ports;
    for (const session of this.#partial) this.#sourceTaken(session);
    const skipped = new Map(this.#partial.flatMap((session) => session.skipped).map((key) => [rowId(key), key]));
    const incomplete = [...skipped.values()].filter((key) => !this.batch.hasVote(key));
    let isComplete = false;
    if (this.#hasEnough) failureOf(() => (isComplete = incomplete.every((key) => rows.withholdVote(key))));
    this.settle(isComplete ? 'complete' : this.#hasMetDamage ? 'damaged' : 'failed');
  }

  #compare(session: SourceSession, after: RowKey | null): void {
    const { ports } = this;
    const { compressor } = ports;
    const { slots } = this.batch;
    const hash = after === null ? ports.treeOver(slotMap(slots))?.hash(0, 0) : undefined;
    session.askSlots(
      { kind: 'slots', slots: encodeSlots(slots), after, canStream: compressor !== undefined, ...(hash && { hash }) },
      (reply) => {
        if (reply?.kind === 'hashes' && compressor !== undefined) {
          this.canStream.set(session.source, true);
          session.received(reply.leaves?.length ?? 0);
          const { leaves, slotCount } = reply;
          const tree = ports.treeOver(slotMap(slots));
          const ranges = differingRanges(slots, leaves, tree);
          const copy = this.batch.copies.next(session.source, { slotCount, ...countLacked(leaves, tree) });
          if (copy !== null) return this.#copyFirst(session.source, copy, compressor);
          return new SlotStream(ports, compressor, session, ranges).start();
        }
        if (reply?.kind !== 'slots') return session.end(false);
        const pulls: RowPulls = new RowPulls(ports, session, reply.rows, () => {
          const last = pulls.listed.at(-1)?.key ?? null;
          if (reply.more && last !== null) this.#compare(session, last);
          else session.end(true);
        });
        if (pulls.listed.length > 0) this.canStream.set(session.source, false);
        pulls.start();
      },
    );
  }

  /** The copy replaces the current session, so that nothing it has seen or skipped counts. */
  #copyFirst(source: NodeId, copy: SortedCopy, compressor: Compressor): void {
    this.stop();
    const session = new SourceSession(this.ports, source, this.pace, this.counts, (isDone) => {
      copy.isDone = isDone;
      if (isDone) this.#sources.unshift(source);
      this.#nextSource();
    });
    this.#session = session;
    session.attempt(() => new SlotStream(this.ports, compressor, session, rangesOfSlots(copy.slots)).startSorted(copy));
  }

  #sourceTaken({ source, hasVoted, hasKept, isEmptied }: SourceSession): void {
    this.#sourcesTaken++;
    assert(this.#sourcesTaken + this.#sources.length <= this.batch.sources.length, 'each source counts once towards a sync (F9)');
    if (hasVoted) this.#voters++;
    if (!hasKept) this.amnesicSources.push(source);
    if (isEmptied) this.emptiedSourceCount++;
  }
}
