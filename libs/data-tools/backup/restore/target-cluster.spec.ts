import { describe, expect, test, type TestContext } from 'vitest';
import { firstValueFrom, tap } from 'rxjs';
import { BACKUP_ROLE, SYSTEM_TABLE, TriptychError } from '@app/contracts';
import { processIdentity } from '@app/store';
import type { RestoredRows } from '@app/store/adapters';
import { tcpNetwork } from '@app/wire';
import { CLUSTER_ID, WireCluster } from '../testing/wire-cluster.js';
import { openBackup } from './choose-restore-point.js';
import { withRows as readRows } from './read-backup.js';
import { TargetCluster } from './target-cluster.js';

const ANN = { table: 'favorites', row: 'ann' };
const add = (bytes: number) => ({ kind: 'add', value: new Uint8Array(bytes).fill(97) }) as const;

/** Starts a cluster of one node to back up, and a cluster to restore into. */
async function clusters({ onTestFinished }: TestContext, zones: readonly string[], role = 'gateway') {
  const [old, fresh] = await Promise.all([WireCluster.startOne(), WireCluster.start({ clusterId: 'fresh', zones })]);
  const identity = processIdentity({ clusterId: 'fresh', name: 'operator', role });
  const target = (readyTimeoutMs = 20_000) => {
    const cluster = new TargetCluster({ seeds: fresh.members, identity, network: tcpNetwork(), readyTimeoutMs }, fresh.output);
    onTestFinished(() => cluster.close());
    return cluster;
  };
  onTestFinished(async () => {
    await Promise.all([old.end(), fresh.end()]);
  });
  const withRows = async <T>(use: (rows: RestoredRows) => Promise<T>): Promise<T> => {
    await old.backUp();
    const opened = await openBackup({ backup: old.in('backup'), atMs: null }, old.output.warn);
    return readRows({ ...opened, storeId: 'fresh' }, old.output, use);
  };
  return { old, fresh, target, withRows };
}

