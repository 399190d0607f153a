/** Shows with real processes what the monitor blames on whom, and that the judge of failed requests cannot be fooled by the product. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, constants, setPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { ControlGroup } from '../../bench/control-group.js';
import { lacks } from './capability.js';
import { current, expectNoFailures, RequestJudge, type FailedRequest } from './failed-requests.js';
import { whyNoNamespaces } from './hosts/host-network.js';
import { UNSHARE } from './hosts/host.js';
import { PlainClient } from './load/plain-client.js';
import { eventually, localCluster, type LocalCluster } from './local-cluster.js';
import { StallMonitor, type Stall } from './stall-monitor.js';

const isNotLinux = lacks('linux', process.platform === 'linux' ? null : 'the monitor reads /proc');
const POLL = { timeout: 30_000 };
const CORES = availableParallelism();
/** Uses a core for at most a minute. */
const SPIN = 'while ((SECONDS < 60)); do :; done';

/** Starts a child of the test, and returns its pid. */
function start(script: string, ...prefix: string[]): number {
  const [command, ...args] = [...prefix, 'bash', '-c', script];
  const child = spawn(command!, args, { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child.pid!;
}

/** Starts processes whose parent exits at once. They are foreign to a monitor that starts later. */
function spinAsOrphans(count: number): void {
  const script = `for _ in $(seq ${count}); do env -i bash -c '${SPIN}' >/dev/null 2>&1 & echo $!; done`;
  const pids = execFileSync('bash', ['-c', script], { encoding: 'utf8' }).trim().split('\n');
  onTestFinished(() => pids.forEach((pid) => process.kill(Number(pid), 'SIGKILL')));
}

async function startMonitor(): Promise<StallMonitor> {
  const monitor = await StallMonitor.start();
  onTestFinished(() => monitor.stop());
  return monitor;
}

async function monitorWithSlowReads(skip: TestContext['skip']): Promise<StallMonitor> {
  let group: ControlGroup;
  try {
    group = ControlGroup.withReads('monitor', tmpdir(), 1);
  } catch (error) {
    skip(lacks('cgroups', (error as Error).message));
    throw error;
  }
  const monitor = await startMonitor();
  // This runs before the monitor is stopped, because a process that is exiting cannot be moved out of its group.
  onTestFinished(() => group.remove());
  group.add(monitor.pid);
  return monitor;
}

/** Pauses the monitor, as a pause of the machine would. */
async function whilePaused(monitor: StallMonitor, work: () => Promise<unknown>): Promise<void> {
  // A signal that arrived between two of the monitor's timers would delay neither of them.
  await monitor.stallsIn({ fromMs: 0, toMs: Date.now() });
  await delay(30);
  process.kill(monitor.pid, 'SIGSTOP');
  await work().finally(() => process.kill(monitor.pid, 'SIGCONT'));
}

const since = (monitor: StallMonitor, fromMs = 0) => monitor.reportedIn({ fromMs, toMs: Infinity });
const causesOf = (stalls: readonly Stall[]): string[] => stalls.map(({ cause }) => cause);

describe.skipIf(isNotLinux)('the monitor', () => {
  it('sees a stall when it is paused', async () => {
    const monitor = await startMonitor();
    const pause = async (): Promise<string[]> => {
      await whilePaused(monitor, () => delay(400));
      return causesOf(await monitor.stallsIn({ fromMs: 0, toMs: Date.now() }));
    };
    await expect.poll(pause, POLL).toContain('pause');
  });

  it('sees a stall when the disk delays reads', async ({ skip }) => {
    const monitor = await monitorWithSlowReads(skip);
    await expect.poll(() => causesOf(since(monitor).stalls), POLL).toContain('read');
  });

  it('sees a stall when neighbors take the cores from a process, unless it is frozen or has lowered its priority', async () => {
    spinAsOrphans(8 * CORES);
    const [frozen, yielding, busy] = [start(SPIN), start(SPIN), start(SPIN)];
    process.kill(frozen, 'SIGSTOP');
    setPriority(yielding, constants.priority.PRIORITY_LOW);
    const monitor = await startMonitor();
    const starved = (): number[] => since(monitor).stalls.flatMap((stall) => (stall.cause === 'cpu' ? stall.starved! : []));
    await expect.poll(starved, POLL).toContain(busy);
    expect(starved().filter((pid) => pid === frozen || pid === yielding)).toEqual([]);
  });

  /** During the storm, only steal time may count as a stall. */
  async function expectOwnStorm(storm: (count: number) => void): Promise<void> {
    spinAsOrphans(2 * CORES);
    const monitor = await startMonitor();
    await monitor.stallsIn({ fromMs: 0, toMs: Date.now() + 500 });
    storm(6 * CORES);
    const fromMs = Date.now() + 700;
    await expect.poll(() => since(monitor, fromMs).ownSlowdowns.length, POLL).toBeGreaterThan(4);
    expect(causesOf(since(monitor, fromMs).stalls).filter((cause) => cause !== 'steal')).toEqual([]);
  }

  const inParallel = (count: number, script: string): string => `for _ in $(seq ${count}); do ${script} & done; wait`;
  /** Ends with its parent. */
  const BRIEF_CHILDREN = `while kill -0 $$ && ((SECONDS < 60)); do bash -c 'for ((i = 0; i < 3000; i++)); do :; done'; done`;

  it('blames the test for its orphans, although neighbors are busy', () => expectOwnStorm(spinAsOrphans));

  it('blames the test for children that exit between two ticks', () =>
    expectOwnStorm((count) => {
      start(SPIN);
      start(inParallel(count, BRIEF_CHILDREN));
    }));

  it.skipIf(lacks('namespaces', whyNoNamespaces()))('blames the test for its processes in other namespaces', () =>
    expectOwnStorm((count) => start(inParallel(count, SPIN), 'unshare', ...UNSHARE)),
  );

  it('blames the test for a slow disk to which a child has written, although the child has exited', async ({ skip }) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-writes-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const monitor = await monitorWithSlowReads(skip);
    const write = async (): Promise<string> => {
      execFileSync('dd', ['if=/dev/zero', `of=${directory}/file`, 'bs=1M', 'count=32', 'conv=fsync', 'status=none']);
      await monitor.stallsIn({ fromMs: 0, toMs: Date.now() });
      return since(monitor)
        .ownSlowdowns.map(({ cause, reason }) => `${cause}: ${reason}`)
        .join('\n');
    };
    await expect.poll(write, POLL).toMatch(/^read: the test had read or written/m);
  });
});

describe.skipIf(isNotLinux)('an availability test', () => {
  const ZONES = ['a', 'b', 'c'];
  let cluster: LocalCluster;
  let client: PlainClient;

  beforeAll(async () => {
    const environment = { ...process.env, TRIPTYCH_ENDPOINTS: path.resolve('test/support/retry-storm-endpoint.ts') };
    cluster = await localCluster({ nodesPerZone: 1, environment });
    client = new PlainClient((route, request) => fetch(cluster.gateway('a') + route, request), 20);
  });
  afterAll(() => cluster.end());

  beforeEach(() =>
    eventually(async () => (await client.during(() => delay(1_000))).failures.length === 0, 60_000, 'the cluster serves'),
  );

  /** Returns the failed requests of a plain client. */
  const during = async (fault: () => Promise<unknown>): Promise<readonly FailedRequest[]> =>
    (await client.during(() => delay(1_000).then(fault))).failures;

  const storm = (): Promise<unknown> =>
    Promise.all(ZONES.map(async (zone) => (await fetch(`${cluster.gateway(zone)}/v1/retry-storm`)).text()));

  /** Takes the quorum away for three seconds. */
  async function outage(): Promise<void> {
    await Promise.all(['b1', 'c1'].map(cluster.pause));
    await delay(3_000);
    await Promise.all(['b1', 'c1'].map(cluster.resume));
  }

  /** If the real machine stalls throughout, this test is as inconclusive as the one that it judges. */
  async function expectRealFailure(monitor: StallMonitor, failures: readonly FailedRequest[], reason: RegExp): Promise<void> {
    const judge = new RequestJudge(monitor);
    await expect(judge.judge(failures).then(() => judge.conclude())).rejects.toSatisfy((error: Error) => {
      if (error.name === 'Inconclusive') throw error;
      expect(error.message).toMatch(reason);
      return true;
    });
  }

  it('passes on a healthy cluster, although neighbors are busy', async () => {
    spinAsOrphans(CORES);
    // The neighbors are foreign only to a new monitor.
    current.judge = new RequestJudge(await startMonitor());
    await expectNoFailures(await during(() => delay(2_000)));
  });

  it('fails on a retry storm, although neighbors are busy', async () => {
    spinAsOrphans(CORES);
    const monitor = await startMonitor();
    let failures: readonly FailedRequest[] = [];
    // A fast machine may serve every request through one storm.
    await eventually(async () => (failures = await during(storm)).length > 0, 60_000, 'the storm fails a request');
    await expectRealFailure(monitor, failures, /slowdown, but the test used [\d.]+ cores/);
  });

  it('fails on an outage of three seconds, although it begins with a stall', async () => {
    const monitor = await startMonitor();
    const failures = await during(() => Promise.all([outage(), whilePaused(monitor, () => delay(400))]));
    await expectRealFailure(monitor, failures, /^no stall of the machine explains/);
  });

  it('does not pass on an outage of three seconds, although a stall covers all of it', async () => {
    const monitor = await startMonitor();
    const judge = new RequestJudge(monitor);
    const failures = await during(() => whilePaused(monitor, outage));
    await expect(judge.judge(failures).then(() => judge.conclude())).rejects.toThrow(/^inconclusive|^no stall/);
  });
});
