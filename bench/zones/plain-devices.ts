/** Devices without tokens or a client library. Each adds one film after another, and tries the next zone when a request fails. */
import { once } from 'node:events';
import { type Agent, get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { retried } from '@app/runtime';
import { send } from '../../test/support/load/timed-load.js';

/** How long a device waits for a response. */
export const PATIENCE_MS = 500;
/** The pause between two adds of a device. */
export const THINK_MS = 300;
/** The pause after every zone has failed. */
const RETRY_MS = 50;
const FILMS_PER_LIST = 20;
const READ_WITHIN_MS = 30_000;

export interface Add {
  readonly user: string;
  readonly film: string;
  /** The monotonic time of the first attempt. */
  readonly beganMs: number;
  /** The time from the first attempt to the acknowledgment. */
  readonly tookMs: number;
  /** The last failure, if every zone failed once before the add was acknowledged. Otherwise null. */
  readonly failure: string | null;
}

export interface DevicesOptions {
  readonly count: number;
  readonly urls: readonly string[];
  /** The prefix of the user ids, which no other devices may use. */
  readonly prefix: string;
  /** At least 20 film ids. */
  readonly films: readonly string[];
  readonly newAgent: () => Agent;
}

export class PlainDevices {
  /** The acknowledged adds of each device. */
  readonly #adds: Add[][];
  readonly #running: Promise<unknown>;
  #isStopped = false;
  #isAborted = false;

  /** Starts the devices, evenly spread over the zones. */
  constructor(private readonly options: DevicesOptions) {
    this.#adds = Array.from({ length: options.count }, () => []);
    this.#running = Promise.all(this.#adds.map((adds, device) => this.#run(device, adds)));
  }

  get adds(): Add[] {
    return this.#adds.flat();
  }

  /**
   * Stops the devices once their current adds are acknowledged.
   * @throws Error if an add is still not acknowledged after this time
   */
  async stop(withinMs: number): Promise<void> {
    this.#isStopped = true;
    const timer = setTimeout(() => (this.#isAborted = true), withinMs);
    await this.#running;
    clearTimeout(timer);
    if (this.#isAborted) throw new Error(`an add was not acknowledged within ${withinMs / 1_000} s`);
  }

  /** Reads all lists through one zone, and returns the acknowledged adds that are missing. */
  async lostAdds(url: string): Promise<Add[]> {
    const lists = [...Map.groupBy(this.adds, ({ user }) => user)];
    const agent = this.options.newAgent();
    const lost: Add[] = [];
    try {
      for (const [user, adds] of lists) {
        const list = `${url}/v1/users/${user}/favorites?limit=${FILMS_PER_LIST}`;
        const films = await retried(() => filmsOf(agent, list), { intervalMs: RETRY_MS, timeoutMs: READ_WITHIN_MS });
        lost.push(...adds.filter(({ film }) => !films.includes(film)));
      }
    } finally {
      agent.destroy();
    }
    return lost;
  }

  async #run(device: number, adds: Add[]): Promise<void> {
    const { count, urls, prefix, films, newAgent } = this.options;
    const agent = newAgent();
    let zone = device % urls.length;
    await delay((THINK_MS * device) / count);
    while (!this.#isStopped) {
      const user = `${prefix}-${device}-${Math.floor(adds.length / FILMS_PER_LIST)}`;
      const film = films[adds.length % FILMS_PER_LIST]!;
      const beganMs = performance.now();
      let failedEverywhere: string | null = null;
      for (let attempts = 1; !this.#isAborted; attempts++) {
        const url = `${urls[zone]}/v1/users/${user}/favorites/${film}`;
        const { failure } = await send(agent, { method: 'PUT', url, timeoutMs: PATIENCE_MS });
        if (failure === null) {
          adds.push({ user, film, beganMs, tookMs: performance.now() - beganMs, failure: failedEverywhere });
          break;
        }
        zone = (zone + 1) % urls.length;
        if (attempts % urls.length !== 0) continue;
        failedEverywhere = failure;
        await delay(RETRY_MS);
      }
      await delay(THINK_MS);
    }
    agent.destroy();
  }
}

async function filmsOf(agent: Agent, url: string): Promise<string[]> {
  const [response] = (await once(get(url, { agent }), 'response')) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${url} responded with ${response.statusCode}: ${body}`);
  return (JSON.parse(body) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId);
}
