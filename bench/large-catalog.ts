/** Compares a gateway that serves a large catalog with one that serves the sample films: its start, its requests and its memory. */
import { setTimeout as delay } from 'node:timers/promises';
import { lastValueFrom } from 'rxjs';
import { ADMIN_API, callTo, type LoopDelay } from '@app/admin-api';
import { serviceContext, zoneId } from '@app/contracts';
import { editCatalog, type Film, readFilms } from '@app/films';
import { connectListStore, whenReady } from '@app/store-client';
import { SeededRandom, systemClock } from '@app/time';
import { failuresText, type LoadRequest } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { ADMIN_OPTIONS, ask } from './cluster-state.js';
import { generatedFilms } from './generated-films.js';
import { pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, type GoalFigure, median, prose } from './report.js';
import { measureLoad } from './measure-load.js';
import { anonymousBytes } from './system-counters.js';
import { startTriptych, throughOneGateway, type TriptychServer } from './targets.js';

interface Side {
  readonly server: TriptychServer;
  readonly films: readonly Film[];
}

const CALL_TIMEOUT_MS = 10_000;
const START_MAX_MS = 120_000;
const LOOK_EVERY_MS = 20;
/** Low enough that no home page misses its deadline, which would understate its cost. */
const IN_FLIGHT = 4;
const RATIO_MAX = 1.5;

const search = (text: string): string => `/v1/films?limit=10&search=${encodeURIComponent(text)}`;
/** The path of each request, given a random film and the number of a user. */
const REQUESTS: Readonly<Record<string, (film: Film, user: number) => string>> = {
  'search for a title': ({ title }) => search(title),
  'search with a typo': ({ title }) => search(title.replace(/([a-z]{2})[a-z]/, '$1x')),
  'search for three letters': ({ title }) => search(title.slice(0, 3)),
  'home page': (_, user) => `/v1/users/user-${user}/home`,
  'list of similar films': ({ id }) => `/v1/films/${id}/similar`,
};
const USERS = 20;

export async function largeCatalog(bench: Bench): Promise<Finding> {
  const { programs, directory, log, size } = bench;
  const { seconds, rounds, warmSeconds, starts, ownZones: zones, catalogFilms } = size;
  const samples = readFilms();
  const started: Side[] = [];
  try {
    const importSeconds: number[] = [];
    for (const films of [samples, generatedFilms(samples, catalogFilms)]) {
      log(`starting a cluster, and importing ${films.length} films`);
      const server = await startTriptych({ programs, directory, name: `${films.length} films`, zones, nodesPerZone: 1 });
      started.push({ server, films });
      importSeconds.push(await fill({ server, films }));
    }
    const sides = [started[0]!, started[1]!] as const;
    const count = catalogFilms.toLocaleString('en');
    const table: (string | number)[][] = [['measurement', 'sample films', `${count} films`, 'ratio']];
    const goals: GoalFigure[] = [];
    const results = new Map<string, { readonly large: number; readonly ratio: number }>();
    const report = (
      what: string,
      unit: string,
      values: readonly [readonly number[], readonly number[]],
      atMost?: number,
    ): void => {
      const ratio = median(ratiosByRound(values));
      table.push([`${what}, ${unit}`, median(values[0]), median(values[1]), ratio]);
      results.set(what, { large: median(values[1]), ratio });
      log(table.at(-1)!.join(' | '));
      if (atMost !== undefined)
        goals.push({ what: `${what} with ${count} films, relative to the samples`, value: ratio, atMost, unit: '' });
    };
    report('import', 's', [[importSeconds[0]!], [importSeconds[1]!]]);

    const [few, many] = await pairedRounds(sides, starts, restartGateway);
    const ofStarts = (figure: keyof Start) => [few.map((start) => start[figure]), many.map((start) => start[figure])] as const;
    report('time until a gateway is ready', 's', ofStarts('readySeconds'), RATIO_MAX);
    report('time until it can search', 's', ofStarts('searchSeconds'));
    report('longest event loop delay until then', 'ms', ofStarts('stallMs'));

    const failures: string[] = [];
    for (const [name, pathOf] of Object.entries(REQUESTS)) {
      const random = new SeededRandom(1);
      const measure = async ({ server, films }: Side, forSeconds: number): Promise<number> => {
        const next = (index: number): LoadRequest => ({
          method: 'GET',
          url: server.urls[0] + pathOf(films[random.below(films.length)]!, index % USERS),
        });
        const measured = await measureLoad({ server: throughOneGateway(server), next }, IN_FLIGHT, forSeconds);
        failures.push(...measured.failures);
        return measured.cpuUsPerRequest;
      };
      await pairedRounds(sides, 1, (side) => measure(side, warmSeconds / 10));
      report(`CPU per ${name}`, 'us', await pairedRounds(sides, rounds, (side) => measure(side, seconds / 2)), RATIO_MAX);
    }
    report(
      'memory of the gateway',
      'MB',
      await pairedRounds(sides, 1, async (side) => anonymousBytes(gatewayOf(side).pid!) / 1e6),
    );
    const large = (what: string): number => results.get(what)!.large;
    const ratioOf = (what: string): number => results.get(what)!.ratio;
    return {
      name: 'A large catalog',
      summary: prose`With ${count} generated films, a gateway is ready after ${large('time until a gateway is ready')} s, can search
        after ${large('time until it can search')} s, and uses ${large('memory of the gateway')} MB. The import takes
        ${large('import')} s. Compared with the sample films, a search costs ${ratioOf('CPU per search for a title')}
        times as much CPU for a title, ${ratioOf('CPU per search with a typo')} times with a typo, and
        ${ratioOf('CPU per search for three letters')} times for three letters. A home page costs
        ${ratioOf('CPU per home page')} times as much.`,
      failures,
      how: [
        `Two clusters with one store node per zone hold the sample films and ${count} generated films. One gateway of each is restarted`,
        `${starts} times, and then serves each kind of request in ${rounds} interleaved rounds of ${seconds / 2} s. CPU includes the store nodes.`,
        `Memory is measured right after the last request. Failed requests: ${failuresText(failures)}.`,
      ].join('\n'),
      goals,
      table,
    };
  } finally {
    for (const { server } of started.reverse()) await server.stop();
  }
}

