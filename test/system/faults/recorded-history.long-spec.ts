/**
 * Checks the store's promises with real processes. Devices use a cluster over HTTP while processes are killed, paused and restarted, or
 * all lose power at once. After recovery, the simulator's checkers verify what the devices saw.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { checkConvergence, checkHistory } from '@app/history';
import { SeededRandom } from '@app/time';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { LoopMachine, whyNoLoop } from '../../support/loop-machine.js';
import { RecordedDevices, type DeviceKind } from '../../support/load/recorded-devices.js';

const USERS = ['ann', 'bob'];
const FILMS = ['alien-1979', 'brazil-1985', 'contact-1997', 'dune-1984'];
const DEVICES: readonly DeviceKind[] = [
  { level: 'QUORUM', keepsToken: false },
  { level: 'QUORUM', keepsToken: false },
  { level: 'QUORUM', keepsToken: true },
  { level: 'SESSION', keepsToken: true },
  { level: 'SESSION', keepsToken: true },
];
const ZONES = ['zone-a', 'zone-b', 'zone-c'];
const TEST_MS = 600_000;

const seed = COMMIT.seed;
const random = new SeededRandom(seed);
let cluster: LocalCluster;

const gateways = (): string[] => ['a', 'b', 'c'].map((zone) => cluster.gateway(zone));
const names = (role: string): string[] => cluster.processes.filter((one) => one.role === role).map(({ name }) => name);

/** How many operations are answered before a fault ends: about 0.2 to 2 s worth. */
const some = (): number => 10 + random.below(90);

/** Runs devices while `trouble` injects faults, then checks every promise. Faults last for a number of operations, not for a fixed time. */
async function expectPromisesKept(trouble: (devices: RecordedDevices) => Promise<void>, users = USERS): Promise<void> {
  const devices = new RecordedDevices({ gateways: gateways(), users, films: FILMS, devices: DEVICES, random });
  devices.start();
  await devices.answered(30);
  await trouble(devices);
  await devices.answered(30);
  const acknowledged = (): number => devices.operations.filter(({ outcome }) => outcome === 'acknowledged').length;
  await eventually(() => acknowledged() > 100, 60_000, 'more than 100 operations are acknowledged');
  await devices.stop();
  // These faults may fail requests, but none may cause a 500.
  expect(devices.givenUp.filter(({ status }) => status === 500)).toEqual([]);
  await recovered();
  await devices.readAll('afterwards', 'QUORUM');
  expect(checkHistory(devices.operations), `seed ${seed}`).toEqual([]);
  await eventually(
    async () => isOneEverywhere(await devices.readAll('each zone', 'ONE')),
    30_000,
    'every zone alone shows the same lists',
  );
}

async function recovered(): Promise<void> {
  for (const { name, state } of cluster.processes) {
    if (state === 'paused') await cluster.resume(name);
    if (state === 'exited') await cluster.start(name);
  }
  for (const gateway of gateways()) {
    await eventually(
      async () => (await fetch(`${gateway}/health/ready`).catch(() => null))?.status === 200,
      30_000,
      `${gateway} is ready`,
    );
  }
  for (const zone of ['a', 'b', 'c']) {
    await eventually(
      async () => (await cluster.at(zone).get('/v1/users/probe/favorites').set('Consistency', 'all')).status === 200,
      30_000,
      `all replicas answer ${zone}`,
    );
  }
}

/** Whether lists read at ONE through each zone are equal. Each zone answers from its own replica. */
function isOneEverywhere(lists: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>): boolean {
  const replicas = new Map(
    [...lists].map(([user, byGateway]) => [
      user,
      new Map([...byGateway].map(([gateway, films]) => [gateway, { digest: films.join(), films }])),
    ]),
  );
  return checkConvergence(replicas).length === 0;
}

describe('a cluster of real processes keeps every promise', () => {
  afterAll(() => cluster?.end());

  it('while processes are killed and started again', { timeout: TEST_MS }, async () => {
    cluster = await localCluster();
    await expectPromisesKept(async (devices) => {
      for (let round = 0; round < 4; round++) {
        const name = random.pick([...names('store'), ...names('gateway'), ...ZONES]);
        await cluster.kill(name);
        await devices.answered(some());
        await cluster.start(name);
      }
    });
  });

  it('while processes or whole zones are paused and resumed', { timeout: TEST_MS }, async () => {
    await expectPromisesKept(
      async (devices) => {
        for (let round = 0; round < 4; round++) {
          const name = random.pick([...names('store'), ...ZONES]);
          await cluster.pause(name);
          await devices.answered(some());
          await cluster.resume(name);
          await devices.answered(10);
        }
      },
      ['cay', 'dan'],
    );
  });

  it('during a rolling restart', { timeout: TEST_MS }, async () => {
    await expectPromisesKept(async () => {
      // One store node of each zone, then the gateways. The other nodes would add nothing new.
      for (const name of [...names('store').filter((store) => store.endsWith('1')), ...names('gateway')]) {
        await cluster.stop(name);
        await cluster.start(name);
      }
    }, ['eve', 'fay']);
  });
});

describe.skipIf(lacks('loop', whyNoLoop()))('a cluster whose nodes all lose power at once', () => {
  let scratch: string;
  const machines = new Map<string, LoopMachine>();

  afterEach(async () => {
    await cluster.end({ keepData: true });
    for (const machine of machines.values()) machine.unmount();
    machines.clear();
    fs.rmSync(scratch, { recursive: true, force: true });
  });

  it('keeps every promise, also the second time', { timeout: TEST_MS }, async () => {
    scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-all-power-'));
    const dataDirectory = path.join(scratch, 'cluster');
    // The first run creates the data directory. Then each node's part of it moves to a disk that can lose power.
    cluster = await localCluster({ dataDirectory });
    const stores = names('store');
    await cluster.end({ keepData: true });
    for (const name of stores) {
      const home = path.join(dataDirectory, name);
      fs.rmSync(home, { recursive: true });
      machines.set(name, new LoopMachine(scratch, name, home));
    }
    cluster = await localCluster({ dataDirectory });
    await expectPromisesKept(async (devices) => {
      for (let round = 0; round < 2; round++) {
        await devices.answered(80);
        await cluster.kill('store');
        for (const machine of machines.values()) machine.losePower();
        await cluster.start('store');
      }
    });
  });
});
