/** Restores store nodes one by one, as an operator does on each node's host. */
import fs from 'node:fs';
import { nodeId } from '@app/contracts';
import { describe, expect, vi } from 'vitest';
import { addSystemFiles } from '../../../../test/support/system-files.js';
import { restoreStore, type RestoredStore } from './restore-store.js';
import { it as clusterTest } from '../testing/cluster-test.js';
import { CLUSTER_ID, WireCluster } from '../testing/wire-cluster.js';

const it = clusterTest.extend<{ old: WireCluster; restored: WireCluster }>({
  old: async ({ cluster }, use) => {
    await cluster.add('alien', 'brazil');
    for (const { node } of cluster.members) await has(cluster, node, 'alien', 'brazil');
    await use(cluster);
  },
  restored: async ({ onTestFinished }, use) => {
    const restored = await WireCluster.create({ clusterId: 'new' });
    onTestFinished(() => restored.end());
    await use(restored);
  },
});

/**
 * Waits until a node has the films. An add is acknowledged once two of the three nodes have it, so this node may receive it
 * later.
 */
const has = (cluster: WireCluster, node: string, ...films: string[]) =>
  vi.waitFor(async () => expect(await cluster.filmsOn(node)).toEqual(films), { timeout: 10_000 });

const restoreFrom =
  (old: WireCluster, restored: WireCluster) =>
  (node: string, more: Partial<RestoredStore> = {}): Promise<void> => {
    const store = {
      nodeId: nodeId(node),
      clusterId: 'new',
      members: [...restored.members],
      replicationFactor: 3,
      dataDirectory: restored.in(node),
      secretFile: restored.in('secret'),
      ...more,
    };
    return restoreStore({ backup: old.in('backup'), atMs: null }, store, restored.output);
  };

describe.concurrent('a production deployment', () => {
  it('is restored node by node, and each then has its rows', async ({ old, restored }) => {
    const restore = restoreFrom(old, restored);
    fs.writeFileSync(old.in('secret'), 'key 1\n');
    await old.backUp();
    await old.add('contact');
    for (const { node } of restored.members) await restore(node);
    expect(restored.printed).toContain(
      `Wrote the keys of the old cluster to ${restored.in('secret')}: every gateway and store node needs the same file.`,
    );
    expect(fs.readFileSync(restored.in('secret'), 'utf8')).toBe('key 1\n');
    await restored.startAll();
    for (const { node } of restored.members) {
      expect(restored.nodes.get(node)?.recovery).toMatchObject({ isNew: false, cleanStop: true, sameDirectory: true });
      expect(await restored.filmsOn(node)).toEqual(['alien', 'brazil']);
    }
    await restored.add('dune');
    await has(restored, 'c1', 'alien', 'brazil', 'dune');
  });

  it('is restored as a joining region of the same store, or as a new store', async ({ old, restored, onTestFinished }) => {
    const region = await WireCluster.create({ clusterId: 'new', storeId: CLUSTER_ID });
    onTestFinished(() => region.end());
    await old.backUp();
    await restoreFrom(old, region)('a1', { storeId: CLUSTER_ID });
    await restoreFrom(old, restored)('a1');
    const outcomes = [];
    for (const cluster of [region, restored]) {
      await cluster.startNode('a1');
      const { state, links } = cluster.nodes.get('a1')!.node.regions.status();
      outcomes.push({ state, links, hasSameDigest: cluster.digestOn('a1') === old.digestOn('a1') });
    }
    expect(outcomes).toEqual([
      { state: 'joining', links: [], hasSameDigest: true },
      { state: 'serving', links: [], hasSameDigest: false },
    ]);
  });

  it('is restored, and starts, beside the files that systems leave', async ({ old, restored }) => {
    const restore = restoreFrom(old, restored);
    await old.backUp();
    const names = addSystemFiles(restored.in('a1'));
    await restore('a1');
    await restored.startNode('a1');
    expect(restored.nodes.get('a1')?.recovery).toMatchObject({ isNew: false, cleanStop: true });
    expect(fs.readdirSync(restored.in('a1'))).toEqual(expect.arrayContaining(names));
  });

  it('does not start on a directory whose restore was interrupted; the next restore starts over', async ({ old, restored }) => {
    const restore = restoreFrom(old, restored);
    await old.backUp();
    const files = ['b1-000001', 'c1-000001'].map((folder) =>
      old.in('backup', folder, fs.readdirSync(old.in('backup', folder))[0]!),
    );
    const contents = files.map((file) => fs.readFileSync(file));
    for (const [i, file] of files.entries())
      fs.writeFileSync(
        file,
        contents[i]!.map((byte, at) => (at === contents[i]!.length - 30 ? byte ^ 1 : byte)),
      );
    await expect(restore('a1')).rejects.toThrow(/the backup cannot be restored: .*c1-000001.*damaged/);
    await expect(restored.startNode('a1')).rejects.toThrow(
      'a backup is being restored into it, or a restore was interrupted and must be run again',
    );
    for (const [i, file] of files.entries()) fs.writeFileSync(file, contents[i]!);
    await restore('a1');
    await restored.startNode('a1');
    expect(restored.nodes.get('a1')?.recovery).toMatchObject({ isNew: false, cleanStop: true });
  });

  it('keeps what is there already, and warns of what could go wrong', async ({ old, restored }) => {
    const restore = restoreFrom(old, restored);
    fs.writeFileSync(old.in('secret'), 'key 1\n');
    await old.backUp();
    await expect(restore('a1', { dataDirectory: old.in('a1') })).rejects.toMatchObject({
      message: expect.stringMatching(/a restore needs an empty data directory, but .* contains/),
      cause: { reasonCode: 'not-empty' },
    });
    await expect(restore('d1')).rejects.toThrow('d1 is not in TRIPTYCH_MEMBERS');
    fs.writeFileSync(restored.in('secret'), 'key 2\n');
    await restore('a1', { clusterId: CLUSTER_ID });
    expect(restored.printed).toContainEqual(expect.stringContaining('Set a new TRIPTYCH_CLUSTER_ID'));
    expect(restored.printed).toContainEqual(expect.stringContaining(`add the lines of ${restored.in('secret')}.restored to it`));
    expect(fs.readFileSync(restored.in('secret'), 'utf8')).toBe('key 2\n');
  });
});
