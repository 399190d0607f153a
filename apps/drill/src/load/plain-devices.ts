/**
 * Devices that behave like a generated client: they send no tokens and no expiry, and after a timeout they close the connection and
 * repeat the write at the next gateway. Only such devices show whether a proxy or a network delivers an abandoned write late.
 *
 * The other devices would hide a late write, because they soon write the same film again. A plain device instead waits for one request
 * timeout, writes the opposite, and never touches that film again, so the final read shows which of the two writes won.
 */
import type { HttpPort } from '@app/client/core';
import { settleTimeMs } from '@app/contracts';
import type { HistoryRecorder } from '@app/history';
import type { Clock } from '@app/time';
import { PAGE, requestOf } from './action.js';
import { PLAIN_USERS, type LoadPlan } from './load-plan.js';
import { filmName } from './population.js';
import type { StoredValues } from './stored-values.js';

/** The writes of all plain devices together, per second and as a fraction of the drill's rate. The lower limit applies. */
const RATE_MOST = { perS: 12, share: 0.2 };
const TIMEOUT_LEAST_MS = 1_000;

interface Film {
  readonly id: string;
  /** `toggling` adds and removes the film until a write fails. The device then repeats that write, and at last reverses it. */
  stage: 'toggling' | 'repeating' | 'reversing';
  next: 'add' | 'remove';
  /** The earliest time of the next write. Infinity while a write is in flight, and after the reversal. */
  dueMs: number;
  settledByMs: number;
  /** The position in the device's gateways at which the last write failed. */
  failedAt?: number | undefined;
}

export interface PlainEnvironment {
  /** The device's own connections. A fault can delay only a request on a connection that is already open. */
  readonly http: HttpPort;
  readonly clock: Clock;
  readonly recorder: HistoryRecorder;
  readonly values?: StoredValues;
}

/** Sends one write at a fixed interval, so that failures do not increase the load. */
export class PlainDevice {
  readonly #films: Film[] = [];
  /** A device stays in one region, because the guarantee does not order the writes of different regions. */
  readonly #gateways: readonly number[];
  #rotation: number;
  #inFlight = 0;
  #cancelTimer = (): void => {};
  #onIdle = (): void => {};

  /** @param index the device's position among the plain devices, from 0 */
  constructor(
    private readonly user: string,
    private readonly index: number,
    private readonly plan: LoadPlan & { readonly requestTimeoutMs: number },
    private readonly environment: PlainEnvironment,
  ) {
    const { gateways, regions } = plan;
    const home = [...new Set(regions)][index % new Set(regions).size];
    this.#gateways = [...gateways.keys()].filter((gateway) => regions?.[gateway] === home);
    this.#rotation = index;
  }

  start(): void {
    const intervalMs = (1_000 * PLAIN_USERS) / Math.min(RATE_MOST.perS, RATE_MOST.share * this.plan.ratePerS);
    const writeAfter = (delayMs: number): void => {
      this.#cancelTimer = this.environment.clock.after(delayMs, () => {
        this.#writeNext();
        writeAfter(intervalMs);
      });
    };
    writeAfter((intervalMs * this.index) / PLAIN_USERS);
  }

  /** @param done called when no write is in flight any more */
  stop(done: () => void): void {
    this.#cancelTimer();
    if (this.#inFlight === 0) done();
    else this.#onIdle = done;
  }

  #writeNext(): void {
    const nowMs = this.environment.clock.monotonicMs();
    const due = this.#films.filter(({ dueMs }) => dueMs <= nowMs);
    const film = due.find(({ stage }) => stage !== 'toggling') ?? due[0];
    if (film !== undefined) return this.#write(film);
    if (this.#films.length === PAGE) return;
    const id = filmName(this.plan, this.#films.length);
    this.#films.push({ id, stage: 'toggling', next: 'add', dueMs: nowMs, settledByMs: nowMs });
    this.#write(this.#films.at(-1)!);
  }

  #write(film: Film): void {
    const { user, plan } = this;
    const { http, clock, recorder, values } = this.environment;
    const position = (film.failedAt === undefined ? this.#rotation++ : film.failedAt + 1) % this.#gateways.length;
    const gateway = this.#gateways[position]!;
    const action = { kind: film.next, film: film.id };
    const name = `plain-${this.index}`;
    const record = recorder.beginWrite({ session: `${name}/${film.id}`, user, level: 'QUORUM', ...action });
    if (plan.regions !== undefined) recorder.sentTo(record, plan.regions[gateway]!);
    const end = (outcome: typeof record.outcome): void => {
      recorder.ended(record, outcome);
      if (outcome === 'unknown') film.settledByMs = record.settledByMs = record.endMs! + settleTimeMs(plan.requestTimeoutMs);
      film.failedAt = outcome === 'acknowledged' ? undefined : position;
      advance(film, outcome);
      if (--this.#inFlight === 0) this.#onIdle();
    };
    this.#inFlight++;
    film.dueMs = Infinity;
    const sender = { name, user, readLevel: 'QUORUM', writeLevel: 'QUORUM', fallback: null } as const;
    const request = requestOf(action, sender, { session: null, retry: null, tracePrefix: undefined }, plan.list);
    values?.noteWrite(record, request.body);
    const close = http.send(gateway, request, (result) => {
      cancelTimeout();
      if (result.kind === 'answer') record.traceId = result.headers['trace-id'];
      if (result.kind === 'not-sent') end('refused');
      else end(result.kind === 'answer' && result.status < 300 ? 'acknowledged' : 'unknown');
    });
    const cancelTimeout = clock.after(Math.max(TIMEOUT_LEAST_MS, plan.patience.patienceMs), () => {
      close();
      end('unknown');
    });
  }
}

function advance(film: Film, outcome: 'acknowledged' | 'refused' | 'unknown'): void {
  film.dueMs = -Infinity;
  if (outcome === 'unknown' && film.stage === 'toggling') film.stage = 'repeating';
  if (outcome !== 'acknowledged') return;
  film.next = film.next === 'add' ? 'remove' : 'add';
  if (film.stage === 'reversing') film.dueMs = Infinity;
  if (film.stage === 'repeating') [film.stage, film.dueMs] = ['reversing', film.settledByMs + 1];
}
