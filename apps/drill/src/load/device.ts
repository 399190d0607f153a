/**
 * Simulates one device of a user: a session that performs one HTTP operation at a time, and records it in the history
 * (libs/history).
 *
 * A zone client sends one request to its zone's gateway. A roaming device fails over with the logic of libs/client, so every
 * drill also tests that logic; its timeouts are shorter because it is close to the cluster. It abandons a write that gets no
 * response before it retries. A retry with a Retry-Token is the same operation, and a retry without one is recorded as a second
 * operation.
 */
import {
  type Attempt as SentAttempt,
  Call,
  type CallPolicy,
  codeIn,
  gatewayOrder,
  type GatewayRecord,
  type HttpAnswer,
  type HttpPort,
  type HttpRequest,
  type HttpResult,
  newGateway,
  runCall,
  type Verdict,
} from '@app/client/core';
import type { HistoryRecorder, Level, Operation } from '@app/history';
import type { Clock } from '@app/time';
import {
  type Action,
  bodyOfAdd,
  cacheResultOf,
  filledIn,
  isDegraded,
  isExpectedError,
  isRead,
  levelOf,
  requestOf,
  type Sender,
} from './action.js';
import { type CheckedList, itemsIn } from './checked-list.js';
import { excerptOf, type Finding } from './finding.js';
import { problemOf } from './route-response.js';
import { type Attempt, type ClaimedAnswer, type DeviceKind, type Sample, TRAIL_FROM_MS } from './sample.js';
import type { StoredValues } from './stored-values.js';

export interface PatiencePolicy {
  /** How long a roaming device waits for a response before it tries the next zone. Well above a healthy cluster's latency. */
  readonly patienceMs: number;
  /** Timeout of a whole operation. */
  readonly giveUpMs: number;
  /** Pause before a roaming device tries all zones again. It doubles with each round. */
  readonly roundPauseMs: number;
  readonly rounds: number;
  /** How long a zone stays last in the order after a failure. */
  readonly avoidMs: number;
}

export const DEFAULT_PATIENCE: PatiencePolicy = { patienceMs: 150, giveUpMs: 3_000, roundPauseMs: 50, rounds: 3, avoidMs: 2_000 };

export interface DeviceEnvironment {
  readonly http: HttpPort;
  readonly clock: Clock;
  readonly recorder: HistoryRecorder;
  readonly list?: CheckedList;
  readonly values?: StoredValues;
  readonly gateways: number;
  /** The region of each gateway, if there are several regions. */
  readonly regions?: readonly string[] | undefined;
  readonly patience: PatiencePolicy;
  readonly tracePrefix?: string | undefined;
  readonly onClaim: (answer: ClaimedAnswer) => void;
}

export interface DeviceProfile extends Sender {
  readonly kind: DeviceKind;
  readonly keepsToken: boolean;
  /** Index of the device's gateway. A roaming device starts there, and prefers its region. */
  readonly home: number;
}

export class Device {
  /** The session token. Null until the first one arrives, and in a session that does not use tokens. */
  token: string | null = null;
  /** The number of responses with `token-ahead=yes`. Each starts a new session, because its token omits the earlier history. */
  restarts = 0;
  readonly gateways: readonly GatewayRecord[];
  /** The gateways of each region, the preferred region first. */
  readonly #regions: number[][] | undefined;
  #rotation: number;

  constructor(
    readonly profile: DeviceProfile,
    readonly environment: DeviceEnvironment,
  ) {
    this.#rotation = profile.home;
    this.gateways = Array.from({ length: environment.gateways }, newGateway);
    const { regions } = environment;
    this.#regions =
      regions &&
      [...new Set([regions[profile.home], ...regions])].map((name) => [...regions.keys()].filter((at) => regions[at] === name));
  }

  /**
   * @param dueMs when the operation was scheduled to start
   * @param done called once, on success or failure
   */
  perform(action: Action, dueMs: number, done: (sample: Sample) => void): void {
    new OperationRun(this, action, dueMs, done).begin();
  }

