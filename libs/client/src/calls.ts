/** Makes calls: keeps the session, orders the writes to one film, and reports what happens. */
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

/** docs/use/consistency.md describes them. */
export type ConsistencyLevel = 'one' | 'two' | 'quorum' | 'all' | 'session' | 'linearizable';

/** Options of every call. */
export interface CallOptions {
  /** Ends the call. A write may still take effect. */
  readonly signal?: AbortSignalLike | undefined;
  /** For the whole call with all its attempts, ms. Default: that of the client. */
  readonly deadlineMs?: number;
  /** How many replicas the answer is based on; with a fallback: `quorum, one`. Default: `quorum`. */
  readonly consistency?: ConsistencyLevel | `${ConsistencyLevel}, ${ConsistencyLevel}`;
  /** Marks a read that nobody waits for. A busy gateway serves it last. */
  readonly prefetch?: boolean;
}

export interface Asked {
  readonly method: HttpRequest['method'];
  readonly path: string;
  readonly body?: object;
}

/** Resolves with the parsed answer; undefined if it has no body. Rejects with a ClientError. */
export type Ask = (asked: Asked, options?: CallOptions) => Promise<any>;

/**
 * A gateway that is well answers within 250 ms even while a zone is cut off, so after a second it is dead, cut off or paused. On a slow
 * network each further try has twice the time.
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
  /** Functions that end what is going on, for `close()`. */
  readonly running: Set<Cancel>;
}

export function makeAsk(environment: CallEnvironment): Ask {
  const { ports, running } = environment;
  const takeTurn = turnsByPath();

  /** @param retryToken of the write that this one continues */
  const ask = (asked: Asked, options: CallOptions, retryToken: string | null): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const { deadlineMs = environment.deadlineMs, signal } = options;
      if (!(deadlineMs > 0)) throw mistake(`deadlineMs is a time in milliseconds, not ${String(deadlineMs)}`);
      const untilMs = ports.clock.monotonicMs() + deadlineMs;
      const request = `${asked.method} ${asked.path}`;
      let call: Call | null = null;
      let endTurn: Cancel = () => {};

      const end = (outcome: Outcome): void => {
        // Cancelling tells status listeners, which may end the call again.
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

      // Until it is its turn.
      let cancel = ports.clock.after(deadlineMs, () => {
        end({ code: 'UNREACHABLE', message: `${request} was not sent: an earlier write to the same film has not ended` });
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

/** Sends the attempts of a call with the session's tokens, and reports each. */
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
      // A late read may still be answered, so the first one counts.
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
const HINT = platform.location ? '. If the gateways are up, do they allow pages of this origin (CORS)?' : '';
