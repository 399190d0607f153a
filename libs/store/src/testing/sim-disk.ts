/**
 * A simulated disk in virtual time that provides the guarantees of the Disk port and nothing more. The disk belongs to a machine;
 * each process gets its own mount, which ends with the process.
 *
 * After `powerLoss`, the seed decides whether unsynced data is lost, kept, truncated at any byte, or missing sectors in the
 * middle. A file whose directory entry was never synced may disappear. `crash` ends only the process and preserves the page
 * cache. As on Linux, the bytes covered by a failed sync never become durable, even if later syncs succeed. The same seed and
 * calls produce the same bytes.
 */
import { assert } from '@app/contracts';
import type { Cancel, Clock, SeededRandom } from '@app/time';
import type { Disk, Settled } from '../ports/disk.js';
import { SimPageCache } from './sim-page-cache.js';

const SECTOR_BYTES = 512;

export interface SimDiskTimings {
  /** Fixed cost of an append in ms, excluding the transfer time. */
  readonly appendMs: number;
  readonly bytesPerMs: number;
  /** Minimum duration of a sync in ms. A sync takes up to twice as long. */
  readonly syncMs: number;
}

const DEFAULT_TIMINGS: SimDiskTimings = { appendMs: 0.02, bytesPerMs: 500_000, syncMs: 0.3 };

interface SimFile {
  /** The content as processes see it. Only the first `length` bytes are in use. */
  bytes: Uint8Array;
  length: number;
  /** Number of bytes known to be durable. */
  durableLength: number;
  /** Whether the file's directory entry is durable. */
  isNameDurable: boolean;
  /** Ranges covered by a failed sync. They may or may not be durable, and later syncs do not change that. */
  doubtful: [start: number, end: number][];
}

export type SimDiskSnapshot = { readonly files: ReadonlyMap<string, SimFile>; readonly fingerprint: string };

interface Operation {
  readonly durationMs: number;
  run(): Error | undefined;
  /** Applies the partial effect of an operation that a crash or power loss interrupts. */
  interrupt?(): void;
  readonly settled: Settled;
}

export class SimDisk {
  readonly cache = new SimPageCache();
  #files = new Map<string, SimFile>();
  /** Files that were removed since the directory was last synced. */
  #removed = new Map<string, SimFile>();
  #fingerprint: string;
  #mount: SimMount | null = null;
  readonly #timings: SimDiskTimings;
  #syncError: Error | null = null;
  #isLying = false;
  #slowness = 1;
  #capacityBytes = Infinity;
  readonly #rotten = new Set<string>();

  constructor(
    readonly clock: Clock,
    readonly random: SeededRandom,
    timings: Partial<SimDiskTimings> = {},
  ) {
    this.#timings = { ...DEFAULT_TIMINGS, ...timings };
    this.#fingerprint = this.#newFingerprint();
  }

