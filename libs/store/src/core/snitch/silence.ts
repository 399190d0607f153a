/**
 * Detects that a peer has gone silent: a request is outstanding, and nothing has arrived from the peer for longer than usual. A
 * peer that is merely slow still responds to probes, which do not touch the disk. A peer therefore counts as silent only if a
 * probe is outstanding too. An unanswered request alone is not enough, because it may have been cancelled or lost.
 *
 * The usual wait is the longest time that a response took in the last 5 to 10 s. Waits above the maximum timeout are ignored,
 * because they were outages. The timeout is 1.5 times the usual wait, so lossy links and busy machines get more time. A fixed
 * timeout would either be slow to detect an isolated zone, or mistake every pause of a busy machine for a partition.
 *
 * On a saturated cluster nearly every request is slow, and probing at a fixed pace would double the messages that it already cannot
 * handle. Probes are therefore spaced out while they themselves keep taking long. A slow disk or a single pause does not cause that.
 *
 * Time during which the local process was stalled does not count as waiting. A stall also extends the timeout, since peers may be
 * stalling too. All times come from one monotonic clock.
 */
import { PROBE_PATIENCE_MS, SILENT_MAX_MS, SILENT_MIN_MS } from '@app/contracts';

const TIMES_USUAL = 1.5;
const TIMES_OWN_STALL = 2;
/** A probe is due only when nothing has been received for HEARD_LATELY_MS, and no probe has been sent for PROBE_GAP_MS. */
const HEARD_LATELY_MS = 30;
const PROBE_GAP_MS = 100;
/** If the last two probes both took longer than `promptMs`, the gap grows by `times` the excess, up to `maxMs`. */
const SLOW_PROBES = { promptMs: 10, times: 20, maxMs: 1_000 };
const WINDOW_MS = 5_000;

export class Silence {
  #openSinceMs: number | null = null;
  #heardAtMs = -Infinity;
  #probedSinceMs: number | null = null;
  #probedAtMs = -Infinity;
  /** How long the last probe took, and the gap that follows it. */
  #probeTookMs = 0;
  #probeGapMs = PROBE_GAP_MS;
  #stoodStillUntilMs = -Infinity;
  /** The longest completed waits in the current and the previous window. */
  #longestMs = 0;
  #longestBeforeMs: number;
  #windowStartMs: number | null = null;

  /** @param presumedMs the usual wait to assume for the first 5 s */
  constructor(presumedMs = 0) {
    this.#longestBeforeMs = presumedMs;
  }

  get openSinceMs(): number | null {
    return this.#openSinceMs;
  }

  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  asked(nowMs: number): void {
    this.#openSinceMs ??= nowMs;
  }

  /** Records that a request is still waiting. The response to another request may have ended the wait since it was sent. */
  stillAwaited(nowMs: number): void {
    if (this.#mayProbe(nowMs)) this.asked(nowMs);
  }

  /** Records that a probe was sent. Every live peer responds to a probe immediately. */
  probed(nowMs: number): void {
    this.asked(nowMs);
    this.#probedSinceMs ??= nowMs;
    this.#probedAtMs = nowMs;
  }

  heard(nowMs: number): void {
    if (this.#openSinceMs !== null) {
      this.#rotate(nowMs);
      this.#usual(nowMs - this.#openSinceMs);
    }
    if (this.#probedSinceMs !== null) this.#probeTook(nowMs - this.#probedSinceMs);
    this.#heardAtMs = nowMs;
    this.#openSinceMs = null;
    this.#probedSinceMs = null;
  }

  /** Records that this process stalled for the last `forMs`. Overlapping stalls, as from several late timers, count once. */
  stoodStill(forMs: number, nowMs: number): void {
    this.#rotate(nowMs);
    this.#usual(TIMES_OWN_STALL * forMs);
    this.#startLater(Math.min(forMs, nowMs - this.#stoodStillUntilMs), nowMs);
    this.#stoodStillUntilMs = nowMs;
  }

  restart(nowMs: number): void {
    this.#startLater(Infinity, nowMs);
    this.#stoodStillUntilMs = nowMs;
  }

  get isProbed(): boolean {
    return this.#probedSinceMs !== null;
  }

  /**
   * A longer gap never holds back the probe that the verdict on an outstanding request needs.
   * @param maySpace false if the caller knows that the cluster is not saturated
   */
  isProbeDue(nowMs: number, maySpace = true): boolean {
    if (!this.#mayProbe(nowMs)) return false;
    if (!maySpace || nowMs - this.#probedAtMs >= this.#probeGapMs) return true;
    return this.#openSinceMs !== null && nowMs - this.#openSinceMs >= this.#timeoutMs(nowMs) - SILENT_MIN_MS;
  }

  /** Returns the time at which the peer will count as silent unless a message arrives, or Infinity if no probe is outstanding. */
  fromMs(nowMs: number): number {
    if (this.#openSinceMs === null || this.#probedSinceMs === null) return Infinity;
    return Math.max(this.#openSinceMs + this.#timeoutMs(nowMs), this.#probedSinceMs + PROBE_PATIENCE_MS);
  }

  #mayProbe(nowMs: number): boolean {
    return nowMs - this.#heardAtMs >= HEARD_LATELY_MS && nowMs - this.#probedAtMs >= PROBE_GAP_MS;
  }

  #timeoutMs(nowMs: number): number {
    this.#rotate(nowMs);
    const usualMs = Math.max(this.#longestMs, this.#longestBeforeMs);
    return Math.min(SILENT_MAX_MS, Math.max(SILENT_MIN_MS, TIMES_USUAL * usualMs));
  }

  #probeTook(tookMs: number): void {
    const { promptMs, times, maxMs } = SLOW_PROBES;
    const excessMs = Math.max(0, Math.min(tookMs, this.#probeTookMs) - promptMs);
    this.#probeGapMs = Math.min(maxMs, PROBE_GAP_MS + times * excessMs);
    this.#probeTookMs = tookMs;
  }

  #startLater(byMs: number, nowMs: number): void {
    if (this.#openSinceMs !== null) this.#openSinceMs = Math.min(nowMs, this.#openSinceMs + byMs);
    if (this.#probedSinceMs !== null) this.#probedSinceMs = Math.min(nowMs, this.#probedSinceMs + byMs);
  }

  #usual(waitMs: number): void {
    if (waitMs > this.#longestMs && waitMs <= SILENT_MAX_MS) this.#longestMs = waitMs;
  }

  #rotate(nowMs: number): void {
    this.#windowStartMs ??= nowMs;
    const ageMs = nowMs - this.#windowStartMs;
    if (ageMs < WINDOW_MS) return;
    this.#longestBeforeMs = ageMs < 2 * WINDOW_MS ? this.#longestMs : 0;
    this.#longestMs = 0;
    this.#windowStartMs = nowMs;
  }
}
