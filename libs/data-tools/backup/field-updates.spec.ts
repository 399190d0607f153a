import fs from 'node:fs';
import { expect, test, vi } from 'vitest';
import { setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { processIdentity } from '@app/store';
import { tcpNetwork } from '@app/wire';
import { openBackup } from './restore/choose-restore-point.js';
import { withRows } from './restore/read-backup.js';
import { TargetCluster } from './restore/target-cluster.js';
import { WireCluster } from './testing/wire-cluster.js';

const CART = { table: 'user-maps', row: 'ann:cart' };
const UPDATED = ['rice=\u0001{"count":2,"unit":"kg"}'];
const PATIENT = { timeout: 30_000 };

const CASES = [
  { feature: 'field updates', writes: [updateOf({ count: 2 })], backupFormat: 3, dataFormat: 7 },
  { feature: 'upserts', writes: [{ kind: 'remove' }, upsertOf({ unit: 'kg' }, { count: 2 })], backupFormat: 5, dataFormat: 8 },
] as const;

test.for(CASES)('a backup keeps $feature, and every restore keeps older releases away from them', async (given, t) => {
  const [old, fresh] = await Promise.all([WireCluster.startOne(), WireCluster.start({ clusterId: 'fresh', zones: ['a'] })]);
  const identity = processIdentity({ clusterId: 'fresh', name: 'operator', role: 'gateway' });
  const target = new TargetCluster({ seeds: fresh.members, identity, network: tcpNetwork() }, fresh.output);
  t.onTestFinished(async () => {
    target.close();
    await Promise.all([old.end(), fresh.end()]);
  });
  const formatOf = (file: string): unknown => JSON.parse(fs.readFileSync(file, 'utf8')).format;
  await vi.waitFor(() => old.write('rice', setOf({ count: 1, unit: 'kg' }), CART), PATIENT);
  const beforeMs = await old.backUp();
  for (const write of given.writes) await vi.waitFor(() => old.write('rice', write, CART), PATIENT);
  const afterMs = await old.backUp();
  expect([1, 2].map((number) => formatOf(old.in('backup', `moment-00000${number}.json`)))).toEqual([1, given.backupFormat]);

  const opened = await openBackup({ backup: old.in('backup'), atMs: null }, old.output.warn);
  await withRows({ ...opened, storeId: 'fresh' }, old.output, (rows) => target.fill(rows));
  expect([formatOf(fresh.in('a1', 'identity.json')), await fresh.list(CART.table, CART.row)]).toEqual([9, UPDATED]);

  await old.stopNode('a1');
  await old.restoreNodes(beforeMs);
  expect(formatOf(old.in('a1', 'identity.json'))).toBe(3);
  await old.restoreNodes(afterMs);
  expect(formatOf(old.in('a1', 'identity.json'))).toBe(given.dataFormat);
  await old.startAll();
  await expect.poll(() => old.nodes.get('a1')!.node.members.status().features.active, PATIENT).toContain(given.feature);
  expect(await vi.waitFor(() => old.list(CART.table, CART.row), PATIENT)).toEqual(UPDATED);
});
