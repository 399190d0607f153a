/**
 * The process of stall-witness.ts. On each tick, it sends its parent the stalls that it has found since the previous one.
 * Its only argument is a directory on the disk to watch.
 */
import { randomBytes } from 'node:crypto';
import { constants, readdirSync, readFileSync } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import { getPriority } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

const TICK_MS = 100;
/** A gateway sheds reads while its event loop lags by this much. */
const LATE_MS = 100;
const SYNC_EVERY_MS = 250;
/** A gateway sheds a request that has waited this long for the requests before it. */
const SLOW_SYNC_MS = 250;
const READ_EVERY_MS = 25;
/** A host that waits this long for a page fault can count as silent to its peers. */
const SLOW_READ_MS = 120;
const BLOCK_BYTES = 4_096;
/** A process is starved if it waits for a core for half of the time, as one of four busy processes on two cores does. */
const STARVED = { ticks: 5, waitMs: 250 };

/** Returns '' for a process that has exited, and on systems without /proc. */
function read(file) {
  try {
    return readFileSync(`/proc/${file}`, 'latin1');
  } catch {
    return '';
  }
}

/** Maps each known process to whether it is the parent or descends from it. */
let family = new Map();

function familyPids() {
  const names = process.platform === 'linux' ? readdirSync('/proc').filter((name) => /^\d/.test(name)) : [];
  const isOurs = (pid) =>
    pid === process.ppid || (pid > 1 && (family.get(pid) ?? isOurs(Number(/^PPid:\s+(\d+)/m.exec(read(`${pid}/status`))?.[1]))));
  family = new Map(names.map(Number).map((pid) => [pid, isOurs(pid)]));
  return [...family.keys()].filter((pid) => family.get(pid));
}

/** A process that has lowered its priority, such as a backup, is meant to starve. */
function hasYielded(pid) {
  try {
    return getPriority(pid) > getPriority();
  } catch {
    return true;
  }
}

/** Returns the total time in ms that each of our processes has waited for a core, and each core for the hypervisor. */
function waits() {
  const ofProcesses = familyPids()
    .filter((pid) => !hasYielded(pid))
    .map((pid) => [pid, Number(read(`${pid}/schedstat`).split(' ')[1]) / 1e6]);
  const ofCores = Array.from(read('stat').matchAll(/^(cpu\d+)(?: \d+){7} (\d+)/gm), ([, core, steal]) => [core, steal * 10]);
  return new Map([...ofProcesses, ...ofCores]);
}

const stalls = [];
/** The disk operations in progress. */
const probes = new Set();

function noteIfSlow({ cause, slowMs, fromMs }) {
  const toMs = Date.now();
  if (toMs - fromMs >= slowMs) stalls.push({ cause, fromMs, toMs });
}

async function keepProbing({ cause, everyMs, slowMs }, operation) {
  for (; ; await delay(everyMs)) {
    const probe = { cause, slowMs, fromMs: Date.now() };
    probes.add(probe);
    await operation();
    noteIfSlow(probe);
    probes.delete(probe);
  }
}

const scratchFile = (use) => path.join(process.argv[2], `triptych-witness-${process.pid}-${use}`);

async function watchSyncs() {
  const name = scratchFile('syncs');
  const file = await open(name, 'a');
  await rm(name);
  await keepProbing({ cause: 'disk', everyMs: SYNC_EVERY_MS, slowMs: SLOW_SYNC_MS }, async () => {
    await file.write('.');
    await file.datasync();
  });
}

/** Returns a function that reads one block from the disk, or null if this system cannot bypass its cache. */
async function uncachedRead() {
  if (constants.O_DIRECT === undefined) return null;
  const name = scratchFile('reads');
  // A block of zeros may be stored as a hole.
  await writeFile(name, randomBytes(BLOCK_BYTES));
  let file;
  try {
    file = await open(name, constants.O_RDONLY | constants.O_DIRECT);
    // O_DIRECT needs aligned memory, which a Buffer does not guarantee.
    const block = new Uint8Array(new WebAssembly.Memory({ initial: 1 }).buffer, 0, BLOCK_BYTES);
    await file.read(block, { position: 0 });
    return () => file.read(block, { position: 0 });
  } catch {
    await file?.close();
    return null;
  } finally {
    await rm(name);
  }
}

async function watchReads() {
  const readBlock = await uncachedRead();
  if (readBlock !== null) await keepProbing({ cause: 'read', everyMs: READ_EVERY_MS, slowMs: SLOW_READ_MS }, readBlock);
}

async function watchCores() {
  for (const samples = []; ; await delay(TICK_MS)) {
    const sample = { atMs: Date.now(), waits: waits() };
    const [oldest = sample, previous = sample] = [samples[0], samples.at(-1)];
    if (sample.atMs - previous.atMs >= TICK_MS + LATE_MS)
      stalls.push({ cause: 'timer', fromMs: previous.atMs, toMs: sample.atMs });
    for (const [starved, waitMs] of sample.waits)
      if (waitMs - oldest.waits.get(starved) >= STARVED.waitMs)
        stalls.push({ cause: 'cpu', starved, fromMs: oldest.atMs, toMs: sample.atMs });
    for (const probe of probes) noteIfSlow(probe);
    process.send({ atMs: sample.atMs, stalls: stalls.splice(0) }, () => {});
    if (samples.push(sample) > STARVED.ticks) samples.shift();
  }
}

process.on('disconnect', () => process.exit());
await Promise.all([watchSyncs(), watchReads(), watchCores()]);
