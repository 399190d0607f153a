/** The production engine on a real file system that is full. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openLmdbEngine } from '@app/store/adapters';
import { SeededRandom, systemClock } from '@app/time';
import { lacks } from '../../../support/capability.js';
import { type FileSystem, LoopMachine, whyNoLoop } from '../../../support/loop-machine.js';
import { diskUsageOf } from '../../../../libs/store/src/adapters/disk-usage.js';
import { LmdbTables } from '../../../../libs/store/src/adapters/lmdb-table.js';
import { type DiskLevel, hasRoom, reserveOf } from '../../../../libs/store/src/node/storage/disk-reserve.js';

const KIB = 1024;

function engineOnSmallDisk(fileSystem?: FileSystem) {
  const scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-full-'));
  const machine = new LoopMachine(scratch, 'machine', undefined, fileSystem);
  const open = () => openLmdbEngine({ directory: machine.data, clusterId: 'c', nodeId: 'a1', clock: systemClock });
  const filler = path.join(machine.mountPoint, 'filler');
  const expected = new Map<string, string>();
  const scene = {
    machine,
    ...open(),
    reopen: () => void Object.assign(scene, open()),
    close: () => new Promise((resolve) => scene.engine.close(resolve)),
    fill(): void {
      for (const bytes of [256 * KIB, KIB])
        expect(() => {
          for (;;) fs.appendFileSync(filler, Buffer.alloc(bytes));
        }).toThrow(/ENOSPC/);
    },
    free: (bytes: number): void => fs.truncateSync(filler, fs.statSync(filler).size - bytes),
    write(keys: readonly number[], valueBytes: number | null): Promise<Error | undefined> {
      const batch = keys.map((key) => ({
        key: Buffer.from(`${key}`),
        value: valueBytes === null ? null : randomBytes(valueBytes),
      }));
      const shown = (): void =>
        batch.forEach(({ key, value }) =>
          value ? expected.set(String(key), value.toString('hex')) : expected.delete(String(key)),
        );
      return new Promise((resolve) => scene.engine.write(batch, resolve, 'commit', shown));
    },
    expectIntact(): void {
      let [count, sameCount] = [0, 0];
      scene.engine.scan({ start: Buffer.of(0), end: Buffer.of(0xff) }, (key, value) => {
        count++;
        if (expected.get(Buffer.from(key).toString()) === Buffer.from(value!).toString('hex')) sameCount++;
      });
      expect([count, sameCount]).toEqual([expected.size, expected.size]);
    },
  };
  onTestFinished(async () => {
    await scene.close();
    machine.unmount();
    fs.rmSync(scratch, { recursive: true });
  });
  return scene;
}

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

describe.skipIf(lacks('loop', whyNoLoop()))('[S16] on a full disk', () => {
  it('the log and the table continue in place, wherever the space runs out', async () => {
    const scene = engineOnSmallDisk();
    const random = new SeededRandom(1);
    let fullCount = 0;
    scene.fill();
    const timer = setInterval(() => {
      if (scene.engine.isFull !== true) return;
      fullCount++;
      scene.expectIntact();
      scene.free(random.below(200) * KIB);
    }, 100);
    onTestFinished(() => clearInterval(timer));
    while (fullCount < 50) {
      const keys = upTo(1 + random.below(40)).map(() => random.below(3_000));
      const error = await scene.write(keys, random.below(4) === 0 ? null : random.below(5_000));
      if (error !== undefined) throw error;
    }
    scene.free(1_000 * KIB);
    await scene.close();
    scene.reopen();
    expect(scene.recovery.method).toBe('none');
    scene.expectIntact();
  });

  it('the table reports a partial write as a lack of space, even if a small write would still fit', async () => {
    const scene = engineOnSmallDisk();
    const table = new LmdbTables(scene.machine.mountPoint).create();
    const batch = [{ key: Buffer.from('a'), value: randomBytes(8_000 * KIB) }];
    try {
      scene.fill();
      for (let step = 0; step < 30; step++) {
        scene.free(150 * KIB);
        expect(() => table.apply(batch)).toThrow(/ENOSPC/);
      }
    } finally {
      await new Promise((resolve) => table.close(null, resolve));
    }
  });

  it('a stop keeps the table, and a recovery needs no room for a copy of the log', async () => {
    const scene = engineOnSmallDisk();
    await scene.write(upTo(4_000), 1_000);
    scene.fill();
    const waiting = scene.write(upTo(2_000), 1_000);
    await expect.poll(() => scene.engine.isFull, { timeout: 30_000 }).toBe(true);
    await scene.close();
    expect(await waiting).toMatchObject({ code: 'STORE_FAILED' });
    expect(fs.readdirSync(scene.machine.data)).toContain('live.table');
    scene.free(1_000 * KIB);
    // This forces a recovery from the log alone.
    fs.rmSync(path.join(scene.machine.data, 'live.table'));
    scene.reopen();
    scene.expectIntact();
  });

  it('removed records are reclaimed with far less room than the table takes', async () => {
    const scene = engineOnSmallDisk();
    const space = scene.engine.space!;
    const reclaim = () => new Promise((resolve) => space.reclaim(true, resolve));
    const sizes = () => fs.readdirSync(scene.machine.data).map((name) => fs.statSync(path.join(scene.machine.data, name)).size);
    space.spareBytes = 100 * KIB;
    await scene.write(upTo(6_000), 1_000);
    expect(await reclaim()).toBeUndefined();
    await scene.write(upTo(5_900), null);
    const { bavail, bsize } = fs.statfsSync(scene.machine.data);
    fs.writeFileSync(path.join(scene.machine.mountPoint, 'filler'), Buffer.alloc(bavail * bsize - 1_000 * KIB));
    expect(await reclaim()).toBeUndefined();
    expect(Math.max(...sizes())).toBeLessThan(500 * KIB);
    scene.expectIntact();
  });
});

describe.each([
  ['ext4', 'loop'],
  ['xfs', 'xfs'],
] as const)('[S16] on %s', (fileSystem, capability) => {
  it.skipIf(lacks(capability, whyNoLoop(fileSystem)))('a node reaches its reserve gradually, and can still purge', async () => {
    const { engine, machine } = engineOnSmallDisk(fileSystem);
    const write = (keys: readonly number[], text: string | null): Promise<unknown> => {
      const batch = keys.map((key) => ({
        key: Buffer.from(`${Math.imul(key, 0x9e3779b1)}`),
        value: text === null ? null : Buffer.alloc(1_500, text),
      }));
      return new Promise((resolve) => engine.write(batch, resolve));
    };
    const measure = () => reserveOf(diskUsageOf(machine.data)!, 'ok');
    await write([0], 'secret');
    let [before, largestDropBytes] = [measure(), 0];
    const levels = new Set<DiskLevel>();
    for (let first = 1; hasRoom(before.level); first += 100) {
      await write(
        upTo(100).map((at) => first + at),
        'kept',
      );
      const after = measure();
      levels.add(after.level);
      largestDropBytes = Math.max(largestDropBytes, before.headroomBytes - after.headroomBytes);
      before = after;
    }
    expect([...levels].slice(-2)).toEqual(['low', 'reserve']);
    expect(largestDropBytes).toBeLessThan(before.marginBytes / 4);

    engine.space!.spareBytes = before.marginBytes / 8;
    await write([0], null);
    for (let round = 0; round < 2; round++) expect(await new Promise((resolve) => engine.purge!(resolve))).toBeTypeOf('number');
    const holding = () =>
      fs.readdirSync(machine.data).filter((name) => fs.readFileSync(path.join(machine.data, name)).includes('secret'));
    await expect.poll(holding).toEqual([]);
  });
});
