/** What a cluster does when every replica of a slot starts with an empty disk, on machines that remember their directories. */
import { describe, expect, it } from 'vitest';
import { testCluster, type TestCluster } from '@app/store/testing';
import { addOf } from '../../testing/operations.js';

const RECOVERY_MS = 40_000;
const NOT_SYNCED = expect.objectContaining({ code: 'STORE_NOT_SYNCED' });

function clusterWithFilm(nodesPerZone = 1): TestCluster {
  const cluster = testCluster({ nodesPerZone, remembersDirectories: true });
  cluster.add('ann', 'heat');
  cluster.advance(2_000);
  return cluster;
}

/** Restarts the nodes on empty disks. Returns a function that restarts some of them on their volumes. */
function unmount(cluster: TestCluster, names: readonly string[]): (names: readonly string[]) => void {
  for (const name of names) cluster.crash(name);
  const volumes = new Map(names.map((name) => [name, cluster.snapshotDisk(name)]));
  for (const name of names) cluster.loseDisk(name);
  start(cluster);
  return (returning) => {
    for (const name of returning) cluster.restoreDisk(name, volumes.get(name)!);
    start(cluster);
  };
}

function start(cluster: TestCluster): void {
  for (const name of cluster.nodes) if (!cluster.isUp(name)) cluster.start(name);
  cluster.advance(RECOVERY_MS);
}

const waiting = (cluster: TestCluster): string[] => cluster.nodes.filter((name) => cluster.node(name).isStoreLost);
const reportsLoss = (cluster: TestCluster): boolean =>
  cluster.nodes.some((name) => cluster.node(name).stats().slotSync.possibleLoss !== null);

function expectUnavailable(cluster: TestCluster): void {
  for (const via of cluster.replicasOf('ann')) {
    for (const level of ['ONE', 'QUORUM'] as const) {
      expect(() => cluster.list('ann', { via, level, timeoutMs: 5_000 })).toThrow(NOT_SYNCED);
      expect(() => cluster.add('ann', 'alien', { via, level, timeoutMs: 5_000 })).toThrow(NOT_SYNCED);
    }
    expect(cluster.node(via).backupRejection()).toEqual(NOT_SYNCED);
  }
}

describe.each([1, 2])('[W16] if all replicas of a list lose their disks, with %i nodes in each zone', (nodesPerZone) => {
  it('its requests fail, also after a restart, and nothing is lost once the disks return', () => {
    const cluster = clusterWithFilm(nodesPerZone);
    const replicas = cluster.replicasOf('ann').toSorted();
    const prepared = cluster.prepare('ann', 'retried', addOf({}));
    cluster.advance(100);
    const mount = unmount(cluster, replicas);
    expectUnavailable(cluster);
    const commit = cluster.commit('ann', prepared.result.delta!);
    cluster.advance(2_000);
    expect(() => commit.result).toThrow(NOT_SYNCED);

    for (const name of cluster.nodes) cluster.powerLoss(name);
    start(cluster);
    expectUnavailable(cluster);
    expect(waiting(cluster)).toEqual(replicas);

    mount(replicas);
    expect(cluster.list('ann')).toEqual(['heat']);
    expect(waiting(cluster)).toEqual([]);
  });

  it('one disk that returns is enough', () => {
    const cluster = clusterWithFilm(nodesPerZone);
    const replicas = cluster.replicasOf('ann');
    unmount(cluster, replicas)(replicas.slice(0, 1));
    expect(cluster.list('ann', { level: 'ALL' })).toEqual(['heat']);
    expect(waiting(cluster)).toEqual([]);
    expect(reportsLoss(cluster)).toBe(true);
  });

  it('the list is served empty once the loss is accepted, and a disk that returns later is merged', () => {
    const cluster = clusterWithFilm(nodesPerZone);
    const replicas = cluster.replicasOf('ann');
    unmount(cluster, replicas.slice(0, 1));
    const mount = unmount(cluster, replicas);
    for (const name of waiting(cluster)) cluster.node(name).acceptLoss();
    cluster.advance(RECOVERY_MS);
    cluster.add('ann', 'alien');
    for (const name of cluster.nodes) cluster.powerLoss(name);
    start(cluster);
    expect(cluster.list('ann')).toEqual(['alien']);

    mount(replicas.slice(0, 1));
    expect(cluster.node(replicas[0]!).standing).toBe('old-disk');
    expect(cluster.list('ann', { level: 'ALL' }).toSorted()).toEqual(['alien', 'heat']);
  });
});

