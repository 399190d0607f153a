/** Executes calls: maintains the session, serializes writes to the same film, and reports each attempt. */
import { ClientError, mistake } from './client-error.js';
import {
  type Attempt,
  Call,
  type CallPolicy,
  type Cancel,
  type HttpRequest,
  type HttpResult,
  runCall,
  type Verdict,
} from './core/index.js';
import { type Outcome, outcomeOf } from './outcome.js';
import { type AbortSignalLike, platform } from './platform.js';
import type { ClientPorts } from './ports.js';
import type { Session } from './session.js';
import type { Activity } from './status.js';
import type { StatusBoard } from './status-board.js';
import { turnsByPath } from './turns.js';

/** See docs/use/consistency.md. */
export type ConsistencyLevel = 'one' | 'two' | 'quorum' | 'all' | 'session' | 'linearizable';

/** Options that every call accepts. */
export interface CallOptions {
  /** Aborts the call. An aborted write may still take effect. */
  readonly signal?: AbortSignalLike | undefined;
  /** Timeout of the whole call, including retries, in ms. Default: the client's `deadlineMs`. */
  readonly deadlineMs?: number;
  /** The consistency level, optionally with a fallback, as in `quorum, one`. Default: `quorum`. */
  readonly consistency?: ConsistencyLevel | `${ConsistencyLevel}, ${ConsistencyLevel}`;
  /** Marks a read as a prefetch, which a busy gateway serves last. */
  readonly prefetch?: boolean;
}

export interface Asked {
  readonly method: HttpRequest['method'];
  readonly path: string;
  readonly body?: object;
}

/** Resolves with the parsed response body, or undefined if there is none. Rejects with a ClientError. */
export type Ask = (asked: Asked, options?: CallOptions) => Promise<any>;

/**
 * A healthy gateway responds within 250 ms even during a partition, so one that takes a second is dead, cut off or paused. To
 * allow for slow networks, the timeout doubles each time the same gateway is retried.
 */
export const POLICY: CallPolicy = {
  readPatienceMs: 500,
  writePatienceMs: 1_000,
  patienceGrowth: 2,
  pauseMs: 200,
  pauseMaxMs: 3_000,
  tries: Infinity,
  avoidMs: 5_000,
  avoidMaxMs: 60_000,
};

export interface CallEnvironment {
  readonly ports: ClientPorts;
  readonly board: StatusBoard;
  readonly session: Session;
  readonly deadlineMs: number;
  /** Cancellation functions of the calls and streams in progress, for `close()`. */
  readonly running: Set<Cancel>;
}

export function makeAsk(environment: CallEnvironment): Ask {
  const { ports, running } = environment;
  const takeTurn = turnsByPath();

  /** @param retryToken the token of the earlier write that this call resumes */
  const ask = (asked: Asked, options: CallOptions, retryToken: string | null): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const { deadlineMs = environment.deadlineMs, signal } = options;
      if (!(deadlineMs > 0)) throw mistake(`deadlineMs must be a positive number of milliseconds, not ${String(deadlineMs)}`);
      const untilMs = ports.clock.monotonicMs() + deadlineMs;
      const request = `${asked.method} ${asked.path}`;
      let call: Call | null = null;
      let endTurn: Cancel = () => {};

      const end = (outcome: Outcome): void => {
        // Cancelling notifies status listeners, which may try to end the call again.
        if (!running.delete(abort)) return;
        cancel();
        if (signal) signal.removeEventListener('abort', abort);
        endTurn();
        if (outcome.code === null) return resolve(outcome.value);
        const isUnknown = call !== null && call.mayHaveApplied;
        const token = isUnknown && call!.retryToken;
        const resume = token ? () => ask(asked, { ...options, signal: undefined }, token) : null;
        reject(new ClientError(outcome.code, outcome.message, { ...outcome, applied: isUnknown ? 'unknown' : 'no', resume }));
      };
      const abort = (): void => {
        if (call !== null) call.abandon();
        end({ code: 'ABORTED', message: `${request} was cancelled` });
      };
      const begin = (): void => {
        cancel();
        call = callOf(environment, asked, untilMs, retryToken);
        cancel = runAttempts(environment, asked, options, call, () => end(outcomeOf(call!, request, HINT)));
      };

      // This timer enforces the deadline while the call is queued.
      let cancel = ports.clock.after(deadlineMs, () => {
        end({ code: 'UNREACHABLE', message: `${request} was not sent: an earlier write to the same film is still in progress` });
      });
      running.add(abort);
      if (signal && signal.aborted) return abort();
      if (signal) signal.addEventListener('abort', abort);
      if (asked.method === 'GET') begin();
      else endTurn = takeTurn(asked.path, begin);
    });
  return (asked, options = {}) => ask(asked, options, null);
}

function callOf({ ports, board }: CallEnvironment, { method }: Asked, deadlineMs: number, retryToken: string | null): Call {
  const plan = { isWrite: method !== 'GET', order: board.order(), deadlineMs, canRenewSession: true, draw: ports.random() };
  const call = new Call(plan, board.gateways, POLICY);
  call.retryToken = retryToken;
  call.mayHaveApplied = retryToken !== null;
  return call;
}

/** Sends the attempts of a call with the session's tokens, and reports each attempt. */
function runAttempts(
  { ports, board, session }: CallEnvironment,
  asked: Asked,
  { consistency, prefetch }: CallOptions,
  call: Call,
  ended: () => void,
): Cancel {
  const { method, path, body } = asked;
  const { isWrite } = call.plan;
  const tell = board.begin(`${method} ${path}`);
  const report = (type: Activity['type'], attempt: Attempt, result?: HttpResult, verdict?: Verdict): void =>
    tell(type, call.attempts.indexOf(attempt) + 1, attempt, result, verdict);
  let sent = session.forRequest(asked);
  let sessionToken = sent.token;
  return runCall(call, ports.http, ports.clock, {
    request() {
      const headers: Record<string, string> = {};
      const now = session.forRequest(asked);
      sessionToken = now.token;
      // An earlier attempt of a read may still get a response, so a read keeps the session state of its first attempt.
      if (isWrite) sent = now;
      if (sessionToken) headers['session-token'] = sessionToken;
      if (call.retryToken) headers['retry-token'] = call.retryToken;
      const levels = isWrite ? consistency : session.levelsOf(asked, consistency);
      if (levels) headers['consistency'] = levels;
      if (prefetch) headers['priority'] = 'u=5';
      return { method, path, headers, body: body && JSON.stringify(body) };
    },
    answered(attempt, result, verdict) {
      if (result.kind === 'answer') {
        const { 'session-token': token, 'consistency-achieved': achieved } = result.headers;
        session.keep(asked, sent, { token, achieved, isUnsure: verdict.next !== 'done' && verdict.mayHaveApplied });
      }
      if (verdict.next === 'new-session') session.drop(sessionToken);
      report(verdict.next === 'done' ? 'answered' : verdict.next === 'stop' ? 'refused' : 'failed', attempt, result, verdict);
    },
    late: (attempt) => report('late', attempt),
    abandoned(attempt) {
      if (call.answer === null) report('gave-up', attempt);
    },
    ended() {
      const { answer, failure } = call;
      if (answer === null && (failure === null || failure.verdict.next !== 'stop')) board.failed();
      ended();
    },
  });
}

/** Browsers do not tell a script why a request failed. */
const HINT = platform.location ? '. If the gateways are up, check that they allow this origin (CORS).' : '';
