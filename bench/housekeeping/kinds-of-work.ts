/** Provokes each kind of background work from outside, so that earlier releases can be measured too. */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { IDENTITY_FILE } from '@app/store';
import { writePurges } from '../../libs/store/src/adapters/purge-file.js';
import { runClosedLoop } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import { type StoreState, votes } from '../cluster-state.js';
import type { FilledServer } from '../comparison/systems.js';
import { LIST_LENGTH, type Workload } from '../comparison/workload.js';
import { ControlGroup, dropFromCache } from '../control-group.js';
import { fillStore } from '../filled-stores.js';
import type { Hosts } from '../hosts.js';
import { writeImportFile } from '../large-node/import-file.js';
import { type SteadyLoad, until } from './steady-load.js';

export const CALM = 'Calm';
export const CHECKPOINT = 'Checkpoint';
export const REBUILD = 'Rebuild';
export const RESTART = 'Restart';
/** A checkpoint and a backup end by reading their files back, so they get this many times the usual limit. */
export const CHECKPOINT_LENGTHS = 6;
export const COLD_READS_PER_SECOND = 100;
const DAY_MS = 86_400_000;
const CACHED_USERS = 100;
/** The host that is restarted or frozen. */
const LAST = 2;

interface Scene {
  readonly bench: Bench;
  readonly hosts: Hosts & FilledServer;
  readonly workload: Workload;
  readonly load: SteadyLoad;
}

const storeOf = ({ directories }: Hosts, index: number): string => path.join(directories[index]!, 'store');
const otherHosts = ({ urls }: Hosts): { urls: string[] } => ({ urls: urls.slice(0, LAST) });
const filesOf = (hosts: Hosts, index: number, prefix: string): string[] =>
  readdirSync(storeOf(hosts, index)).filter((name) => name.startsWith(prefix));
const hasFiles = (hosts: Hosts, prefix: string, count: number): boolean =>
  hosts.urls.some((_, index) => filesOf(hosts, index, prefix).length >= count);
const statesOf = (hosts: Hosts): Promise<StoreState[]> => Promise.all(hosts.urls.map((_, index) => hosts.state(index)));
const untilNoHints = (hosts: Hosts): Promise<void> =>
  until(async () => (await statesOf(hosts)).every(({ store }) => store.hints.waitingCount === 0));
/** Two checkpoints are kept, so a third is being written. */
const untilCalm = (hosts: Hosts): Promise<void> =>
  until(() => !hasFiles(hosts, 'checkpoint-', 3) && !hasFiles(hosts, 'copy.', 1));

/** A node verifies its stored summary a minute after a clean start. That minute is the warm-up. */
async function summaryScan(scene: Scene): Promise<void> {
  const { hosts, load } = scene;
  // This prepares `checkpointAndPurge`.
  const history = { sinceMs: Date.now() - DAY_MS, rounds: [] };
  await untilCalm(hosts);
  await Promise.all(hosts.urls.map((_, index) => hosts.restart(index, () => writePurges(storeOf(hosts, index), history))));
  await warmUp(scene);
  await untilCalm(hosts);
  await load.sendDuring(until(async () => (await statesOf(hosts)).some(({ store }) => store.summary.rowsScanned > 0)));
  await load.measure(
    'Summary scan',
    until(async () => (await statesOf(hosts)).every(({ store }) => store.summary.scans > 0)),
  );
}

async function calm({ bench: { size }, hosts, load }: Scene): Promise<void> {
  await untilCalm(hosts);
  await load.sendDuring(delay(1_000 * size.settleSeconds));
  // Most other periods poll the states too.
  const endMs = performance.now() + 1_000 * size.housekeepingSeconds;
  await load.measure(
    CALM,
    until(() => statesOf(hosts).then(() => performance.now() > endMs)),
  );
}

/** Each change wakes every process, which then reads the settings at a quorum. The two timeouts differ too little to affect a request. */
async function settingsChanges({ bench: { size }, hosts, load }: Scene): Promise<void> {
  const change = async (): Promise<void> => {
    for (let second = 1; second <= size.housekeepingSeconds; second++)
      await Promise.all([hosts.changeSettings({ 'request-timeout': `${2_000 + (second % 2)}ms` }), delay(1_000)]);
  };
  await load.measure('A setting changes every second', change());
}

/** The last purge seems to be a day old, so a limit of two days starts a purge on every host, which takes a checkpoint and then rewrites the table. */
async function checkpointAndPurge({ hosts, load }: Scene): Promise<void> {
  const countsOf = async (): Promise<number[]> => (await statesOf(hosts)).map(({ store }) => store.engine.checkpoints);
  const before = await countsOf();
  const namesOf = (): string => hosts.urls.flatMap((_, index) => filesOf(hosts, index, 'checkpoint-')).join();
  const names = namesOf();
  const isWriting = (): boolean => namesOf() !== names;
  const hasEnded = async (): Promise<boolean[]> => (await countsOf()).map((count, index) => count > before[index]!);
  await load.sendDuring(
    hosts.triptych('settings', 'purge-within=2d').then(() => until(async () => isWriting() || (await hasEnded()).includes(true))),
  );
  await load.measure(
    CHECKPOINT,
    until(async () => (await hasEnded()).includes(true)),
    {},
    CHECKPOINT_LENGTHS,
  );
  await load.measure('Purge', untilCalm(hosts));
}

