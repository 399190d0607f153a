import fs from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { chainsAt } from '../restore/choose-restore-point.js';
import type { ChainPart, RestorePoint } from './restore-point.js';
import { planPruning, replacedFolders, unusedFolders } from './retention.js';
import { DirectoryStorage } from '../storage/directory-storage.js';
import { WireCluster } from '../testing/wire-cluster.js';

const part = (folder: string, ...names: string[]): ChainPart => ({
  node: folder.slice(0, 2),
  directory: 'd',
  folder,
  files: names.map((name) => ({ name, sizeBytes: 1 })),
  throughLsn: 1,
  markLsn: 1,
  sinceLsn: 0,
  isComplete: true,
});
const point = (sentAtMs: number, ...nodes: ChainPart[]): RestorePoint => ({
  format: 1,
  clusterId: 'c',
  release: null,
  mark: { id: `mark-${sentAtMs}`, sentAtMs },
  zones: 3,
  nodesPerZone: 1,
  replicationFactor: 3,
  epoch: 1,
  members: ['a1', 'b1'].map((node) => ({ node, zone: 'z', region: 'r', host: 'h', port: 1, weight: 1 })) as never,
  nodes,
});

describe('pruning', () => {
  it('keeps the last restore point from before the time, with all files of the chains that continue from it', () => {
    const points = [
      point(10, part('a1-1', 'log-1')),
      point(20, part('a1-1', 'log-2')),
      point(30, part('a1-3', 'checkpoint-2', 'log-3')),
      point(40, part('a1-3', 'log-4')),
      point(50, part('a1-3', 'log-5')),
    ];
    const { index, oldest } = planPruning(points, 45)!;
    expect(index).toBe(3);
    const kept = [oldest, ...points.slice(4)];
    for (const one of [3, 4]) expect(chainsAt(kept, kept[one - 3]!)).toEqual(chainsAt(points, points[one]!));
    expect(unusedFolders(points.slice(0, 3), kept)).toEqual(['a1-1']);
    expect(planPruning(points, 25)?.index).toBe(1);
  });

  it('removes nothing that is young enough, and never the last restore point', () => {
    const points = [point(10, part('a1-1', 'log-1')), point(20, part('a1-1', 'log-2'))];
    expect([planPruning(points, 5), planPruning(points, 15), planPruning([], 15)]).toEqual([null, null, null]);
    expect(planPruning(points, 1_000)?.index).toBe(1);
    expect(planPruning([...points, point(15, part('a1-1', 'log-3'))], 17)).toBeNull(); // the clock went back
  });

  it('goes back to a restore point with all chains, if a node missed the one that would be the oldest', () => {
    const points = [
      point(10, part('a1-1', 'log-1'), part('b1-1', 'log-1')),
      point(20, part('a1-1', 'log-2'), part('b1-1', 'log-2')),
      point(30, part('a1-1', 'log-3')),
      point(40, part('a1-1', 'log-4'), part('b1-1', 'log-3')),
    ];
    expect(planPruning(points, 35)?.index).toBe(1);
    expect(planPruning(points, 1_000)?.index).toBe(3);
  });

  it('does not count the last chain of an absent node as replaced, since a later run may continue it', () => {
    const removed = [
      point(10, part('a1-1', 'log-1'), part('b1-1', 'log-1')),
      point(20, part('a1-1', 'log-2'), part('b1-2', 'checkpoint-2')),
    ];
    const kept = [point(30, part('a1-3', 'checkpoint-3'))];
    expect(unusedFolders(removed, kept)).toEqual(['a1-1', 'b1-1', 'b1-2']);
    expect(replacedFolders(removed, kept)).toEqual(['a1-1', 'b1-1']);
  });
});

describe('a backup that is kept for a time', () => {
  let cluster: WireCluster;
  afterEach(() => {
    vi.restoreAllMocks();
    return cluster.end();
  });

  const pointFiles = (): string[] => fs.readdirSync(cluster.in('backup')).filter((name) => name.startsWith('moment-'));

  it('removes older restore points, also after it was interrupted at any step, and can always be restored', async () => {
    cluster = await WireCluster.startOne();
    for (const film of ['alien', 'brazil', 'contact']) {
      await cluster.add(film);
      await cluster.backUp();
    }
    const remove = vi.spyOn(DirectoryStorage.prototype, 'remove').mockRejectedValueOnce(new Error('interrupted'));
    await cluster.add('dune');
    await expect(cluster.backUp({ keepMs: 1 })).rejects.toThrow(
      'the restore point was added, but expired ones could not be removed: interrupted',
    );
    expect(remove).toHaveBeenCalled();
    expect(pointFiles()).toHaveLength(4);
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact', 'dune']);
    const oldest = JSON.parse(fs.readFileSync(cluster.in('backup', pointFiles()[1]!), 'utf8')) as RestorePoint;
    await expect(cluster.films({ atMs: oldest.mark.sentAtMs - 1 })).rejects.toThrow('the earliest restore point in');

    await cluster.backUp({ keepMs: 3_600_000 });
    expect(pointFiles()).toEqual([2, 3, 4, 5].map((number) => `moment-00000${number}.json`));
    await cluster.add('eraserhead');
    await cluster.backUp({ keepMs: 1 });
    expect(pointFiles()).toEqual(['moment-000004.json', 'moment-000005.json', 'moment-000006.json']);
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact', 'dune', 'eraserhead']);
  });

  it('removes what was copied of a node that was then lost', async () => {
    cluster = await WireCluster.startOne();
    const keyFile = cluster.in('key');
    await cluster.backUp({ keyFile });
    const orphan = cluster.in('backup', 'c1-000001');
    for (const folder of [orphan, cluster.in('backup', 'c1-000004')]) {
      fs.mkdirSync(folder);
      fs.writeFileSync(`${folder}/log-0000000000000001`, 'rows');
    }
    await cluster.backUp({ keyFile });
    expect(fs.existsSync(orphan)).toBe(true);
    await cluster.backUp({ keyFile, keepMs: 3_600_000 });
    expect(fs.readdirSync(cluster.in('backup')).filter((name) => !name.startsWith('moment-'))).toEqual([
      'a1-000001',
      'c1-000004',
      'cluster.secret',
      'key-000000',
      'lock',
    ]);
  });

  it('keeps its history if the clock of one run is months ahead', async () => {
    cluster = await WireCluster.startOne();
    const [dayMs, now] = [24 * 3_600_000, Date.now];
    const run = (): Promise<number> => cluster.backUp({ keepMs: 30 * dayMs });
    for (let i = 0; i < 3; i++) await run();
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 60 * dayMs);
    await run();
    clock.mockRestore();
    await run();
    expect(pointFiles()).toHaveLength(5);
  });
});

