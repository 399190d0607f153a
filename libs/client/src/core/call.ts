/**
 * The retry logic of one call, as a pure state machine. `next` returns the next step, and `answered` records a result.
 *
 * A slow read is hedged to another gateway, and the first response wins. At most two attempts are in flight, to avoid flooding a
 * slow cluster. A write never has two attempts in flight: a slow attempt is cancelled first. A retry that carries the Retry-Token
 * of an earlier response is the same operation on any gateway.
 */
import { type AvoidPolicy, type GatewayRecord, noteFailure, noteSuccess } from './gateways.js';
import type { HttpAnswer, HttpResult } from './ports.js';
import { type Verdict, verdictOn } from './verdict.js';

export interface CallPolicy extends AvoidPolicy {
  /** How long to wait for a response before trying another gateway. Well above the latency of a healthy cluster. */
  readonly readPatienceMs: number;
  readonly writePatienceMs: number;
  /** Factor by which the wait grows with each retry of the same gateway, so that a slow network does not count as a failure. */
  readonly patienceGrowth: number;
  /** Pause before retrying the same gateway. It doubles each time. */
  readonly pauseMs: number;
  readonly pauseMaxMs: number;
  /** Maximum number of attempts per gateway. */
  readonly tries: number;
}

export interface CallPlan {
  readonly isWrite: boolean;
  /** Indexes of the gateways in the order to try them. */
  readonly order: readonly number[];
  readonly deadlineMs: number;
  /** Whether the request may be repeated in a new session if its session token is rejected. */
  readonly canRenewSession: boolean;
  /** A random number in [0, 1). It shortens pauses by up to half, so that devices that failed together do not retry together. */
  readonly draw: number;
}

export interface Attempt {
  readonly gateway: number;
  readonly sentMs: number;
  readonly patienceMs: number;
  /** `late` means that the attempt is still in flight while another gateway is tried. */
  state: 'open' | 'late' | 'over';
}

export type Step =
  | { readonly do: 'send'; readonly attempt: Attempt }
  /** The attempt has timed out. If its state is `over`, the caller must cancel it. */
  | { readonly do: 'note-late'; readonly attempt: Attempt }
  | { readonly do: 'wait'; readonly untilMs: number }
  | { readonly do: 'end' };

/** An expired write may need several retries, because each gateway behind one URL may have a different time. */
const EXPIRIES_MAX = 3;

export class Call {
  readonly attempts: Attempt[] = [];
  /** The most recent Retry-Token received. */
  retryToken: string | null = null;
  /** Whether a failed write may still have taken effect. */
  mayHaveApplied = false;
  /** Set once the call has succeeded. */
  answer: HttpAnswer | null = null;
  /** The most recent unsuccessful result. */
  failure: { readonly result: HttpResult; readonly verdict: Verdict } | null = null;
  /** Each gateway's `Retry-After`. It applies only to this call, because a busy gateway rejects reads before writes. */
  private readonly closedUntilMs = new Map<number, number>();
  private isOver = false;
  private strangers = 0;
  /** When the last attempt failed or timed out. */
  private failedMs = 0;
  /** The gateway that rejected the session token or the expiry, and gets the request again immediately. */
  private refuser: number | null = null;
  private hasRenewed = false;
  /** The number of consecutive immediate retries of an expired write. */
  private expiries = 0;

  constructor(
    readonly plan: CallPlan,
    private readonly gateways: readonly GatewayRecord[],
    private readonly policy: CallPolicy,
  ) {}

  /** Returns the step to take now. Call this again after each step except `end`, after each result, and when a wait ends. */
  next(nowMs: number): Step {
    const { deadlineMs, isWrite } = this.plan;
    const open = this.attempts.find(({ state }) => state === 'open');
    if (this.isOver || nowMs >= deadlineMs) {
      if (open && isWrite) this.mayHaveApplied = true;
      return this.end();
    }
    if (!open) return this.nextAttempt(nowMs);
    const lateMs = open.sentMs + open.patienceMs;
    if (nowMs < lateMs) return this.wait(lateMs);
    noteFailure(this.gateways[open.gateway]!, this.policy, nowMs);
    this.failedMs = nowMs;
    // Keep the oldest attempt in flight, because on a slow network it is likely to complete first.
    open.state = isWrite || this.isAwaited() ? 'over' : 'late';
    if (isWrite) this.mayHaveApplied = true;
    return { do: 'note-late', attempt: open };
  }