const fullBackup =
  (name: string, folder: string) =>
  ({ bench, hosts, load }: Scene): Promise<void> =>
    load.measure(name, hosts.triptych('backup', '--to', path.join(bench.directory, hosts.name, folder)), {}, CHECKPOINT_LENGTHS);

async function importLists({ bench, hosts, workload, load }: Scene): Promise<void> {
  const file = path.join(bench.directory, hosts.name, 'import.csv');
  await writeImportFile(file, Math.ceil(workload.userCount / 10), LIST_LENGTH);
  await load.measure('Import', hosts.triptych('import', file));
  await untilCalm(hosts);
}

/** After its pause, the gateway of the frozen host holds writes back, so it gets no requests. */
async function hints({ bench: { size }, hosts, workload, load }: Scene): Promise<void> {
  const pid = hosts.pids()['hosts']![LAST]!;
  const next = () => workload.add(otherHosts(hosts).urls, { first: 0, count: workload.userCount });
  process.kill(pid, 'SIGSTOP');
  await runClosedLoop({ inFlight: 16, seconds: 2 * size.seconds, next }).finally(() => process.kill(pid, 'SIGCONT'));
  const isReplaying = async (): Promise<boolean> => (await hosts.state(0)).store.hints.replayed > replayed;
  const { replayed } = (await hosts.state(0)).store.hints;
  await load.sendDuring(Promise.race([until(isReplaying), untilNoHints(hosts)]), otherHosts(hosts));
  await load.measure('Hints', untilNoHints(hosts), otherHosts(hosts));
}

/** Adds films to the files of one stopped host, so that no hints exist for them. */
async function antiEntropy({ bench, hosts, workload, load }: Scene): Promise<void> {
  const directory = storeOf(hosts, LAST);
  const { clusterId, nodeId } = JSON.parse(readFileSync(path.join(directory, IDENTITY_FILE), 'utf8')) as Record<
    'clusterId' | 'nodeId',
    string
  >;
  const repairedRows = async (): Promise<number> =>
    (await statesOf(hosts)).reduce((sum, { store }) => sum + store.antiEntropy.rowsRepaired, 0);
  const before = await repairedRows();
  const users = Math.ceil(workload.userCount / 20);
  await hosts.restart(LAST, () => fillStore(bench, { directory, clusterId, nodeId, users, films: 1, lists: 'any', ring: null }));
  const hasAgreed = async (): Promise<boolean> =>
    !Object.values((await hosts.state(LAST)).store.antiEntropy.agreedAgoMs).includes(null);
  await until(async () => (await repairedRows()) > before || hasAgreed());
  await load.measure(
    'Anti-entropy',
    until(async () => (await repairedRows()) >= before + 1.5 * users || hasAgreed()),
    otherHosts(hosts),
  );
  await until(hasAgreed);
}

/** Shows how much of the latency during a rebuild is due to a new process, whose code is not compiled yet. */
async function restart({ bench: { size }, hosts, load }: Scene): Promise<void> {
  await load.sendDuring(hosts.restart(LAST), otherHosts(hosts));
  await load.measure(RESTART, delay(1_000 * size.housekeepingSeconds));
}

async function warmUp({ bench: { size }, hosts, workload }: Scene): Promise<void> {
  const users = { first: 0, count: workload.userCount };
  await runClosedLoop({ inFlight: 8, seconds: size.warmSeconds / 2, next: workload.mixed(hosts.urls, users, users) });
}

async function rebuild({ hosts, load }: Scene): Promise<void> {
  await load.sendDuring(
    hosts.restart(LAST, () => rmSync(storeOf(hosts, LAST), { recursive: true })),
    otherHosts(hosts),
  );
  await load.measure(
    REBUILD,
    until(async () => votes(await hosts.state(LAST))),
  );
  await untilNoHints(hosts);
}

/** Needs root. It comes last, because it stops the hosts in order to remove its control group. */
async function coldRows({ bench: { size }, hosts, workload, load }: Scene): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const cached = { userCount: Math.min(CACHED_USERS, workload.userCount) };
  hosts.keepInMemory?.(false);
  await hosts.restart(0, () => dropFromCache(storeOf(hosts, 0)));
  await load.sendDuring(delay(1_000 * size.housekeepingSeconds), cached);
  const group = ControlGroup.withReads(hosts.name, storeOf(hosts, 0), COLD_READS_PER_SECOND).add(hosts.pids()['hosts']![0]!);
  try {
    const next = () => workload.list(hosts.urls.slice(0, 1), { first: 0, count: workload.userCount });
    const reading = runClosedLoop({ inFlight: 1, seconds: size.settleSeconds + size.housekeepingSeconds, next });
    await load.sendDuring(delay(1_000 * size.settleSeconds), cached);
    await load.measure('Cold rows', reading, cached);
  } finally {
    await hosts.stop();
    group.remove();
  }
}

export const REBUILD_ROUND: typeof KINDS_OF_WORK = [warmUp, calm, restart, rebuild];

export const KINDS_OF_WORK: readonly ((scene: Scene) => Promise<void>)[] = [
  summaryScan,
  fullBackup('First backup after a start', 'first-backup'),
  calm,
  settingsChanges,
  checkpointAndPurge,
  fullBackup('Backup', 'backup'),
  importLists,
  hints,
  antiEntropy,
  rebuild,
  coldRows,
];
