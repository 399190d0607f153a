/**
 * What happens when a node's storage fails. The process stays up, refuses writes, and serves reads from what is durable.
 *
 * Only a restart brings it back, because only recovery can tell what a failed write or sync left on the disk (fsyncgate). The process
 * ends itself, for its supervisor to restart it, in two cases:
 * - the disk was full, or the table refused a write, which is often the same, and there is room again. A trial write tells, because the
 *   free space of the file system says nothing about the user's quota;
 * - the table cannot be read. A start rebuilds it from the checkpoint and the log.
 *
 * After any other failure somebody has to look at the disk first.
 */
import type { StorageEngine } from '@app/store';
import { freeBytesIn, takesBytes } from '@app/store/adapters';
import type { Logger } from 'pino';

export interface StorageWatchPorts {
  readonly engine: StorageEngine;
  readonly directory: string;
  readonly log: Logger;
  readonly die: (why: string) => void;
  /** Free bytes on the directory's file system. */
  readonly freeBytes?: () => number;
  /** Whether so many bytes can be written to the directory. */
  readonly takes?: (byteCount: number) => Promise<boolean>;
  /** Whether a drill makes the disk appear full. */
  readonly isFull?: () => boolean;
}

/** How often the engine's state is checked, ms. Writes fail at once. */
const CHECK_MS = 100;
const CHECK_SPACE_MS = 1_000;
/** The pause after a trial write that failed: the next one may again write most of its bytes. */
const NEXT_TRIAL_MS = 10_000;
/** Free bytes needed for a restart: recovery rewrites a log segment, and then the log grows. */
export const RESTART_FREE_BYTES = 64 * 1024 * 1024;
/** Causes that free space may cure: the log's disk was full, or the table refused a write. */
const FULL: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'STORE_RECORD_CORRUPT']);

/** Returns a function that ends the watch. */
export function watchStorage(ports: StorageWatchPorts): () => void {
  const { engine, directory, log, die } = ports;
  const {
    freeBytes = () => freeBytesIn(directory),
    takes = (byteCount) => takesBytes(directory, byteCount),
    isFull = () => false,
  } = ports;
  let spaceTimer: NodeJS.Timeout | undefined;
  let hasEnded = false;
  const checkSpaceIn = (delayMs: number): void => {
    if (!hasEnded) spaceTimer = setTimeout(() => void checkSpace(), delayMs);
  };
  const checkSpace = async (): Promise<void> => {
    if (isFull() || freeBytes() < RESTART_FREE_BYTES) return checkSpaceIn(CHECK_SPACE_MS);
    if (!(await takes(RESTART_FREE_BYTES))) return checkSpaceIn(NEXT_TRIAL_MS);
    if (!hasEnded) die('the disk has free space again: a restart will recover the storage');
  };
  const watch = setInterval(() => {
    if (engine.state !== 'failed') return;
    clearInterval(watch);
    const { code, cause } = engine.failure as Error & { readonly code?: unknown; readonly cause?: { readonly code?: unknown } };
    log.fatal({ err: engine.failure }, 'storage has failed: this node refuses writes and serves reads from what is durable');
    if (code === 'STORE_RECORD_CORRUPT') die('the table cannot be read: a restart will rebuild it');
    else if (FULL.has(cause?.code)) checkSpaceIn(CHECK_SPACE_MS);
  }, CHECK_MS);
  return () => {
    hasEnded = true;
    clearInterval(watch);
    clearTimeout(spaceTimer);
  };
}
