/**
 * Power cuts, kills and failing syncs at random moments, checked against a list of all writes. Each run follows from its seed:
 * `simulate(seed)` replays one.
 */
import { SeededRandom, SimClock } from '@app/time';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Mutation, WriteBatch } from '../../ports/storage-engine.js';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { SimDisk } from '../../testing/sim-disk.js';

const SETTINGS = { segmentBytes: 1500, groupBytes: 400, checkpoint: { minLogBytes: 2500, sizeShare: 0, pieceBytes: 60 } };
const OWNER = { clusterId: 'c', nodeId: 'n' };
const RANGE = { start: new Uint8Array(0), end: new Uint8Array(8).fill(0xff) };

interface Coverage {
  acknowledged: number;
  torn: number;
  lostUnacknowledged: number;
  keptUnacknowledged: number;
  cleanStops: number;
  checkpoints: number;
  rottenCheckpoints: number;
  failedSyncs: number;
}

/** Runs an engine several times on one disk. Throws if the recovered data violates a guarantee. */
function simulate(seed: number, coverage: Coverage, prepare: (disk: SimDisk) => void = () => {}): void {
  const random = new SeededRandom(seed);
  const clock = new SimClock();
  const disk = new SimDisk(clock, random);
  prepare(disk);
  /** All batches that may have been written, in order. The first `acknowledged` batches must survive. */
  let written: WriteBatch[] = [];
  let acknowledged = 0;

  for (let life = 0; life < 6; life++) {
    const { engine, recovery } = openMemoryEngine({ disk, ...OWNER, settings: SETTINGS });
    const found = recovery.durableLsn;
    expect(found, `seed ${seed}: acknowledged batches are missing`).toBeGreaterThanOrEqual(acknowledged);
    expect(found).toBeLessThanOrEqual(written.length);
    coverage.lostUnacknowledged += written.length - found;
    coverage.keptUnacknowledged += found - acknowledged;
    coverage.torn += Number(recovery.tornBytes > 0);
    coverage.cleanStops += Number(recovery.cleanStop);
    written = written.slice(0, found);
    acknowledged = found; // it was visible, so it must stay
    expect(contentOf(engine), `seed ${seed}: not the first ${found} batches`).toEqual(resultOf(written));

    const untilMs = clock.monotonicMs() + random.below(120);
    while (clock.monotonicMs() < untilMs) {
      for (let count = random.below(6); count > 0; count--) {
        const batch = randomBatch(random);
        written.push(batch);
        const lsn = written.length;
        engine.write(batch, (error) => {
          if (error !== undefined) return;
          if (lsn !== acknowledged + 1) throw new Error(`seed ${seed}: batch ${lsn} acknowledged after ${acknowledged}`);
          acknowledged = lsn;
          coverage.acknowledged++;
        });
      }
      clock.advance(random.fraction() * 2);
      if (engine.durableLsn !== acknowledged)
        throw new Error(`seed ${seed}: ${engine.durableLsn} durable, ${acknowledged} acknowledged`);
      if (random.fraction() < 0.005) {
        disk.failSyncs(new Error('EIO: i/o error'));
        coverage.failedSyncs++;
      }
      if (random.fraction() < 0.01) disk.slow(random.pick([1, 10, 100]));
    }
    coverage.checkpoints += engine.stats().checkpoints;

    const end = random.fraction();
    if (end < 0.15) {
      engine.close(() => {});
      clock.advance(random.below(300));
    }
    if (end < 0.3) disk.crash();
    else disk.powerLoss();
    disk.failSyncs(null);
    disk.slow(1);
    // Corrupt one file at a time. The engine is not guaranteed to survive a second corrupt file before it has found the first.
    if (engine.stats().checkpoints >= 2 && end > 0.15 && random.fraction() < 0.3) {
      const newest = disk
        .names()
        .filter((name) => name.startsWith('checkpoint-'))
        .sort()
        .at(-1);
      if (newest !== undefined && disk.file(newest).length > 0) {
        disk.flipBit(newest, random.below(disk.file(newest).length), random.below(8));
        coverage.rottenCheckpoints++;
      }
    }
  }
}

function randomBatch(random: SeededRandom): WriteBatch {
  const batch: Mutation[] = [];
  for (let count = random.below(4); count >= 0; count--) {
    const key = Buffer.from(`key${random.below(100)}`);
    batch.push({ key, value: random.fraction() < 0.3 ? null : random.bytes(random.below(200)) });
  }
  return batch;
}

function contentOf(engine: { scan: ReturnType<typeof openMemoryEngine>['engine']['scan'] }): Record<string, string> {
  const content: Record<string, string> = {};
  engine.scan(RANGE, (key, value) => {
    content[Buffer.from(key).toString()] = Buffer.from(value!).toString('hex');
  });
  return content;
}

