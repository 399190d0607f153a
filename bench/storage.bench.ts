/**
 * Measures the storage engine: CPU microseconds (user and system, all threads) per durable put with many writers, per get and per
 * scan, and the effect of a checkpoint on concurrent writers. Keys are 38 bytes in random order, and values are 120 bytes.
 *
 *     node --import ./libs/wire/src/testing/typescript-hooks.mjs bench/storage.bench.ts [records] [writers]
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SeededRandom, systemClock } from '@app/time';
import { openLmdbEngine } from '../libs/store/src/adapters/lmdb-engine.js';
import type { StorageEngine } from '../libs/store/src/ports/storage-engine.js';

export interface StorageBenchFigures {
  readonly putsPerSecond: number;
  readonly putUs: number;
  readonly batchesPerSync: number;
  readonly putP50Ms: number;
  readonly putP99Ms: number;
  readonly getUs: number;
  /** Per scan of 50 records. */
  readonly scanUs: number;
  /** The time to checkpoint all records while writes continue. */
  readonly checkpointMs: number;
  readonly putP99DuringCheckpointMs: number;
  /** The longest event loop iteration during the checkpoint. */
  readonly longestIterationMs: number;
  /**
   * The time to open the engine after a clean stop, and after a crash with a log that holds half as many batches as there are
   * records.
   */
  readonly cleanOpenMs: number;
  readonly recoverMs: number;
}

const keyOf = (n: number) => {
  const key = Buffer.alloc(38, 'k');
  // Scrambled, so that successive records are far apart in key order.
  key.writeUInt32BE(Math.imul(n, 0x9e3779b1) >>> 0, 8);
  key.writeUInt32BE(n, 20);
  return key;
};
const VALUE = Buffer.alloc(120, 'v');
const cpuUs = (since?: NodeJS.CpuUsage) => {
  const { user, system } = process.cpuUsage(since);
  return user + system;
};

export async function storageBench({
  records,
  writers = 64,
}: {
  records: number;
  writers?: number;
}): Promise<StorageBenchFigures> {
  const root = fs.mkdtempSync(path.join(tmpdir(), 'triptych-bench-'));
  let directory = path.join(root, 'data');
  const open = (minLogBytes: number) =>
    openLmdbEngine({
      directory,
      clusterId: 'bench',
      nodeId: 'a1',
      clock: systemClock,
      settings: { checkpoint: { minLogBytes, sizeShare: 0 } },
    }).engine;
  const close = (one: StorageEngine) =>
    new Promise<void>((resolve, reject) => one.close((error) => (error ? reject(error) : resolve())));
  try {
    let engine = open(Infinity);
    let written = 0;
    await put(engine, written, (written = Math.ceil(records / 4)), writers); // warm-up
    const before = engine.stats();
    const [startCpu, startMs] = [process.cpuUsage(), performance.now()];
    const putTimes = await put(engine, written, records, writers);
    const putCount = records - written;
    const putUs = cpuUs(startCpu) / putCount;
    const putsPerSecond = (putCount / (performance.now() - startMs)) * 1000;
    const { batches, syncs } = engine.stats();

    const random = new SeededRandom(1);
    const reads = Math.min(records, 200_000);
    const getCpu = process.cpuUsage();
    for (let i = 0; i < reads; i++) engine.get(keyOf(random.below(records)));
    const getUs = cpuUs(getCpu) / reads;
    const scans = Math.ceil(reads / 20);
    const end = Buffer.alloc(38, 0xff);
    let seen = 0;
    const scanCpu = process.cpuUsage();
    for (let i = 0; i < scans; i++) {
      let left = 50;
      engine.scan({ start: keyOf(random.below(records)), end }, () => {
        seen++;
        return --left > 0;
      });
    }
    const scanUs = cpuUs(scanCpu) / (seen / 50);

    await close(engine);
    const cleanMs = performance.now();
    engine = open(1);
    const cleanOpenMs = performance.now() - cleanMs;
    let longestIterationMs = 0;
    let turnMs = performance.now();
    let isWatching = true;
    const watch = () => {
      longestIterationMs = Math.max(longestIterationMs, performance.now() - turnMs);
      turnMs = performance.now();
      if (isWatching) setImmediate(watch);
    };
    watch();
    const checkpointStartMs = performance.now();
    const putTimesDuring: number[] = [];
    while (engine.stats().checkpoints === 0)
      putTimesDuring.push(...(await put(engine, records, records + 10 * writers, writers)));
    const checkpointMs = performance.now() - checkpointStartMs;
    isWatching = false;
    await close(engine);

    engine = open(Infinity);
    await put(engine, 0, Math.ceil(records / 2), writers);
    const crashed = path.join(root, 'crashed');
    fs.cpSync(directory, crashed, { recursive: true });
    await close(engine);
    directory = crashed;
    const recoverStartMs = performance.now();
    engine = open(Infinity);
    const recoverMs = performance.now() - recoverStartMs;
    await close(engine);

    return {
      putsPerSecond,
      putUs,
      batchesPerSync: (batches - before.batches) / (syncs - before.syncs),
      putP50Ms: quantile(putTimes, 0.5),
      putP99Ms: quantile(putTimes, 0.99),
      getUs,
      scanUs,
      checkpointMs,
      putP99DuringCheckpointMs: quantile(putTimesDuring, 0.99),
      longestIterationMs,
      cleanOpenMs,
      recoverMs,
    };
  } finally {
    fs.rmSync(root, { recursive: true });
  }
}

/**
 * Writes records `from` to `to`, one per batch, and returns the duration of each put in ms. Each writer has one put in flight.
 */
function put(engine: StorageEngine, from: number, to: number, writers: number): Promise<number[]> {
  return new Promise((resolve, reject) => {
    const times: number[] = [];
    let next = from;
    const writeOne = () => {
      if (next >= to) return;
      const startMs = performance.now();
      engine.write([{ key: keyOf(next++), value: VALUE }], (error) => {
        if (error !== undefined) reject(error);
        times.push(performance.now() - startMs);
        if (times.length === to - from) resolve(times);
        else setImmediate(writeOne);
      });
    };
    for (let i = 0; i < writers; i++) writeOne();
  });
}

function quantile(values: number[], share: number): number {
  return values.sort((a, b) => a - b)[Math.floor(share * (values.length - 1))]!;
}

if (process.argv[1]?.endsWith('storage.bench.ts')) {
  const figures = await storageBench({ records: Number(process.argv[2] ?? 200_000), writers: Number(process.argv[3] ?? 64) });
  for (const [name, value] of Object.entries(figures))
    console.log(name.padEnd(26), (value as number).toFixed(value > 100 ? 0 : 2));
}
