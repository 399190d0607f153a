import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@app/time';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Mutation, StorageEngine } from '../ports/storage-engine.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LmdbTables } from './lmdb-table.js';

const ALL = { start: Buffer.of(0), end: Buffer.of(0xff) };
const keyOf = (at: number): Buffer => Buffer.from(`key-${String(at).padStart(5, '0')}`);
const records = (count: number, value: (at: number) => string | null): Mutation[] =>
  Array.from({ length: count }, (_, at) => ({ key: keyOf(at), value: value(at) === null ? null : Buffer.from(value(at)!) }));

const write = (engine: StorageEngine, batch: Mutation[]) => new Promise((resolve) => engine.write(batch, resolve));
const purge = (engine: StorageEngine) => new Promise<number | Error>((resolve) => engine.purge!(resolve));
const close = (engine: StorageEngine) => new Promise((resolve) => engine.close(resolve));

function contentOf(engine: StorageEngine): string[] {
  const found: string[] = [];
  engine.scan(ALL, (key, value) => void found.push(`${Buffer.from(key).toString()}=${Buffer.from(value!).toString()}`));
  return found;
}

function dataDirectory() {
  const directory = fs.mkdtempSync(join(tmpdir(), 'triptych-purge-'));
  const engines: StorageEngine[] = [];
  onTestFinished(async () => {
    vi.restoreAllMocks();
    for (const engine of engines) await close(engine);
    fs.rmSync(directory, { recursive: true });
  });
  const open = () => {
    const opened = openLmdbEngine({ directory, clusterId: 'c', storeId: 'c', nodeId: 'a1', clock: systemClock });
    engines.push(opened.engine);
    return opened;
  };
  const holding = (text: string): string[] =>
    fs
      .readdirSync(directory)
      .filter((name) => fs.existsSync(join(directory, name)) && fs.readFileSync(join(directory, name)).includes(text));
  return { directory, open, holding };
}

it('two purges remove deleted records from every file, and the first keeps the log for a backup', async () => {
  const { open, holding } = dataDirectory();
  const { engine } = open();
  await write(
    engine,
    records(3_000, (at) => (at % 2 === 0 ? 'kept' : 'secret')),
  );
  await write(
    engine,
    records(3_000, () => null).filter((_, at) => at % 2 === 1),
  );
  const content = contentOf(engine);
  expect(holding('secret')).toEqual(['live.table', 'log-0000000000000001']);
  const lsn = await purge(engine);
  expect([holding('secret'), engine.trimmedLsn]).toEqual([['log-0000000000000001'], 0]);
  await purge(engine);
  expect(engine.trimmedLsn).toBe(lsn);
  await expect.poll(() => holding('secret')).toEqual([]);
  expect(contentOf(engine)).toEqual(content);
});

it.each(['none', 'checkpoint'])(
  'the writes during a purge survive it, and a restart with the recovery method %s',
  async (method) => {
    const { directory, open } = dataDirectory();
    const { engine } = open();
    await write(
      engine,
      records(5_000, () => 'first'),
    );
    const expected = new Map(Array.from({ length: 5_000 }, (_, at) => [at, 'first']));
    for (let [round, turn] = [0, 0]; round < 2; round++) {
      const purging = { outcome: null as unknown };
      void purge(engine).then((outcome) => (purging.outcome = outcome));
      while (purging.outcome === null) {
        const changed = Array.from(
          { length: 200 },
          () => [(++turn * 7_919) % 6_000, turn % 3 === 0 ? null : `v${turn}`] as const,
        );
        for (const [at, value] of changed) {
          if (value === null) expected.delete(at);
          else expected.set(at, value);
        }
        await write(
          engine,
          changed.map(([at, value]) => ({ key: keyOf(at), value: value === null ? null : Buffer.from(value) })),
        );
      }
      expect(purging.outcome).toBeTypeOf('number');
    }
    const content = Array.from(expected, ([at, value]) => `${keyOf(at).toString()}=${value}`).sort();
    expect(contentOf(engine)).toEqual(content);
    await close(engine);
    if (method === 'checkpoint') fs.rmSync(join(directory, 'live.table'));
    const reopened = open();
    expect([reopened.recovery.method, contentOf(reopened.engine)]).toEqual([method, content]);
  },
);

it('a purge tells the next start which file it may trust after a crash', async () => {
  const { directory, open } = dataDirectory();
  const fileId = (): string => `inode-${fs.statSync(join(directory, 'live.table')).ino}`;
  vi.spyOn(LmdbTables.prototype, 'cache').mockImplementation(() => ({ boot: 'boot', mount: 'mount', file: fileId() }));
  const { engine } = open();
  const before = fileId();
  await purge(engine);
  expect(fileId()).not.toBe(before);
  expect(fs.readFileSync(join(directory, 'identity.json'), 'utf8')).toContain(`"${fileId()}"`);
});

