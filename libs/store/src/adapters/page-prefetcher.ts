/**
 * Queues the prefetches of a memory-mapped table, and detects when they are needed. The kernel counts major page faults for all
 * threads of the process, so those of the prefetches themselves keep them turned on.
 */
import type { Cancel } from '@app/time';
import type { Prefetcher } from '../ports/prefetcher.js';

const SAMPLE_EVERY_MS = 1_000;
const FAULTS_PER_SECOND_MIN = 5;
const NEEDED_FOR_MS = 10_000;
/** The pool has four threads, and the commit log must find a free one. */
const THREADS_MAX = 2;
/** A thread gets new work only once per event loop turn, so waiting requests go together. */
const REQUESTS_AT_ONCE = 32;

export interface PagePrefetcherPorts {
  /** Touches the pages of the keys on the thread pool. */
  readonly touch: (keys: Uint8Array[], done: () => void) => void;
  readonly majorFaults: () => number;
  readonly monotonicMs: () => number;
}

interface Request {
  readonly keys: Uint8Array[];
  loaded: () => void;
}

export class PagePrefetcher implements Prefetcher {
  readonly #waiting = new Set<Request>();
  #runningCount = 0;
  #sample: { readonly atMs: number; readonly faults: number };
  #neededUntilMs = -Infinity;

  constructor(private readonly ports: PagePrefetcherPorts) {
    this.#sample = { atMs: ports.monotonicMs(), faults: ports.majorFaults() };
  }

  isNeeded(): boolean {
    const nowMs = this.ports.monotonicMs();
    const elapsedMs = nowMs - this.#sample.atMs;
    if (elapsedMs >= SAMPLE_EVERY_MS) {
      const faults = this.ports.majorFaults();
      if ((1_000 * (faults - this.#sample.faults)) / elapsedMs >= FAULTS_PER_SECOND_MIN)
        this.#neededUntilMs = nowMs + NEEDED_FOR_MS;
      this.#sample = { atMs: nowMs, faults };
    }
    return nowMs < this.#neededUntilMs;
  }

  prefetch(keys: Uint8Array[], loaded: () => void): Cancel {
    const request = { keys, loaded };
    this.#waiting.add(request);
    this.#next();
    return () => {
      this.#waiting.delete(request);
      request.loaded = () => {};
    };
  }

  #next(): void {
    if (this.#runningCount === THREADS_MAX || this.#waiting.size === 0) return;
    const batch: Request[] = [];
    for (const request of this.#waiting) {
      this.#waiting.delete(request);
      if (batch.push(request) === REQUESTS_AT_ONCE) break;
    }
    this.#runningCount++;
    const keys = batch.flatMap((request) => request.keys);
    this.ports.touch(keys, () => {
      this.#runningCount--;
      this.#next();
      for (const request of batch) request.loaded();
    });
  }
}
