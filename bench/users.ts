/** Compares the cost of a request with few users and with a million, in interleaved rounds. Then measures the memory of idle processes. */
import { setTimeout as delay } from 'node:timers/promises';
import { SeededRandom } from '@app/time';
import { failuresText, type LoadRequest } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { askStores, type StoreState, untilNone } from './cluster-state.js';
import { fillCluster } from './filled-stores.js';
import { type Finding, median, prose } from './report.js';
import { measureLoad } from './measure-load.js';
import { anonymousBytes, eachOf } from './system-counters.js';
import { startTriptych, type TriptychServer } from './targets.js';

const FILMS = 1;
const READY_WITHIN_MS = 600_000;

export async function users(bench: Bench): Promise<Finding> {
  const { programs, directory, log, size } = bench;
  const { seconds, rounds, warmSeconds, inFlight, idleSeconds, ownZones: zones, nodesPerZone } = size;
  const counts = [size.fewUsers, size.manyUsers] as const;
  const servers: TriptychServer[] = [];
  try {
    for (const count of counts) {
      log(`starting a cluster, and filling lists of ${count} users with ${FILMS} film each`);
      const server = await startTriptych({ programs, directory, name: `${count} users`, zones, nodesPerZone });
      servers.push(server);
      await fillCluster(bench, server, count, FILMS);
      log(`${server.name}: waiting until the store nodes have read their rows`);
      // After startup, each node reads all its rows once to build its Merkle trees.
      await untilNone('store nodes are still reading their rows', READY_WITHIN_MS, async () => {
        const states = await askStores<StoreState>(server.cluster, 'state');
        return states.filter(({ store }) => !store.antiEntropy.isReady).length;
      });
    }
    const loads = servers.map((server, index) => ({ server, next: halfAndHalfOf(server, counts[index]!) }));
    const us: [number[], number[]] = [[], []];
    const failures: [string[], string[]] = [[], []];
    for (let round = -1; round < rounds; round++) {
      for (const [index, load] of loads.entries()) {
        const { cpuUsPerRequest, failures: failed } = await measureLoad(load, inFlight, round < 0 ? warmSeconds : seconds);
        log(
          `${round < 0 ? 'warming up' : `round ${round + 1} of ${rounds}`}: ${load.server.name}: ${cpuUsPerRequest.toFixed(0)} us`,
        );
        if (round < 0) continue;
        us[index]!.push(cpuUsPerRequest);
        failures[index]!.push(...failed);
      }
    }
    log(`idle for ${idleSeconds} s`);
    await delay(idleSeconds * 1_000);
    const [few, many] = [median(us[0]), median(us[1])];
    const memory = servers.map((server) => eachOf(server.pids(), (pids) => Math.max(...pids.map(anonymousBytes)) / 1e6));
    const [fewText, manyText] = counts.map((count) => count.toLocaleString('en'));
    return {
      name: 'Many users',
      summary: prose`A mixed request costs ${few} µs of CPU with ${fewText!} users, and ${many} µs with ${manyText!}. Each user has
        ${FILMS} film. After ${idleSeconds} idle seconds, the larger cluster's largest process has
        ${Math.max(...Object.values(memory[1]!))} MB of private memory.`,
      how: [
        `Two clusters hold ${fewText} and ${manyText} users with ${FILMS} film each, written directly through the row stores.`,
        `The mixed workload picks users at random, with ${inFlight} requests in flight, in ${rounds} interleaved rounds of ${seconds} s.`,
        `Memory is the private memory of the largest process of each kind, ${idleSeconds} s after the last request.`,
      ].join('\n'),
      goals: [
        { what: `CPU per request with ${manyText} users, relative to ${fewText}`, value: many / few, atMost: 1.3, unit: '' },
        {
          what: `memory of the largest idle process with ${manyText} favorites`,
          value: Math.max(...Object.values(memory[1]!)),
          atMost: 150,
          unit: 'MB',
        },
      ],
      table: [
        ['users', 'CPU us per request', 'failed', 'largest gateway MB', 'largest store node MB'],
        [fewText!, few, failuresText(failures[0]), ...Object.values(memory[0]!)],
        [manyText!, many, failuresText(failures[1]), ...Object.values(memory[1]!)],
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

/**
 * Returns a mixed workload in which each added film is new to its list. Reuse it for all rounds, because a new one would choose
 * the same users, whose rows are then cached.
 * @param headersOf returns the request headers for a user
 */
export function halfAndHalfOf(
  { urls }: Pick<TriptychServer, 'urls'>,
  count: number,
  headersOf?: (user: number) => Record<string, string>,
): (index: number) => LoadRequest {
  const random = new SeededRandom(count);
  const added = new Uint32Array(count);
  return (index) => {
    const user = random.below(count);
    const favorites = `${urls[index % urls.length]}/v1/users/user-${user}/favorites`;
    const headers = headersOf?.(user) ?? {};
    return index % 2 === 0
      ? { method: 'PUT', url: `${favorites}/film-${added[user]!++}`, headers }
      : { method: 'GET', url: `${favorites}?limit=50`, headers };
  };
}
