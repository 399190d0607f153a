/** Compares the CPU per request of this build with that of PostgreSQL and of `--against`, precisely enough to see a few percent. */
import { lacks } from '../../test/support/capability.js';
import { failuresText, inParallel, type LoadOptions, send } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { whyNoPostgres } from '../comparison/postgres-group.js';
import { type FilledServer, startFilledHosts, startPostgres } from '../comparison/systems.js';
import { LIST_LENGTH, Workload } from '../comparison/workload.js';
import { type Finding, prose } from '../report.js';
import { type Costs, inLockstep, mean, type Pace, ratioOf } from './lockstep.js';

const saturatedOf = (inFlight: number): Pace => ({ atOnce: Math.ceil(0.75 * inFlight), stepMs: 0 });
const LOW_RATE: Pace = { atOnce: 2, stepMs: 20 };
/** Keeps the hosts from becoming idle, so that their fixed cost shows. */
const TRICKLE: Pace = { atOnce: 1, stepMs: 1_000 };
/** With more pages at once, some would be degraded, and therefore cheaper. */
const PAGES: Pace = { atOnce: 2, stepMs: 0 };
/** The users whose lists are long enough to be stored item by item. */
const LONG = { first: 0, count: 10, length: 200 };
/** With fewer users, a checkpoint costs too little to wait for. */
const LARGE_TABLE_USERS = 10_000;

interface Case {
  readonly name: string;
  readonly pace: Pace;
  /** Measures from one checkpoint to the next. A fixed time would include a whole checkpoint or none, by chance. */
  readonly spansCheckpoint?: boolean;
  readonly requests: (workload: Workload, urls: readonly string[]) => LoadOptions['next'];
}

/** With `--compared-users 0`, only the home pages are measured. */
function casesOf({ users, comparedUsers, inFlight }: Bench['size']): Case[] {
  const saturated = saturatedOf(inFlight);
  const [writers, readers] = [0, users].map((first) => ({ first: LONG.count + first, count: users }));
  const many = { first: LONG.count + 2 * users, count: comparedUsers };
  const ofMany: Case['requests'] = (workload, urls) => workload.mixed(urls, many, many);
  const mixed: Case[] = [
    {
      name: prose`Mixed, ${comparedUsers} users`,
      pace: saturated,
      requests: ofMany,
      spansCheckpoint: comparedUsers >= LARGE_TABLE_USERS,
    },
    { name: 'The same at 100 per second', pace: LOW_RATE, requests: ofMany },
    {
      name: prose`Reads only, ${comparedUsers} users`,
      pace: saturated,
      requests: (workload, urls) => () => workload.list(urls, many),
    },
    {
      name: prose`Mixed, ${users} users`,
      pace: saturated,
      requests: (workload, urls) => workload.mixed(urls, writers!, readers!),
    },
  ];
  return [
    ...(comparedUsers === 0 ? [] : mixed),
    {
      name: `Home page, ${LIST_LENGTH} favorites`,
      pace: PAGES,
      requests: (workload, urls) => () => workload.home(urls, readers!),
    },
    { name: `Home page, ${LONG.length} favorites`, pace: PAGES, requests: (workload, urls) => () => workload.home(urls, LONG) },
    // This comes last, because V8 discards compiled code that is not used.
    ...(comparedUsers === 0 ? [] : [{ name: 'Mixed, at 1 per second', pace: TRICKLE, requests: ofMany }]),
  ];
}

export async function duet(bench: Bench): Promise<Finding | null> {
  const { against, directory, size, log } = bench;
  const { duetRounds, duetWorkers, seconds, warmSeconds } = size;
  const starts: ((workload: Workload) => Promise<FilledServer>)[] = [
    (workload) => startFilledHosts(bench, 'This build', workload, duetWorkers),
  ];
  if (!lacks('postgres', whyNoPostgres())) starts.push((workload) => startPostgres(bench, workload));
  if (against !== null)
    starts.push((workload) => startFilledHosts({ programs: against, directory }, 'The other build', workload, duetWorkers));
  if (starts.length === 1) return null;
  const systems: { readonly server: FilledServer; readonly workload: Workload }[] = [];
  const results = new Map<string, Costs[]>();
  try {
    // They are filled together, because a process that waited for the others would lose its compiled code.
    const filled = await Promise.allSettled(
      starts.map(async (start, side) => {
        const workload = new Workload(LONG.count + 2 * size.users + size.comparedUsers);
        systems[side] = { server: await start(workload), workload };
      }),
    );
    for (const result of filled) if (result.status === 'rejected') throw result.reason;
    for (const { server, workload } of systems) await lengthen(server, workload);
    const warmed = new Set<Pace>([LOW_RATE, TRICKLE]);
    for (const { name, pace, requests, spansCheckpoint } of casesOf(size)) {
      for (const { server } of systems) server.keepInMemory?.(true);
      const sides = systems.map(({ server, workload }) => ({ server, next: requests(workload, server.urls) }));
      await inLockstep(sides, pace, 1, warmed.has(pace) ? size.settleSeconds : warmSeconds);
      warmed.add(pace);
      const ours = systems[0]!.server;
      if (spansCheckpoint) await inLockstep(sides, pace, ours.nextCheckpoint!(), seconds);
      results.set(name, await inLockstep(sides, pace, spansCheckpoint ? ours.nextCheckpoint!() : duetRounds, seconds));
      log(rowOf(name, results.get(name)!).join(' | '));
    }
  } finally {
    for (const { server } of systems.filter(Boolean).toReversed()) await server.stop();
  }
  const how = prose`All systems get the same requests at the same time, in ${duetRounds} rounds of ${seconds} s.
    On a large table, the first case instead spans one checkpoint interval.
    Unless a rate is given, they get ${saturatedOf(size.inFlight).atOnce} requests or ${PAGES.atOnce} pages at once. Ratios have two standard errors.`;
  const table = [
    ['', 'CPU, µs', ...systems.slice(1).map(({ server }) => `Relative to ${server.name}`)],
    ...[...results].map(([name, costs]) => rowOf(name, costs)),
  ];
  const failures = systems.map((_, side) => failuresText([...results.values()].flatMap((costs) => costs[side]!.failures)));
  return {
    name: 'Cost in lockstep',
    summary: how,
    summaryTable: against === null ? table : table.map((row) => row.slice(0, -1)),
    failures: [...results].flatMap(([name, [ours]]) => ours!.failures.map((failure) => `${failure} in "${name}"`)),
    how,
    goals: [],
    table: [...table, ['Failed requests', ...failures]],
  };
}

function rowOf(name: string, [ours, ...others]: readonly Costs[]): (string | number)[] {
  const ratios = others.map((theirs) => ratioOf(ours!, theirs));
  return [name, Math.round(mean(ours!.rounds)), ...ratios.map(({ ratio, error }) => `${ratio.toFixed(3)} ± ${error.toFixed(3)}`)];
}

function lengthen({ urls }: FilledServer, workload: Workload): Promise<void> {
  return inParallel(
    LONG.count,
    (index) => index < LONG.count * (LONG.length - LIST_LENGTH),
    async (index, agent) => {
      const { failure } = await send(agent, workload.add(urls, { first: index % LONG.count, count: 1 }));
      if (failure !== null) throw new Error(`could not fill a long list: ${failure}`);
    },
  );
}
