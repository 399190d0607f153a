/** Tests what becomes of an index of owners in real files: in a backup, and in a purge. */
import fs from 'node:fs';
import { lastValueFrom, tap } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { setOf } from '@app/list-store/testing';
import { namesOf, processIdentity } from '@app/store';
import { tcpNetwork } from '@app/wire';
import { openBackup } from './restore/choose-restore-point.js';
import { withRows } from './restore/read-backup.js';
import { TargetCluster } from './restore/target-cluster.js';
import { WireCluster } from './testing/wire-cluster.js';

const CARTS = { table: 'user-maps', list: 'cart' };
const CART = { table: CARTS.table, row: 'ann:cart' };
const ITEM = 'secret-rice';
const PATIENT = { timeout: 30_000 };

/** Waits until the index is complete. */
function candidatesIn({ nodes }: WireCluster): Promise<readonly string[]> {
  const { node } = nodes.get('a1')!;
  return vi.waitFor(async () => (await lastValueFrom(node.owners({ ...CARTS, item: ITEM, limit: 10, epoch: 0 }))).rows, PATIENT);
}

async function indexedCluster(): Promise<WireCluster> {
  const cluster = await WireCluster.startOne();
  onTestFinished(() => cluster.end());
  await vi.waitFor(() => lastValueFrom(cluster.nodes.get('a1')!.node.declareIndex(CARTS, 'shop')), PATIENT);
  await candidatesIn(cluster);
  await vi.waitFor(() => cluster.write(ITEM, setOf({ count: 1 }), CART), PATIENT);
  return cluster;
}

test('[F57] a restore rebuilds the index without a declaration, in a running cluster and in new directories', async () => {
  const [old, fresh] = await Promise.all([indexedCluster(), WireCluster.start({ clusterId: 'fresh' })]);
  const identity = processIdentity({ clusterId: 'fresh', name: 'operator', role: 'gateway' });
  const target = new TargetCluster({ seeds: fresh.members, identity, network: tcpNetwork() }, fresh.output);
  onTestFinished(() => (target.close(), fresh.end()));
  const atMs = await old.backUp();
  const opened = await openBackup({ backup: old.in('backup'), atMs: null }, old.output.warn);
  await withRows({ ...opened, storeId: 'fresh' }, old.output, (rows) => target.fill(rows));
  expect(await candidatesIn(fresh)).toEqual([CART.row]);

  await old.stopNode('a1');
  await old.restoreNodes(atMs);
  await old.startAll();
  expect(await candidatesIn(old)).toEqual([CART.row]);

  // The restore does not bring back an index that an operator drops later.
  const dropped = await new Promise((settle) => old.nodes.get('a1')!.node.dropIndex(CARTS.list, 'ann', 5_000, settle));
  expect(dropped).toMatchObject({ ok: true });
  await old.stopNode('a1');
  await old.startAll();
  await expect.poll(() => old.nodes.get('a1')!.node.stats().indexes, PATIENT).toEqual([]);
});

test('a restore leaves out the index if a node of the running cluster runs 0.4.0', async () => {
  const [old, fresh] = await Promise.all([indexedCluster(), WireCluster.start({ clusterId: 'fresh', zones: ['a'] })]);
  const identity = processIdentity({ clusterId: 'fresh', name: 'operator', role: 'gateway' });
  const target = new TargetCluster({ seeds: fresh.members, identity, network: tcpNetwork() }, fresh.output);
  onTestFinished(() => (target.close(), fresh.end()));
  const { node } = fresh.nodes.get('a1')!;
  const { restore } = node;
  node.restore = (request) => restore(request).pipe(tap((reply) => Reflect.deleteProperty(reply ?? {}, 'takesIndexes')));
  await old.backUp();
  const opened = await openBackup({ backup: old.in('backup'), atMs: null }, old.output.warn);
  await withRows({ ...opened, storeId: 'fresh' }, old.output, (rows) => target.fill(rows));
  expect([node.rows.header(CART).itemCount, node.stats().indexes ?? []]).toEqual([1, []]);
});

test('[F60] after damage and a purge, no file has the entry of a lost item', async () => {
  const cluster = await indexedCluster();
  const { node, engine, purges } = cluster.nodes.get('a1')!;
  await new Promise((written) => engine.write([{ key: namesOf(CART).keys.header(), value: Uint8Array.of(99) }], written));
  node.rows.markDamaged(CART);
  await new Promise((accepted) => node.acceptRow(CART, accepted));
  const holding = (): string[] =>
    fs.readdirSync(cluster.in('a1')).filter((name) => fs.readFileSync(cluster.in('a1', name)).includes(ITEM));
  expect(await candidatesIn(cluster)).toEqual([CART.row]);
  expect(holding()).not.toEqual([]);

  const lostAtMs = Date.now();
  purges.setLimit(200);
  await expect.poll(() => purges.state().purgedBeforeMs ?? 0, PATIENT).toBeGreaterThan(lostAtMs);
  await cluster.stopNode('a1');
  expect(holding()).toEqual([]);
  // Checkpoints are compressed, so the node recovers from one.
  fs.rmSync(cluster.in('a1', 'live.table'));
  await cluster.startAll();
  expect(cluster.nodes.get('a1')!.recovery.method).toBe('checkpoint');
  expect(await candidatesIn(cluster)).toEqual([]);
});
