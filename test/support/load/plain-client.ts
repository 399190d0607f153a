/**
 * A client that knows nothing about Triptych: it has one URL, sends no session or retry tokens, and never repeats a request. It sends at
 * a fixed rate, however slowly the responses come.
 */
import { errorWithStatus, statusOf, type FailedRequest } from '../failed-requests.js';
import type { DeviceRequest } from './recorded-devices.js';

const USERS = Array.from({ length: 40 }, (_, index) => `plain-${index}`);
const TIMEOUT_MS = 10_000;
/** Lists stay this short, so that one page holds a whole list. */
const FILMS_MAX = 10;

export type Send = (path: string, request: DeviceRequest) => Promise<Response>;

export interface Tally {
  readonly sent: number;
  readonly slowestMs: number;
  readonly failures: readonly FailedRequest[];
}

/**
 * Calls `request` with 0, 1, 2, ... at a fixed rate. A rejection counts as a failed request.
 * @returns a function that ends the load, and waits for the responses
 */
export function sendSteadily(perSecond: number, request: (index: number) => Promise<void>): () => Promise<Tally> {
  const failures: FailedRequest[] = [];
  const durations: Promise<number>[] = [];
  const timed = async (index: number): Promise<number> => {
    const fromMs = Date.now();
    await request(index).catch((error: Error) =>
      failures.push({ fromMs, toMs: Date.now(), status: statusOf(error), what: error.message }),
    );
    return Date.now() - fromMs;
  };
  const timer = setInterval(() => durations.push(timed(durations.length)), 1_000 / perSecond);
  return async () => {
    clearInterval(timer);
    return { sent: durations.length, slowestMs: Math.max(0, ...(await Promise.all(durations))), failures };
  };
}

/**
 * Returns the body of the response.
 * @param path below `/v1/users/`
 * @throws Error unless the response is complete and has a 2xx status
 */
export async function requestOnce(send: Send, method: string, path: string, json?: object): Promise<string> {
  const headers: DeviceRequest['headers'] = json ? { 'content-type': 'application/json' } : {};
  const request = { method, headers, ...(json && { body: JSON.stringify(json) }), signal: AbortSignal.timeout(TIMEOUT_MS) };
  try {
    const response = await send(`/v1/users/${path}`, request);
    const body = await response.text();
    if (!response.ok)
      throw errorWithStatus(
        response.status,
        `${response.status} from ${response.headers.get('served-by')}: ${body.slice(0, 300)}`,
      );
    return body;
  } catch (error) {
    const { message, cause } = error as Error;
    throw new Error(`${method} ${path}: ${cause instanceof Error ? cause.message : message}`, { cause: error });
  }
}

export class PlainClient {
  /** For each user, the films whose add was acknowledged and whose removal has not begun, oldest first. */
  readonly #kept = new Map(USERS.map((user) => [user, [] as string[]]));
  /** The films whose removal was acknowledged. A film is added only once, and to one list. */
  readonly #removed = new Set<string>();
  #count = 0;

  constructor(
    private readonly send: Send,
    private readonly perSecond: number,
  ) {}

  /** Sends requests until `procedure` has ended, and waits for their responses. Half of the requests are writes. */
  async during(procedure: () => Promise<unknown>): Promise<Tally> {
    const stop = sendSteadily(this.perSecond, () => this.#next());
    try {
      await procedure();
    } catch (error) {
      await stop();
      throw error;
    }
    return stop();
  }

  /** Reads every list, and describes each acknowledged write that it does not show. */
  async lostWrites(): Promise<string[]> {
    const lost: string[] = [];
    for (const [user, kept] of this.#kept) {
      const { items } = JSON.parse(await requestOnce(this.send, 'GET', `${user}/favorites?limit=100`)) as {
        items: { filmId: string }[];
      };
      const shown = items.map(({ filmId }) => filmId);
      lost.push(...kept.filter((film) => !shown.includes(film)).map((film) => `${user} lost ${film}`));
      lost.push(...shown.filter((film) => this.#removed.has(film)).map((film) => `${user} has the removed ${film}`));
    }
    return lost;
  }

  async #next(): Promise<void> {
    const number = this.#count++;
    const user = USERS[(number >> 1) % USERS.length]!;
    const kept = this.#kept.get(user)!;
    if (number % 2 === 0) await requestOnce(this.send, 'GET', `${user}/favorites`);
    else if (kept.length < FILMS_MAX) {
      await requestOnce(this.send, 'PUT', `${user}/favorites/film-${number}`);
      kept.push(`film-${number}`);
    } else {
      const film = kept.shift()!;
      await requestOnce(this.send, 'DELETE', `${user}/favorites/${film}`);
      this.#removed.add(film);
    }
  }
}
