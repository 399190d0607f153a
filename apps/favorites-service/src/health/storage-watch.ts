/**
 * Handles a storage failure. The process keeps running, rejects writes, and serves reads from durable data.
 *
 * Writes resume only after a restart, because only recovery can determine what a failed write or sync left on disk (fsyncgate).
 * In two cases, the process exits so that its supervisor restarts it:
 * - The disk was full and has free space again. If the storage engine's table rejects a write, that is handled in the same way,
 *   because the cause is often a full disk. Space is checked with a trial write, because the file system's free space does not
 *   reflect the user's quota.
 * - The table is unreadable. Startup rebuilds it from the checkpoint and the log.
 *
 * After any other failure, an operator must inspect the disk before restarting the node.
 */
import type { StorageEngine } from '@app/store';
import { freeBytesIn, takesBytes } from '@app/store/adapters';
import { pollTimers, repeat, systemClock } from '@app/time';
import type { Logger } from 'pino';

export interface StorageWatchPorts {
  readonly engine: StorageEngine;
  readonly directory: string;
  readonly log: Logger;
  readonly die: (why: string) => void;
  /** Free bytes on the directory's file system. */
  readonly freeBytes?: () => number;
  /** Tests whether this many bytes can be written to the directory. */
  readonly takes?: (byteCount: number) => Promise<boolean>;
  /** Whether a drill is simulating a full disk. */
  readonly isFull?: () => boolean;
}

/** Polling interval for the engine's state. Writes fail immediately, regardless of this interval. */
const CHECK_MS = 100;
const CHECK_SPACE_MS = 1_000;
/** Delay after a failed trial write. It is long because each trial may write most of its bytes before it fails. */
const NEXT_TRIAL_MS = 10_000;
/** Free bytes needed for a restart: recovery rewrites a log segment, and then the log grows. */
export const RESTART_FREE_BYTES = 64 * 1024 * 1024;
/** Codes of the errors that may be caused by a full disk: the log ran out of space, or the table rejected a write. */
const FULL: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'STORE_RECORD_CORRUPT']);

/** Starts watching, and returns a function that stops it. */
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
  const stopWatching = repeat(
    pollTimers(systemClock),
    () => CHECK_MS,
    () => {
      if (engine.state !== 'failed') return;
      stopWatching();
      const { code, cause } = engine.failure as Error & { readonly code?: unknown; readonly cause?: { readonly code?: unknown } };
      log.fatal({ err: engine.failure }, 'storage has failed: this node rejects writes and serves reads from durable data');
      if (code === 'STORE_RECORD_CORRUPT') die('the table cannot be read: a restart will rebuild it');
      else if (FULL.has(cause?.code)) checkSpaceIn(CHECK_SPACE_MS);
    },
  );
  return () => {
    hasEnded = true;
    stopWatching();
    clearTimeout(spaceTimer);
  };
}
