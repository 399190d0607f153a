import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { addSystemFiles } from '../../../../test/support/system-files.js';
import { readClusterFile } from '@app/cluster-admin';
import { openDataDirectory, restoreCluster } from '@app/local-cluster';
import { readerOf, storageAt } from './storage-at.js';
import { WireCluster } from '../testing/wire-cluster.js';

let cluster: WireCluster;
let backup: string;
beforeEach(async () => {
  cluster = await WireCluster.startOne();
  backup = cluster.in('backup');
  await cluster.add('alien');
});
afterEach(() => cluster.end());

describe('the files that systems leave', () => {
  it('do not disturb a backup, its pruning or its restore', async () => {
    const names = addSystemFiles(backup);
    await cluster.backUp({ to: backup });
    addSystemFiles(path.join(backup, 'a1-000001'));
    expect(
      [...(await readerOf(backup).list('a1-000001/')).keys()].filter((name) => !/\/(log|checkpoint)-\d+$/.test(name)),
    ).toEqual([]);
    await cluster.add('brazil');
    for (let i = 0; i < 3; i++) await cluster.backUp({ to: backup, keepMs: 1 });
    expect(await cluster.films()).toEqual(['alien', 'brazil']);
    expect(fs.readdirSync(backup)).toEqual(expect.arrayContaining(names));
  });

  it('do not keep the folder of a pruned chain', async () => {
    const storage = await storageAt(backup);
    addSystemFiles(path.join(backup, 'a1-000001'));
    for (const name of ['a1-000001/log-1', 'a1-000001/log-2']) await storage.write(name, Buffer.from('log'));
    await storage.remove(['a1-000001/log-1']);
    expect([...(await storage.list('a1-000001/')).keys()]).toEqual(['a1-000001/log-2']);
    await storage.remove(['a1-000001/log-2']);
    storage.close();
    expect(fs.readdirSync(backup)).toEqual(['lock']);
  });

  it('do not make a directory with other files a backup', async () => {
    addSystemFiles(backup);
    fs.writeFileSync(path.join(backup, 'holiday.jpg'), '');
    await expect(cluster.backUp({ to: backup })).rejects.toThrow('is not a backup (it contains holiday.jpg)');
  });

  it('stay in the target of a restore', async () => {
    await cluster.backUp({ to: backup });
    const dataDirectory = cluster.in('volume');
    const names = addSystemFiles(dataDirectory);
    await restoreCluster({ backup, keyFile: null, atMs: null, dataDirectory, layout: {} }, cluster.output);
    expect(readClusterFile(dataDirectory)?.zones).toBe(1);
    expect(fs.readdirSync(dataDirectory)).toEqual(expect.arrayContaining(names));
  });

  it('stay in the data directory of a local cluster, even with --fresh', async () => {
    const names = addSystemFiles(cluster.in('volume'));
    for (const fresh of [false, true]) {
      (await openDataDirectory({ path: cluster.in('volume'), layout: { zones: 3, nodesPerZone: 1 }, fresh })).release();
    }
    expect(fs.readdirSync(cluster.in('volume'))).toEqual(expect.arrayContaining(names));
  });
});