function resultOf(batches: readonly WriteBatch[]): Record<string, string> {
  const content = new Map<string, string>();
  for (const { key, value } of batches.flat()) {
    if (value === null) content.delete(Buffer.from(key).toString());
    else content.set(Buffer.from(key).toString(), Buffer.from(value).toString('hex'));
  }
  return Object.fromEntries(content);
}

function newCoverage(): Coverage {
  return {
    acknowledged: 0,
    torn: 0,
    lostUnacknowledged: 0,
    keptUnacknowledged: 0,
    cleanStops: 0,
    checkpoints: 0,
    rottenCheckpoints: 0,
    failedSyncs: 0,
  };
}

describe('a storage engine under power cuts', () => {
  it('[S8] keeps every acknowledged batch, and a prefix of the others, each complete or not at all', async () => {
    const coverage = newCoverage();
    await fc.assert(
      fc.property(fc.nat(), (seed) => simulate(seed, coverage)),
      { numRuns: 25 },
    );
    // The runs must have exercised every case that they are meant to cover.
    for (const [what, count] of Object.entries(coverage)) expect(count, what).toBeGreaterThan(3);
  });

  it('is tested by a suite that notices a disk lying about its syncs', () => {
    let found = 0;
    for (let seed = 1; seed <= 20; seed++) {
      try {
        simulate(seed, newCoverage(), (disk) => disk.lieAboutSyncs());
      } catch {
        found++;
      }
    }
    expect(found).toBeGreaterThan(15);
  });

  it('[S10] keeps writing when a checkpoint does not fit on the disk, trims nothing, and takes the next one that fits', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const open = () => openMemoryEngine({ disk, ...OWNER, settings: SETTINGS }).engine;
    const engine = open();
    let written = 0;
    const write = () => {
      const key = Buffer.from(`key${written++ % 50}`);
      engine.write([{ key, value: Buffer.alloc(100, written) }], (error) => expect(error).toBeUndefined());
      clock.advance(1);
    };
    while (engine.stats().checkpoints < 1) write();
    const used = disk.names().reduce((sum, name) => sum + disk.file(name).length, 0);
    disk.limitTo(used + 3000);
    const { checkpointLsn } = engine.stats();
    while (engine.stats().checkpointFailures === 0) write();
    expect(engine).toMatchObject({ state: 'open', durableLsn: written });
    expect(engine.stats().checkpointLsn).toBe(checkpointLsn);
    disk.limitTo(Infinity);
    while (engine.stats().checkpointLsn === checkpointLsn) write();
    clock.advance(100);
    const content = contentOf(engine);
    disk.powerLoss();
    expect(contentOf(open())).toEqual(content);
  });

  it('[S10] takes a checkpoint when backups have closed very many small segments', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const { engine } = openMemoryEngine({ disk, ...OWNER });
    const closeSegments = (count: number): void => {
      for (let i = 0; i < count; i++) {
        engine.write([{ key: Buffer.from('key'), value: Buffer.alloc(10, i) }], () => engine.closeSegment(() => {}));
        clock.advance(50);
      }
    };
    closeSegments(900);
    expect([engine.stats().checkpoints, disk.names().length > 900]).toEqual([0, true]);
    closeSegments(1_300);
    expect([engine.stats().checkpoints, disk.names().length < 1_400]).toEqual([2, true]);
  });

  it('[S10] starts no checkpoint that would fill the disk, and leaves no half-written one when the disk fails', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const { engine } = openMemoryEngine({
      disk,
      ...OWNER,
      settings: { ...SETTINGS, checkpoint: { minLogBytes: 10_000, sizeShare: 0, pieceBytes: 1 } },
    });
    const checkpoints = (): string[] => disk.names().filter((name) => name.startsWith('checkpoint-'));
    const write = (): void => {
      engine.write([{ key: Buffer.from(`key${engine.durableLsn}`), value: Buffer.alloc(100) }], () => {});
      clock.advance(1);
    };
    disk.limitTo(12_000);
    while (engine.stats().checkpointFailures < 3) write();
    expect([checkpoints(), engine.state]).toEqual([[], 'open']);
    disk.limitTo(Infinity);
    while (checkpoints().length === 0) write();
    expect(engine.stats().checkpoints).toBe(0);
    disk.failSyncs(new Error('EIO'));
    write();
    clock.advance(100);
    expect([checkpoints(), engine.state]).toEqual([[], 'failed']);
  });

  it('[S10] treats a checkpoint with an unreadable sector like a damaged one, also after a clean stop', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const open = () => openMemoryEngine({ disk, ...OWNER, settings: SETTINGS });
    const { engine } = open();
    while (engine.stats().checkpoints < 3) {
      engine.write([{ key: Buffer.from(`key${engine.durableLsn % 50}`), value: Buffer.alloc(100) }], () => {});
      clock.advance(1);
    }
    clock.advance(100);
    const content = contentOf(engine);
    disk.rot(
      disk
        .names()
        .filter((name) => name.startsWith('checkpoint-'))
        .sort()
        .at(-1)!,
    );
    engine.close(() => {});
    clock.advance(100);
    const stopped = open();
    expect([stopped.recovery.cleanStop, contentOf(stopped.engine)]).toEqual([true, content]);
    disk.powerLoss();
    const recovered = open();
    expect([recovered.recovery.cleanStop, contentOf(recovered.engine)]).toEqual([false, content]);
  });

  it('[S10] finds room for a checkpoint on a disk that has it, however much was overwritten since the start or the last checkpoint', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const open = (checkpoint = SETTINGS.checkpoint) =>
      openMemoryEngine({ disk, ...OWNER, settings: { ...SETTINGS, checkpoint } }).engine;
    const usedBytes = (): number => disk.names().reduce((sum, name) => sum + disk.file(name).length, 0);
    let engine = open();
    const overwrite = (times: number): void => {
      for (let count = 0; count < times; count++) {
        engine.write([{ key: Buffer.from(`key${count % 50}`), value: Buffer.alloc(100) }], () => {});
        clock.advance(1);
      }
    };
    overwrite(200);
    disk.limitTo(3 * usedBytes());
    overwrite(6_000);
    expect(engine.stats().checkpointFailures).toBe(0);
    expect(engine.stats().checkpoints).toBeGreaterThan(200);

    disk.crash();
    disk.limitTo(Infinity);
    engine = open({ ...SETTINGS.checkpoint, minLogBytes: Infinity });
    overwrite(6_000);
    disk.crash();
    disk.limitTo(usedBytes() + 20_000);
    engine = open();
    overwrite(100);
    expect(engine.stats().checkpointFailures).toBe(0);
    expect(engine.stats().checkpoints).toBeGreaterThan(1);
  });

  it('[S10] without room for a third checkpoint drops the older one if the newest is intact, and the log stays bounded', () => {
    const clock = new SimClock();
    const random = new SeededRandom(5);
    const disk = new SimDisk(clock, random);
    const open = () => openMemoryEngine({ disk, ...OWNER, settings: SETTINGS }).engine;
    const engine = open();
    const checkpoints = (): string[] =>
      disk
        .names()
        .filter((name) => name.startsWith('checkpoint-'))
        .sort();
    const write = (): void => {
      engine.write([{ key: Buffer.from(`key${engine.durableLsn % 50}`), value: random.bytes(100) }], () => {});
      clock.advance(1);
    };
    while (engine.stats().checkpoints < 10) write();
    clock.advance(100);
    const used = disk.names().reduce((sum, name) => sum + disk.file(name).length, 0);
    disk.limitTo(used + 4_000); // a checkpoint takes 8,000
    for (let count = 0; count < 1_000; count++) write();
    clock.advance(100);
    expect(engine.state).toBe('open');
    expect(engine.stats().checkpoints).toBeGreaterThan(40);

    const kept = checkpoints();
    expect(kept).toHaveLength(2);
    disk.rot(kept[1]!);
    const { checkpointFailures } = engine.stats();
    while (engine.stats().checkpointFailures === checkpointFailures) write();
    clock.advance(100);
    expect(checkpoints()).toEqual(kept);
    const content = contentOf(engine);
    disk.powerLoss();
    expect(contentOf(open())).toEqual(content);
  });

  it('[S10] takes checkpoints early on a disk that is short of room, so that the log does not fill it, but not one after the other', () => {
    const intervalBytes = 4 * 50 * 120; // four times the size of fifty records
    const after20Intervals = (diskBytes: number) => {
      const clock = new SimClock();
      const random = new SeededRandom(5);
      const disk = new SimDisk(clock, random);
      disk.limitTo(diskBytes);
      const { engine } = openMemoryEngine({
        disk,
        ...OWNER,
        settings: { ...SETTINGS, checkpoint: { minLogBytes: 4_000, sizeShare: 4, pieceBytes: 500 } },
      });
      for (let bytes = 0; bytes < 20 * intervalBytes; bytes += 140) {
        engine.write([{ key: Buffer.from(`key${engine.durableLsn % 50}`), value: random.bytes(100) }], () => {});
        clock.advance(1);
      }
      const { checkpoints, checkpointFailures } = engine.stats();
      return { state: engine.state, checkpoints, checkpointFailures };
    };
    const roomy = after20Intervals(Infinity);
    // Two checkpoints plus the log of two intervals need 2.5 times `intervalBytes`.
    const short = after20Intervals(2 * intervalBytes);
    const shorter = after20Intervals(1.2 * intervalBytes);
    expect([roomy.state, short.state, shorter.state]).toEqual(['open', 'open', 'open']);
    expect(short.checkpointFailures).toBe(0);
    expect(short.checkpoints).toBeGreaterThan(roomy.checkpoints);
    expect(shorter.checkpoints).toBeLessThanOrEqual(4 * roomy.checkpoints);
  });

  it('[S10] keeps two different checkpoints: one requested with no batch since the newest waits for the next batch', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const { engine } = openMemoryEngine({ disk, ...OWNER, settings: SETTINGS });
    const take = (): string[] => {
      engine.takeCheckpoint();
      clock.advance(100);
      return disk
        .names()
        .filter((name) => name.startsWith('checkpoint-'))
        .sort();
    };
    const write = (): void => {
      engine.write([{ key: Buffer.from('key'), value: Buffer.alloc(100) }], () => {});
      clock.advance(100);
    };
    write();
    const [first] = take();
    write();
    const both = take();
    expect(both).toEqual([first, expect.any(String)]);
    expect([take(), take(), engine.stats().checkpoints]).toEqual([both, both, 2]);
    write();
    expect(engine.stats()).toMatchObject({ checkpoints: 3, checkpointLsn: 3 });
  });

  it('[S14] takes the next checkpoint after a share of the uncompressed size of the last one, also after a restart', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const settings = { segmentBytes: 1500, checkpoint: { minLogBytes: 20_000, sizeShare: 1, pieceBytes: 2_000 } };
    const open = () => openMemoryEngine({ disk, ...OWNER, settings }).engine;
    let engine = open();
    let written = 0;
    const write = () => {
      engine.write([{ key: Buffer.from(`key${written++ % 500}`), value: Buffer.alloc(100, 7) }], () => {});
      clock.advance(1);
    };
    while (written < 500) write();
    engine.takeCheckpoint();
    clock.advance(100);
    const { checkpointLsn } = engine.stats();
    expect(checkpointLsn).toBe(500);
    for (const isRestarted of [false, true]) {
      if (isRestarted) {
        disk.crash();
        engine = open();
      }
      for (let count = 0; count < 180; count++) write(); // 24,000 bytes of log; the checkpoint has 56,000 bytes, compressed to a few thousand
      expect(engine.stats().checkpointLsn).toBe(checkpointLsn);
    }
    for (let count = 0; count < 180; count++) write();
    expect(engine.stats().checkpointLsn).toBeGreaterThan(checkpointLsn);
  });

  it('[S10] refuses a log that ends before what the checkpoint may hold', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const settings = { checkpoint: { minLogBytes: 10_000, pieceBytes: 1 } }; // a long walk
    const open = () => openMemoryEngine({ disk, ...OWNER, settings }).engine;
    const engine = open();
    let written = 0;
    const write = () => engine.write([{ key: Buffer.from(`key${written++}`), value: Buffer.alloc(10) }], () => {});
    // Write until a checkpoint is in progress, write a little more while it runs, and then stop.
    while (!disk.names().some((name) => name.startsWith('checkpoint-'))) {
      write();
      clock.advance(0.5);
    }
    write();
    clock.advance(1000);
    expect(engine.stats().checkpoints).toBe(1);
    expect(engine.durableLsn).toBe(written);
    expect(engine.stats().checkpointLsn).toBeLessThan(written);
    disk.crash();
    const last = disk
      .names()
      .filter((name) => name.startsWith('log-'))
      .sort()
      .at(-1)!;
    disk.flipBit(last, disk.file(last).length - 1);
    expect(open).toThrow(/the log ends at batch .* a checkpoint holds batch/);
  });

  it('fails if the table refuses what the log holds, and recovers it at the restart', () => {
    const clock = new SimClock();
    const disk = new SimDisk(clock, new SeededRandom(5));
    const open = () => openMemoryEngine({ disk, ...OWNER });
    const { engine, tables } = open();
    // The way LMDB reports a full disk.
    tables.live!.apply = () => {
      throw Object.assign(new Error('No space left on device'), { code: 28 });
    };
    engine.write([{ key: Buffer.from('key'), value: Buffer.alloc(1) }], () => {});
    clock.advance(100);
    expect(engine).toMatchObject({
      state: 'failed',
      failure: { code: 'STORE_FAILED', cause: { code: 'STORE_RECORD_CORRUPT', cause: { code: 28 } } },
    });
    disk.crash();
    expect(open().engine.get(Buffer.from('key'))).toEqual(Buffer.alloc(1));
  });

  it('runs the same way for the same seed', () => {
    const runs = [newCoverage(), newCoverage()];
    for (const coverage of runs) simulate(11, coverage);
    expect(runs[0]).toEqual(runs[1]);
  });
});
