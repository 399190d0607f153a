/**
 * What the processes of a production deployment with TLS report about themselves: readiness, logs, problems. The tests build on
 * each other.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { OwnCluster } from '../../support/own-cluster.js';
import { WatchedProcesses } from '../../support/watched-processes.js';

const STORES = ['a1', 'b1', 'c1'];
const SOON = { timeout: 30_000, interval: 100 };
const PROCESSES = [...STORES, 'a2', 'gateway-a', 'gateway-b'];

let cluster: OwnCluster;
let processes: WatchedProcesses;

const certified = (name: string) => ({ role: name.startsWith('gateway') ? 'gateway' : 'store', name });
const tls = (name: string, authority = 'ours') => ({
  TRIPTYCH_TLS: 'required',
  TRIPTYCH_TLS_DIR: certificateDirectory(cluster.in(authority), certified(name)),
});
const start = (name: string, more = {}): void => processes.start(name, { ...tls(name), TRIPTYCH_FAULTS: 'on', ...more });
const health = (name: string) => expect.poll(() => processes.health(name), SOON);
const logged = (name: string, message: string | RegExp) => expect.poll(() => processes.logged(name, message), SOON);
const problems = (name: string) => expect.poll(async () => (await processes.admin(name, 'GET', 'state'))['problems'], SOON);
const line = (fields: object): unknown => expect.objectContaining(fields);
const text = (pattern: RegExp): unknown => expect.stringMatching(pattern);

async function allReady(names = STORES): Promise<void> {
  for (const name of names) await health(name).toBe('200');
}

beforeAll(async () => {
  cluster = await OwnCluster.create();
  processes = await WatchedProcesses.of(cluster);
  for (const [authority, clusterId] of [
    ['ours', 'own'],
    ['theirs', 'other'],
  ] as const) {
    makeCertificates({ directory: cluster.in(authority), clusterId, processes: PROCESSES.map(certified), nowMs: Date.now() });
  }
});
afterAll(async () => {
  await processes.stop();
  await cluster.end();
});

it('the first node of a new cluster is live but not ready, and all become ready once they have met', async () => {
  start('a1');
  await expect.poll(() => processes.health('a1', 'live'), SOON).toBe('200');
  const alone = await processes.health('a1');
  for (const name of ['b1', 'c1', 'gateway-a']) start(name);
  await allReady([...STORES, 'gateway-a']);
  expect(alone).toMatch(/^503 .*b1.*c1/);
  for (const name of ['a1', 'gateway-a']) await logged(name, 'ready').toHaveLength(1);
});

it('a node that goes down and comes back is logged once each way, and the others stay ready', async () => {
  const about = (name: string, message: string) => processes.logged(name, message).filter(({ peer }) => peer === 'c1');
  const counts = (message: string) => ['a1', 'gateway-a'].map((name) => about(name, message).length);
  await vi.waitFor(() => expect(counts('peer is up')).toEqual(counts('peer is down')), SOON);
  const oneMore = counts('peer is down').map((count) => count + 1);
  await processes.stop('c1');
  await expect.poll(() => counts('peer is down'), SOON).toEqual(oneMore);
  expect(about('a1', 'peer is down').at(-1)).toMatchObject({ level: 'warn', reason: text(/ECONNREFUSED|shutting down/) });
  expect([await processes.health('a1'), await processes.health('b1')]).toEqual(['200', '200']);
  rmSync(cluster.in('data', 'c1'), { recursive: true });
  start('c1');
  await expect.poll(() => counts('peer is up'), SOON).toEqual(oneMore);
  expect(counts('peer is down')).toEqual(oneMore);
});

it('the rebuild of a lost disk is logged when it starts and when it ends', async () => {
  await logged('c1', 'rebuild finished').toHaveLength(1);
  expect(processes.logged('c1', 'rebuild started')).toEqual([line({ reason: 'lost-disk' })]);
  await allReady();
});

it('a node that is cut off is not ready', async () => {
  await processes.admin('c1', 'POST', 'faults', { peer: '*', fault: 'refuse' });
  await health('c1').toMatch(/^503 .*cut off.*a1.*b1/);
  await logged('c1', 'not ready').toContainEqual(line({ reason: text(/cut off/) }));
  expect(await processes.health('a1')).toBe('200');
  await processes.admin('c1', 'DELETE', 'faults');
  await allReady();
});

it('a node that reaches its peers, but cannot be reached by them, is not ready', async () => {
  await processes.stop('c1');
  start('c1', { TRIPTYCH_PORT_WIRE: String(processes.port('c1', 'HTTP')) });
  await logged('c1', 'listening').toHaveLength(1);
  await health('c1').toMatch(/^503 .*a1 has not connected to this node, b1 has not connected/);
  expect(await processes.health('a1')).toBe('200');
});

it('a node with a certificate of another cluster is not ready, and both ends report the failed handshakes', async () => {
  await processes.stop('c1');
  start('c1', tls('c1', 'theirs'));
  await health('c1').toMatch(/^503 .*certificate.*triptych:\/\/other\/store\/c1.*triptych:\/\/own\/store\/c1/);
  await problems('c1').toContainEqual(line({ kind: 'certificate' }));
  expect(await processes.metrics('c1')).toContain('triptych_problems{kind="certificate"} 1');
  for (const name of ['a1', 'c1', 'gateway-a']) {
    await logged(name, 'handshake failed').toContainEqual(line({ reason: text(/certificate/) }));
    await problems(name).toContainEqual(line({ kind: 'handshake' }));
  }
  expect(processes.logged('c1', 'handshake failed').length).toBeLessThan(10);
  await processes.stop('c1');
  start('c1');
  await allReady();
});

it('a node is ready only while it is a member, and the changes of members are logged', async () => {
  start('a2');
  await health('a2').toMatch(/^503 .*not joined/);
  const change = (wanted: object) =>
    vi.waitFor(async () => {
      expect(await processes.admin('b1', 'POST', 'members', { by: 'ann', change: wanted })).not.toHaveProperty('code');
    }, SOON);
  await change({ kind: 'join', member: { ...cluster.members[0], node: 'a2', port: processes.port('a2', 'WIRE') } });
  await health('a2').toBe('200');
  const joined = line({ phase: 'stable', members: ['a1', 'a2', 'b1', 'c1'], by: 'ann' });
  await logged('a1', 'membership changed').toContainEqual(joined);
  await change({ kind: 'leave', node: 'a2' });
  await health('a2').toMatch(/^503 .*removed/);
  await processes.stop('a2');
  await allReady();
});

it('a gateway with another secret file is reported by all gateways, without any key', async () => {
  const keys = [randomBytes(32).toString('hex'), readFileSync(cluster.in('secret'), 'utf8')];
  writeFileSync(cluster.in('other.secret'), keys[0]!, { mode: 0o600 });
  start('gateway-b', { TRIPTYCH_SECRET_FILE: cluster.in('other.secret') });
  await health('gateway-b').toBe('200');
  for (const [name, other] of [
    ['gateway-a', /gateway-b/],
    ['gateway-b', /gateway-a/],
  ] as const) {
    await problems(name).toContainEqual({ kind: 'secret', detail: text(other) });
    await logged(name, 'problem detected').toContainEqual(line({ kind: 'secret' }));
    expect(await processes.metrics(name)).toContain('triptych_problems{kind="secret"} 1');
    for (const key of keys) expect(JSON.stringify(processes.logged(name, /./))).not.toContain(key.slice(0, 8));
  }
  await processes.stop('gateway-b');
});

it('400 rejected writes are logged as a few lines with their reason and count', async () => {
  await processes.stop('b1', 'c1');
  await health('a1').toMatch(/^503 .*b1.*c1/);
  for (let film = 0; film < 400; film++) {
    const url = `http://127.0.0.1:${processes.port('gateway-a', 'HTTP')}/v1/users/ann/favorites/film-${film}`;
    const response = await fetch(url, { method: 'PUT' });
    await response.text();
    expect(response.status).toBeGreaterThanOrEqual(500);
  }
  await logged('gateway-a', 'not ready').toContainEqual(line({ reason: text(/store node/) }));
  await processes.stop('gateway-a');
  const rejections = processes.logged('gateway-a', 'request rejected');
  expect(rejections.length).toBeLessThan(12);
  expect(rejections.reduce((sum, { count }) => sum + Number(count), 0)).toBe(400);
  expect(rejections).toContainEqual(line({ level: 'warn', code: 'STORE_QUORUM_UNAVAILABLE' }));
});

it('after a stop of the whole cluster, two of three nodes become ready without the third', async () => {
  await processes.stop();
  for (const name of ['a1', 'b1']) start(name);
  await allReady(['a1', 'b1']);
  expect(await processes.health('c1')).toBe('no response');
  start('c1');
  await allReady();
});
