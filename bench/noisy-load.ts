/**
 * Generates the noisy user's load in a separate process, so that it does not delay the measuring process. It receives a
 * `NoisyPlan` from its parent, sends `refused` once all gateways are rejecting its requests, and replies to `end` with a
 * `NoisyResult`. It then accepts another plan.
 */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { type LoadRequest, send } from '../test/support/load/timed-load.js';

export interface NoisyPlan {
  readonly urls: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly perSecond: number;
}

export interface NoisyResult {
  readonly served: number;
  /** The status of each rejected request, with the error code if a gateway rejected it. */
  readonly refused: readonly string[];
}

const FILMS = 100;
const TURN_MS = 10;
/** After this many rejections, every gateway is assumed to be rejecting. */
const REFUSED_FIRST = 50;
/** Limits concurrency if the server is too slow for the requested rate. */
const IN_FLIGHT_MAX = 200;

async function load({ urls, headers, perSecond }: NoisyPlan, goesOn: () => boolean, isRefused: () => void): Promise<NoisyResult> {
  const requestOf = (index: number): LoadRequest => {
    const favorites = `${urls[index % urls.length]}/v1/users/noisy/favorites`;
    return index % 2 === 0
      ? { method: 'PUT', url: `${favorites}/film-${index % FILMS}`, headers }
      : { method: 'GET', url: `${favorites}?limit=50`, headers };
  };
  const agent = new Agent({ keepAlive: true });
  const inFlight = new Set<Promise<void>>();
  const refused: string[] = [];
  let served = 0;
  let sent = 0;
  const ask = async (): Promise<void> => {
    const { failure } = await send(agent, requestOf(sent++));
    if (failure === null) served++;
    else if (refused.push(failure.replace(/ \{.*/s, '')) === REFUSED_FIRST) isRefused();
  };
  let lastMs = performance.now();
  while (goesOn()) {
    await delay(TURN_MS);
    const nowMs = performance.now();
    const due = Math.min(Math.round(((nowMs - lastMs) * perSecond) / 1_000), IN_FLIGHT_MAX - inFlight.size);
    lastMs = nowMs;
    for (let count = 0; count < due; count++) {
      const asked = ask().finally(() => inFlight.delete(asked));
      inFlight.add(asked);
    }
  }
  await Promise.all(inFlight);
  agent.destroy();
  return { served, refused };
}

process.once('disconnect', () => process.exit());
let isOver = true;
process.on('message', (message: NoisyPlan | 'end') => {
  isOver = message === 'end';
  if (message !== 'end')
    void load(
      message,
      () => !isOver,
      () => process.send!('refused'),
    ).then((result) => process.send!(result));
});
