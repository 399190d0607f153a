/**
 * Bounds the jobs that requests put on Node's thread pool, such as signature checks and compression. The pool has one queue for the
 * whole process, so each write to the store's log waits for all jobs that were queued before it.
 */
import { TriptychError } from '@app/contracts';

export const POOL_LIMITS = {
  /** Delays the log by about 10 ms with the slowest signatures. With fewer, a busy event loop would check too few in each iteration. */
  running: 32,
  waiting: 4_096,
} as const;

let runningCount = 0;
const waiting: (() => void)[] = [];

/**
 * Runs `job` once the earlier jobs have made room.
 * @throws GATEWAY_OVERLOADED if too many jobs are waiting
 */
export async function onThreadPool<Result>(job: () => Promise<Result>): Promise<Result> {
  if (runningCount < POOL_LIMITS.running) runningCount++;
  else if (waiting.length < POOL_LIMITS.waiting) await new Promise<void>((start) => waiting.push(start));
  else throw new TriptychError('GATEWAY_OVERLOADED', 'too many requests are waiting for a thread', { why: 'threads' });
  try {
    return await job();
  } finally {
    const next = waiting.shift();
    if (next === undefined) runningCount--;
    else next();
  }
}