  answered(attempt: Attempt, result: HttpResult, nowMs: number): Verdict {
    const { gateways, policy, plan } = this;
    const gateway = gateways[attempt.gateway]!;
    const verdict = verdictOn(result);
    const { next } = verdict;
    if (result.kind === 'answer') this.retryToken = result.headers['retry-token'] || this.retryToken;
    this.expiries = next === 'new-expiry' && this.expiries < EXPIRIES_MAX ? this.expiries + 1 : 0;
    if (this.expiries > 0) {
      // This is how a client learns the time, so it counts neither as an attempt nor against the gateway.
      this.attempts.pop();
      this.refuser = attempt.gateway;
    } else if (next === 'done') {
      this.answer = result as HttpAnswer;
      // A gateway of a drained region still serves, but asks devices to leave.
      if (/drained=yes/.test(this.answer.headers['served-by']!)) noteFailure(gateway, policy, nowMs);
      // A late success does not clear the gateway's failure, because the gateway is still slow.
      else if (attempt.state === 'open') noteSuccess(gateway);
      this.isOver = true;
    } else {
      this.failure = { result, verdict };
      this.failedMs = nowMs;
      if (plan.isWrite && verdict.mayHaveApplied) this.mayHaveApplied = true;
      if (next === 'new-session' && plan.canRenewSession && !this.hasRenewed) {
        this.refuser = attempt.gateway;
        this.hasRenewed = true;
      } else if (next === 'stop' || next === 'new-session') this.isOver = true;
      else {
        noteFailure(gateway, policy, nowMs);
        this.closedUntilMs.set(attempt.gateway, nowMs + verdict.retryAfterMs);
      }
      if (next === 'stranger' && ++this.strangers >= gateways.length) this.isOver = true;
    }
    attempt.state = 'over';
    return verdict;
  }

  /** Ends the call without further attempts, after an attempt that may have been delivered. */
  stop(): void {
    if (this.plan.isWrite) this.mayHaveApplied = true;
    this.isOver = true;
  }

  private nextAttempt(nowMs: number): Step {
    const { refuser, policy } = this;
    if (refuser !== null) {
      this.refuser = null;
      return this.send(refuser, nowMs);
    }
    const { order, deadlineMs, draw } = this.plan;
    const isAwaited = this.isAwaited();
    const opensMs = (gateway: number): number => this.closedUntilMs.get(gateway) || 0;
    const nextOpensMs = Math.min(...order.map(opensMs));
    if (nextOpensMs > nowMs) return nextOpensMs < deadlineMs || isAwaited ? this.wait(nextOpensMs) : this.end();
    const [gateway] = order.filter((each) => opensMs(each) <= nowMs).sort((a, b) => this.triesOf(a) - this.triesOf(b));
    const tries = this.triesOf(gateway!);
    if (tries >= policy.tries) return isAwaited ? this.wait(deadlineMs) : this.end();
    const pauseMs = tries === 0 ? 0 : Math.min(policy.pauseMaxMs, policy.pauseMs * 2 ** (tries - 1)) * (1 - draw / 2);
    return nowMs < this.failedMs + pauseMs ? this.wait(this.failedMs + pauseMs) : this.send(gateway!, nowMs);
  }

  private send(gateway: number, nowMs: number): Step {
    const { policy, plan } = this;
    const patienceMs =
      (plan.isWrite ? policy.writePatienceMs : policy.readPatienceMs) * policy.patienceGrowth ** this.triesOf(gateway);
    const attempt: Attempt = { gateway, sentMs: nowMs, patienceMs, state: 'open' };
    this.attempts.push(attempt);
    return { do: 'send', attempt };
  }

  /** Whether a slow read is still in flight. */
  private isAwaited(): boolean {
    return this.attempts.some(({ state }) => state === 'late');
  }

  private triesOf(gateway: number): number {
    return this.attempts.filter((attempt) => attempt.gateway === gateway).length;
  }

  private wait(untilMs: number): Step {
    return { do: 'wait', untilMs: Math.min(untilMs, this.plan.deadlineMs) };
  }

  private end(): Step {
    this.isOver = true;
    return { do: 'end' };
  }
}
