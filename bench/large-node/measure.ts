/** Measures restarts, rebuilds, a backup, an import and a restore on a cluster of three store nodes. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { failuresText, type OpenLoopResult, runClosedLoop, runOpenLoop } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { storeStates, untilNone, untilUpToDate } from '../cluster-state.js';
import { fillCluster } from '../filled-stores.js';
import { median } from '../report.js';
import { timedStart } from '../start-time.js';
import { anonymousBytes } from '../system-counters.js';
import { add, SHORT_LIST, startTriptych, type TriptychServer } from '../targets.js';
import { timedCommand } from '../timed-command.js';
import { writeImportFile } from './import-file.js';
import {
  isComplete,
  loseDisk,
  NODE,
  type Rebuild,
  type Return,
  timedCheckpointLoad,
  timedRebuild,
  timedReturn,
} from './restarts.js';

/** A background task under load. `housekeeping` measures its effect on latency. */
interface Disturbance {
  readonly seconds: number;
  readonly failures: readonly string[];
}

/** All times are in seconds. */
export interface NodeFigures {
  readonly favorites: number;
  readonly checkpointLoad: number;
  readonly cleanStart: Return;
  readonly afterKill: Return;
  readonly emptyDisk: Rebuild;
  readonly addsPerSecond: number;
  readonly rebuild: Disturbance;
  readonly backup: Disturbance;
  readonly backupBytes: number;
  readonly importedPerSecond: number;
  readonly restore: number;
  /** The peak private memory of any store node, not including the restore. */
  readonly peakMemoryBytes: number;
}

/** A higher rate would saturate the machine and hide the effect of the background work. */
const SHARE_OF_PEAK = 1 / 2;
const LONGEST_STEP_MS = 60 * 60_000;
const MEMORY_EVERY_MS = 100;

/** @param favorites the number of favorites on each node */
export async function measureNodes(bench: Bench, favorites: number): Promise<NodeFigures> {
  const directory = mkdtempSync(path.join(bench.directory, 'large-'));
  const backup = path.join(directory, 'backup');
  const server = await startTriptych({ programs: bench.programs, directory, name: 'Large', nodesPerZone: 1 });
  let peakMemoryBytes = 0;
  const sampling = setInterval(() => {
    peakMemoryBytes = Math.max(peakMemoryBytes, ...server.pids()['stores']!.map(anonymousBytes));
  }, MEMORY_EVERY_MS);
  const step = async <T>(what: string, run: () => Promise<T>, describe: (result: T) => string): Promise<T> => {
    await untilSettled(server);
    const result = await run();
    bench.log(`${favorites} favorites, ${what}: ${describe(result)}; peak memory ${(peakMemoryBytes / 1e6).toFixed(0)} MB`);
    return result;
  };
  let figures: Omit<NodeFigures, 'restore' | 'peakMemoryBytes'>;
  try {
    await fillCluster(bench, server, Math.ceil(favorites / SHORT_LIST), SHORT_LIST, 'any');
    figures = { favorites, ...(await measureRunning(bench, server, backup, step)) };
  } finally {
    clearInterval(sampling);
    await server.stop();
  }
  rmSync(server.cluster.dataDirectory, { recursive: true });
  const options = ['--data', path.join(directory, 'restored')];
  const command = ['env', `TRIPTYCH_RESTORE=${backup}`, 'npm', 'start', '--'] as const;
  const restore = await timedStart(bench.root, options, { command, withinMs: LONGEST_STEP_MS });
  bench.log(`${favorites} favorites, restore: ${secondsText(restore)}`);
  rmSync(directory, { recursive: true });
  return { ...figures, restore, peakMemoryBytes };
}

/** Runs one measurement once every store node is ready, and logs its result. */
type Step = <T>(what: string, run: () => Promise<T>, describe: (result: T) => string) => Promise<T>;

