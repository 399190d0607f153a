import { writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { WireCluster } from '../testing/wire-cluster.js';
import { probeLocation } from './probe-location.js';

it('a location passes only if each node finds the current check of the first node, and can use the backup', async () => {
  const cluster = await WireCluster.startOne();
  onTestFinished(() => cluster.end());
  const probe = (node: string, location: string, id: string, keyFile: string | null = null): Promise<void> => {
    const connection = connectCluster(undefined, { ...cluster.environment, TRIPTYCH_NODE_ID: node });
    return probeLocation(connection, { to: cluster.in(location), keyFile }, { id, first: 'a1' }, cluster.output);
  };
  await probe('a1', 'backup', 'one');
  await probe('b1', 'backup', 'one');
  await expect(probe('c1', 'elsewhere', 'one')).rejects.toThrow('elsewhere is not shared with a1');
  await expect(probe('b1', 'backup', 'two')).rejects.toThrow('backup is not shared with a1');

  await cluster.add('heat');
  await cluster.backUp({ keepMs: 1_000 });
  expect(await cluster.films()).toEqual(['heat']);
  writeFileSync(cluster.in('key'), 'ef'.repeat(32), { mode: 0o600 });
  await expect(probe('a1', 'backup', 'three', cluster.in('key'))).rejects.toThrow('is not encrypted');
});