describe('a backup whose disk is full', () => {
  const DAY_MS = 24 * 3_600_000;
  let cluster: WireCluster;
  let days: number;
  afterEach(() => {
    vi.restoreAllMocks();
    return cluster.end();
  });

  const names = (): string[] => fs.readdirSync(cluster.in('backup')).filter((name) => /-\d{6}/.test(name));
  const usedBytes = (): number =>
    fs
      .readdirSync(cluster.in('backup'), { recursive: true, withFileTypes: true })
      .reduce((sum, entry) => sum + (entry.isFile() ? fs.statSync(path.join(entry.parentPath, entry.name)).size : 0), 0);

  /** Restore points on days 0, 10, 20, 30 and 40. The third begins a new chain, since the node has trimmed its log. */
  async function fiveRestorePoints(): Promise<void> {
    cluster = await WireCluster.startOne();
    const now = Date.now;
    days = 0;
    vi.spyOn(Date, 'now').mockImplementation(() => now() + days * DAY_MS);
    for (const film of ['alien', 'brazil', 'contact', 'dune', 'eraserhead']) {
      if (film === 'contact') for (let i = 0; i < 3; i++) await cluster.addWithCheckpoint(`short-${i}`);
      await cluster.add(film);
      await cluster.backUp();
      days += 10;
    }
    expect(names().filter((name) => name.startsWith('a1-'))).toEqual(['a1-000001', 'a1-000003']);
  }

  /**
   * Makes every file write fail while `isFull` returns true.
   * @returns a function that restores normal writes, which an export needs
   */
  function rejectWrites(isFull: () => boolean): () => void {
    const { writeFileSync } = fs;
    const write = vi.spyOn(fs, 'writeFileSync').mockImplementation((...args) => {
      if (isFull()) throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
      writeFileSync(...args);
    });
    return () => write.mockRestore();
  }

  it('gets space back with a shorter --keep, although not a byte is free, and then adds the restore point', async () => {
    await fiveRestorePoints();
    const capacityBytes = usedBytes();
    await cluster.add('fargo');
    const allowWrites = rejectWrites(() => usedBytes() >= capacityBytes);
    await expect(cluster.backUp({ keepMs: 60 * DAY_MS })).rejects.toThrow('ENOSPC');
    expect(usedBytes()).toBe(capacityBytes);

    await cluster.backUp({ keepMs: 5 * DAY_MS });
    allowWrites();
    expect(names().filter((name) => name !== 'a1-000006')).toEqual([
      'a1-000003',
      'moment-000004.json',
      'moment-000005.json',
      'moment-000006.json',
    ]);
    expect(await cluster.films()).toEqual(expect.arrayContaining(['alien', 'eraserhead', 'fargo']));
  });

  it('continues the old chain and says so, if a new one does not fit', async () => {
    await fiveRestorePoints();
    await cluster.add('fargo');
    rejectWrites(() => names().includes('a1-000006'));
    await cluster.backUp({ keepMs: 5 * DAY_MS });
    expect(cluster.printed).toContainEqual(expect.stringContaining('has no room for a new full copy'));
    expect(names()).toEqual(['a1-000003', 'moment-000004.json', 'moment-000005.json', 'moment-000006.json']);
    expect(await cluster.films()).toEqual(expect.arrayContaining(['alien', 'eraserhead', 'fargo']));
  });

  it.each(['cannot be written', 'cannot reach the cluster'] as const)(
    'keeps the time before its last moment, however long it %s',
    async (how) => {
      await fiveRestorePoints();
      const dayThirtyMs = Date.now() - 20 * DAY_MS;
      const before = [await cluster.films(), await cluster.films({ atMs: dayThirtyMs })];
      const allowWrites = rejectWrites(() => how === 'cannot be written');
      const backedUp = { ...(await cluster.backedUp()), stopped: how === 'cannot be written' ? [] : ['a1'] };
      for (; days < 500; days += 100)
        await expect(cluster.backUp({ cluster: backedUp, keepMs: 15 * DAY_MS })).rejects.toThrow(
          /ENOSPC|no store node could be backed up/,
        );
      allowWrites();
      expect(names()).toEqual(
        expect.arrayContaining(['a1-000003', 'moment-000003.json', 'moment-000004.json', 'moment-000005.json']),
      );
      expect([await cluster.films(), await cluster.films({ atMs: dayThirtyMs })]).toEqual(before);
    },
  );
});