it('a purge that runs out of disk space fails, and leaves the table usable and no copy behind', async () => {
  const { directory, open, holding } = dataDirectory();
  const { engine } = open();
  await write(
    engine,
    records(2_000, () => 'kept'),
  );
  const { statfsSync } = fs;
  const hasCopy = (): boolean => holding('kept').some((name) => name.startsWith('copy.'));
  vi.spyOn(fs, 'statfsSync').mockImplementation((path) => Object.assign(statfsSync(path), hasCopy() ? { bavail: 0 } : {}));
  expect(await purge(engine)).toMatchObject({ message: expect.stringContaining('free disk space') });
  expect(fs.readdirSync(directory).filter((name) => name.startsWith('copy.'))).toEqual([]);
  await write(
    engine,
    records(2_001, () => 'changed'),
  );
  expect(contentOf(engine)).toHaveLength(2_001);
});

it('the retries of a purge that has no room for the copy leave the log for backups', async () => {
  const { engine } = dataDirectory().open();
  const { statfsSync } = fs;
  // A checkpoint still fits.
  vi.spyOn(fs, 'statfsSync').mockImplementation((path) => Object.assign(statfsSync(path), { bavail: 100, frsize: 2 ** 20 }));
  for (let attempt = 0; attempt < 3; attempt++)
    expect(await purge(engine)).toMatchObject({ message: expect.stringContaining('free disk space') });
  expect([engine.stats().checkpoints, engine.trimmedLsn]).toEqual([1, 0]);
  vi.restoreAllMocks();
  const lsn = await purge(engine);
  expect(engine.stats().checkpointLsn).toBe(lsn);
});

it('a purge does not rename its copy over a file, because ext4 would first flush the copy on the event loop', async () => {
  const { engine } = dataDirectory().open();
  const { renameSync } = fs;
  const isReplacing: boolean[] = [];
  vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    if (String(to).endsWith('live.table')) isReplacing.push(fs.existsSync(to));
    renameSync(from, to);
  });
  await purge(engine);
  expect(isReplacing).toEqual([false]);
});

it.each([40, 700, 1_000, 1_500, 3_000])(
  'neither a purge nor a recovery from its checkpoint makes a table larger, with values of %i bytes',
  async (valueBytes) => {
    const { directory, open } = dataDirectory();
    const { engine } = open();
    // Lists are written in no particular order, which fills pages to about two thirds.
    const sorted = records(2_000, () => 'v'.repeat(valueBytes));
    const scattered = sorted.map((_, at) => sorted[(at * 1_237) % sorted.length]!);
    await write(engine, scattered);
    const [content, usedBytes] = [contentOf(engine), engine.space!.usedTableBytes];
    const table = join(directory, 'live.table');
    await purge(engine);
    const rewrittenBytes = engine.space!.usedTableBytes;
    expect(rewrittenBytes).toBeLessThanOrEqual(usedBytes);
    expect(fs.statSync(table).size).toBeLessThan(rewrittenBytes + 128 * 1024);
    await close(engine);
    fs.rmSync(table);
    const recovered = open().engine;
    expect(recovered.space!.usedTableBytes).toBeLessThanOrEqual(rewrittenBytes + 8 * 1024);
    expect(contentOf(recovered)).toEqual(content);
  },
);

it('a purge copies at most 64 KiB in a step', async () => {
  const table = new LmdbTables(dataDirectory().directory).create();
  table.apply(records(640, () => 'v'.repeat(1_024)));
  expect([...table.rewrite!()].length).toBeGreaterThanOrEqual(10);
  await new Promise((resolve) => table.close(null, resolve));
});

it('a purge syncs its copy as it grows, and discards a copy whose sync has failed', async () => {
  const { directory, open } = dataDirectory();
  const { engine } = open();
  await write(
    engine,
    records(3_500, () => 'v'.repeat(1_024)),
  );
  const inode = (): number => fs.statSync(join(directory, 'live.table')).ino;
  const before = inode();
  const { fdatasync } = fs;
  let syncCount = 0;
  vi.spyOn(fs, 'fdatasync').mockImplementation((descriptor, done) => {
    const isCopy = fs.readdirSync(directory).some((name) => name.startsWith('copy.'));
    fdatasync(descriptor, isCopy && ++syncCount === 2 ? () => done(new Error('EIO')) : done);
  });
  expect([await purge(engine), inode()]).toEqual([new Error('EIO'), before]);
  expect(await purge(engine)).toBeTypeOf('number');
  expect(contentOf(engine)).toHaveLength(3_500);
});

it('a write is acknowledged before the table is flushed', async () => {
  const { open, holding } = dataDirectory();
  await write(
    open().engine,
    records(40, () => 'fresh'),
  );
  expect(holding('fresh')).toEqual(['log-0000000000000001']);
  await expect.poll(() => holding('fresh'), { timeout: 20_000 }).toContain('live.table');
});
