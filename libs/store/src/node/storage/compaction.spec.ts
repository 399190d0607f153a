import { SeededRandom, SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { SimDisk } from '../../testing/sim-disk.js';

/** Has two checkpoints of 100 kB each. */
function filledEngine(seed: number) {
  const [clock, random] = [new SimClock(), new SeededRandom(seed)];
  const disk = new SimDisk(clock, random);
  const open = () => openMemoryEngine({ disk, clusterId: 'c', nodeId: 'a1' }).engine;
  const engine = open();
  engine.space!.spareBytes = 1_000;
  for (let round = 0; round < 2; round++) {
    engine.write([{ key: Buffer.from('large'), value: random.bytes(100_000) }], () => engine.takeCheckpoint());
    clock.advance(100);
  }
  const usedBytes = (): number => disk.names().reduce((sum, name) => sum + disk.file(name).length, 0);
  disk.limitTo(usedBytes() + 20_000);
  return { clock, disk, engine, open, usedBytes };
}

it('[S17] a purge succeeds without room for a third checkpoint, and a reclaim then leaves one checkpoint', () => {
  const { clock, engine, usedBytes } = filledEngine(1);
  const outcomes: unknown[] = [];
  engine.purge!((outcome) => outcomes.push(outcome));
  clock.advance(50);
  engine.space!.reclaim(true, (error) => outcomes.push(error));
  clock.advance(5_000);
  expect(outcomes).toEqual([3, undefined]);
  expect(engine.space!.isCheckpointFailing).toBe(false);
  expect(usedBytes()).toBeLessThan(101_000);
});

it('[S17] a reclaim without any room fails, and the failed checkpoint is reported', () => {
  const { clock, engine } = filledEngine(1);
  engine.space!.spareBytes = 1e6;
  let failure: Error | undefined;
  engine.space!.reclaim(true, (error) => (failure = error));
  clock.advance(5_000);
  expect([failure?.message, engine.space!.isCheckpointFailing]).toEqual([expect.stringContaining('checkpoint failed'), true]);
});

it('[S17] a power loss at any time during a reclaim loses nothing', () => {
  for (let steps = 1; steps <= 60; steps++) {
    const { clock, disk, engine, open } = filledEngine(steps);
    const acknowledged = [Buffer.from('large')];
    engine.space!.reclaim(true, () => {});
    for (let step = 0; step < steps; step++) {
      const key = Buffer.from(`key${step}`);
      engine.write([{ key, value: key }], () => acknowledged.push(key));
      clock.advance(10.01);
    }
    disk.powerLoss();
    disk.limitTo(Infinity);
    const recovered = open();
    expect(acknowledged.filter((key) => recovered.get(key) === undefined)).toEqual([]);
  }
});
