/**
 * Backs up one store node that runs in this process, and restores the backup into new clusters. The tests inspect the restored
 * data directly, without a supervisor or gateways.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { STORED_TABLES, nodeId, type Operation } from '@app/contracts';
import { processIdentity } from '@app/store';
import { RemoteNode } from '@app/store/adapters';
import { startNode, type RunningNode } from '@app/store/server';
import { plainOutput } from '@app/terminal';
import { SkewedClock, systemClock } from '@app/time';
import { tcpNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { openDataDirectory } from './data-directory.js';
import { eventually } from '../testing/condition.js';
import { Backup, exportTable, withBackup } from '@app/backup';
import { restoreCluster } from './restore-cluster.js';
import { memberOf } from '../../../data-tools/backup/testing/members.js';

const HOUR_MS = 3_600_000;
let scratch: string;
let running: RunningNode | null;
const clock = new SkewedClock(systemClock);
beforeEach(() => {
  scratch = fs.mkdtempSync(path.join(tmpdir(), 'restore-'));
  running = null;
});
afterEach(async () => {
  await running?.stop(0);
  fs.rmSync(scratch, { recursive: true });
});

const inScratch = (...parts: string[]): string => path.join(scratch, ...parts);
const start = async (clusterId: string, directory: string): Promise<void> => {
  running = await startNode({ zone: 'zone-a', node: 'a1', clusterId, directory, tables: STORED_TABLES, clock });
  await eventually('the node votes', () => running!.node.standing !== 'unknown', 60_000);
};
/** Sets the node's clock. */
const setClock = (wallMs: number): void => void (clock.wallSkewMs = wallMs - systemClock.wallMs());

async function write(film: string, operation: Operation): Promise<void> {
  const { node, context } = running!;
  const row = { table: 'favorites', row: 'ann' };
  const { delta } = await firstValueFrom(node.prepare({ ...row, item: film, operation }, context()));
  await firstValueFrom(node.commit({ ...row, delta: delta! }, context()));
}

const add = (film: string, value = ''): Promise<void> => write(film, { kind: 'add', value: Buffer.from(value) });

async function films(): Promise<string[]> {
  const { items } = await firstValueFrom(running!.node.list({ table: 'favorites', row: 'ann', limit: 10 }, running!.context()));
  return items.map(({ item }) => item);
}

/** Backs up the node with the same steps as `triptych backup`. */
async function backUp(sentAtMs: number): Promise<void> {
  const backup = await Backup.open({ to: inScratch('backup'), clusterId: 'old', keyFile: null, warn: () => {} });
  const copier = await RemoteNode.begin({
    member: { ...running!.address, node: nodeId('a1') },
    identity: processIdentity({ clusterId: 'old', name: 'backup', role: 'backup', tables: STORED_TABLES }),
    network: tcpNetwork(),
    run: `run-${sentAtMs}`,
    bytesPerSecond: 1e9,
  });
  const mark = { id: `mark-${sentAtMs}`, sentAtMs };
  await copier.mark(mark);
  const last = backup.points.at(-1)?.nodes[0];
  const copying = copier.copy(last === undefined ? null : { ...last, sizeBytes: 0 }, mark, {
    old: inScratch('backup', 'a1-000001'),
    new: inScratch('backup', backup.newFolder('a1')),
  });
  let step = await copying.next();
  while (step.done !== true) step = await copying.next();
  const { files, throughLsn, markLsn } = step.value;
  await backup.keepSecret(Buffer.from('the keys\n'));
  await backup.add({
    format: 1,
    clusterId: 'old',
    release: null,
    mark,
    zones: 1,
    nodesPerZone: 1,
    replicationFactor: 1,
    epoch: 1,
    members: [memberOf('a1', 'a')],
    nodes: [
      { node: 'a1', directory: 'd', folder: 'a1-000001', files: [...files], throughLsn, markLsn, sinceLsn: 0, isComplete: true },
    ],
  });
  await copier.close();
  backup.close();
}

