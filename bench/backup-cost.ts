/** Measures how long it takes to back up a cluster, and how a backup affects the latency of adds. `large-node` measures restores. */
import { readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { failuresText, type OpenLoopResult, p99, runClosedLoop, runOpenLoop } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { untilUpToDate } from './cluster-state.js';
import { fillCluster } from './filled-stores.js';
import { type Finding, median, prose } from './report.js';
import { add, SHORT_LIST, startTriptych } from './targets.js';
import { timedCommand } from './timed-command.js';

/** A higher rate would saturate the machine and hide the effect of the backup. */
const SHARE_OF_PEAK = 1 / 2;
const BACKUP_MAX_SECONDS = 600;

export async function backupCost(bench: Bench): Promise<Finding> {
  const { programs, directory, log, size } = bench;
  const { seconds, rounds, warmSeconds, inFlight, ownZones: zones, nodesPerZone, users, favorites, addsPerSecond } = size;
  const server = await startTriptych({ programs, directory, name: 'Backed up', zones, nodesPerZone });
  const to = (name: string): string => path.join(directory, `backup-${name}`);
  const quiet: OpenLoopResult[] = [];
  const during: OpenLoopResult[] = [];
  const fullSeconds: number[] = [];
  let perSecond: number;
  let laterSeconds: number;
  let bytes: number;
  try {
    await fillCluster(bench, server, Math.ceil(favorites / SHORT_LIST), SHORT_LIST, 'any');
    const next = add(server, users);
    await runClosedLoop({ inFlight, seconds: warmSeconds, next });
    const peak = await runClosedLoop({ inFlight, seconds, next });
    perSecond = Math.min(addsPerSecond, Math.ceil((peak.requests / peak.seconds) * SHARE_OF_PEAK));
    for (let round = 1; round <= rounds; round++) {
      await untilUpToDate(server.cluster);
      let isRunning = true;
      const [whileRunning, took] = await Promise.all([
        runOpenLoop({ perSecond, seconds: BACKUP_MAX_SECONDS, next, goesOn: () => isRunning }),
        timedCommand(programs, server, ['backup', '--to', to(String(round))]).finally(() => (isRunning = false)),
      ]);
      during.push(whileRunning);
      fullSeconds.push(took);
      quiet.push(await runOpenLoop({ perSecond, seconds: Math.max(seconds, took), next }));
      log(
        `backup ${round} of ${rounds}: ${took.toFixed(1)} s; p99 of adds ${p99(whileRunning).toFixed(1)} ms, without a backup ${p99(quiet.at(-1)!).toFixed(1)} ms`,
      );
      if (round < rounds) rmSync(to(String(round)), { recursive: true });
    }
    bytes = sizeOf(to(String(rounds)));
    laterSeconds = await timedCommand(programs, server, ['backup', '--to', to(String(rounds))]);
  } finally {
    await server.stop();
  }
  const ratios = during.map((one, round) => p99(one) / p99(quiet[round]!));
  return {
    name: 'Backups',
    summary: prose`A cluster holds ${favorites} favorites and receives ${perSecond} adds per second. A full backup takes
      ${median(fullSeconds)} s and ${bytes / 1e6} MB, and an incremental backup ${laterSeconds} s. The p99 of adds is
      ${median(during.map(p99))} ms during ${rounds} full backups, and ${median(quiet.map(p99))} ms between them.`,
    failures: [...during, ...quiet].flatMap(({ failures }) => failures),
    how: [
      `A cluster of ${zones} zones with ${nodesPerZone} store nodes each holds ${favorites.toLocaleString('en')} favorites, and receives ${perSecond} adds per second.`,
      `The benchmark alternates ${rounds} full backups with equally many periods without a backup.`,
      `Failed adds during a backup: ${failed(during)}. Failed adds without a backup: ${failed(quiet)}.`,
    ].join('\n'),
    goals: [{ what: 'p99 of adds during a backup, relative to no backup', value: median(ratios), atMost: 1.2, unit: '' }],
    table: [
      ['measurement', 'result'],
      ['full backup, s', median(fullSeconds)],
      ['size of the full backup, MB', bytes / 1e6],
      ['incremental backup, s', laterSeconds],
      ['p99 of adds during a full backup, ms', median(during.map(p99))],
      ['p99 of adds without a backup, ms', median(quiet.map(p99))],
    ],
  };
}

const failed = (loads: readonly OpenLoopResult[]): string => failuresText(loads.flatMap(({ failures }) => failures));

const sizeOf = (directory: string): number =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
    (sum, name) => sum + statSync(path.join(directory, name)).size,
    0,
  );
