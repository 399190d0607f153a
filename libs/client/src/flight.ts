/** Sends one request for one or more calls: adds the tokens, fails over, and reports each attempt. */
import type { AskOptions } from './call-options.js';
import {
  type Attempt,
  Call,
  type CallPolicy,
  type Cancel,
  type HttpPort,
  type HttpRequest,
  type HttpResult,
  runCall,
  type Verdict,
} from './core/index.js';
import type { GatewayTimes } from './gateway-times.js';
import { type Outcome, outcomeOf, parsed } from './outcome.js';
import { platform } from './platform.js';
import type { ClientPorts } from './ports.js';
import type { Session } from './session.js';
import type { Activity } from './status.js';
import type { StatusBoard } from './status-board.js';

export interface Asked {
  readonly method: HttpRequest['method'];
  readonly path: string;
  /** Appended to the path of a write. It begins with `?`. */
  readonly query?: string | undefined;
  readonly body?: unknown;
  /** Names are lowercase. */
  readonly headers?: HttpRequest['headers'];
  readonly redirect?: HttpRequest['redirect'];
  /** How long to wait for each gateway, in ms, if the request takes longer than a read or a single write. */
  readonly patienceMs?: number;
  /** Whether the request must not be repeated once it may have been delivered. */
  readonly isOnce?: boolean;
  /** Whether the request is a batch or a clear, whose retry token travels in the body. */
  readonly isBatch?: boolean;
  /** The item of an add or a removal that a batch can serve. The call resolves with that item's result. */
  readonly item?: string | undefined;
  /** When the user made a delayed change, on the monotonic clock. */
  readonly madeMs?: number | undefined;
}

/** A call that has not ended. */
export interface Ticket {
  readonly asked: Asked;
  readonly options: AskOptions;
  readonly retryToken: string | null;
  readonly untilMs: number;
  /** The request that serves this call, or null while the call is queued. */
  flight: Flight | null;
  /** Whether an earlier request for this call may have taken effect. */
  mayHaveApplied: boolean;
  /** Ends the call, unless it has already ended. */
  readonly finish: (outcome: Outcome) => void;
}

/** A request in progress. */
export interface Flight {
  readonly asked: Asked;
  readonly machine: Call;
  /**
   * Records that one of the calls has ended. The request is cancelled when no call is left.
   * @returns whether the call's write may have taken effect, or may still do so
   */
  leave(): boolean;
}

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

/** Longer than a gateway's own timeout of 2 seconds, so that the retry token of a slow batch is not lost. */
export const SLOW_MS = 2_500;

export interface CallEnvironment {
  readonly ports: ClientPorts;
  /** The HTTP port for calls, which makes reads conditional. */
  readonly http: HttpPort;
  readonly board: StatusBoard;
  readonly session: Session;
  readonly times: GatewayTimes;
  readonly deadlineMs: number;
  readonly device: string | undefined;
  /** Cancellation functions of the calls and streams in progress, for `close()`. */
  readonly running: Set<Cancel>;
}

/** GATEWAY_OVERLOADED, GATEWAY_STARTING, SESSION_TOKEN_INVALID and WRITE_EXPIRED reject a request before any handler runs. */
const UNDELIVERED = /^(GATEWAY|SESSION|WRITE)_/;
/** Browsers do not tell a script why a request failed. */
const HINT = platform.location ? '. If the gateways are up, check that they allow this origin (CORS).' : '';

/**
 * @param tickets the calls that wait for the request. It uses the options of the first, and the latest of their deadlines.
 * @param ended called once and asynchronously, unless all the calls end first
 * @param stalled called after each failed attempt, once there have been as many attempts as gateways
 */
