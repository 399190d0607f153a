/** One process's progress in one part of the ring. */
import { ignoreElements, type Observable, tap } from 'rxjs';
import { FOLLOWER_DRAIN_MS, FOLLOWER_REPEAT_MS } from '@app/contracts';
import type { FeedPage } from '@app/list-store';
import type { Clock } from '@app/time';
import type { Batch, BatchSource, SourcePart } from './deliveries.js';
import type { Lease } from './lease.js';

const RESYNC_EVERY_MS = 24 * 3_600_000;
/** The saved date is rounded down, so that the parts of a quiet list are rarely written. */
const DATE_STEP_MS = { coarse: 30_000, fine: 1_000 };

interface Mark {
  readonly position: unknown;
  /** The monotonic time at which the feed was last current, at or before this position. */
  readonly currentAtMs?: number | undefined;
}

/** The value of the item `part.N`. 0.4.0 ignores the date, the flag and the schema. */
interface Progress {
  readonly position?: unknown;
  readonly resyncedAtMs?: number | undefined;
  /** The agreed time before which every change has been delivered. The lag is computed from it (stored-lags.ts). */
  readonly currentAtMs?: number | undefined;
  /** False after a clean handover, when no call of any holder can still take effect. 0.4.0 omits it. */
  readonly mayHaveCalls?: boolean;
  /** The schema with which a value of this part could not be decoded. */
  readonly unreadableWith?: string | undefined;
}

export interface PartPorts {
  readonly lease: Pick<Lease, 'isValid' | 'saved' | 'savedAtMs' | 'save' | 'takeUnclean'>;
  readonly clock: Clock;
  readonly agreedMs: () => number | undefined;
  /** Whether a position is of use to another process. */
  readonly isResumable: boolean;
  readonly schema: string;
}

export class HeldPart implements SourcePart {
  /** How far the feed has been read. */
  read: Mark;
  /** The agreed time at which the last pass over all owners began, in ms since 1970. */
  resyncedAtMs: number | undefined;
  /** A part that the process gets back is a new HeldPart. */
  isGivenUp = false;
  calls = 0;
  readonly takenAtMs: number;
  /** A listing of the handler's owners from before this monotonic time may lack what another holder has delivered (F49). */
  knownSinceMs: number;
  /** Whether the stored progress says that the part may have calls. No call starts before that (F46). */
  isFlagged: boolean;
  #drainedByMs: number | null = null;
  /** After an unclean handover, the owners whose deliveries the former holder may overwrite. `owners` is null once they are queued. */
  readonly #repeat: (Batch & { readonly before: Mark; owners: Set<string> | null; readonly empty: string[] }) | null;
  /** Whether the former holder may have been delivering the handler's own owners. */
  #repeatsRecall = false;
  #unreadableWith: string | undefined;
  /** See `Progress.currentAtMs`. */
  #dateMs: number | undefined;
  /** The last resync of this process, until all its owners are delivered. */
  #resync: { readonly batches: Batch[]; hasUnreadable: boolean } | null = null;
  /** Follows `resyncedAtMs` once that resync has delivered all its owners, so that a successor would repeat it until then. */
  #savedResyncAtMs: number | undefined;
  /** In the order of their marks. */
  #batches: (Batch & { readonly before: Mark })[] = [];
  /** Precedes the failing owners that only the next resync will find. */
  #beforeDropped: Mark | null = null;
  readonly #changes = this.#source();
  readonly #dailyResyncs = this.#source();
  readonly #urgentResyncs = this.#source();
  readonly #recalls: BatchSource = { part: this, isExclusive: false };

  constructor(
    readonly part: number,
    private readonly ports: PartPorts,
  ) {
    const { lease, clock } = ports;
    const saved = lease.saved(`part.${part}`) as Progress | undefined;
    const { position, resyncedAtMs, currentAtMs, mayHaveCalls = saved !== undefined, unreadableWith } = saved ?? {};
    this.read = { position };
    // The handovers between processes of 0.4.0 may have left any owner stale.
    this.resyncedAtMs = saved !== undefined && saved.mayHaveCalls === undefined ? 0 : resyncedAtMs;
    this.#savedResyncAtMs = this.resyncedAtMs;
    this.takenAtMs = this.knownSinceMs = clock.monotonicMs();
    // Without a position, the first pass finds such values again.
    this.#unreadableWith = ports.isResumable ? unreadableWith : undefined;
    this.#dateMs = currentAtMs ?? lease.savedAtMs(`part.${part}`);
    this.isFlagged = mayHaveCalls;
    const isUnclean = lease.takeUnclean(part) || mayHaveCalls;
    this.#repeat = isUnclean ? { pending: 1, source: this.#source(), before: this.read, owners: new Set(), empty: [] } : null;
  }

  get isHeld(): boolean {
    return !this.isGivenUp && this.ports.lease.isValid;
  }

  get isOpen(): boolean {
    return this.isHeld && this.isFlagged && this.#drainedByMs === null;
  }

  get isDrained(): boolean {
    return this.#drainedByMs !== null && (this.calls === 0 || this.ports.clock.monotonicMs() >= this.#drainedByMs);
  }

  /** The latest mark before which every owner has been delivered (F44). */
  get delivered(): Mark {
    return this.#beforeDropped ?? this.#batches.find(({ pending }) => pending > 0)?.before ?? this.read;
  }

  /** Whether every owner that the feed has reported is delivered, and none awaits its repeat. */
  get isCaughtUp(): boolean {
    return this.#safe === this.read;
  }

