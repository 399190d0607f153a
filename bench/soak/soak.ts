/**
 * Runs three production hosts for hours, to detect leaks and other growth over time. Their table is larger than their memory, and
 * they serve a steady load with event streams and scheduled backups, while a fault occurs every few minutes.
 */
import { appendFileSync, readdirSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SeededRandom } from '@app/time';
import { failuresText, inParallel, p99, runOpenLoop, send } from '../../test/support/load/timed-load.js';
import { StallMonitor } from '../../test/support/stall-monitor.js';
import type { Bench } from '../bench.js';
import { untilNone } from '../cluster-state.js';
import { fileSizes, FILLED_LIST_LENGTH, fillHosts, formCluster, type LimitedHost, limitedHosts } from '../limited-host.js';
import { type Finding, prose } from '../report.js';
import { anonymousBytes, cpuMicroseconds } from '../system-counters.js';
import { CheckedLoad, type CheckedRequest } from './checked-load.js';
import { EventStreams } from './event-streams.js';
import { FailureLog, type SentRequest } from './failure-log.js';
import { isCollectedAfter, type Levels, quarterMedians, stillGrowing, trendsOf, trendsText } from './leveling.js';

const STREAMS = 30;
const LONGEST_WINDOW_SECONDS = 60;
const WINDOWS_PER_FAULT = 4;
const WINDOWS_PER_BACKUP = 3;
const WINDOWS_OF_RETENTION = 20;
const WINDOWS_UNTIL_LOOKUP = 8;
const SHORTEST_BACKUP_INTERVAL_SECONDS = 5;
const SCHEDULE_WITHIN_MS = 15 * 60_000;
const FINAL_LOOKUP_ROUNDS = 5;
/** Longer than a freeze. Without it, one missing response would hang the run. */
const REQUEST_TIMEOUT_MS = 60_000;

interface Window extends Levels {
  readonly minute: number;
  /** The fault that was in progress at the start of the window. */
  readonly fault: string | null;
  /** The machine's load average over a minute, which shows whether other work disturbed the window. */
  readonly loadAverage: number;
  readonly p50Ms: number;
  readonly failures: string;
  readonly hosts: readonly { readonly memoryMb: number; readonly cpuSeconds: number; readonly diskMb: number }[];
  readonly backupMb: number;
  readonly backupAgeSeconds: number | null;
  /** The following are totals since the start. */
  readonly events: number;
  readonly acknowledgedAdds: number;
  readonly lostAdds: number;
  readonly crashes: number;
}

export async function soak(bench: Bench): Promise<Finding> {
  const { size } = bench;
  const hosts = await limitedHosts(bench, 'soak');
  try {
    const users = Math.ceil(size.soakFavorites / FILLED_LIST_LENGTH);
    await formCluster(hosts);
    const tableMb = await fillHosts(bench, hosts, users);
    bench.log(prose`soak: each host has a table of ${tableMb} MB`);
    return findingOf(bench, tableMb, await run(bench, hosts, users));
  } finally {
    await Promise.all(hosts.map((host) => host.stop('SIGKILL')));
  }
}

interface Outcome {
  readonly windows: readonly Window[];
  readonly faults: number;
  readonly failures: readonly string[];
  readonly load: CheckedLoad;
}

