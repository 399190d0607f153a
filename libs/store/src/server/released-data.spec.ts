/**
 * Tests that data directories written by earlier releases open without data loss. Each release has one directory from a clean
 * stop, and one from a killed node. A release that changes the format adds its own directories under
 * test/compatibility/releases/<commit>/data/. Directories are never removed.
 */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { firstValueFrom } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { STORED_TABLES, type Item } from '@app/contracts';
import type { RunningNode } from './create-node.js';
import { startNode } from './start-node.js';

interface ReleasedRow {
  readonly table: string;
  readonly row: string;
  readonly digest: string;
  readonly items: readonly {
    readonly item: string;
    readonly position: string;
    readonly value: string;
    readonly writtenAtMs: number;
  }[];
}

const RELEASES = fileURLToPath(new URL('../../../../test/compatibility/releases/', import.meta.url));
const directories = readdirSync(RELEASES).flatMap((release) => {
  const data = path.join(RELEASES, release, 'data');
  return existsSync(data) ? readdirSync(data).map((run) => ({ release, run })) : [];
});

let copy: string | undefined;
let running: RunningNode | undefined;
afterEach(async () => {
  await running?.stop(0);
  running = undefined;
  if (copy !== undefined) rmSync(copy, { recursive: true });
  copy = undefined;
});

/** Makes a copy that a node accepts as the original. A node recognizes its directory by the inode and age of the lock file. */
function copyOf(source: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'released-data-'));
  cpSync(source, directory, { recursive: true });
  writeFileSync(path.join(directory, 'LOCK'), '');
  const { ino, birthtimeMs } = statSync(path.join(directory, 'LOCK'));
  const identity = path.join(directory, 'identity.json');
  writeFileSync(
    identity,
    JSON.stringify({ ...JSON.parse(readFileSync(identity, 'utf8')), fingerprint: `${ino}-${Math.floor(birthtimeMs)}` }),
  );
  return directory;
}

const readable = ({ item, position, value, writtenAtMs }: Item) => ({
  item,
  position,
  value: Buffer.from(value).toString('hex'),
  writtenAtMs,
});

describe('a data directory of a release', () => {
  it('is there for each', () =>
    expect(directories).toEqual(
      expect.arrayContaining(['db38a0a', '8aafa1c'].flatMap((release) => ['killed', 'stopped'].map((run) => ({ release, run })))),
    ));

  it.each(directories)('opens whole: $release, $run', async ({ release, run }) => {
    const folder = path.join(RELEASES, release, 'data', run);
    const expected = JSON.parse(readFileSync(path.join(folder, 'expected.json'), 'utf8')) as ReleasedRow[];
    copy = copyOf(path.join(folder, 'data'));
    running = await startNode({ zone: 'zone-a', node: 'a1', clusterId: 'cluster-1', directory: copy, tables: STORED_TABLES });
    const { node, context } = running;
    expect(expected.length).toBeGreaterThan(3);
    for (const { table, row, digest, items } of expected) {
      const page = await firstValueFrom(node.list({ table, row, limit: 500, level: 'QUORUM' }, context()));
      expect(page.items.map(readable)).toEqual(items);
      expect(node.heldRow({ table, row })).toMatchObject({ digest, vote: true, damaged: false });
    }
  });
});
