import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { restoreCluster } from '@app/local-cluster';
import { OneNodeCluster } from '../testing/one-node-cluster.js';

let cluster: OneNodeCluster;
beforeEach(async () => {
  cluster = await OneNodeCluster.start();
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
    expect(cluster.said[0]).toBe(
      `created ${keyFile}, the key of this backup: keep a copy on another machine, because without it nothing can be restored`,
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

    expect(await cluster.films(cluster.in('backup'), keyFile)).toEqual(['alien', 'brazil']);
    await restoreCluster({
      backup: cluster.in('backup'),
      keyFile,
      atMs: null,
      dataDirectory: cluster.in('new'),
      layout: {},
      say: () => {},
    });
    expect(readClusterFile(cluster.in('new'))?.zones).toBe(1);
    expect(fs.readFileSync(cluster.in('new', 'cluster.secret'))).toEqual(secret);
  });

  it('is refused without it or with another one, by a message that says so', async () => {
    const [keyFile, otherFile, missing] = [cluster.in('key'), cluster.in('other'), cluster.in('missing')];
    await cluster.backUp({ keyFile });
    fs.writeFileSync(otherFile, `${'01'.repeat(32)}\n`, { mode: 0o600 });
    for (const use of [
      (key: string | null) => cluster.films(cluster.in('backup'), key),
      (key: string | null) => cluster.backUp({ keyFile: key }),
    ]) {
      await expect(use(null)).rejects.toThrow('is encrypted: name the file with its key, with --key FILE');
      await expect(use(otherFile)).rejects.toThrow(
        /is encrypted with another key \(\w{8}, not \w{8}\): name the right file with --key/,
      );
      await expect(use(missing)).rejects.toThrow(`the key file ${missing} does not exist`);
    }
    expect(fs.existsSync(missing)).toBe(false);
    fs.chmodSync(keyFile, 0o644);
    await expect(cluster.backUp({ keyFile })).rejects.toThrow('may be read by others');
  });

  it('does not take files that were exchanged, or written without the key', async () => {
    const keyFile = cluster.in('key');
    await cluster.add('alien');
    await cluster.backUp({ keyFile });
    await cluster.backUp({ keyFile });
    const [first, second] = [1, 2].map((number) => cluster.in('backup', `moment-00000${number}.json`)) as [string, string];
    const original = fs.readFileSync(first);
    fs.copyFileSync(second, first);
    await cluster.films(cluster.in('backup'), keyFile);
    expect(cluster.said.at(-1)).toContain('moment-000001.json is damaged: moment-000001.json cannot be decrypted');
    fs.writeFileSync(first, original);
    const folder = cluster.in('backup', 'a1-000001');
    const [one, other] = fs.readdirSync(folder).map((name) => path.join(folder, name)) as [string, string];
    fs.copyFileSync(one, other);
    fs.truncateSync(other, fs.statSync(one).size);
    await expect(cluster.films(cluster.in('backup'), keyFile)).rejects.toThrow(/damaged|cannot be decrypted/);

    await cluster.backUp({ to: cluster.in('plain') });
    await expect(cluster.films(cluster.in('plain'), keyFile)).rejects.toThrow('is not encrypted: use it without --key');
    await expect(cluster.backUp({ to: cluster.in('plain'), keyFile })).rejects.toThrow('is not encrypted: use it without --key');
  });

  it('keeps the key elsewhere', async () => {
    await expect(cluster.backUp({ keyFile: cluster.in('backup', 'key') })).rejects.toThrow('keep the key elsewhere');
    expect(fs.existsSync(cluster.in('backup'))).toBe(false);
  });
});

it('a cluster that needed tokens and TLS still does when it is restored', async () => {
  fs.writeFileSync(cluster.in('auth.key'), '{"kty":"EC"}');
  await cluster.backUp({ cluster: await cluster.backedUp({ tls: 'required' }) });
  await restoreCluster({ backup: cluster.in('backup'), atMs: null, dataDirectory: cluster.in('new'), layout: {}, say: () => {} });
  expect(readClusterFile(cluster.in('new'))?.tls).toBe('required');
  expect(fs.readFileSync(cluster.in('new', 'auth.key'), 'utf8')).toBe('{"kty":"EC"}');
});

it('a backup without a key says what it contains', async () => {
  await cluster.backUp();
  expect(cluster.said[0]).toContain('is not encrypted, and has the keys that sign the tokens of devices');
});
