/**
 * The load of one noisy user, in a process of its own, so that it does not delay those who measure. It follows a `NoisyPlan`
 * from the parent, reports `refused` once every gateway refuses, and answers `end` with a `NoisyResult`. Then it can get another plan.
 */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { type LoadRequest, send } from './load.js';

export interface NoisyPlan {
  readonly urls: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly perSecond: number;
}

export interface NoisyResult {
  readonly served: number;
  /** For each refused request its status, and the code of the gateways' refusals. */
  readonly refused: readonly string[];
}

const FILMS = 100;
const TURN_MS = 10;
/** So many refusals show that every gateway refuses. */
const REFUSED_FIRST = 50;
/** Whoever answers too slowly for the rate is not asked more than this at a time. */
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