export function fly(
  { ports, http, board, session, times }: CallEnvironment,
  { asked, retryToken }: Pick<Ticket, 'asked' | 'retryToken'>,
  tickets: readonly Ticket[],
  ended: (outcome: Outcome) => void,
  stalled: () => void = () => {},
): Flight {
  const { clock } = ports;
  const { method, path, body, redirect, isOnce, isBatch } = asked;
  const { consistency, prefetch, triesMax = POLICY.tries, onToken, onTag } = tickets[0]!.options;
  const isWrite = method !== 'GET';
  const deadlineMs = Math.max(...tickets.map(({ untilMs }) => untilMs));
  // Giving up early gains nothing if the request cannot be repeated.
  const patienceMs = isOnce ? deadlineMs - clock.monotonicMs() - 1 : asked.patienceMs;
  const plan = { isWrite, order: board.order(), deadlineMs, canRenewSession: true, draw: ports.random() };
  const call = new Call(plan, board.gateways, {
    ...POLICY,
    tries: triesMax,
    ...(patienceMs && { readPatienceMs: patienceMs, writePatienceMs: patienceMs }),
  });
  call.retryToken = retryToken;
  call.mayHaveApplied = !!retryToken;

  let left = tickets.length;
  let isEnded = false;
  /** Whether the request succeeded, but its response was unusable. */
  let isGarbled = false;
  let cancel: Cancel = () => {};
  const leave = (): boolean => {
    if (--left === 0) cancel();
    return call.mayHaveApplied || (isWrite && (!isEnded || isGarbled) && call.attempts.length > 0);
  };
  const flight: Flight = { asked, machine: call, leave };
  tickets.forEach((ticket) => (ticket.flight = flight));

  const tell = board.begin(`${method} ${path}`);
  const report = (type: Activity['type'], attempt: Attempt, result?: HttpResult, verdict?: Verdict): void =>
    tell(type, call.attempts.indexOf(attempt) + 1, attempt, result, verdict);
  const failed = (mayBeDelivered: boolean): void => {
    if (isOnce && mayBeDelivered) call.stop();
    if (call.attempts.length >= plan.order.length) stalled();
  };
  let sent = session.forRequest(asked);
  let sessionToken = sent.token;
  // A team's own route can return tokens for the header and, if a batch's is long, for the body. A space separates the two.
  let tokenOfBody = (retryToken || '').split(' ')[1];
  cancel = runCall(call, http, clock, {
    request({ gateway, sentMs, patienceMs: timeoutMs }) {
      const headers = { ...asked.headers };
      const now = session.forRequest(asked);
      const [token] = (call.retryToken || '').split(' ');
      const inBody = isBatch ? token : tokenOfBody;
      sessionToken = now.token;
      // An earlier attempt of a read may still get a response, so a read keeps the session state of its first attempt.
      if (isWrite) sent = now;
      if (sessionToken) headers['session-token'] = sessionToken;
      if (token && !isBatch) headers['retry-token'] = token;
      const levels = isWrite ? consistency : session.levelsOf(asked, consistency);
      if (levels) headers['consistency'] = levels;
      if (isWrite) headers['write-expires'] = String(times.after(gateway, Math.min(timeoutMs, deadlineMs - sentMs)));
      if (sentMs > asked.madeMs!) headers['write-age'] = String(Math.floor(sentMs - asked.madeMs!));
      if (prefetch) headers['priority'] = 'u=5';
      const json = JSON.stringify(inBody ? { ...(body as object), retryToken: inBody } : body);
      return { method, path: path + (asked.query || ''), headers, body: json, redirect };
    },
    answered(attempt, result, verdict) {
      const { next, code } = verdict;
      if (result.kind === 'answer') {
        times.learn(attempt.gateway, result);
        if (!call.attempts.includes(attempt)) return;
        const { 'session-token': token, 'consistency-achieved': achieved } = result.headers;
        session.keep(asked, sent, { token, achieved, isUnsure: next !== 'done' && verdict.mayHaveApplied });
        if (onTag) onTag(result.headers['etag']);
        if (next !== 'done') {
          const { retryToken } = Object(parsed(result.body));
          if (isBatch) call.retryToken = retryToken || call.retryToken;
          else if (retryToken) tokenOfBody = (result.headers['retry-token'] || '').includes(retryToken) ? '' : retryToken;
          if (tokenOfBody) call.retryToken = `${(call.retryToken || '').split(' ')[0]} ${tokenOfBody}`;
          if (onToken && call.retryToken) onToken(call.retryToken);
        }
      }
      if (next === 'new-session') session.drop(sessionToken);
      if (next !== 'done' && next !== 'stop') failed(result.kind !== 'not-sent' && !UNDELIVERED.test(code!));
      report(next === 'done' ? 'answered' : next === 'stop' ? 'refused' : 'failed', attempt, result, verdict);
    },
    late(attempt) {
      failed(true);
      report('late', attempt);
    },
    abandoned(attempt) {
      if (!call.answer) report('gave-up', attempt);
    },
    ended() {
      const { answer, failure } = call;
      // Calls that had expired before they were sent are ended by their timers.
      if (call.attempts.length === 0) return;
      isEnded = true;
      if (!answer && (!failure || failure.verdict.next !== 'stop')) board.failed();
      const outcome = outcomeOf(call, asked, HINT);
      isGarbled = !!answer && !!outcome.code;
      ended(outcome);
    },
  });
  return flight;
}