  get needsResync(): boolean {
    const nowMs = this.ports.agreedMs();
    const ageMs = nowMs === undefined ? 0 : Math.abs(nowMs - (this.resyncedAtMs ?? nowMs));
    // Until the repeat, a former holder may still overwrite what a resync delivers.
    const isDue = ageMs >= RESYNC_EVERY_MS && !this.#repeat?.owners;
    const hasNewSchema = (this.#unreadableWith ?? this.ports.schema) !== this.ports.schema && this.#resync === null;
    return this.isOpen && (this.#beforeDropped !== null || isDue || hasNewSchema);
  }

  /** Starts no further call, so that the part can be handed over. */
  drain(): void {
    this.#drainedByMs ??= this.ports.clock.monotonicMs() + FOLLOWER_DRAIN_MS;
  }

  noteUnreadable(): void {
    // Another schema stays until its resync is complete, so that a successor would repeat it.
    this.#unreadableWith ??= this.ports.schema;
    if (this.#resync !== null) this.#resync.hasUnreadable = true;
  }

  save(): Observable<never> {
    const { lease, agreedMs, isResumable, schema } = this.ports;
    this.resyncedAtMs ??= agreedMs();
    this.#advanceDate();
    if (this.#resync?.batches.every(({ pending }) => pending === 0) && this.#beforeDropped === null) {
      this.#unreadableWith = this.#resync.hasUnreadable ? schema : undefined;
      this.#resync = null;
    }
    if (this.#resync === null) this.#savedResyncAtMs = this.resyncedAtMs;
    const isClean = this.#drainedByMs !== null && this.calls === 0 && !this.#repeat?.pending;
    const progress: Progress = {
      ...(isResumable && { position: this.#safe.position, resyncedAtMs: this.#savedResyncAtMs }),
      currentAtMs: this.#dateMs,
      unreadableWith: this.#unreadableWith,
      mayHaveCalls: !isClean,
    };
    return lease.save(`part.${this.part}`, progress).pipe(
      tap(() => (this.isFlagged = true)),
      ignoreElements(),
    );
  }

  /** Returns the batch to which the caller must add the page's owners at once. */
  advance({ position, currentAtMs = this.read.currentAtMs, changed, scanned, empty, startsOver }: FeedPage<unknown>): Batch {
    const batch = { pending: 0, source: this.#changes, before: this.read };
    this.#batches = [...this.#batches.filter(({ pending }) => pending > 0), batch];
    this.read = { position, currentAtMs };
    for (const owner of [...changed, ...scanned]) this.#repeat?.owners?.add(owner);
    if (this.#repeat?.owners) this.#repeat.empty.push(...empty);
    if (startsOver) this.knownSinceMs = this.ports.clock.monotonicMs();
    return batch;
  }

  /**
   * Once it is time, passes on the owners that the feed has reported since an unclean handover, and those that it has skipped.
   * @param recall runs then too, if a recall has begun since the handover
   */
  repeatIfDue(add: (owners: Pick<FeedPage<unknown>, 'scanned' | 'empty'>, batch: Batch) => void, recall: () => void): void {
    const repeat = this.#repeat;
    if (!repeat?.owners || this.ports.clock.monotonicMs() < this.takenAtMs + FOLLOWER_REPEAT_MS) return;
    this.knownSinceMs = this.ports.clock.monotonicMs();
    add({ scanned: [...repeat.owners], empty: repeat.empty.splice(0) }, repeat);
    if (this.#repeatsRecall) recall();
    repeat.owners = null;
    repeat.pending--;
  }

  /** In the returned batch, the listing of the owners counts as pending. */
  beginRecall(): Batch {
    const repeat = this.#repeat?.owners ? this.#repeat : null;
    const batch = { pending: 1, source: this.#recalls, before: repeat?.before ?? this.read };
    this.#batches = repeat === null ? [...this.#batches, batch] : [batch, ...this.#batches];
    this.#repeatsRecall = repeat !== null;
    return batch;
  }

  /** Like `beginRecall`, but only a resync for dropped owners holds back progress, and so causes lag. */
  beginResync(): Batch {
    const before = this.#beforeDropped;
    const urgent = before && { pending: 1, source: this.#urgentResyncs, before };
    const batch = urgent ?? { pending: 1, source: this.#dailyResyncs };
    if (urgent !== null) this.#batches.unshift(urgent);
    this.#beforeDropped = null;
    this.#resync = { batches: [batch], hasUnreadable: false };
    return batch;
  }

  /** Returns the batch for the last owners of a resync, which the feed has not reported, and which another part may hold. */
  beginRest(): Batch {
    const batch = { pending: 0, source: { part: this, isExclusive: false } };
    this.#resync!.batches.push(batch);
    return batch;
  }

  /** Until this process has caught up, the part keeps its earlier date, or that of its first holder's start. */
  #advanceDate(): void {
    const [nowMs, { currentAtMs }] = [this.ports.agreedMs(), this.delivered];
    this.#dateMs ??= nowMs;
    if (nowMs === undefined || currentAtMs === undefined) return;
    // The store nodes learn a more recent lag from the polls of a running follower.
    const stepMs = this.ports.isResumable && this.#drainedByMs === null ? DATE_STEP_MS.coarse : DATE_STEP_MS.fine;
    this.#dateMs = stepMs * Math.floor((nowMs - (this.ports.clock.monotonicMs() - currentAtMs)) / stepMs);
  }

  /** The latest mark before which no owner needs another delivery. */
  get #safe(): Mark {
    return this.#repeat?.pending ? this.#repeat.before : this.delivered;
  }

  #source(): BatchSource {
    return { part: this, isExclusive: true, findAgain: () => (this.#beforeDropped = this.#safe) };
  }
}