async function run({ directory, size, log }: Bench, hosts: readonly LimitedHost[], users: number): Promise<Outcome> {
  const count = Math.max(size.soakWindows, Math.ceil((size.soakMinutes * 60) / LONGEST_WINDOW_SECONDS));
  const seconds = (size.soakMinutes * 60) / count;
  const perSecond = size.soakPerSecond;
  const backup = path.join(directory, 'soak', 'backup');
  const duration = (windows: number): string => `${Math.max(SHORTEST_BACKUP_INTERVAL_SECONDS, Math.ceil(windows * seconds))}s`;
  const schedule = [`--to=${backup}`, `--every=${duration(WINDOWS_PER_BACKUP)}`, `--keep=${duration(WINDOWS_OF_RETENTION)}`];
  // The command checks the location from every host, which can time out on a busy machine.
  await untilNone('backup schedule is not set', SCHEDULE_WITHIN_MS, () =>
    hosts[0]!.triptych('backup', 'schedule', ...schedule).then(
      () => 0,
      (error: Error) => (log(error.message), 1),
    ),
  );
  // This file is outside the benchmark's directory, so that it outlasts an interrupted run.
  const samples = path.join(tmpdir(), `triptych-soak-${process.pid}.jsonl`);
  log(`soak: ${count} windows of ${seconds} s, recorded in ${samples}; the measured host is process ${hosts[0]!.pid}`);

  const random = new SeededRandom(1);
  const anyHost = (): LimitedHost => random.pick(hosts.filter(({ isServing }) => isServing));
  const anyUrl = (): string => anyHost().url;
  const lagAdds = (WINDOWS_UNTIL_LOOKUP * seconds * perSecond) / 4;
  const load = new CheckedLoad({ users, watchedUsers: STREAMS, lagAdds }, random);
  const streams = new EventStreams(STREAMS, anyUrl);
  const faults = new Faults(hosts, (seconds * 1_000) / 3, log);
  const windows: Window[] = [];
  const failures = new FailureLog(await StallMonitor.start(), log);
  const beganMs = performance.now();
  try {
    while (windows.length < count) {
      if (windows.length % WINDOWS_PER_FAULT === WINDOWS_PER_FAULT - 1) faults.startNext();
      const fault = faults.current;
      const requests: CheckedRequest[] = [];
      const sentTo: (SentRequest & { host: LimitedHost; signals: number })[] = [];
      const result = await runOpenLoop({
        perSecond,
        seconds,
        next: (index) => {
          const request = (requests[index] = load.next());
          const host = anyHost();
          const what = `${request.method} ${request.path} at ${host.zone}`;
          sentTo[index] = { host, signals: host.signals, what, sentMs: Date.now(), fault: faults.current };
          return { method: request.method, url: host.url + request.path, timeoutMs: REQUEST_TIMEOUT_MS };
        },
        onResponse: (index, failure) => {
          requests[index]!.settle?.(failure);
          // If the host was killed or frozen during the request, a device would repeat the request in another zone.
          const { host, signals } = sentTo[index]!;
          if (failure !== null && host.signals === signals) failures.add(failure, sentTo[index]!);
        },
      });
      const usage = hosts.map(({ pid, storeDirectory }) => ({
        memoryMb: pid === null ? 0 : anonymousBytes(pid) / 1e6,
        cpuSeconds: pid === null ? 0 : cpuMicroseconds(pid) / 1e6,
        diskMb: megabytesIn(storeDirectory),
      }));
      windows.push({
        minute: (performance.now() - beganMs) / 60_000,
        fault,
        loadAverage: loadavg()[0]!,
        descriptors: readdirSync(`/proc/${hosts[0]!.pid}/fd`).length,
        diskPerFavorite: (usage[0]!.diskMb * 1e6) / (users * FILLED_LIST_LENGTH + load.acknowledged - load.removed),
        p50Ms: result.latencies.getValueAtPercentile(50) / 1_000,
        p99Ms: p99(result),
        failures: failuresText(result.failures),
        hosts: usage,
        backupMb: megabytesIn(backup),
        backupAgeSeconds: await backupAgeSeconds(hosts[0]!),
        // No request of the load is in flight between two windows, so none waits for the collection.
        live: isCollectedAfter(windows.length, count) ? await hosts[0]!.liveMemory() : null,
        events: streams.events,
        acknowledgedAdds: load.acknowledged,
        lostAdds: load.lost.length,
        crashes: hosts.reduce((sum, { crashes }) => sum + crashes, 0),
      });
      appendFileSync(samples, `${JSON.stringify(windows.at(-1))}\n`);
      log(progressText(windows));
    }
    await faults.untilOver();
  } finally {
    streams.stop();
  }
  await lookUpRemaining(load, anyUrl);
  return { windows, faults: faults.started, failures: await failures.reasons(), load };
}

/** Injects one fault at a time. The first host is never killed, so that a leak in that host accumulates over the whole run. */
class Faults {
  started = 0;
  current: string | null = null;
  #recovery: Promise<void> = Promise.resolve();

  constructor(
    private readonly hosts: readonly LimitedHost[],
    private readonly downMs: number,
    private readonly log: Bench['log'],
  ) {}

  /** Does nothing if the cluster has not recovered from the previous fault. */
  startNext(): void {
    if (this.current !== null) return;
    const number = this.started++;
    const round = number >> 1;
    const kind = number === 2 ? 'lost disk' : number % 2 === 0 ? 'kill' : 'freeze';
    const host = this.hosts[kind === 'freeze' ? round % this.hosts.length : 1 + (round % (this.hosts.length - 1))]!;
    this.#recovery = this.#inject(kind, host);
    // `untilOver` reports the failure.
    this.#recovery.catch(() => {});
  }

  /** @throws Error if a host did not recover */
  untilOver(): Promise<void> {
    return this.#recovery;
  }