  /** Returns one process's view of the disk, valid until the process closes it, crashes or loses power. */
  mount(): Disk {
    assert(this.#mount === null, 'another process holds this directory');
    this.#mount = new SimMount(this);
    return this.#mount;
  }

  // ---- fault injection

  /** Kills the process. Operations in progress are interrupted, and appended data remains readable. */
  crash(): void {
    this.#mount?.stop();
    this.#mount = null;
  }

  /** Cuts power to the machine, or only to the volume, which is then remounted. The seed decides what survives. */
  powerLoss(of: 'machine' | 'volume' = 'machine'): void {
    this.crash();
    if (of === 'machine') this.cache.reboot();
    else this.cache.remount();
    for (const [name, file] of this.#removed) {
      if (!this.#files.has(name) && this.random.fraction() < 0.5) this.#files.set(name, file);
    }
    this.#removed.clear();
    for (const [name, file] of this.#files) {
      if (!file.isNameDurable && this.random.fraction() < 0.5) this.#files.delete(name);
      else this.#loseUnsynced(file);
    }
  }

  /** Silently flips one bit of a file, to simulate bit rot. */
  flipBit(name: string, offset: number, bit = 0): void {
    const file = this.file(name);
    assert(offset < file.length, `${name} has no byte ${offset}`);
    file.bytes[offset]! ^= 1 << bit;
  }

  /** Deletes a file permanently. */
  erase(name: string): void {
    this.#files.delete(name);
  }

  /** Makes every sync fail with `error`. Passing null ends the fault, but data covered by a failed sync remains in doubt. */
  failSyncs(error: Error | null): void {
    this.#syncError = error;
  }

  /** Makes syncs succeed without effect, like a drive that does not really flush its cache. */
  lieAboutSyncs(): void {
    this.#isLying = true;
  }

  /** Limits the total size of all files. Appends beyond the limit fail with ENOSPC. */
  limitTo(capacityBytes: number): void {
    this.#capacityBytes = capacityBytes;
  }

  /** Leaves no free space until the next `limitTo`. */
  fill(): void {
    this.#capacityBytes = this.#usedBytes();
  }

  /** Makes reads of a file fail with EIO, as on an unreadable sector. */
  rot(name: string): void {
    this.#rotten.add(name);
  }

  /** Makes every operation take `factor` times as long. */
  slow(factor: number): void {
    this.#slowness = factor;
  }

  /** Blocks all operations until `resume`. */
  stall(): void {
    this.#mount?.stall();
  }

  resume(): void {
    this.#mount?.resume();
  }

  /** Captures the current content, including unsynced bytes, so that it can later be restored as an old disk. */
  snapshot(): SimDiskSnapshot {
    const files = new Map([...this.#files].map(([name, file]) => [name, cloneFile(file)]));
    return { files, fingerprint: this.#fingerprint };
  }

  /** Replaces the content with a snapshot. A 'copy' gets a new fingerprint, while a 'rollback' keeps the snapshot's. */
  restore(snapshot: SimDiskSnapshot, as: 'copy' | 'rollback' = 'rollback'): void {
    assert(this.#mount === null, 'a process holds this directory');
    this.#files = new Map([...snapshot.files].map(([name, file]) => [name, cloneFile(file)]));
    this.#removed.clear();
    this.cache.remount();
    this.#fingerprint = as === 'copy' ? this.#newFingerprint() : snapshot.fingerprint;
  }

  /** Replaces the disk with a new, empty one. */
  wipe(): void {
    this.restore({ files: new Map(), fingerprint: '' }, 'copy');
  }

  // ---- used by SimMount

  get fingerprint(): string {
    return this.#fingerprint;
  }

  get freeBytes(): number {
    return this.#capacityBytes - this.#usedBytes();
  }

  read(name: string): SimFile {
    if (this.#rotten.has(name)) throw systemError('EIO', `i/o error, read ${name}`);
    return this.file(name);
  }

  names(): string[] {
    return [...this.#files.keys()];
  }

  file(name: string): SimFile {
    const file = this.#files.get(name);
    if (file === undefined) throw systemError('ENOENT', `no such file: ${name}`);
    return file;
  }

  unmounted(mount: Disk): void {
    if (this.#mount === mount) this.#mount = null;
  }

  replace(name: string, bytes: Uint8Array, durableBytes = 0): void {
    const held = this.#files.get(name)?.length ?? 0;
    if (this.#usedBytes() - held + bytes.length > this.#capacityBytes) throw systemError('ENOSPC', 'no space left on device');
    if (this.#syncError !== null) throw this.#syncError;
    // After a failed sync, bytes that are not rewritten may still be lost.
    const doubtful = durableBytes === 0 ? [] : this.file(name).doubtful.filter(([start]) => start < durableBytes);
    this.#files.set(name, {
      bytes: new Uint8Array(bytes),
      length: bytes.length,
      durableLength: bytes.length,
      isNameDurable: true,
      doubtful: doubtful.map(([start, end]) => [start, Math.min(end, durableBytes)]),
    });
    this.#removed.clear();
  }

  appendOperation(name: string, bytes: Uint8Array, settled: Settled): Operation {
    const write = (byteCount: number) => {
      const room = Math.max(0, this.#capacityBytes - this.#usedBytes());
      appendTo(this.#fileToAppend(name), bytes.subarray(0, Math.min(byteCount, room)));
      return room < byteCount ? systemError('ENOSPC', 'no space left on device') : undefined;
    };
    return {
      durationMs: (this.#timings.appendMs + bytes.length / this.#timings.bytesPerMs) * this.#slowness,
      run: () => write(bytes.length),
      interrupt: () => void write(this.random.below(bytes.length + 1)),
      settled,
    };
  }

  syncOperation(name: string, settled: Settled): Operation {
    const run = () => {
      const file = this.#files.get(name);
      if (file === undefined) return systemError('ENOENT', `no such file: ${name}`);
      if (this.#syncError !== null) {
        if (file.durableLength < file.length) file.doubtful.push([file.durableLength, file.length]);
        file.durableLength = file.length;
        return this.#syncError;
      }
      if (this.#isLying) return undefined;
      file.durableLength = file.length;
      if (!file.isNameDurable) {
        file.isNameDurable = true;
        this.#removed.clear();
      }
      return undefined;
    };
    return {
      durationMs: this.#timings.syncMs * (1 + this.random.fraction()) * this.#slowness,
      run,
      interrupt: () => {
        if (this.random.fraction() < 0.5) run();
      },
      settled,
    };
  }

  truncateOperation(name: string, sizeBytes: number, settled: Settled): Operation {
    const run = (): undefined => {
      const file = this.#files.get(name);
      if (file === undefined) return;
      assert(sizeBytes <= file.length, 'a truncation does not extend a file');
      file.length = sizeBytes;
      file.durableLength = Math.min(file.durableLength, sizeBytes);
      file.doubtful = file.doubtful
        .filter(([start]) => start < sizeBytes)
        .map(([start, end]) => [start, Math.min(end, sizeBytes)]);
    };
    return { durationMs: this.#timings.appendMs * this.#slowness, run, settled };
  }

  removeOperation(name: string, settled: Settled): Operation {
    return {
      durationMs: this.#timings.appendMs * this.#slowness,
      run: () => {
        const file = this.#files.get(name);
        if (file === undefined) return undefined;
        this.#files.delete(name);
        if (file.isNameDurable) this.#removed.set(name, file);
        return undefined;
      },
      settled,
    };
  }

  #fileToAppend(name: string): SimFile {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = { bytes: new Uint8Array(256), length: 0, durableLength: 0, isNameDurable: false, doubtful: [] };
      this.#files.set(name, file);
    }
    return file;
  }

  #loseUnsynced(file: SimFile): void {
    for (const [start, end] of file.doubtful) this.#loseSectors(file, start, end);
    file.doubtful = [];
    const { durableLength, length } = file;
    if (durableLength < length) {
      const draw = this.random.fraction();
      if (draw < 0.25) file.length = durableLength;
      else if (draw < 0.5) file.length = durableLength + this.random.below(length - durableLength);
      else if (draw < 0.8) this.#loseSectors(file, durableLength, length);
    }
    file.bytes = file.bytes.slice(0, file.length);
    file.durableLength = file.length;
    file.isNameDurable = true;
  }

  /** Zeroes a random run of sectors in a range, as if the file size had reached the medium but the data had not. */
  #loseSectors(file: SimFile, start: number, end: number): void {
    const firstSector = Math.floor(start / SECTOR_BYTES);
    const sectorCount = Math.ceil(end / SECTOR_BYTES) - firstSector;
    const from = firstSector + this.random.below(sectorCount);
    const to = from + 1 + this.random.below(firstSector + sectorCount - from);
    file.bytes.fill(0, Math.max(start, from * SECTOR_BYTES), Math.min(end, to * SECTOR_BYTES));
  }

  #usedBytes(): number {
    let sum = 0;
    for (const { length } of this.#files.values()) sum += length;
    return sum;
  }

  #newFingerprint(): string {
    return `sim-${this.random.uint32().toString(16)}`;
  }
}

/** One process's view of the disk. Operations on each file run in order until the process ends. */
class SimMount implements Disk {
  readonly #queues = new Map<string, FileQueue>();
  #isStalled = false;
  #isStopped = false;

  constructor(private readonly disk: SimDisk) {}

  list(): string[] {
    return this.disk.names();
  }

  sizeBytes(name: string): number {
    return this.disk.file(name).length;
  }

  read(name: string, offset = 0, length = Infinity): Uint8Array {
    const file = this.disk.read(name);
    return file.bytes.slice(offset, Math.min(offset + length, file.length));
  }

  replace(name: string, bytes: Uint8Array, durableBytes?: number): void {
    if (!this.#isStopped) this.disk.replace(name, bytes, durableBytes);
  }

  freeBytes(): number {
    return this.disk.freeBytes;
  }

  fingerprint(): string {
    return this.disk.fingerprint;
  }

  append(name: string, bytes: Uint8Array, settled: Settled): void {
    this.#ask(name, this.disk.appendOperation(name, bytes, settled));
  }

  sync(name: string, settled: Settled): void {
    this.#ask(name, this.disk.syncOperation(name, settled));
  }

  truncate(name: string, sizeBytes: number, settled: Settled): void {
    this.#ask(name, this.disk.truncateOperation(name, sizeBytes, settled));
  }

  remove(name: string, settled: Settled = () => {}): void {
    this.#ask(name, this.disk.removeOperation(name, settled));
  }

  close(released?: () => void): void {
    this.stop();
    this.disk.unmounted(this);
    released?.();
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    for (const queue of this.#queues.values()) {
      queue.cancel?.();
      queue.operations[0]?.interrupt?.();
    }
    this.#queues.clear();
  }

  stall(): void {
    this.#isStalled = true;
    for (const queue of this.#queues.values()) {
      queue.cancel?.();
      queue.cancel = null;
    }
  }

  resume(): void {
    this.#isStalled = false;
    for (const queue of this.#queues.values()) if (queue.cancel === null) this.#start(queue);
  }

  #ask(name: string, operation: Operation): void {
    if (this.#isStopped) return;
    const queue = this.#queues.get(name) ?? { name, operations: [], cancel: null };
    this.#queues.set(name, queue);
    queue.operations.push(operation);
    if (queue.operations.length === 1) this.#start(queue);
  }

  #start(queue: FileQueue): void {
    if (this.#isStalled) return;
    queue.cancel = this.disk.clock.after(queue.operations[0]!.durationMs, () => {
      queue.cancel = null;
      const operation = queue.operations.shift()!;
      const error = operation.run();
      if (queue.operations.length > 0) this.#start(queue);
      else this.#queues.delete(queue.name);
      operation.settled(error);
    });
  }
}

interface FileQueue {
  readonly name: string;
  readonly operations: Operation[];
  cancel: Cancel | null;
}

function appendTo(file: SimFile, bytes: Uint8Array): void {
  const length = file.length + bytes.length;
  if (length > file.bytes.length) {
    const grown = new Uint8Array(Math.max(length, 2 * file.bytes.length));
    grown.set(file.bytes.subarray(0, file.length));
    file.bytes = grown;
  }
  file.bytes.set(bytes, file.length);
  file.length = length;
}

function cloneFile(file: SimFile): SimFile {
  return { ...file, bytes: new Uint8Array(file.bytes), doubtful: file.doubtful.map(([start, end]) => [start, end]) };
}

function systemError(code: string, message: string): Error {
  return Object.assign(new Error(`${code}: ${message}`), { code });
}
