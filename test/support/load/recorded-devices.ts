/**
 * Devices that use a running cluster over HTTP and record a history for the checkers in libs/history. Each device is a session
 * that sends one request at a time, through a random zone.
 *
 * A device retries a write of unknown outcome through other zones with its Retry-Token, as the same operation, up to a limit. If
 * there was no response, it has no token, so the retry is a new operation. A request that was never sent (connection refused)
 * simply goes to another gateway.
 */
import { ERRORS, type ErrorCode } from '@app/contracts';
import { HistoryRecorder, type Level, type Operation, type WriteOperation } from '@app/history';
import type { SeededRandom } from '@app/time';
import { current, isExcusable, type FailedRequest } from '../failed-requests.js';
import { eventually } from '../local-cluster.js';

export interface DeviceKind {
  readonly level: Level;
  readonly keepsToken: boolean;
}

export interface DevicesOptions {
  readonly gateways: readonly string[];
  readonly users: readonly string[];
  readonly films: readonly string[];
  readonly devices: readonly DeviceKind[];
  readonly random: SeededRandom;
  /** Number of attempts per operation, each through a different gateway than the last. Default: 1 for a read, 6 for a write. */
  readonly attempts?: number;
  /** Whether a write is repeated as a new operation if its response has an unknown outcome and no Retry-Token. Default: false. */
  readonly repeatsUnknown?: boolean;
  /** Maximum pause before each operation, in ms. Default: 60. */
  readonly thinkMs?: number;
  /** Sends a request, for example with an access token. Default: the global `fetch`. */
  readonly fetch?: (url: string, request: DeviceRequest) => Promise<Response>;
}

export interface DeviceRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

interface Session {
  readonly name: string;
  readonly level: Level;
  /** Undefined if the device does not keep session tokens. */
  token?: string | null;
  /** What happened to each attempt of the current operation. */
  attempts: { readonly status: number | null; readonly what: string }[];
}

type Answered =
  | {
      readonly status: number;
      readonly code: ErrorCode | null;
      readonly retryToken: string | null;
      /** Whether the request carried the session's token, and the response covers it. */
      readonly keptToken: boolean;
      readonly body: unknown;
    }
  | 'not-sent'
  | 'no-answer';

const REQUEST_TIMEOUT_MS = 4_000;
const WRITE_ATTEMPTS = 6;
const PAUSE_MS = 60;
/** Maximum pause before each operation, in ms. On two cores, it leaves CPU time for processes that are starting. */
const THINK_MS = 60;

export class RecordedDevices {
  readonly #recorder = new HistoryRecorder(() => performance.now());
  readonly #givenUp: FailedRequest[] = [];
  #isOver = false;
  #running: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: DevicesOptions) {}

  get operations(): readonly Operation[] {
    return this.#recorder.operations;
  }

  /** Operations whose last attempt failed, or that got a 500 on any attempt, for `expectNoFailures`. */
  get givenUp(): readonly FailedRequest[] {
    return this.#givenUp;
  }