  /** Returns the gateways in round-robin order, with recently failed gateways last. */
  gatewaysInOrder(): number[] {
    const { profile, environment, gateways } = this;
    return profile.kind === 'zone'
      ? [profile.home]
      : gatewayOrder(gateways, this.#rotation++, environment.clock.monotonicMs(), this.#regions);
  }
}

/** A zone client makes a single attempt, and waits for the response until the operation times out. */
function policyOf(kind: DeviceKind, { patienceMs, roundPauseMs, rounds, avoidMs }: PatiencePolicy): CallPolicy {
  const isRoaming = kind === 'roaming';
  const ownPatienceMs = isRoaming ? patienceMs : Infinity;
  return {
    readPatienceMs: ownPatienceMs,
    writePatienceMs: ownPatienceMs,
    patienceGrowth: 1,
    pauseMs: roundPauseMs,
    pauseMaxMs: Infinity,
    tries: isRoaming ? rounds : 1,
    avoidMs,
    avoidMaxMs: avoidMs,
  };
}

class OperationRun {
  readonly #call: Call;
  readonly #trail: Attempt[] = [];
  #record: Operation | null;
  #wasPending = false;
  #response: HttpAnswer | null = null;
  /** What is wrong with the content of a successful response. */
  #problem: string | null = null;
  #code: string | null = null;

  constructor(
    private readonly device: Device,
    private readonly action: Action,
    private readonly dueMs: number,
    private readonly done: (sample: Sample) => void,
  ) {
    const { environment, profile, gateways } = device;
    const { patience } = environment;
    const deadlineMs = dueMs + patience.giveUpMs;
    const plan = { isWrite: !this.#isRead, order: device.gatewaysInOrder(), deadlineMs, canRenewSession: false, draw: 0 };
    this.#call = new Call(plan, gateways, policyOf(profile.kind, patience));
    this.#record = this.#beginRecord();
  }

  begin(): void {
    const { http, clock } = this.device.environment;
    runCall(this.#call, http, clock, {
      request: () => this.#nextRequest(),
      answered: (attempt, result, verdict) => {
        this.#recordAttempt(attempt, result);
        this.#handleResult(result, verdict, attempt);
      },
      late: (attempt) => {
        if (attempt.state !== 'over') return;
        this.#recordAttempt(attempt, null);
        this.#markWriteUnknown();
      },
      abandoned: (attempt) => {
        this.#recordAttempt(attempt, null);
        this.#wasPending = true;
      },
      ended: () => this.#finish(),
    });
  }

