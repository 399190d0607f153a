/** One process's progress in one part of the ring. */
import type { FeedPage } from '@app/list-store';
import type { Batch } from './deliveries.js';
import type { Lease } from './lease.js';

interface Mark {
  readonly position: unknown;
  /** The monotonic time at which the feed was last current, at or before this position. */
  readonly currentAtMs?: number | undefined;
}

export class HeldPart {
  /** How far the feed has been read. */
  read: Mark;
  /** A part that the process gets back is a new HeldPart. */
  isGivenUp = false;
  #batches: (Batch & { readonly before: Mark })[] = [];

  constructor(
    readonly part: number,
    private readonly lease: Pick<Lease, 'isValid'>,
    position: unknown,
    readonly takenAtMs: number,
  ) {
    this.read = { position };
  }

  get isHeld(): boolean {
    return !this.isGivenUp && this.lease.isValid;
  }

  get isExclusive(): boolean {
    return this.isHeld;
  }

  /** The latest mark before which every owner has been delivered (F44). */
  get delivered(): Mark {
    return this.#batches.find(({ pending }) => pending > 0)?.before ?? this.read;
  }

  get backlog(): number {
    return this.#batches.reduce((sum, { pending }) => sum + pending, 0);
  }

  /** Returns the batch to which the caller must add the page's owners at once. */
  advance({ position, currentAtMs = this.read.currentAtMs }: FeedPage<unknown>): Batch {
    const batch = { pending: 0, source: this, before: this.read };
    this.#batches = [...this.#batches.filter(({ pending }) => pending > 0), batch];
    this.read = { position, currentAtMs };
    return batch;
  }
}
