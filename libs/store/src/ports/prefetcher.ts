import type { Cancel } from '@app/time';

/** Reads parts of a table into memory without blocking the event loop. */
export interface Prefetcher {
  /** Whether reads have recently had to wait for the disk. */
  isNeeded(): boolean;
  /** Loads the records at or near the keys, and then calls `loaded`. */
  prefetch(keys: Uint8Array[], loaded: () => void): Cancel;
}