  #nextRequest(): HttpRequest {
    const { token, profile, environment } = this.device;
    if (!this.#isRead && this.#record === null) this.#record = this.#beginRecord();
    return requestOf(
      this.action,
      profile,
      { session: token, retry: this.#call.retryToken, tracePrefix: environment.tracePrefix },
      environment.list,
    );
  }

  #handleResult(result: HttpResult, { next, mayHaveApplied, code }: Verdict, { gateway, sentMs }: SentAttempt): void {
    if (result.kind === 'answer') {
      this.#response = result;
      this.#code = code;
      if (next === 'done') return this.#succeed(result, gateway, sentMs);
    }
    if (this.#isRead || !mayHaveApplied) return;
    if (this.#call.retryToken === null) this.#markWriteUnknown();
    else if (this.#record !== null && this.#record.endMs === null) this.#recorder.ended(this.#record, 'unknown');
  }

  #succeed({ headers, body }: HttpAnswer, gateway: number, sentMs: number): void {
    // The drill does not know which consistency a custom route should have.
    if ('route' in this.action) return;
    const { profile, environment } = this.device;
    const items = this.action.kind === 'list' ? itemsIn(body, environment.list) : [];
    if (items === null || (this.action.kind === 'home' && !body.includes('"rows":'))) {
      this.#problem = `is not a page: ${excerptOf(body) || 'an empty body'}`;
      return;
    }
    const achieved = headers['consistency-achieved'] ?? '';
    const given = headers['session-token'];
    if (profile.keepsToken && given !== undefined) this.device.token = given;
    const isAhead = achieved.includes('token-ahead=yes');
    if (isAhead) this.device.restarts++;
    const keptToken = profile.keepsToken && given !== undefined && !isAhead;
    const record = this.#record;
    if (record?.kind === 'read') {
      record.films = items.map(({ id }) => id);
      if (achieved.includes('fallback=yes') && profile.fallback !== null) (record as { level: Level }).level = profile.fallback;
      environment.values?.check(record, items);
    }
    if (achieved !== '') {
      const asked = this.#isRead ? profile.readLevel : profile.writeLevel;
      const fallback = this.#isRead ? profile.fallback : null;
      const endMs = environment.clock.monotonicMs();
      const servedBy = headers['served-by'] ?? '';
      const region = environment.regions?.[gateway];
      const named = { servedBy: inRegion(region, servedBy), achieved: inRegion(region, achieved) };
      environment.onClaim({ kind: this.action.kind, asked, fallback, sentMs, endMs, gateway, ...named });
    }
    if (record !== null) {
      record.traceId = headers['trace-id'];
      this.#recorder.ended(record, 'acknowledged', keptToken);
    }
    this.#record = null;
  }

  /** The write may or may not have taken effect. Without a Retry-Token the next attempt is a new operation. */
  #markWriteUnknown(): void {
    if (this.#isRead || this.#record === null || this.#call.retryToken !== null) return;
    this.#recorder.ended(this.#record, 'unknown');
    this.#record = null;
  }

  #finish(): void {
    const { answer, attempts, plan, retryToken } = this.#call;
    const record = this.#record;
    if (record !== null) {
      // A write cannot have taken effect if every attempt was rejected or never sent.
      const isRefused = record.kind === 'read' || (!this.#wasPending && record.endMs === null && retryToken === null);
      this.#recorder.ended(record, isRefused ? 'refused' : 'unknown');
    }
    const { profile, environment } = this.device;
    const endMs = environment.clock.monotonicMs();
    const status = this.#response?.status ?? null;
    const isAccepted = answer !== null || isExpectedError(this.action, status, this.#code);
    const wrong = isAccepted ? this.#findingIn(this.#response!) : null;
    const ok = isAccepted && wrong === null;
    const cacheStatus = 'route' in this.action ? answer?.headers['cache-status'] : undefined;
    const own = 'own' in this.action ? this.action.own : undefined;
    this.done({
      kind: own === undefined ? this.action.kind : `route:${own.name}`,
      device: profile.kind,
      zone: profile.kind === 'zone' ? profile.home : plan.order[0]!,
      dueMs: this.dueMs,
      endMs,
      ok,
      attempts: attempts.length,
      status,
      code: wrong === null ? this.#code : 'with a wrong response',
      ...(wrong !== null && { wrong }),
      ...('route' in this.action && { traceId: this.#response?.headers['trace-id'] }),
      degraded: answer !== null && isDegraded(this.action, answer.body),
      ...(cacheStatus !== undefined && { cache: cacheResultOf(cacheStatus) }),
      level: levelOf(this.action, profile),
      ...((!ok || endMs - this.dueMs >= TRAIL_FROM_MS) && { trail: this.#trail }),
    });
  }

  #findingIn(response: HttpAnswer): Finding | null {
    const { action } = this;
    const { profile, environment } = this.device;
    const { user } = profile;
    const route = 'route' in action ? action.route : 'own' in action ? action.own?.route : undefined;
    const filled = (template: string): string => filledIn(template, user, 'film' in action ? action.film : '');
    const problem = route === undefined ? this.#problem : problemOf(route, response, filled);
    if (problem === null) return null;
    const { method, path } = requestOf(action, profile, { session: null, retry: null, tracePrefix: undefined }, environment.list);
    // A query may contain a secret.
    const what = `the response to ${method} ${path.split('?')[0]} ${problem}`;
    return { rule: 'wrong-response', what, user, atMs: this.dueMs, traceId: response.headers['trace-id'] };
  }

  #recordAttempt({ gateway, sentMs }: SentAttempt, result: HttpResult | null): void {
    const region = this.device.environment.regions?.[gateway];
    if (region !== undefined && this.#record !== null && result?.kind !== 'not-sent') this.#recorder.sentTo(this.#record, region);
    const said = result && describeResult(result);
    this.#trail.push({ gateway, sentMs, said, endMs: this.device.environment.clock.monotonicMs() });
  }

  #beginRecord(): Operation | null {
    const { profile, restarts, environment } = this.device;
    const { action } = this;
    if ('route' in action || action.kind === 'home') return null;
    const base = { session: restarts === 0 ? profile.name : `${profile.name}+${restarts}`, user: profile.user };
    if (!('film' in action)) return this.#recorder.beginRead({ ...base, level: profile.readLevel });
    const record = this.#recorder.beginWrite({ ...base, level: profile.writeLevel, kind: action.kind, film: action.film });
    environment.values?.noteWrite(record, action.kind === 'add' ? bodyOfAdd(action, profile, environment.list) : undefined);
    return record;
  }

  get #recorder(): HistoryRecorder {
    return this.device.environment.recorder;
  }

  get #isRead(): boolean {
    return isRead(this.action);
  }
}

/** Puts the region before each zone and node that a header names, because the regions use the same names. */
function inRegion(region: string | undefined, header: string): string {
  return region === undefined ? header : header.replace(/(?<=\b(?:node=|zones?=(?:[^;,]+,)*))(?=[^;])/g, `${region}/`);
}

function describeResult(result: HttpResult): string {
  if (result.kind === 'not-sent') return 'not sent';
  if (result.kind === 'lost') return 'connection lost';
  const { status, body } = result;
  return status < 400 ? String(status) : `${status} ${codeIn(body) ?? ''}`.trim();
}