async function measureRunning(
  { programs, size }: Bench,
  server: TriptychServer,
  backup: string,
  step: Step,
): Promise<Omit<NodeFigures, 'favorites' | 'restore' | 'peakMemoryBytes'>> {
  const { cluster } = server;
  const { seconds, inFlight, starts } = size;
  const next = add(server, size.users);
  const restarts = async (what: string, end: () => Promise<unknown>): Promise<Return> => {
    const returns: Return[] = [];
    const restart = async (): Promise<Return> => {
      // These adds leave a tail in the log, and change the Merkle tree.
      await runOpenLoop({ perSecond: size.othersPerSecond, seconds: seconds / 2, next });
      await end();
      return timedReturn(cluster);
    };
    while (returns.length < starts) returns.push(await step(what, restart, returnText));
    return { votes: median(returns.map(({ votes }) => votes)), complete: median(returns.map(({ complete }) => complete)) };
  };

  const checkpointLoad = await step('checkpoint load', () => timedCheckpointLoad(programs, cluster), secondsText);
  await timedReturn(cluster);
  const cleanStart = await restarts('clean start', () => cluster.stop(NODE));
  const afterKill = await restarts('start after a kill', () => cluster.kill(NODE));
  const emptyDisk = await step('empty disk', () => timedRebuild(cluster), returnText);

  await runClosedLoop({ inFlight, seconds: size.warmSeconds / 3, next });
  const peak = await runClosedLoop({ inFlight, seconds, next });
  const perSecond = Math.min(size.addsPerSecond, Math.ceil((peak.requests / peak.seconds) * SHARE_OF_PEAK));
  /** `work` calls `begin` and `end` around the period in which adds are measured. */
  const disturbedBy = async (work: (begin: () => void, end: () => void) => Promise<number>): Promise<Disturbance> => {
    let isOver = false;
    let during!: Promise<OpenLoopResult>;
    const begin = (): void =>
      void (during = runOpenLoop({ perSecond, seconds: LONGEST_STEP_MS / 1_000, next, goesOn: () => !isOver }));
    const end = (): void => void (isOver = true);
    return { seconds: await work(begin, end).finally(end), failures: (await during).failures };
  };
  const backUp = (begin: () => void): Promise<number> => {
    begin();
    return timedCommand(programs, server, ['backup', '--to', backup]);
  };
  const rebuildNode = async (onListening: () => void, onVote: () => void): Promise<number> => {
    await loseDisk(cluster);
    return (await timedReturn(cluster, { onListening, onVote })).votes;
  };
  await untilUpToDate(cluster);
  const backedUp = await step('backup under load', () => disturbedBy(backUp), disturbanceText);
  const rebuild = await step('rebuild under load', () => disturbedBy(rebuildNode), disturbanceText);

  const file = path.join(path.dirname(backup), 'import.csv');
  const users = Math.ceil(size.favorites / SHORT_LIST);
  await writeImportFile(file, users, SHORT_LIST);
  const importSeconds = await step('import', () => timedCommand(programs, server, ['import', file]), secondsText);
  const importedPerSecond = (users * SHORT_LIST) / importSeconds;
  return {
    checkpointLoad,
    cleanStart,
    afterKill,
    emptyDisk,
    addsPerSecond: perSecond,
    rebuild,
    backup: backedUp,
    backupBytes: sizeOf(backup),
    importedPerSecond,
  };
}

export const untilSettled = ({ cluster }: TriptychServer): Promise<void> =>
  untilNone('store nodes are not ready', LONGEST_STEP_MS, async () => {
    const states = await storeStates(cluster);
    return states.filter((state) => !isComplete(state)).length;
  });

const secondsText = (seconds: number): string => `${seconds.toFixed(1)} s`;
const returnText = ({ votes, complete }: Return): string =>
  `votes after ${secondsText(votes)}, complete after ${secondsText(complete)}`;
const disturbanceText = ({ seconds, failures }: Disturbance): string =>
  `${secondsText(seconds)}, ${failuresText(failures)} failed`;

const sizeOf = (directory: string): number =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
    (sum, name) => sum + statSync(path.join(directory, name)).size,
    0,
  );
