/**
 * The part of an application's rate that its followers may use: what its requests leave, and at least a fixed share. Followers do
 * not touch most of the burst, so a request finds it available however far they are behind.
 */
import { RateLimit } from '@app/time';

/** A follower that got nothing would fall behind without limit for as long as the requests exceed the rate. */
const SHARE_MIN = 0.1;
const BURST_MS = 100;

export class FollowerRate {
  readonly #share = new RateLimit(Infinity, BURST_MS);

  constructor(private readonly application: RateLimit) {}

  get perSecond(): number {
    return this.application.perSecond;
  }

  waitMs(nowMs: number): number {
    this.#share.setRate(SHARE_MIN * this.perSecond, nowMs);
    return Math.min(this.application.waitMs(nowMs, BURST_MS), this.#share.waitMs(nowMs));
  }

  /** Call `waitMs` first. */
  spend(calls: number, nowMs: number): void {
    this.application.spend(calls, nowMs);
    if (this.#share.waitMs(nowMs) === 0) this.#share.spend(calls, nowMs);
  }
}
