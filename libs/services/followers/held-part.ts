/** One process's progress in one part of the ring. */
import type { FeedPage } from '@app/list-store';
import type { Clock } from '@app/time';
import type { Batch, BatchSource } from './deliveries.js';
import type { Lease } from './lease.js';

const RESYNC_EVERY_MS = 24 * 3_600_000;

interface Mark {
  readonly position: unknown;
  /** The monotonic time at which the feed was last current, at or before this position. */
  readonly currentAtMs?: number | undefined;
}

interface Progress {
  readonly position?: unknown;
  readonly resyncedAtMs?: number;
}

export class HeldPart {
  /** How far the feed has been read. */
  read: Mark;
  /** When the last pass over all owners began, in ms since 1970. */
  resyncedAtMs: number;
  /** A part that the process gets back is a new HeldPart. */
  isGivenUp = false;
  readonly takenAtMs: number;
  /** In the order of their marks. */
  #batches: (Batch & { readonly before: Mark })[] = [];
  /** Precedes the failing owners that only the next resync will find. */
  #beforeDropped: Mark | null = null;
  readonly #changes = this.#source();
  readonly #dailyResyncs = this.#source();
  readonly #urgentResyncs = this.#source();
  readonly #recalls: BatchSource = { isHeld: () => this.isHeld, isExclusive: false };

  constructor(
    readonly part: number,
    private readonly lease: Pick<Lease, 'isValid' | 'saved' | 'save'>,
    private readonly clock: Clock,
  ) {
    const { position, resyncedAtMs = clock.wallMs() } = (lease.saved(`part.${part}`) ?? {}) as Progress;
    this.read = { position };
    this.resyncedAtMs = resyncedAtMs;
    this.takenAtMs = clock.monotonicMs();
  }

  get isHeld(): boolean {
    return !this.isGivenUp && this.lease.isValid;
  }

  /** The latest mark before which every owner has been delivered (F44). */
  get delivered(): Mark {
    return this.#beforeDropped ?? this.#batches.find(({ pending }) => pending > 0)?.before ?? this.read;
  }

  get needsResync(): boolean {
    return this.isHeld && (this.#beforeDropped !== null || Math.abs(this.clock.wallMs() - this.resyncedAtMs) >= RESYNC_EVERY_MS);
  }

  save(): ReturnType<Lease['save']> {
    const progress: Progress = { position: this.delivered.position, resyncedAtMs: this.resyncedAtMs };
    return this.lease.save(`part.${this.part}`, progress);
  }

  /** Returns the batch to which the caller must add the page's owners at once. */
  advance({ position, currentAtMs = this.read.currentAtMs }: FeedPage<unknown>): Batch {
    const batch = { pending: 0, source: this.#changes, before: this.read };
    this.#batches = [...this.#batches.filter(({ pending }) => pending > 0), batch];
    this.read = { position, currentAtMs };
    return batch;
  }

  /** In the returned batch, the listing of the owners counts as pending. */
  beginRecall(): Batch {
    const batch = { pending: 1, source: this.#recalls, before: this.read };
    this.#batches.push(batch);
    return batch;
  }

  /** Like `beginRecall`, but a daily resync holds back no progress, and so causes no lag. */
  beginResync(): Batch {
    if (this.#beforeDropped === null) return { pending: 1, source: this.#dailyResyncs };
    const batch = { pending: 1, source: this.#urgentResyncs, before: this.#beforeDropped };
    this.#batches.unshift(batch);
    this.#beforeDropped = null;
    return batch;
  }

  #source(): BatchSource {
    return { isHeld: () => this.isHeld, isExclusive: true, findAgain: () => (this.#beforeDropped = this.delivered) };
  }
}