  /** Starts all devices; they run until `stop`. */
  start(): void {
    this.#running = Promise.all(
      this.options.devices.map(({ level, keepsToken }, number) =>
        this.#device({ name: `device-${number}`, level, attempts: [], ...(keepsToken && { token: null }) }),
      ),
    );
  }

  /**
   * Waits until `count` more operations have ended.
   * @throws Error after one minute
   */
  async answered(count: number): Promise<void> {
    const ended = (): number => this.operations.filter(({ endMs }) => endMs !== null).length;
    const wanted = ended() + count;
    await eventually(() => ended() >= wanted, 60_000, `${count} more operations have ended`);
  }

  /** Stops the devices, and resolves when each has received its last response. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  /**
   * Reads every list through every gateway. Retries each read, because a circuit that opened during an outage stays open for a
   * second.
   * @throws Error if a list cannot be read within one minute
   */
  async readAll(name: string, level: Level): Promise<ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>> {
    const lists = new Map<string, Map<string, readonly string[]>>();
    for (const user of this.options.users) {
      const byGateway = new Map<string, readonly string[]>();
      for (const gateway of this.options.gateways) {
        const deadlineMs = performance.now() + 60_000;
        while (!byGateway.has(gateway)) {
          const read = this.#recorder.beginRead({ session: name, user, level });
          const answered = await this.#request(
            { name, level, attempts: [] },
            gateway,
            'GET',
            `/v1/users/${user}/favorites?limit=500`,
            null,
          );
          if (typeof answered !== 'string' && answered.status === 200) {
            read.films = filmsOf(answered.body);
            this.#recorder.ended(read, 'acknowledged');
            byGateway.set(gateway, read.films);
          } else if (performance.now() > deadlineMs || (typeof answered !== 'string' && answered.status === 500))
            throw new Error(`${user} cannot be read through ${gateway}: ${JSON.stringify(answered)}`);
          else {
            this.#recorder.ended(read, 'refused');
            current.judge.counts.repeats++;
            await pause(PAUSE_MS);
          }
        }
      }
      lists.set(user, byGateway);
    }
    return lists;
  }

  async #device(session: Session): Promise<void> {
    const { random, users, films, thinkMs = THINK_MS } = this.options;
    while (!this.#isOver) {
      await pause(thinkMs * random.fraction());
      const user = random.pick(users);
      const chance = random.fraction();
      const kind = chance < 0.75 ? 'add' : 'remove';
      const fromMs = Date.now();
      session.attempts = [];
      const last = await (chance < 0.45 ? this.#read(session, user) : this.#write(session, user, random.pick(films), kind));
      current.judge.counts.failovers += session.attempts.length - 1;
      const statuses = session.attempts.map(({ status }) => status);
      if (last.outcome === 'acknowledged' && !statuses.includes(500)) continue;
      const status = statuses.find((one) => !isExcusable(one)) ?? statuses.at(-1)!;
      this.#givenUp.push({ fromMs, toMs: Date.now(), status, what: session.attempts.map(({ what }) => what).join(', ') });
    }
  }

  async #read(session: Session, user: string): Promise<Operation> {
    const read = this.#recorder.beginRead({ session: session.name, user, level: session.level });
    for (const gateway of this.#gateways(this.options.attempts ?? 1)) {
      const answered = await this.#request(session, gateway, 'GET', `/v1/users/${user}/favorites?limit=500`, null);
      if (typeof answered !== 'string' && answered.status === 200) {
        read.films = filmsOf(answered.body);
        read.keptToken = answered.keptToken;
        this.#recorder.ended(read, 'acknowledged');
        return read;
      }
      await pause(PAUSE_MS);
    }
    this.#recorder.ended(read, 'refused');
    return read;
  }

  /** Returns the last operation; there are several if a write got no response and was repeated as a new one. */
  async #write(session: Session, user: string, film: string, kind: 'add' | 'remove'): Promise<Operation> {
    const begin = (): WriteOperation =>
      this.#recorder.beginWrite({ session: session.name, user, level: session.level, film, kind });
    let write = begin();
    let retryToken: string | null = null;
    const ended = (outcome: Operation['outcome']): Operation => {
      this.#recorder.ended(write, outcome);
      return write;
    };
    for (const gateway of this.#gateways(this.options.attempts ?? WRITE_ATTEMPTS)) {
      const method = kind === 'add' ? 'PUT' : 'DELETE';
      const answered = await this.#request(session, gateway, method, `/v1/users/${user}/favorites/${film}`, retryToken);
      if (answered === 'no-answer') {
        if (retryToken === null) {
          ended('unknown');
          write = begin();
        }
      } else if (answered !== 'not-sent') {
        if (answered.status < 300) {
          write.keptToken = answered.keptToken;
          return ended('acknowledged');
        }
        retryToken = answered.retryToken ?? retryToken;
        const isRefused = answered.code !== null && ERRORS[answered.code].applied === 'no';
        if (isRefused && retryToken === null && answered.status < 500) return ended('refused');
        if (!isRefused && retryToken === null) {
          const unknown = ended('unknown');
          if (!this.options.repeatsUnknown) return unknown;
          write = begin();
        }
      }
      await pause(PAUSE_MS);
    }
    return ended(retryToken === null ? 'refused' : 'unknown');
  }

  /** Yields a gateway for each attempt, never the same one twice in a row. */
  *#gateways(attempts: number): Iterable<string> {
    const { random, gateways } = this.options;
    for (let last = '', left = attempts; left > 0; left--)
      yield (last = random.pick(gateways.filter((gateway) => gateway !== last)));
  }

  async #request(session: Session, gateway: string, method: string, path: string, retryToken: string | null): Promise<Answered> {
    const answered = await this.#send(session, gateway, method, path, retryToken);
    const [status, said] = typeof answered === 'string' ? [null, answered] : [answered.status, answered.code ?? answered.status];
    session.attempts.push({ status, what: `${method} ${gateway}: ${said}` });
    return answered;
  }

  async #send(session: Session, gateway: string, method: string, path: string, retryToken: string | null): Promise<Answered> {
    const { level, token } = session;
    try {
      const response = await (this.options.fetch ?? fetch)(gateway + path, {
        method,
        headers: {
          consistency: level.toLowerCase(),
          ...(retryToken !== null && { 'retry-token': retryToken }),
          ...(token != null && { 'session-token': token }),
        },
        signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      });
      const text = await response.text();
      const body: unknown = text === '' ? null : JSON.parse(text);
      const code = (body as { code?: ErrorCode } | null)?.code ?? null;
      const given = response.headers.get('session-token');
      const isAhead = (response.headers.get('consistency-achieved') ?? '').includes('token-ahead=yes');
      if (token !== undefined && given !== null) session.token = given;
      return {
        status: response.status,
        code,
        retryToken: response.headers.get('retry-token'),
        keptToken: token !== undefined && given !== null && !isAhead,
        body,
      };
    } catch (error) {
      return ((error as Error).cause as { code?: string } | undefined)?.code === 'ECONNREFUSED' ? 'not-sent' : 'no-answer';
    }
  }
}

const filmsOf = (body: unknown): string[] => (body as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId);

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
