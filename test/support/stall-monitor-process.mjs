/**
 * The process of stall-monitor.ts, for Linux. On each tick, it sends its parent a `Report`. Its only argument is a directory on the
 * disk to watch.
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

/** The unit of CPU time in /proc. */
const JIFFY_MS = 10;
const KERNEL_THREAD_FLAG = 0x20_0000;

/** Returns '' for a process that has exited, or that this user may not inspect. */
function read(file) {
  try {
    return readFileSync(`/proc/${file}`, 'latin1');
  } catch {
    return '';
  }
}

const sumOf = (text, pattern) => Array.from(text.matchAll(pattern)).reduce((sum, [, number]) => sum + Number(number), 0);

/** Returns null if the process has exited. The fields are those of proc_pid_stat(5). */
function statOf(pid) {
  const line = read(`${pid}/stat`);
  if (line === '') return null;
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
  const field = (number) => Number(fields[number - 3]);
  return {
    parent: field(4),
    session: field(6),
    isKernel: (field(9) & KERNEL_THREAD_FLAG) !== 0,
    /** Grows whenever the process reaps a child. */
    childFaults: field(11),
    cpuMs: (field(14) + field(15)) * JIFFY_MS,
  };
}

const ancestorsOf = (pid) => (pid > 0 ? [pid, ...ancestorsOf(statOf(pid)?.parent)] : []);
/** The processes that may adopt an orphan of the test. The test runners cannot, because Node is no subreaper. */
const ADOPTERS = new Set([1, ...ancestorsOf(process.ppid).filter((pid) => !/^[^\0]*\bnode\0/.test(read(`${pid}/cmdline`)))]);
const SESSION = statOf('self').session;

/** Maps each pid to its latest measurement. Null before the first tick. */
let known = null;
const usage = { ownCpuMs: 0, foreignCpuMs: 0, ownBytes: 0, foreignBytes: 0, diskBytes: 0 };

/** Updates `known` and `usage`. A process keeps its owner for life, and one of doubtful origin belongs to the test. */
function measureProcesses() {
  const now = new Map();
  for (const pid of readdirSync('/proc').map(Number).filter(Boolean)) {
    const stat = known?.get(pid)?.isKernel ? known.get(pid) : statOf(pid);
    if (stat !== null) now.set(pid, stat);
  }
  const isOwn = (pid) => {
    if (pid === process.ppid || pid === 0) return pid !== 0;
    if (known?.has(pid)) return known.get(pid).isOwn;
    if (!now.has(pid)) return true;
    const { parent, session } = now.get(pid);
    // A process can start a session, but cannot join that of its adopter.
    const mayBeOrphan = ADOPTERS.has(parent) && (session === SESSION || session !== now.get(parent)?.session);
    return (known !== null && mayBeOrphan) || isOwn(parent);
  };
  now.delete(process.pid);
  for (const [pid, one] of now) {
    if (one.isKernel) continue;
    one.isOwn = isOwn(pid);
    const before = known === null ? null : (known.get(pid) ?? { cpuMs: 0, bytes: 0, childFaults: 0 });
    one.bytes = Math.max(before?.bytes ?? 0, sumOf(read(`${pid}/io`), /^(?:read|write)_bytes: (\d+)/gm));
    if (before === null) continue;
    // A parent inherits the bytes of a child that it reaps. That counts our short-lived children, but must not inflate the others.
    if (one.isOwn) usage.ownBytes += one.bytes - before.bytes;
    else {
      usage.foreignCpuMs += one.cpuMs - before.cpuMs;
      if (one.childFaults === before.childFaults) usage.foreignBytes += one.bytes - before.bytes;
    }
  }
  known = now;
}

/** A process that has lowered its priority, such as a backup, is meant to starve. */
function hasYielded(pid) {
  try {
    return getPriority(pid) > getPriority();
  } catch {
    return true;
  }
}

const waitMsOf = (pid) => Number(read(`${pid}/schedstat`).split(' ')[1]) / 1e6;

/** Updates `usage`. Returns the total time that each of our processes has waited for a core, and each core for the hypervisor. */
function measure() {
  measureProcesses();
  const cores = Array.from(read('stat').matchAll(/^cpu\d+ (.*)/gm), ([, line]) => {
    const [user, nice, system, , , irq, softirq, steal] = line.split(' ').map((jiffies) => jiffies * JIFFY_MS);
    return { busyMs: user + nice + system + irq + softirq, steal };
  });
  // The remainder includes the kernel's work, and processes that lived between two ticks.
  usage.ownCpuMs = cores.reduce((sum, { busyMs }) => sum + busyMs, 0) - usage.foreignCpuMs;
  usage.diskBytes = 1_024 * sumOf(read('vmstat'), /^pgpg(?:in|out) (\d+)/gm);
  const pids = [...known.keys()].filter((pid) => known.get(pid).isOwn && !hasYielded(pid));
  return { cpu: new Map(pids.map((pid) => [pid, waitMsOf(pid)])), steal: new Map(cores.map(({ steal }, core) => [core, steal])) };
}

const slowdowns = [];
/** The disk operations in progress. */
const probes = new Set();

function noteIfSlow({ cause, slowMs, fromMs }) {
  const toMs = Date.now();
  if (toMs - fromMs >= slowMs) slowdowns.push({ cause, fromMs, toMs });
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

const scratchFile = (use) => path.join(process.argv[2], `triptych-monitor-${process.pid}-${use}`);

async function watchSyncs() {
  const name = scratchFile('syncs');
  const file = await open(name, 'a');
  await rm(name);
  await keepProbing({ cause: 'disk', everyMs: SYNC_EVERY_MS, slowMs: SLOW_SYNC_MS }, async () => {
    await file.write('.');
    await file.datasync();
  });
}

/** Returns a function that reads one block from the disk, or null if the file system cannot bypass its cache. */
async function uncachedRead() {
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

/** Waits for the next tick. Lateness that this process spent waiting for a core is no pause. */
async function nextTick() {
  const [waitedMs, fromMs] = [waitMsOf('self'), Date.now()];
  await delay(TICK_MS);
  const toMs = Date.now();
  if (toMs - fromMs - (waitMsOf('self') - waitedMs) >= TICK_MS + LATE_MS) slowdowns.push({ cause: 'pause', fromMs, toMs });
}

async function watchCores() {
  for (const samples = []; ; await nextTick()) {
    const sample = { atMs: Date.now(), ...measure() };
    const oldest = samples[0] ?? sample;
    for (const cause of ['cpu', 'steal']) {
      const starved = [...sample[cause].keys()].filter((id) => sample[cause].get(id) - oldest[cause].get(id) >= STARVED.waitMs);
      if (starved.length > 0) slowdowns.push({ cause, starved, fromMs: oldest.atMs, toMs: sample.atMs });
    }
    for (const probe of probes) noteIfSlow(probe);
    process.send({ usage: { atMs: sample.atMs, ...usage }, slowdowns: slowdowns.splice(0) }, () => {});
    if (samples.push(sample) > STARVED.ticks) samples.shift();
  }
}

// `process.exit` can deadlock with a thread of V8. The orphan would then hold its worker's output open, and vitest would never end.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
await Promise.all([watchSyncs(), watchReads(), watchCores()]);
