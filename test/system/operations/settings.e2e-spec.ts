/** `triptych settings` on a cluster that devices use: every gateway follows at once, and none needs a restart. */
import path from 'node:path';
import { PATTERNS } from '@app/contracts';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { adminCall } from '../../../libs/cluster/cluster-admin/admin-call.js';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { expectNoFailures, type FailedRequest } from '../../support/failed-requests.js';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest, untilServed } from '../../support/patient-requests.js';
import { sharedCluster } from '../../support/shared-cluster.js';
import { strictly, strictRequest } from '../../support/strict-requests.js';

const ZONES = ['a', 'b', 'c'];
const USERS = Array.from({ length: 40 }, (_, number) => `user-${number}`);

let cluster: LocalCluster;
let lines: string[] = [];
beforeAll(async () => {
  cluster = await sharedCluster();
});
beforeEach(() => void (lines = []));
afterAll(async () => {
  for (const name of ['read-level', 'request-timeout', 'address-limit']) await settings('--unset', name);
});

const settings = (...words: string[]) => runOn(cluster.dataDirectory, ['settings', ...words], (line) => lines.push(line));
const levelAt = async (zone: string): Promise<string> => {
  const { headers } = await strictRequest(() => cluster.at(zone).get('/v1/users/sue/favorites'));
  return headers['consistency-achieved']!.split(';')[0]!;
};
const takingPart = async (zone: string): Promise<string[]> => {
  const answers = await Promise.all(
    USERS.map((user) => strictRequest(() => cluster.at(zone).get(`/v1/users/${user}/takes-part/new-rows`))),
  );
  return USERS.filter((_, at) => answers[at]!.body === true);
};

describe('settings at run time', () => {
  it('change levels and experiments in all zones within a second, and fail no request', async () => {
    const failures: FailedRequest[] = [];
    let isOver = false;
    let answered = 0;
    let answeredDuringChanges = 0;
    const devices = ZONES.map(async (zone) => {
      while (!isOver) {
        const fromMs = Date.now();
        const { status, text } = await cluster
          .at(zone)
          [answered % 2 === 0 ? 'get' : 'put'](`/v1/users/sue/favorites${answered % 2 === 0 ? '' : '/heat-1995'}`);
        if (status !== 200) failures.push({ fromMs, toMs: Date.now(), status, what: `${zone}: ${status} ${text}` });
        answered++;
      }
    });
    const change = async (version: number, ...words: string[]): Promise<void> => {
      const fromMs = Date.now();
      const before = answered;
      await settings(...words);
      answeredDuringChanges += answered - before;
      const what = lines.at(-1)!;
      const inEffect = new RegExp(
        `^version ${version} of the settings is in effect on gateway-a, gateway-b, gateway-c after (\\S+) s$`,
      );
      expect(what).toMatch(inEffect);
      if (!(Number(inEffect.exec(what)![1]) < 1)) failures.push({ fromMs, toMs: Date.now(), status: null, what });
    };
    expect(await Promise.all(ZONES.map(levelAt))).toEqual(['quorum', 'quorum', 'quorum']);
    await change(1, 'read-level=one', 'experiment.new-rows=30%', '--reason', 'a first try');
    // The command waits for the gateways, so nothing is awaited here.
    expect(await Promise.all(ZONES.map(levelAt))).toEqual(['one', 'one', 'one']);
    expect(lines.slice(0, 2)).toEqual(['read-level: unset -> one', 'experiment.new-rows: unset -> 30%']);
    const own = await patientRequest(() => cluster.at('a').get('/v1/users/sue/favorites').set('Consistency', 'all'));
    expect(own.headers['consistency-achieved']).toMatch(/^all;/);

    const few = await takingPart('a');
    expect(few.length).toBeGreaterThan(0);
    expect(await Promise.all(ZONES.map(takingPart))).toEqual([few, few, few]);
    await change(2, 'experiment.new-rows=70%');
    const more = await takingPart('b');
    expect(more.length).toBeGreaterThan(few.length);
    expect(more).toEqual(expect.arrayContaining(few));
    // A slow machine responds to few requests during one change.
    for (let version = 3; answeredDuringChanges <= 30 && version < 50; version++)
      await change(version, `experiment.new-rows=${version}%`);
    isOver = true;
    await Promise.all(devices);
    expect(answeredDuringChanges).toBeGreaterThan(30);
    await expectNoFailures(failures);
  });

  it('change the time limit of requests', async () => {
    const timeOfTimeout = async (): Promise<number> => {
      const beganMs = performance.now();
      expect((await cluster.at('a').get('/v1/users/sue/favorites')).status).toBeGreaterThanOrEqual(503);
      return performance.now() - beganMs;
    };
    await settings('request-timeout=300ms');
    await faults('POST', { peer: '*', patternPrefix: PATTERNS.list, fault: 'hold' });
    expect(await timeOfTimeout()).toBeLessThan(1_000);
    await faults('DELETE');
    await settings('--unset', 'request-timeout');
    await faults('POST', { peer: '*', patternPrefix: PATTERNS.list, fault: 'hold' });
    expect(await timeOfTimeout()).toBeGreaterThan(1_000);
    await faults('DELETE');
  });

  it('limit the requests of each address, and lift the limit', async () => {
    const statuses = (send = strictly): Promise<number[]> =>
      Promise.all(
        Array.from({ length: 20 }, async () => (await send(() => cluster.at('b').get('/v1/users/sue/favorites'))).status),
      );
    // The previous test may have opened circuits.
    expect(new Set(await statuses(untilServed))).toEqual(new Set([200]));
    await settings('address-limit=2');
    expect(new Set(await statuses())).toEqual(new Set([200, 429]));
    await settings('--unset', 'address-limit');
    expect(new Set(await statuses())).toEqual(new Set([200]));
  });

  it('reach a zone that was down before it serves, and tell who changed what', async () => {
    await cluster.kill('zone-c');
    await settings('read-level=two', '--reason', 'zone-c is down');
    expect(await Promise.all(['a', 'b'].map(levelAt))).toEqual(['two', 'two']);
    const between = new Date(Date.now() - 1).toISOString();
    await cluster.start('zone-c');
    await eventually(async () => (await fetch(`${cluster.gateway('c')}/health/ready`)).ok, 30_000, 'gateway-c is ready');
    expect(await levelAt('c')).toBe('two');
    await settings('read-level=quorum');

    lines = [];
    await settings('--history', '--json');
    const { version, history } = JSON.parse(lines.join('\n')) as {
      version: number;
      history: { version: number; by: string; reason?: string; settings: object[] }[];
    };
    expect(history.map((change) => change.version)).toEqual(Array.from({ length: version }, (_, at) => at + 1));
    expect(history.at(-2)).toMatchObject({
      reason: 'zone-c is down',
      settings: [{ name: 'read-level', from: 'one', to: 'two' }],
    });
    lines = [];
    await settings('read-level', '--at', between);
    expect(lines[1]).toMatch(/^read-level +two +changed +20\S+Z +\S.* zone-c is down$/);
    lines = [];
    await runOn(cluster.dataDirectory, ['status', '--wait', '30s'], (line) => lines.push(line));
    expect(lines.filter((line) => line.includes('settings'))).toEqual([]);
  });
});

async function faults(method: 'POST' | 'DELETE', body?: object): Promise<void> {
  const tokenFile = path.join(cluster.dataDirectory, 'admin.token');
  const stores = cluster.processes.filter(({ role }) => role === 'store');
  await Promise.all(
    stores.map((store) => adminCall(tokenFile, store, { method, path: 'faults', timeoutMs: 5_000, ...(body && { body }) })),
  );
}