const restore = (
  atMs: number | null = null,
  dataDirectory = inScratch('new'),
  say: (line: string) => void = () => {},
): Promise<void> => restoreCluster({ backup: inScratch('backup'), atMs, dataDirectory, layout: {} }, plainOutput(say));

describe('a restore', () => {
  beforeEach(async () => {
    setClock(0.5 * HOUR_MS);
    await start('old', inScratch('data'));
    await add('alien');
    setClock(HOUR_MS);
    await backUp(HOUR_MS);
    setClock(1.2 * HOUR_MS);
    await add('brazil', '\u0001{"zone":"a"}');
    setClock(1.8 * HOUR_MS);
    await add('dune');
    setClock(2 * HOUR_MS);
    await backUp(2 * HOUR_MS);
    await add('contact');
    await running!.stop(0);
    running = null;
  });

  it('creates a cluster with the lists of the last restore point, or of any second since the first, and with the same keys', async () => {
    const printed: string[] = [];
    await restore(null, inScratch('new'), (line) => printed.push(line));
    expect(printed[0]).toContain('erased after 1970-01-01T02:00:00.000Z');
    expect(printed[1]).toContain('the lists as of 1970-01-01T02:00:00.000Z');
    expect(fs.readdirSync(inScratch('new')).sort()).toEqual(['a1', 'cluster.json', 'cluster.secret', 'lock']);
    expect(fs.readFileSync(inScratch('new', 'cluster.secret'), 'utf8')).toBe('the keys\n');
    const { clusterId, zones, nodesPerZone } = readClusterFile(inScratch('new'))!;
    expect([zones, nodesPerZone]).toEqual([1, 1]);
    expect(clusterId).not.toBe('old');
    await start(clusterId, inScratch('new', 'a1', 'data'));
    expect(await films()).toEqual(['alien', 'brazil', 'dune']);
    await running!.stop(0);

    for (const [name, atMs, expected] of [
      ['first', HOUR_MS, ['alien']],
      ['between', 1.5 * HOUR_MS, ['alien', 'brazil']],
    ] as const) {
      await restore(atMs, inScratch(name));
      await start(readClusterFile(inScratch(name))!.clusterId, inScratch(name, 'a1', 'data'));
      expect(await films()).toEqual(expected);
      await running!.stop(0);
    }
  });

  it('can be read without a cluster: as JSON lines', async () => {
    const lines: string[] = [];
    await exportTable(
      'favorites',
      { backup: inScratch('backup'), atMs: null },
      { ...plainOutput((line) => lines.push(line)), warn: () => {} },
    );
    expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
      { row: 'ann', item: 'alien', writtenAt: expect.any(String), value: null },
      { row: 'ann', item: 'brazil', writtenAt: expect.stringContaining('1970-01-01T01:12:0'), value: { zone: 'a' } },
      { row: 'ann', item: 'dune', writtenAt: expect.any(String), value: null },
    ]);
  });

  it('leaves nothing in the temporary directory if it is interrupted while it is read', async () => {
    fs.mkdirSync(inScratch('tmp'));
    vi.stubEnv('TMPDIR', inScratch('tmp'));
    const other = vi.fn<() => void>();
    process.on('SIGINT', other); // else this process would end
    try {
      const left: number[] = [];
      const interrupted = withBackup(
        { backup: inScratch('backup'), atMs: null },
        plainOutput(() => {}),
        () => {
          left.push(fs.readdirSync(inScratch('tmp')).length);
          process.emit('SIGINT', 'SIGINT');
          left.push(fs.readdirSync(inScratch('tmp')).length);
        },
      );
      await interrupted.catch(() => {}); // its files are gone
      expect(left).toEqual([1, 0]);
      expect(other).toHaveBeenCalledOnce();
      expect(process.listeners('SIGINT')).toContain(other);
    } finally {
      process.off('SIGINT', other);
      vi.unstubAllEnvs();
    }
  });

  it('that a signal ends removes its scratch files, and leaves a directory that no cluster starts in', async () => {
    const other = vi.fn<() => void>();
    process.on('SIGTERM', other); // else this process would end
    const left: string[][] = [];
    const stopAfterMerge = (line: string): void => {
      if (!line.includes(' row')) return;
      left.push(fs.readdirSync(inScratch('new', 'restoring')));
      process.emit('SIGTERM', 'SIGTERM');
      left.push(fs.readdirSync(inScratch('new', 'restoring')));
      throw new Error('ended');
    };
    await expect(restore(null, inScratch('new'), stopAfterMerge).finally(() => process.off('SIGTERM', other))).rejects.toThrow(
      'ended',
    );
    expect(left).toEqual([['scratch'], []]);
    await expect(
      openDataDirectory({ path: inScratch('new'), layout: { zones: 1, nodesPerZone: 1 }, fresh: false }),
    ).rejects.toThrow('was interrupted');
  });

  it('is rejected before the first restore point, into a directory that is not empty, and from one that is not a backup', async () => {
    await expect(restore(HOUR_MS - 1)).rejects.toThrow('the earliest restore point in');
    await expect(restore(null, inScratch('data'))).rejects.toThrow('a restore needs an empty directory');
    fs.mkdirSync(inScratch('empty'));
    await expect(
      restoreCluster(
        { backup: inScratch('empty'), atMs: null, dataDirectory: inScratch('new'), layout: {} },
        plainOutput(() => {}),
      ),
    ).rejects.toThrow('is not a backup');
    expect(fs.existsSync(inScratch('new'))).toBe(false);
  });

  it('names a file that is missing or cut, before it writes anything', async () => {
    const [file] = fs.readdirSync(inScratch('backup', 'a1-000001')).map((name) => inScratch('backup', 'a1-000001', name));
    fs.truncateSync(file!, 100);
    await expect(restore()).rejects.toThrow(`${file} has 100 bytes instead of`);
    fs.rmSync(file!);
    await expect(restore()).rejects.toThrow(`${file} is missing`);
    expect(fs.existsSync(inScratch('new'))).toBe(false);
  });

  it('that fails half-way leaves a directory that no cluster starts in, and can be repeated', async () => {
    const [name] = fs.readdirSync(inScratch('backup', 'a1-000001'));
    const file = inScratch('backup', 'a1-000001', name!);
    const bytes = fs.readFileSync(file);
    fs.writeFileSync(
      file,
      bytes.map((byte, at) => (at === bytes.length - 30 ? byte ^ 1 : byte)),
    );
    await expect(restore()).rejects.toThrow(new RegExp(`a1-000001: ${name} is damaged at byte`));
    await expect(
      openDataDirectory({ path: inScratch('new'), layout: { zones: 1, nodesPerZone: 1 }, fresh: false }),
    ).rejects.toThrow('was interrupted: repeat it');
    fs.writeFileSync(file, bytes);
    await restore();
    await start(readClusterFile(inScratch('new'))!.clusterId, inScratch('new', 'a1', 'data'));
    expect(await films()).toEqual(['alien', 'brazil', 'dune']);
  });

  it('reads restore points of its own format only, and a backup has one cluster and one writer', async () => {
    const open = (clusterId: string, to = inScratch('backup')) => Backup.open({ to, clusterId, keyFile: null, warn: () => {} });
    await expect(open('another')).rejects.toThrow('is a backup of another cluster (old)');
    const backup = await open('old');
    await expect(open('old')).rejects.toThrow('another backup to');
    backup.close();
    const cluster = await openDataDirectory({ path: inScratch('cluster'), layout: { zones: 1, nodesPerZone: 1 }, fresh: false });
    await expect(open('old', inScratch('cluster'))).rejects.toThrow('is not a backup (it contains admin.token)');
    cluster.release();
    fs.writeFileSync(inScratch('backup', 'moment-000003.json'), '{"format": 9}');
    await expect(restore()).rejects.toThrow('was written by a newer release (format 9; this release reads 8)');
    fs.writeFileSync(inScratch('backup', 'moment-000003.json'), '{"format": 1, "clusterId": "../x"}');
    await expect(restore()).rejects.toThrow('moment-000003.json is damaged: clusterId');
  });
});