  async #inject(kind: 'kill' | 'freeze' | 'lost disk', host: LimitedHost): Promise<void> {
    const enter = (stage: string): void => {
      this.current = `${kind} ${host.zone}, ${stage}`;
      this.log(`${new Date().toISOString()} ${this.current}`);
    };
    enter('down');
    if (kind === 'freeze') host.signal('SIGSTOP');
    else await host.stop('SIGKILL');
    if (kind === 'lost disk') rmSync(host.storeDirectory, { recursive: true });
    await delay(this.downMs);
    enter('returning');
    if (kind === 'freeze') host.signal('SIGCONT');
    else host.start();
    await host.untilRecovered();
    enter('over');
    this.current = null;
  }
}

async function lookUpRemaining(load: CheckedLoad, anyUrl: () => string): Promise<void> {
  for (let round = 0, lookups = load.finalLookups(); lookups.length > 0; round++, lookups = load.finalLookups()) {
    if (round === FINAL_LOOKUP_ROUNDS) throw new Error(`${lookups.length} acknowledged adds could not be looked up`);
    await inParallel(
      2,
      (index) => index < lookups.length,
      async (index, agent) => {
        const { method, path: item, settle } = lookups[index]!;
        settle?.((await send(agent, { method, url: anyUrl() + item, timeoutMs: REQUEST_TIMEOUT_MS })).failure);
      },
    );
  }
}

async function backupAgeSeconds(host: LimitedHost): Promise<number | null> {
  const lastMs = (await host.state().catch(() => null))?.lastBackupMs ?? null;
  return lastMs === null ? null : (Date.now() - lastMs) / 1_000;
}

const megabytesIn = (directory: string): number => fileSizes(directory).reduce((sum, bytes) => sum + bytes, 0) / 1e6;

function progressText(windows: readonly Window[]): string {
  const { minute, fault, loadAverage, hosts, live, descriptors, diskPerFavorite, p99Ms, failures, lostAdds } = windows.at(-1)!;
  const trends = trendsOf(windows);
  const needed = live === null ? '' : prose` (live heap ${live.heapMb}, native ${live.nativeMb})`;
  return prose`soak, minute ${minute} (${fault ?? 'no fault'}, load average ${loadAverage}): ${hosts[0]!.memoryMb} MB${needed}, ${descriptors}
    descriptors, ${diskPerFavorite} bytes per favorite, p99 ${p99Ms} ms, ${failures} failed or cut off by the fault, ${lostAdds} lost; growth
    of ${trendsText(trends)}; still growing: ${stillGrowing(trends).join(', ') || 'nothing'}`;
}

function findingOf({ size }: Bench, tableMb: number, { windows, faults, failures, load }: Outcome): Finding {
  const trends = trendsOf(windows);
  const last = windows.at(-1)!;
  const cells = (medians: readonly (number | null)[]): (string | number)[] => medians.map((value) => value ?? '-');
  const row = (what: string, of: (window: Window) => number | null): (string | number)[] => [
    what,
    ...cells(quarterMedians(windows.map(of))),
  ];
  const summary = prose`Three ${size.soakMemoryMb} MB hosts with a ${tableMb} MB table served ${size.soakPerSecond}
    requests per second for ${size.soakMinutes} minutes, through ${faults} faults.
    Last quarter relative to second: ${trendsText(trends)}.
    No request is retried; those in flight at a killed or frozen host are excluded. Lost adds: ${load.lost.length}.`;
  return {
    name: 'Soak',
    summary,
    failures,
    how: [
      summary,
      `${load.acknowledged} adds were acknowledged, and ${STREAMS} streams reported ${last.events} events.`,
      'Each value is the median of the windows in a quarter of the run. The live heap and the native memory follow a forced collection.',
      'Memory, descriptors and disk are those of the host that is never killed.',
      ...load.lost.slice(0, 10).map((item) => `Lost: ${item}`),
    ].join('\n'),
    goals: [
      ...trends.map(({ what, growth, atMost }) => ({
        what: `soak: ${what} in the last quarter, relative to the second`,
        value: growth,
        atMost,
        unit: '' as const,
      })),
      { what: 'soak: memory limit, relative to the table', value: size.soakMemoryMb / tableMb, atMost: 1, unit: '' },
      { what: 'soak: crashes', value: last.crashes, atMost: 0, unit: '' },
      { what: 'soak: lost', value: load.lost.length, atMost: 0, unit: 'adds' },
    ],
    table: [
      ['quarter', 1, 2, 3, 4],
      ...trends.map(({ what, unit, medians }) => [unit === '' ? what : `${what}, ${unit}`, ...cells(medians)]),
      row('external memory of V8, MB', ({ live }) => live?.externalMb ?? null),
      row('private memory with garbage, MB', ({ hosts }) => hosts[0]!.memoryMb),
      row('backup, MB', ({ backupMb }) => backupMb),
      row('age of the latest restore point, s', ({ backupAgeSeconds: age }) => age),
      row('load average of the machine', ({ loadAverage }) => loadAverage),
    ],
  };
}
