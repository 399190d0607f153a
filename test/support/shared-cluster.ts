/**
 * One local cluster for the end-to-end files that leave it intact, because starting a cluster costs more than most tests do.
 * The files run in one worker, one after another. Each must use its own user names, and undo the settings that it changes.
 */
import path from 'node:path';
import { adminToken } from '@app/admin-api';
import { inject } from 'vitest';
import { eventually, localCluster, type LocalCluster } from './local-cluster.js';

let cluster: LocalCluster | undefined;

/**
 * Returns a healthy cluster of three zones with two store nodes each, whatever an earlier file killed, paused or cut off.
 * Do not end it: its processes exit with the worker.
 */
export async function sharedCluster(): Promise<LocalCluster> {
  cluster ??= await localCluster({
    dataDirectory: path.join(inject('runDirectory'), 'shared-cluster'),
    environment: {
      ...process.env,
      TRIPTYCH_LOG_LEVEL: 'info',
      TRIPTYCH_FAULTS: 'on',
      TRIPTYCH_CORS: 'http://127.0.0.1:*',
      TRIPTYCH_ENDPOINTS: path.resolve('test/support/experiment-endpoint.ts'),
    },
  });
  await heal(cluster);
  return cluster;
}

/** Stops the shared cluster and starts it again on the same data. The ports change. */
export async function restartSharedCluster(): Promise<LocalCluster> {
  await cluster?.end({ keepData: true });
  cluster = undefined;
  return sharedCluster();
}

async function heal(cluster: LocalCluster): Promise<void> {
  const headers = { authorization: `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}` };
  for (const { name, role, state, host, adminPort } of cluster.processes) {
    if (state === 'paused') await cluster.resume(name);
    if (state === 'exited') await cluster.start(name);
    if (role !== 'round-robin') await fetch(`http://${host}:${adminPort}/admin/faults`, { method: 'DELETE', headers });
  }
  // Connections and circuits have recovered when every gateway reaches all replicas of enough lists to involve every node.
  const probes = ['a', 'b', 'c'].flatMap((zone) =>
    Array.from({ length: 8 }, (_, index) => `${cluster.gateway(zone)}/v1/users/probe-${index}/favorites`),
  );
  const succeeds = async (url: string, method: string): Promise<boolean> =>
    (await fetch(url, { method, headers: { consistency: 'all' } })).ok;
  for (const list of probes)
    await eventually(
      async () => (await succeeds(`${list}/probe`, 'PUT')) && succeeds(list, 'GET'),
      60_000,
      `all replicas of ${list} respond`,
    );
}