const gatewayOf = ({ server }: Side) => server.cluster.processes.find(({ role }) => role === 'gateway')!;

/** Imports the films, and gives each user three favorites. Returns the seconds that the import took. */
async function fill({ server: { cluster, urls }, films }: Side): Promise<number> {
  const seeds = cluster.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'bench', zone: zoneId('zone-a') });
  try {
    await whenReady(connection, CALL_TIMEOUT_MS, new AbortController().signal);
    const beganMs = performance.now();
    const context = () => serviceContext('bench', systemClock.monotonicMs() + CALL_TIMEOUT_MS);
    await lastValueFrom(editCatalog(connection.store, { put: films }, context));
    const tookMs = performance.now() - beganMs;
    for (const [at, { id }] of films
      .filter(({ genre }) => genre !== null)
      .slice(0, 3 * USERS)
      .entries())
      await untilOk(`${urls[0]}/v1/users/user-${at % USERS}/favorites/${id}`, 'PUT');
    return tookMs / 1_000;
  } finally {
    connection.close();
  }
}

interface Start {
  readonly readySeconds: number;
  readonly searchSeconds: number;
  readonly stallMs: number;
}

async function restartGateway(side: Side): Promise<Start> {
  const { cluster, urls } = side.server;
  const gateway = gatewayOf(side);
  await cluster.stop(gateway.name);
  const beganMs = performance.now();
  const secondsUntilOk = (path: string): Promise<number> =>
    untilOk(urls[0] + path).then(() => (performance.now() - beganMs) / 1_000);
  const loopDelay = (): Promise<LoopDelay> => ask(cluster, gateway, callTo(ADMIN_API.loopDelay, ADMIN_OPTIONS));
  const measure = async (): Promise<Start> => {
    // The first response starts the measurement. The HTTP port opens only after the warm-up, which would be too late.
    await until(() => loopDelay().then(() => true));
    const readySeconds = await secondsUntilOk('/health/ready');
    const searchSeconds = await secondsUntilOk(search('heat'));
    return { readySeconds, searchSeconds, stallMs: (await loopDelay()).maxMs };
  };
  const [start] = await Promise.all([measure(), cluster.start(gateway.name)]);
  return start;
}

const untilOk = (url: string, method = 'GET'): Promise<void> =>
  until((signal) => fetch(url, { method, signal }).then(async (response) => (await response.arrayBuffer()) && response.ok));

async function until(isOk: (signal: AbortSignal) => Promise<boolean>): Promise<void> {
  const signal = AbortSignal.timeout(START_MAX_MS);
  while (!(await isOk(signal).catch(() => false))) await delay(LOOK_EVERY_MS, undefined, { signal });
}
