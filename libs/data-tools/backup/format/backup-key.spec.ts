import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { restoreCluster } from '@app/local-cluster';
import { WireCluster } from '../testing/wire-cluster.js';

let cluster: WireCluster;
beforeEach(async () => {
  cluster = await WireCluster.startOne();
});
afterEach(() => cluster.end());

const filesIn = (directory: string): Buffer[] =>
  fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => path.join(directory, name))
    .filter((file) => fs.statSync(file).isFile())
    .map((file) => fs.readFileSync(file));

describe('a backup with a key', () => {
  it('is encrypted as a whole, and can be continued and restored with that key', async () => {
    const keyFile = cluster.in('keys', 'films.key');
    await cluster.add('alien');
    await cluster.backUp({ keyFile });
    expect(cluster.printed[0]).toBe(
      `created ${keyFile}, the key of this backup: keep a copy on another host, because the backup cannot be restored without it`,
    );
    expect(fs.statSync(keyFile).mode & 0o777).toBe(0o600);
    await cluster.add('brazil');
    await cluster.backUp({ keyFile });
    await cluster.backUp({ to: cluster.in('plain') });
    const secret = fs.readFileSync(cluster.in('secret'));
    for (const plain of ['alien', 'brazil', 'zone-a', secret]) {
      const has = (directory: string): boolean => filesIn(cluster.in(directory)).some((file) => file.includes(plain));
      expect([has('plain'), has('backup')]).toEqual([true, false]);
    }

    expect(await cluster.films({ keyFile })).toEqual(['alien', 'brazil']);
    await restoreCluster(
      { backup: cluster.in('backup'), keyFile, atMs: null, dataDirectory: cluster.in('new'), layout: {} },
      cluster.output,
    );
    expect(readClusterFile(cluster.in('new'))?.zones).toBe(1);
    expect(fs.readFileSync(cluster.in('new', 'cluster.secret'))).toEqual(secret);
  });

  it('is rejected without it or with another one, by a message that says so', async () => {
    const [keyFile, otherFile, missing] = [cluster.in('key'), cluster.in('other'), cluster.in('missing')];
    await cluster.backUp({ keyFile });
    fs.writeFileSync(otherFile, `${'01'.repeat(32)}\n`, { mode: 0o600 });
    for (const use of [
      (key: string | null) => cluster.films({ keyFile: key }),
      (key: string | null) => cluster.backUp({ keyFile: key }),
    ]) {
      await expect(use(null)).rejects.toThrow('is encrypted: specify its key with --key-file');
      await expect(use(otherFile)).rejects.toThrow(
        /is encrypted with a different key \(\w{8}, not \w{8}\): specify the right key with --key-file/,
      );
      await expect(use(missing)).rejects.toThrow(`the key file ${missing} does not exist`);
    }
    expect(fs.existsSync(missing)).toBe(false);
    fs.chmodSync(keyFile, 0o644);
    await expect(cluster.backUp({ keyFile })).rejects.toThrow('is accessible to other users');
  });

  it('does not take files that were exchanged, or written without the key', async () => {
    const keyFile = cluster.in('key');
    await cluster.add('alien');
    await cluster.backUp({ keyFile });
    await cluster.backUp({ keyFile });
    const [first, second] = [1, 2].map((number) => cluster.in('backup', `moment-00000${number}.json`)) as [string, string];
    const original = fs.readFileSync(first);
    fs.copyFileSync(second, first);
    await cluster.films({ keyFile });
    expect(cluster.printed.at(-1)).toContain('moment-000001.json is damaged: moment-000001.json cannot be decrypted');
    fs.writeFileSync(first, original);
    const folder = cluster.in('backup', 'a1-000001');
    const [one, other] = fs.readdirSync(folder).map((name) => path.join(folder, name)) as [string, string];
    fs.copyFileSync(one, other);
    fs.truncateSync(other, fs.statSync(one).size);
    await expect(cluster.films({ keyFile })).rejects.toThrow(/damaged|cannot be decrypted/);

    await cluster.backUp({ to: cluster.in('plain') });
    await expect(cluster.films({ backup: cluster.in('plain'), keyFile })).rejects.toThrow('is not encrypted: omit --key-file');
    await expect(cluster.backUp({ to: cluster.in('plain'), keyFile })).rejects.toThrow('is not encrypted: omit --key-file');
  });

  it('keeps the key elsewhere', async () => {
    await expect(cluster.backUp({ keyFile: cluster.in('backup', 'key') })).rejects.toThrow('keep the key elsewhere');
    expect(fs.existsSync(cluster.in('backup'))).toBe(false);
  });
});

it('a backup without a key says what it contains', async () => {
  await cluster.backUp();
  expect(cluster.printed[0]).toContain('is not encrypted, and contains all lists and the keys that sign session tokens');
});
