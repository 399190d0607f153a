/**
 * One call, over as many attempts as it takes. `next` says what to do now, and `answered` takes in what came back; time and chance are
 * numbers.
 *
 * A late read is sent to another gateway as well, and the first answer counts. No more than two are on their way: more would be a flood
 * when everything is slow. A write is never sent twice at once: a late one is cancelled first. With the Retry-Token of an earlier answer
 * the next attempt is the same operation, wherever it goes.
 */
import { type AvoidPolicy, type GatewayRecord, noteFailure, noteSuccess } from './gateways.js';
import type { HttpAnswer, HttpResult } from './ports.js';
import { type Verdict, verdictOn } from './verdict.js';

export interface CallPolicy extends AvoidPolicy {
  /** After this time without an answer another gateway is tried, ms. Well above the latency of a healthy cluster. */
  readonly readPatienceMs: number;
  readonly writePatienceMs: number;
  /** Each time a gateway is tried again it gets this many times the patience, because a slow network is no failure. */
  readonly patienceGrowth: number;
  /** Pause before a gateway is tried again, ms. It doubles each time. */
  readonly pauseMs: number;
  readonly pauseMaxMs: number;
  /** How often a call tries each gateway. */
  readonly tries: number;
}

export interface CallPlan {
  readonly isWrite: boolean;
  /** Indexes of the gateways in the order to try them. */
  readonly order: readonly number[];
  readonly deadlineMs: number;
  /** Whether the request can be repeated in a new session if its token is refused. */
  readonly canRenewSession: boolean;
  /** In [0, 1): shortens the pauses by up to half, so that devices that failed together do not return together. */
  readonly draw: number;
}

export interface Attempt {
  readonly gateway: number;
  readonly sentMs: number;
  readonly patienceMs: number;
  /** `late`: another gateway is asked as well. */
  state: 'open' | 'late' | 'over';
}

export type Step =
  | { readonly do: 'send'; readonly attempt: Attempt }
  /** Nothing has come back in time. If the attempt is over, it is to be cancelled. */
  | { readonly do: 'note-late'; readonly attempt: Attempt }
  | { readonly do: 'wait'; readonly untilMs: number }
  | { readonly do: 'end' };

export class Call {
  readonly attempts: Attempt[] = [];
  /** Of the last answer that had one. */
  retryToken: string | null = null;
  /** Whether a write that did not succeed may have taken effect. */
  mayHaveApplied = false;
  /** Set once the call has succeeded. */
  answer: HttpAnswer | null = null;
  /** The last result that was no success. */
  failure: { readonly result: HttpResult; readonly verdict: Verdict } | null = null;
  /** By the gateways' own `Retry-After`. It is about this request: a busy gateway refuses reads before writes. */
  private readonly closedUntilMs = new Map<number, number>();
  private isOver = false;
  private strangers = 0;
  /** When the last attempt failed or was late. */
  private failedMs = 0;
  /** The gateway that refused the session token. */
  private refuser: number | null = null;
  private hasRenewed = false;

  constructor(
    readonly plan: CallPlan,
    private readonly gateways: readonly GatewayRecord[],
    private readonly policy: CallPolicy,
  ) {}

  /** The next step, to be taken at once. Ask again after each step but `end`, after each answer, and when a wait is over. */
  next(nowMs: number): Step {
    const { deadlineMs, isWrite } = this.plan;
    const open = this.attempts.filter(({ state }) => state === 'open')[0];
    if (this.isOver || nowMs >= deadlineMs) {
      if (open !== undefined && isWrite) this.mayHaveApplied = true;
      return this.end();
    }
    if (open === undefined) return this.nextAttempt(nowMs);
    const lateMs = open.sentMs + open.patienceMs;
    if (nowMs < lateMs) return this.wait(lateMs);
    noteFailure(this.gateways[open.gateway]!, this.policy, nowMs);
    this.failedMs = nowMs;
    // The first attempt is kept: on a slow network it is the next to be answered.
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
    if (next === 'done') {
      // One that was late is still slow.
      if (attempt.state === 'open') noteSuccess(gateway);
      this.answer = result as HttpAnswer;
      this.isOver = true;
    } else {
      this.failure = { result, verdict };
      this.failedMs = nowMs;
      if (plan.isWrite && verdict.mayHaveApplied) this.mayHaveApplied = true;
      if (next === 'new-session' && plan.canRenewSession && !this.hasRenewed) this.refuser = attempt.gateway;
      else if (next === 'stop' || next === 'new-session') this.isOver = true;
      else {
        noteFailure(gateway, policy, nowMs);
        this.closedUntilMs.set(attempt.gateway, nowMs + verdict.retryAfterMs);
      }
      if (next === 'stranger' && ++this.strangers >= gateways.length) this.isOver = true;
    }
    attempt.state = 'over';
    return verdict;
  }

  /** The caller no longer waits. */
  abandon(): void {
    if (this.plan.isWrite && this.attempts.length > 0) this.mayHaveApplied = true;
  }

  private nextAttempt(nowMs: number): Step {
    const { refuser, policy } = this;
    if (refuser !== null) {
      this.refuser = null;
      this.hasRenewed = true;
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

  /** Whether a late read may still be answered. */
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