describe.concurrent('a restore into a running cluster', () => {
  test('gives every replica its rows with their contexts, so a late retry does not bring back a removed film', async (t) => {
    const { old, fresh, target, withRows } = await clusters(t, ['a', 'b', 'c', 'd']);
    const source = old.nodes.get('a1')!;
    const { delta } = await firstValueFrom(source.node.prepare({ ...ANN, item: 'heat', operation: add(0) }, source.context()));
    await firstValueFrom(source.node.commit({ ...ANN, delta: delta! }, source.context()));
    await old.remove('heat');
    const users = Array.from({ length: 8 }, (_, index) => ({ table: 'favorites', row: `user-${index}` }));
    await Promise.all(users.map((row) => old.write('alien', add(0), row)));
    await old.write('not-a-list', add(0), { table: SYSTEM_TABLE, row: 'list-declarations' });

    await target().requireEmpty(true);
    expect(await withRows(async (rows) => [await target().fill(rows), await target().fill(rows)])).toEqual([9, 9]);

    const nodes = [...fresh.nodes.values()];
    const holders = (key: typeof ANN) => nodes.filter(({ node }) => !node.rows.header(key).context.isEmpty);
    for (const key of users)
      expect(holders(key).map(({ node }) => node.rows.itemNames(key))).toEqual([['alien'], ['alien'], ['alien']]);
    expect(holders(ANN)).toHaveLength(3);
    const { node, context } = holders(ANN)[0]!;
    await firstValueFrom(node.commit({ ...ANN, delta: delta! }, context()));
    expect((await firstValueFrom(node.list({ ...ANN, limit: 10, level: 'ALL' }, context()))).items).toEqual([]);
    await expect(target().requireEmpty(false)).rejects.toThrow('the cluster is not empty: users have written to favorites');
  });

  test("hashes the rows of a new region with the id of its store, so that they equal the other region's", async (t) => {
    const [old, region] = await Promise.all([
      WireCluster.startOne(),
      WireCluster.start({ clusterId: 'eu', storeId: CLUSTER_ID, zones: ['a'] }),
    ]);
    const identity = processIdentity({ clusterId: 'eu', name: 'operator', role: 'gateway' });
    const target = new TargetCluster({ seeds: region.members, identity, network: tcpNetwork() }, region.output);
    t.onTestFinished(async () => {
      target.close();
      await Promise.all([old.end(), region.end()]);
    });
    await old.add('alien');
    await old.backUp();
    const opened = await openBackup({ backup: old.in('backup'), atMs: null }, old.output.warn);
    await target.members();
    await readRows({ ...opened, storeId: target.storeId }, old.output, (rows) => target.fill(rows));
    expect(region.digestOn('a1')).toBe(old.digestOn('a1'));
  });

  test('sends stored records, unless a node is too old for them, and gets the same rows either way', async (t) => {
    const { old, fresh, target, withRows } = await clusters(t, ['a']);
    await old.add('heat', 'alien');
    await old.remove('heat');
    const older = await WireCluster.start({ clusterId: 'fresh', zones: ['a'] });
    const identity = processIdentity({ clusterId: 'fresh', name: 'operator', role: 'gateway' });
    const olderTarget = new TargetCluster({ seeds: older.members, identity, network: tcpNetwork() }, older.output);
    t.onTestFinished(() => (olderTarget.close(), older.end()));
    const sent: string[] = [];
    const nodes = [fresh, older].map((cluster) => {
      const { node } = cluster.nodes.get('a1')!;
      const { restore } = node;
      node.restore = (request) => {
        for (const part of (request as { parts?: object[] }).parts ?? []) sent.push('record' in part ? 'record' : 'difference');
        return restore(request).pipe(tap((reply) => cluster === older && Reflect.deleteProperty(reply ?? {}, 'takesRecords')));
      };
      return node;
    });

    await withRows(async (rows) => [await target().fill(rows), await olderTarget.fill(rows)]);

    expect(sent).toEqual(['record', 'difference']);
    expect(await fresh.list()).toEqual(['alien']);
    expect(nodes[0]!.rows.digest(ANN)).toEqual(nodes[1]!.rows.digest(ANN));
  });

  test('restores a row that is larger than a frame, and activates the tables of declared lists', async (t) => {
    const { old, fresh, target, withRows } = await clusters(t, ['a']);
    const row = { table: 'user-maps', row: 'ann:notes' };
    await t.expect.poll(() => old.write('removed', add(1), row).then(() => true), { timeout: 20_000 }).toBe(true);
    await old.write('removed', { kind: 'remove' }, row);
    const source = old.nodes.get('a1')!.node;
    for (let batch = 0; batch < 12; batch++) {
      const items = Array.from({ length: 100 }, (_, index) => ({ item: `${batch}-${index}`, value: add(4_000).value }));
      const { context } = old.nodes.get('a1')!;
      const { deltas } = await firstValueFrom(source.prepareAll({ ...row, items }, context()));
      await firstValueFrom(source.commitAll({ ...row, deltas }, context()));
    }

    await withRows((rows) => target().fill(rows));

    const { node } = fresh.nodes.get('a1')!;
    expect(node.members.status().features.active).toContain('table user-maps');
    expect(node.rows.itemNames(row)).toEqual(source.rows.itemNames(row));
    expect(node.rows.header(row).context.equals(source.rows.header(row).context)).toBe(true);
  });

  test('ignores the catalog table when it checks for data, and writes while the nodes reject clients', async (t) => {
    const { old, fresh, target, withRows } = await clusters(t, ['a']);
    await old.add('heat');
    await fresh.write('one', add(0), { table: 'catalog', row: 'settings' });
    const { node } = fresh.nodes.get('a1')!;
    node.rejectClients(() => new TriptychError('STORE_NOT_SYNCED', 'restoring'));
    await expect(fresh.remove('heat')).rejects.toThrow('restoring');

    await target().requireEmpty(true);
    await withRows((rows) => target().fill(rows));

    await expect(fresh.list()).rejects.toThrow('restoring');
    // A backup of incomplete lists would become the latest restore point.
    await expect(fresh.backUp()).rejects.toThrow('restoring');
    node.rejectClients(null);
    expect(await fresh.list()).toEqual(['heat']);
    const counted = () => node.count({ table: 'favorites', item: 'heat' }).sets.reduce((sum, { count }) => sum + count, 0);
    await t.expect.poll(counted).toBe(1);
  });

  test('fails if the membership changes, and does not start while a node is down', async (t) => {
    const { old, fresh, target, withRows } = await clusters(t, ['a', 'b', 'c']);
    await old.add('heat');
    await withRows(async (rows) => {
      const [cluster, { node }] = [target(), fresh.nodes.get('a1')!];
      const { restore } = node;
      node.restore = (request) => restore({ ...(request as object), epochMark: 0 });
      await expect(cluster.fill(rows)).rejects.toThrow('the membership changed during the restore');
      await fresh.stopNode('c1');
      await expect(target(0).fill(rows)).rejects.toThrow('a restore needs every store node, but c1 does not respond');
    });
  });

  test('is denied to the role that only takes backups', async (t) => {
    const { target } = await clusters(t, ['a'], BACKUP_ROLE);
    await expect(target(0).requireEmpty(false)).rejects.toThrow('Backup processes may not send this message.');
  });
});
