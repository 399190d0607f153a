/**
 * Checks that backups written by released versions can be read and restored. Recording a release adds a sample backup under
 * test/compatibility/releases/<commit>/. Samples are never removed.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { STORED_TABLES } from '@app/contracts';
import { startNode } from '@app/store/server';
import { plainOutput } from '@app/terminal';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { eventually } from '../../local-cluster/src/testing/condition.js';
import { corruptFilesOf, findDamage } from './check/find-damage.js';
import { Backup } from './format/backup.js';
import { exportTable } from './restore/export.js';
import { restoreCluster } from '@app/local-cluster';

/** The expected items, keyed by restore point and table, such as `first favorites` or `last ratings`. */
type Expected = Readonly<Record<string, readonly { readonly row: string; readonly item: string }[]>>;

const RELEASES = fileURLToPath(new URL('../../../test/compatibility/releases/', import.meta.url));
const releases = fs.readdirSync(RELEASES).filter((release) => fs.existsSync(path.join(RELEASES, release, 'backup')));

const expectedOf = (release: string): Expected =>
  JSON.parse(fs.readFileSync(path.join(RELEASES, release, 'backup-expected.json'), 'utf8')) as Expected;

let scratch: string;
beforeEach(() => {
  scratch = fs.mkdtempSync(path.join(tmpdir(), 'released-backup-'));
});
afterEach(() => fs.rmSync(scratch, { recursive: true }));

describe('a backup of a release', () => {
  it('is there', () =>
    expect(releases).toEqual(expect.arrayContaining(['786b550', '8aafa1c', '4ea50b27', 'ea14239d', '797764cc', 'cde52104'])));

  it('opens with its key if it is encrypted', async () => {
    const keyFile = path.join(scratch, 'key');
    fs.writeFileSync(keyFile, '01'.repeat(32), { mode: 0o600 });
    const source = { backup: path.join(RELEASES, '8aafa1c/backup-encrypted'), atMs: null, keyFile };
    const found: unknown[] = [];
    await exportTable('favorites', source, { ...plainOutput((line) => found.push(JSON.parse(line))), warn: () => {} });
    expect(found).toEqual(expectedOf('8aafa1c')['last favorites']);
    await restoreCluster(
      { ...source, dataDirectory: path.join(scratch, 'new'), layout: {} },
      plainOutput(() => {}),
    );
    expect(fs.readFileSync(path.join(scratch, 'new/cluster.secret'), 'utf8')).toBe(`${'ab'.repeat(32)}\n`);
  });

  it.each(releases)('is found intact: %s', async (release) => {
    const to = path.join(scratch, 'backup');
    fs.cpSync(path.join(RELEASES, release, 'backup'), to, { recursive: true });
    const { clusterId } = JSON.parse(fs.readFileSync(path.join(to, 'moment-000001.json'), 'utf8'));
    const backup = await Backup.open({ to, clusterId, keyFile: null, warn: () => {} });
    onTestFinished(() => backup.close());
    const [hour, corrupt] = [1e6, await corruptFilesOf(backup.contents.storage, null)];
    expect([await findDamage(backup, { hour }), await findDamage(backup, { hour, corrupt })]).toMatchObject([
      { damage: null },
      { damage: null },
    ]);
  });

  it.each(releases)('lacks a user who was erased later: %s', async (release) => {
    const erasures = [{ name: 'a file', erasures: [{ user: 'ann', erasedAtMs: Date.UTC(2100, 0) }] }];
    const found: unknown[] = [];
    const output = { ...plainOutput((line) => found.push(JSON.parse(line))), warn: () => {} };
    await exportTable('favorites', { backup: path.join(RELEASES, release, 'backup'), atMs: null, erasures }, output);
    const all = expectedOf(release)['last favorites']!;
    expect(found).toEqual(all.filter(({ row }) => row !== 'ann'));
    expect(found.length).toBeLessThan(all.length);
  });

  it.each(releases)('opens at each of its restore points, and can be restored: %s', async (release) => {
    const backup = path.join(RELEASES, release, 'backup');
    const expected = expectedOf(release);
    const { mark } = JSON.parse(fs.readFileSync(path.join(backup, 'moment-000001.json'), 'utf8')) as {
      mark: { sentAtMs: number };
    };
    const times = { first: mark.sentAtMs, last: null };
    const found: Record<string, unknown[]> = {};
    for (const name of Object.keys(expected)) {
      const [point, table] = name.split(' ') as [keyof typeof times, string];
      found[name] = [];
      await exportTable(
        table === 'cart' ? { list: table } : table,
        { backup, atMs: times[point] },
        { ...plainOutput((line) => found[name]!.push(JSON.parse(line))), warn: () => {} },
      );
    }
    expect(found).toEqual(expected);

    await restoreCluster(
      { backup, atMs: null, dataDirectory: path.join(scratch, 'new'), layout: {} },
      plainOutput(() => {}),
    );
    const { clusterId } = readClusterFile(path.join(scratch, 'new'))!;
    const running = await startNode({
      zone: 'zone-a',
      node: 'a1',
      clusterId,
      directory: path.join(scratch, 'new/a1/data'),
      tables: STORED_TABLES,
    });
    try {
      await eventually('the node votes', () => running.node.standing !== 'unknown', 60_000);
      const { items } = await firstValueFrom(
        running.node.list({ table: 'favorites', row: 'ann', limit: 100 }, running.context()),
      );
      expect(items.map(({ item }) => item)).toEqual(
        expected['last favorites']!.filter(({ row }) => row === 'ann').map(({ item }) => item),
      );
    } finally {
      await running.stop(0);
    }
  });
});
