/** What a process has seen of its handler: how long a call takes, and whether calls succeed at all. */
import { FOLLOWER_FAILING_MS } from '@app/contracts';
import type { Clock } from '@app/time';

const HUNG_FACTOR = 4;
const HUNG_MIN_MS = 250;
export const HUNG_MAX_MS = 10_000;
/** The weight of the latest call in the usual duration. */
const LATEST_WEIGHT = 1 / 8;
/** A process that has yielded its parts makes no calls, so after this long it tries again. */
const FAILURE_KEPT_MS = 5 * 60_000;

export class HandlerRecord {
  #usualMs = 250;
  /** When the first call began that has failed since the last success. */
  #failingSinceMs = Infinity;
  #failedAtMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /** A fixed time would either let hung calls block a fast handler, or multiply the calls of a slow one. */
  get hungAfterMs(): number {
    return Math.min(Math.max(HUNG_FACTOR * this.#usualMs, HUNG_MIN_MS), HUNG_MAX_MS);
  }

  get isFailing(): boolean {
    const nowMs = this.clock.monotonicMs();
    return nowMs - this.#failingSinceMs >= FOLLOWER_FAILING_MS && nowMs - this.#failedAtMs < FAILURE_KEPT_MS;
  }

  succeeded(beganMs: number): void {
    const durationMs = Math.min(this.clock.monotonicMs() - beganMs, HUNG_MAX_MS);
    this.#usualMs += LATEST_WEIGHT * (durationMs - this.#usualMs);
    this.#failingSinceMs = Infinity;
  }

  /** @param isRetry an owner that still fails after others have succeeded would fail in any process */
  failed(beganMs: number, isRetry: boolean): void {
    this.#failedAtMs = this.clock.monotonicMs();
    if (!isRetry && this.#failingSinceMs === Infinity) this.#failingSinceMs = beganMs;
  }
}
