/** Operators' mistakes and losses beyond the guarantee, on a production deployment. The tests build on each other. */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { Current, StoreNodeState } from '@app/admin-api';
import { OwnCluster, runMachinesProgram } from '../../support/own-cluster.js';
import { WatchedProcesses } from '../../support/watched-processes.js';

const STORES = ['a1', 'b1', 'c1'];
const SOON = { timeout: 60_000, interval: 100 };

let cluster: OwnCluster;
let processes: WatchedProcesses;
let backup: string;

const stateOf = async (name: string) => (await processes.admin(name, 'GET', 'state')) as Current<StoreNodeState>;
const line = (fields: object): unknown => expect.objectContaining(fields);
const text = (pattern: RegExp): unknown => expect.stringMatching(pattern);
const favoritesOf = (user: string): string =>
  `http://127.0.0.1:${processes.port('gateway-a', 'HTTP')}/v1/users/${user}/favorites`;
const change = (wanted: object) => processes.admin('a1', 'POST', 'members', { by: 'ann', change: wanted });
const backUp = () => runMachinesProgram(['backup', '--to', backup], cluster.shared);

async function start(...names: string[]): Promise<void> {
  for (const name of names) processes.start(name);
  for (const name of names) await vi.waitFor(async () => expect(await processes.health(name)).toBe('200'), SOON);
}

const write = (method: 'PUT' | 'DELETE', film: string) =>
  vi.waitFor(async () => expect((await fetch(`${favoritesOf('ann')}/${film}`, { method })).ok).toBe(true), SOON);

const filmsOf = (user: string) =>
  vi.waitFor(async () => {
    const response = await fetch(favoritesOf(user));
    expect(response.status).toBe(200);
    return ((await response.json()) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId);
  }, SOON);

beforeAll(async () => {
  cluster = await OwnCluster.create();
  processes = await WatchedProcesses.of(cluster);
  backup = cluster.in('backup');
  await start(...STORES, 'gateway-a');
});
afterAll(async () => {
  await processes.stop();
  await cluster.end();
});

it('a node cannot join under a wrong address, so the cluster still survives the loss of another node', async () => {
  const member = { ...cluster.members[1], node: 'b2', port: processes.port('b2', 'WIRE') };
  expect(await change({ kind: 'join', member })).toMatchObject({
    code: 'MEMBERSHIP_REFUSED',
    reasonCode: 'new-node-unreachable',
    detail: text(/^b2 does not respond at 127\.0\.0\.1:\d+ \(.*ECONNREFUSED/),
  });
  expect(await processes.admin('a1', 'GET', 'members')).toMatchObject({ phase: 'stable', change: null });
  await processes.stop('c1');
  for (let user = 0; user < 20; user++) expect(await filmsOf(`user-${user}`)).toEqual([]);
  await start('c1');
});

it('the loss of two disks is reported in the log, the state and the metrics, until it is dismissed, and a backup repairs it', async () => {
  await write('PUT', 'removed');
  await expect
    .poll(() => processes.admin('a1', 'GET', 'rows/favorites/ann'), SOON)
    .toMatchObject({ items: [{ item: 'removed' }] });
  await processes.stop('a1');
  await write('PUT', 'added');
  await write('DELETE', 'removed');
  await backUp();
  await processes.stop('b1', 'c1');
  for (const name of ['b1', 'c1']) rmSync(cluster.in('data', name), { recursive: true });
  await start(...STORES);
  expect(await filmsOf('ann')).toEqual(['removed']);

  const states = await Promise.all(STORES.map(stateOf));
  const reporting = STORES.filter((_, index) => states[index]!.problems.some(({ kind }) => kind === 'data-loss'));
  expect(reporting).not.toEqual([]);
  for (const name of reporting) {
    const report = line({ level: 'error', kind: 'data-loss', detail: text(/^b1, c1 lost their data/) });
    await expect.poll(() => processes.logged(name, 'problem detected'), SOON).toContainEqual(report);
    expect(await processes.metrics(name)).toContain('triptych_problems{kind="data-loss"} 1');
    expect(await processes.admin(name, 'DELETE', 'possible-loss')).toMatchObject({ dismissed: { nodes: ['b1', 'c1'] } });
    expect((await stateOf(name)).problems).not.toContainEqual(line({ kind: 'data-loss' }));
  }
  const restore = (...flags: string[]) =>
    runMachinesProgram(['restore', '--from', backup, '--table', 'favorites', ...flags], {
      ...cluster.shared,
      TRIPTYCH_ZONE: 'zone-a',
    });
  await expect(restore()).rejects.toThrow(/every node that knew it has lost its disk.*--from-cluster own/);
  await restore('--from-cluster', 'own');
  expect(await filmsOf('ann')).toEqual(['added']);
});

it('nodes that were restored to different times reject each other, and serve the right time once that is corrected', async () => {
  backup = cluster.in('second-backup');
  const [at] = /\d{4}-[\d-]+T[\d:.]+Z/.exec((await backUp()).stdout)!;
  const earlier = await filmsOf('ann');
  await write('PUT', 'later');
  await backUp();
  await processes.stop();
  const restore = (name: string, ...flags: string[]) => {
    rmSync(cluster.in('data', name), { recursive: true });
    return runMachinesProgram(['restore', '--from', backup, ...flags], cluster.storeVariables(name));
  };
  await Promise.all([restore('a1', '--at', at), restore('b1', '--at', at), restore('c1')]);
  for (const name of STORES) processes.start(name);
  for (const name of STORES) {
    const rejection = line({ reason: text(/different restore point.*ours: cluster own at 20.*theirs: cluster own at 20/) });
    await expect.poll(() => processes.logged(name, 'handshake failed'), SOON).toContainEqual(rejection);
    await expect.poll(() => processes.health(name), SOON).toMatch(/^503 .*different restore point/);
  }
  await expect.poll(() => processes.health('c1'), SOON).toContain(`theirs: cluster own at ${at}`);
  expect((await stateOf('a1')).restorePoint).toBe(`cluster own at ${at}`);

  await processes.stop('c1');
  await restore('c1', '--at', at);
  await start('c1', 'gateway-a');
  expect(await filmsOf('ann')).toEqual(earlier);
});

it('a node that responds joins, and a change that waits for it says so', async () => {
  processes.start('b2');
  const accepted = (wanted: object) => vi.waitFor(async () => expect(await change(wanted)).toHaveProperty('epoch'), SOON);
  await accepted({ kind: 'join', member: { ...cluster.members[1], node: 'b2', port: processes.port('b2', 'WIRE') } });
  const members = () => expect.poll(() => processes.admin('a1', 'GET', 'members'), SOON);
  await members().toMatchObject({ phase: 'stable', adopted: ['a1', 'b1', 'b2', 'c1'] });
  await processes.stop('b2');
  await accepted({ kind: 'weigh', node: 'b2', weight: 2 });
  await members().toMatchObject({ change: { what: 'b2 gets weight 2', waitingFor: ['b2'], estimatedLeftMs: null } });
});
