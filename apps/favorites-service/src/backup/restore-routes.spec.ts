/** Runs the restore command against the routes and the gate of a store node, whose cluster state is in memory. */
import { rmSync } from 'node:fs';
import { describe, expect, test, type TestContext } from 'vitest';
import { type AdminRoute, TOKEN_CALLER } from '@app/admin-api';
import { cancelRestore, restoreRunningCluster } from '@app/backup';
import { type ClusterConnection, type ClusterRecord, connectCluster } from '@app/cluster-admin';
import { ClusterState, type StateChanges, type StoreAgent } from '@app/cluster-agent';
import { systemClock } from '@app/time';
import { WireCluster } from '../../../../libs/data-tools/backup/testing/wire-cluster.js';
import { errorWith } from '../../../../libs/contracts/src/testing/error-with.js';
import type { StoreNodeOptions } from '../store-node-options.js';
import { RestoreGate } from './restore-gate.js';
import { restoreRoutes } from './restore-routes.js';

const OWN_SECRET = 'cd'.repeat(32);

async function backupAndCluster({ onTestFinished }: TestContext, awaitsRestore: boolean) {
  const [old, fresh] = await Promise.all([WireCluster.startOne(), WireCluster.start({ clusterId: 'fresh', zones: ['a'] })]);
  onTestFinished(async () => {
    await Promise.all([old.end(), fresh.end()]);
  });
  await old.add('heat');
  const firstMs = await old.backUp();
  const state = new ClusterState({}, systemClock);
  const agent = {
    state,
    tokenSecrets: () => state.get('token-secrets') ?? [OWN_SECRET],
    write: async (changes: StateChanges) => void state.set(changes),
    untilApplied: async (): Promise<string[]> => [],
    processes: () => [],
    call: () => Promise.reject(new Error('there are no other processes')),
  };
  const { node } = fresh.nodes.get('a1')!;
  new RestoreGate({ configuration: { awaitsRestore } } as StoreNodeOptions, agent as unknown as StoreAgent, node);
  const routes: AdminRoute[] = restoreRoutes(agent);
  const connection: ClusterConnection = {
    ...connectCluster(undefined, fresh.environment),
    status: async () => ({ processes: [{ name: 'a1', role: 'store' }] }) as unknown as ClusterRecord,
    async admin(_, { method, path, body }) {
      const route = routes.find((one) => one.method === method && one.path === path)!;
      return (await route.handle(route.body?.parse(JSON.parse(JSON.stringify(body))), {}, TOKEN_CALLER)) as never;
    },
  };
  const restore = (atMs: number | null = null) =>
    restoreRunningCluster(connection, { backup: old.in('backup'), atMs }, fresh.output);
  return { old, fresh, node, agent, firstMs, restore, cancel: () => cancelRestore(connection, fresh.output) };
}

describe.concurrent('a restore into a running cluster', () => {
  test('that was interrupted can only be completed with the same time, and the cluster serves no lists until then', async (t) => {
    const { old, fresh, node, agent, firstMs, restore, cancel } = await backupAndCluster(t, true);
    await expect(fresh.remove('heat')).rejects.toThrow(errorWith('STORE_NOT_SYNCED', 'restore-pending'));
    const handle = node.restore;
    node.restore = (request) => handle({ ...(request as object), epochMark: 0 });
    await expect(restore()).rejects.toThrow('The cluster serves no lists yet: run the same command again');
    node.restore = handle;
    await old.add('alien');
    await old.backUp();

    await expect(restore()).rejects.toMatchObject({
      message: expect.stringContaining(`has part of the lists of cluster far at ${new Date(firstMs).toISOString()}`),
      cause: { reasonCode: 'restore-in-progress' },
    });
    await expect(cancel()).rejects.toMatchObject({
      message: expect.stringContaining('has part of the lists'),
      cause: { reasonCode: 'restore-in-progress' },
    });
    await expect(fresh.list()).rejects.toThrow(errorWith('STORE_NOT_SYNCED', 'restore-pending'));
    await restore(firstMs);
    expect(await fresh.list()).toEqual(['heat']);
    expect(agent.tokenSecrets()).toEqual([OWN_SECRET, 'ab'.repeat(32)]);

    await fresh.remove('heat');
    await restore(firstMs);
    await expect(restore()).rejects.toThrow('the cluster is not empty');
    expect(await fresh.list()).toEqual([]);
  });

  test('that is rejected leaves a serving cluster serving', async (t) => {
    const { fresh, agent, restore } = await backupAndCluster(t, false);
    agent.untilApplied = async () => ['a1'];
    await expect(restore()).rejects.toThrow('a1 does not respond on its admin port');
    expect(await fresh.list()).toEqual([]);

    // A user writes between the first check and the moment at which the cluster stops serving.
    const { write } = agent;
    agent.untilApplied = async () => [];
    agent.write = async (changes) => {
      if (changes.restore?.state === 'awaited') await fresh.add('alien');
      await write(changes);
    };
    await expect(restore()).rejects.toThrow('the cluster is not empty');
    expect(await fresh.list()).toEqual(['alien']);
  });

  test('of an unusable backup leaves a waiting cluster waiting, until the wait is cancelled', async (t) => {
    const { old, fresh, restore, cancel } = await backupAndCluster(t, true);
    rmSync(old.in('backup', 'cluster.secret'));
    await expect(restore()).rejects.toThrow('cluster.secret is missing');
    await expect(fresh.list()).rejects.toThrow(errorWith('STORE_NOT_SYNCED', 'restore-pending'));
    await cancel();
    expect(await fresh.list()).toEqual([]);
  });
});
