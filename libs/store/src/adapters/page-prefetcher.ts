/**
 * Queues the prefetches of a memory-mapped table, and detects when they are needed. Prefetching costs each request a trip to another
 * thread, so a few page faults on a fast disk must not turn it on. What counts is the time for which faults block the event loop.
 *
 * While prefetching is on, that time is estimated from the number of faults, which the kernel counts for all threads of the process.
 */
import { type Cancel, InFlightList } from '@app/time';
import type { Prefetcher } from '../ports/prefetcher.js';

const SAMPLE_EVERY_MS = 1_000;
/** Prefetching is needed if page faults would block the event loop for this fraction of the time. */
const BLOCKED_SHARE_MIN = 0.02;
/** A faster read has not waited for a disk. */
const BLOCKED_MIN_MS = 0.1;
/** With fewer faults, slow reads have another cause, such as a busy CPU. */
const FAULTS_PER_SECOND_MIN = 5;
const NEEDED_FOR_MS = 10_000;
/** The pool has four threads, and the commit log must find a free one. */
const THREADS_MAX = 2;
/** A thread gets new work only once per event loop iteration, so waiting requests go together. */
const REQUESTS_AT_ONCE = 32;

export interface PagePrefetcherPorts {
  /** Touches the pages of the keys on the thread pool. */
  readonly touch: (keys: Uint8Array[], done: () => void) => void;
  readonly majorFaults: () => number;
  readonly monotonicMs: () => number;
}

interface Request {
  readonly keys: Uint8Array[];
  loaded: (() => void) | null;
}

export class PagePrefetcher implements Prefetcher {
  readonly #waiting = new InFlightList<Request>();
  #runningCount = 0;
  #sample: { readonly atMs: number; readonly faults: number };
  #neededUntilMs = -Infinity;
  /** Excludes the sample's longest read, which may have included a garbage collection. */
  #blockedMs = 0;
  #longestMs = 0;
  #msPerFault = 0;

  constructor(private readonly ports: PagePrefetcherPorts) {
    this.#sample = { atMs: ports.monotonicMs(), faults: ports.majorFaults() };
  }

  /** Reports the duration of a lookup, or of the start of a scan, on the event loop. */
  readTook(durationMs: number): void {
    if (durationMs < BLOCKED_MIN_MS) return;
    this.#blockedMs += Math.min(durationMs, this.#longestMs);
    this.#longestMs = Math.max(durationMs, this.#longestMs);
  }

  isNeeded(): boolean {
    const nowMs = this.ports.monotonicMs();
    if (nowMs - this.#sample.atMs >= SAMPLE_EVERY_MS) this.#takeSample(nowMs);
    return nowMs < this.#neededUntilMs;
  }

  #takeSample(nowMs: number): void {
    const last = this.#sample;
    this.#sample = { atMs: nowMs, faults: this.ports.majorFaults() };
    const [elapsedMs, faults] = [nowMs - last.atMs, this.#sample.faults - last.faults];
    if ((1_000 * faults) / elapsedMs >= FAULTS_PER_SECOND_MIN) {
      if (last.atMs >= this.#neededUntilMs) this.#msPerFault = this.#blockedMs / faults;
      if (faults * this.#msPerFault >= BLOCKED_SHARE_MIN * elapsedMs) this.#neededUntilMs = nowMs + NEEDED_FOR_MS;
    }
    this.#blockedMs = this.#longestMs = 0;
  }

  prefetch(keys: Uint8Array[], loaded: () => void): Cancel {
    const request: Request = { keys, loaded };
    const entry = this.#waiting.add(request);
    this.#next();
    return () => {
      this.#waiting.remove(entry);
      request.loaded = null;
    };
  }

  #next(): void {
    if (this.#runningCount === THREADS_MAX || this.#waiting.oldest === undefined) return;
    const batch: Request[] = [];
    while (batch.length < REQUESTS_AT_ONCE && this.#waiting.oldest !== undefined) batch.push(this.#waiting.shift()!);
    this.#runningCount++;
    const keys = batch.flatMap((request) => request.keys);
    this.ports.touch(keys, () => {
      this.#runningCount--;
      this.#next();
      for (const request of batch) request.loaded?.();
    });
  }
}