describe('[W16] a cluster whose machines remember their directories', () => {
  it('serves the lists that have another replica, and does not move a lost list to a new node as an empty one', () => {
    const cluster = clusterWithFilm(2);
    const lost = cluster.replicasOf('ann');
    const users = Array.from({ length: 20 }, (_, index) => `user-${index}`);
    const others = users.filter((user) => cluster.replicasOf(user).some((name) => !lost.includes(name)));
    for (const user of others) cluster.add(user, 'heat', { level: 'ALL' });
    unmount(cluster, lost);
    expect(others.length).toBeGreaterThan(10);
    for (const user of others) expect(cluster.list(user)).toEqual(['heat']);

    const { node } = cluster.memberOf(lost[0]!);
    const answer = cluster.beginChange({ kind: 'weigh', node, weight: 0 });
    cluster.advance(2 * RECOVERY_MS);
    expect(answer()).toMatchObject({ ok: true });
    expect(cluster.isSettled).toBe(false);
    expectUnavailable(cluster);
  });

  it('acknowledges no write on two emptied replicas while the third is down', () => {
    const cluster = clusterWithFilm(2);
    const replicas = cluster.replicasOf('ann');
    const prepared = cluster.prepare('ann', 'retried', addOf({}));
    cluster.advance(100);
    for (const name of replicas) cluster.crash(name);
    for (const name of replicas) cluster.loseDisk(name);
    cluster.crash(replicas[2]!);
    for (const name of replicas.slice(0, 2)) if (!cluster.isUp(name)) cluster.start(name);
    cluster.advance(RECOVERY_MS);
    const commit = cluster.commit('ann', prepared.result.delta!, { via: replicas[0]! });
    cluster.advance(2_000);
    expect(() => commit.result).toThrow(NOT_SYNCED);
  });

  it('agrees on no membership change while all disks are missing', () => {
    const cluster = clusterWithFilm();
    unmount(cluster, cluster.nodes);
    const answer = cluster.beginChange({ kind: 'weigh', node: cluster.memberOf('a1').node, weight: 2 });
    cluster.advance(RECOVERY_MS);
    expect(answer()).toMatchObject({ ok: false });
  });

  it.each([[['a1']], [['a1', 'b1']]])('rebuilds %j unattended', (names) => {
    const cluster = clusterWithFilm();
    unmount(cluster, names);
    expect(names.map((name) => cluster.locally(name, 'ann'))).toEqual(names.map(() => ['heat']));
    expect(cluster.list('ann')).toEqual(['heat']);
  });

  it('counts old copies as data, even of disks that were once rebuilt', () => {
    const cluster = clusterWithFilm(2);
    const replicas = cluster.replicasOf('ann');
    for (const name of replicas) unmount(cluster, [name]);
    for (const name of replicas) cluster.restoreDisk(name, cluster.snapshotDisk(name), 'copy');
    start(cluster);
    expect(cluster.list('ann')).toEqual(['heat']);
  });

  it('reports possible loss if all nodes start on directories that they had before', () => {
    const cluster = clusterWithFilm();
    const former = cluster.nodes.map((name) => cluster.snapshotDisk(name));
    for (const name of cluster.nodes) unmount(cluster, [name]);
    cluster.nodes.forEach((name, index) => cluster.restoreDisk(name, former[index]!));
    start(cluster);
    expect(cluster.list('ann')).toEqual(['heat']);
    expect(reportsLoss(cluster)).toBe(true);
  });
});
