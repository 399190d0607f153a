/**
 * Handles a full or failed disk. The process keeps running, rejects writes, and serves reads from durable data.
 *
 * On a full disk, the node gives up some of its ballast, and writes resume as soon as there is room. After a failure, they resume
 * only after a restart, because only recovery can determine what a failed write or sync left on disk (fsyncgate). If the table is
 * damaged, the process exits, so that its next start rebuilds the table. Otherwise, an operator must inspect the disk first.
 */
import { type Ballast, BALLAST_BYTES } from '@app/files';
import type { StorageEngine } from '@app/store';
import { type Clock, pollTimers, repeat, TICK_MS } from '@app/time';
import type { Logger } from 'pino';

export interface StorageWatchPorts {
  readonly engine: Pick<StorageEngine, 'state' | 'failure' | 'isFull'>;
  readonly ballast: Pick<Ballast, 'fill' | 'releaseIfFull'>;
  /** The free space beyond the disk reserve. */
  readonly headroomBytes: () => number;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'fatal'>;
  readonly die: (why: string) => void;
}

export type StorageState = StorageEngine['state'] | 'full';

/** Polling interval for the engine's state while space is short. Writes fail immediately, regardless of this interval. */
const SHORT_OF_SPACE_CHECK_MS = 100;
/** Gives the log time to use what was released. */
const RELEASE_EVERY_MS = 1_000;
const FILL_EVERY_MS = 10_000;
/** The part of the ballast that only a stop or a start may use. */
const RESTART_BYTES = BALLAST_BYTES / 4;
/** Under a user's quota, the headroom says nothing, and a new ballast would take back what was released. */
const FILL_UNDER_QUOTA_MS = 3_600_000;

export const storageStateOf = ({ state, isFull }: Pick<StorageEngine, 'state' | 'isFull'>): StorageState =>
  state === 'open' && isFull === true ? 'full' : state;

/** Starts watching, and returns a function to call before the node stops. */
export function watchStorage({ engine, ballast, headroomBytes, clock, log, die }: StorageWatchPorts): () => void {
  let releaseAtMs = 0;
  let fillAtMs = clock.monotonicMs() + FILL_EVERY_MS;
  const tendBallast = (nowMs: number): void => {
    if (engine.isFull === true || headroomBytes() < 0) {
      if (nowMs < releaseAtMs) return;
      releaseAtMs = nowMs + RELEASE_EVERY_MS;
      fillAtMs = nowMs + (headroomBytes() > 0 ? FILL_UNDER_QUOTA_MS : FILL_EVERY_MS);
      ballast.releaseIfFull(RESTART_BYTES, engine.isFull);
    } else if (nowMs >= fillAtMs && headroomBytes() > 2 * BALLAST_BYTES) {
      fillAtMs = Infinity;
      void ballast.fill().then(() => (fillAtMs = clock.monotonicMs() + FILL_EVERY_MS));
    }
  };
  const stopWatching = repeat(
    pollTimers(clock),
    () => (engine.isFull === true || headroomBytes() < 2 * BALLAST_BYTES ? SHORT_OF_SPACE_CHECK_MS : TICK_MS),
    () => {
      if (engine.state !== 'failed') return tendBallast(clock.monotonicMs());
      stopWatching();
      const { code, cause } = engine.failure as Error & { readonly code?: unknown; readonly cause?: { readonly code?: unknown } };
      log.fatal({ err: engine.failure }, 'storage has failed: this node rejects writes and serves reads from durable data');
      if (code === 'STORE_RECORD_CORRUPT') die('the table cannot be read: a restart will rebuild it');
      else if (cause?.code === 'STORE_RECORD_CORRUPT') die('the table cannot be written: a restart will rebuild it');
    },
  );
  return () => {
    stopWatching();
    ballast.releaseIfFull(RESTART_BYTES / 2, engine.isFull);
  };
}
