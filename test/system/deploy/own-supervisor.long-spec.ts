/**
 * Runs the programs as any supervisor could, with only the environment variables of docs/operate/variables.md. Also tests the backup that the
 * page describes: copying the directories of a stopped cluster, and putting them back.
 */
import { cpSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../support/local-cluster.js';
import { OwnCluster } from '../../support/own-cluster.js';
import { patientFetch } from '../../support/patient-requests.js';

let cluster: OwnCluster;
beforeAll(async () => {
  cluster = await OwnCluster.create();
});
afterAll(() => cluster.end());

const copy = (from: string, to: string): void =>
  cpSync(cluster.in(from), cluster.in(to), { recursive: true, preserveTimestamps: true });

it('gateways and store nodes run with environment variables alone, and copies of their stopped directories are a backup', async () => {
  await cluster.start();
  for (const film of ['heat', 'ran'])
    expect((await patientFetch(`${cluster.gateway(0)}/v1/users/ann/favorites/${film}`, { method: 'PUT' })).status).toBe(200);
  expect(await cluster.films(1)).toEqual(['heat', 'ran']);
  await cluster.stop();

  copy('data', 'backup');
  await cluster.start();
  expect((await patientFetch(`${cluster.gateway(2)}/v1/users/ann/favorites/heat`, { method: 'DELETE' })).status).toBe(204);
  await cluster.stop();

  rmSync(cluster.in('data'), { recursive: true });
  copy('backup', 'data');
  await cluster.start();
  await eventually(async () => Array.isArray(await cluster.films(0)), 60_000, 'the lists can be read again');
  for (const index of [0, 1, 2]) expect(await cluster.films(index)).toEqual(['heat', 'ran']);
  await expect
    .poll(() => cluster.state(0), { timeout: 60_000 })
    .toMatchObject({ storage: { state: 'open' }, store: { slotSync: { waitingSlots: 0 }, damagedRows: 0 } });
});
