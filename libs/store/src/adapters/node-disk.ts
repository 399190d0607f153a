/**
 * Implements the Disk port on a real directory. Operations on a file run in order on the libuv thread pool. A stalled disk
 * therefore blocks the log but not the event loop, and the node can still report the stall.
 *
 * An append immediately followed by a sync is combined into one O_DSYNC write, which saves a thread pool round trip per log
 * group. Such a write syncs only its own bytes, so it is used only if the rest of the file is already durable. It is disabled on
 * macOS, where O_DSYNC leaves data in the drive's cache. Only F_FULLFSYNC, which libuv uses for every sync, flushes that cache.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { type Disk, isNoSpace, type Settled } from '../ports/disk.js';
import { lockDirectory, LOCK_FILE } from './directory-lock.js';
import { freeBytesIn } from './disk-space.js';

const IDLE_FILES = 4;
const { O_APPEND, O_DSYNC, O_WRONLY } = fs.constants;
const APPEND_DURABLY = O_APPEND | O_DSYNC | O_WRONLY;

type Done = (error: Error | null) => void;
type Operation = (file: OpenFile, done: Done) => void;

interface Request {
  readonly operation: Operation;
  readonly settled: Settled;
  readonly bytes?: Uint8Array;
  readonly isSync?: true;
}

interface OpenFile {
  readonly name: string;
  descriptor: number | null;
  durableDescriptor: number | null;
  isNameDurable: boolean;
  isSynced: boolean;
  readonly queue: Request[];
}

export class NodeDisk implements Disk {
  readonly #hasDurableWrites: boolean;
  readonly #lock: { release(): void };
  readonly #files = new Map<string, OpenFile>();
  #busyFiles = 0;
  #isClosed = false;
  readonly #onReleased: (() => void)[] = [];

  /** Creates the directory if needed and locks it. Throws STORE_FAILED if it is in use, or a system error. */
  constructor(
    readonly directory: string,
    platform: NodeJS.Platform = process.platform,
  ) {
    this.#hasDurableWrites = platform !== 'darwin';
    const made = fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    this.#lock = lockDirectory(directory);
    // Sync the parent of each new directory. Otherwise, the new directory could disappear after a power loss.
    if (made !== undefined)
      for (let path = directory; path.length >= made.length; path = join(path, '..')) syncPath(join(path, '..'));
  }

  list(): string[] {
    return fs.readdirSync(this.directory);
  }

  sizeBytes(name: string): number {
    return fs.statSync(this.#path(name)).size;
  }

  read(name: string, offset = 0, length = this.sizeBytes(name) - offset): Uint8Array {
    const descriptor = fs.openSync(this.#path(name), 'r');
    try {
      return readFully(descriptor, offset, length);
    } finally {
      fs.closeSync(descriptor);
    }
  }

  replace(name: string, bytes: Uint8Array, durableBytes = 0): void {
    if (durableBytes > 0) return rewriteFrom(this.#path(name), bytes, durableBytes);
    const temporary = this.#path(`${name}.tmp`);
    try {
      const descriptor = fs.openSync(temporary, 'w', 0o600);
      try {
        fs.writeFileSync(descriptor, bytes);
        fs.fsyncSync(descriptor);
      } finally {
        fs.closeSync(descriptor);
      }
      fs.renameSync(temporary, this.#path(name));
    } catch (error) {
      fs.rmSync(temporary, { force: true }); // on a full disk, the next start may need the space
      // Recovery rewrites the last log segment, which needs no room for a copy.
      if (!isNoSpace(error) || !this.#beginsWith(name, bytes)) throw error;
      rewriteFrom(this.#path(name), bytes, 0);
    }
    syncPath(this.directory);
  }

  #beginsWith(name: string, bytes: Uint8Array): boolean {
    return fs.existsSync(this.#path(name)) && Buffer.compare(this.read(name, 0, bytes.length), bytes) === 0;
  }

  freeBytes(enoughBytes?: number): number {
    return freeBytesIn(this.directory, enoughBytes);
  }

  /**
   * Returns the inode and creation time of the lock file, which is never modified. The device number is omitted because it can
   * change on reboot. If it were included, every node could mistake its disk for a copy after a reboot, and no replica would be
   * able to vote.
   */
  fingerprint(): string {
    const { ino, birthtimeMs } = fs.statSync(this.#path(LOCK_FILE));
    return `${ino}-${Math.floor(birthtimeMs)}`;
  }

  append(name: string, bytes: Uint8Array, settled: Settled): void {
    const operation: Operation = (file, done) => {
      file.isSynced = false;
      this.#opened(file, done, (descriptor) => writeAll(descriptor, bytes, 0, done));
    };
    this.#enqueue(name, { operation, settled, bytes });
  }

  sync(name: string, settled: Settled): void {
    const operation: Operation = (file, done) => {
      this.#opened(file, done, (descriptor) => {
        fs.fdatasync(descriptor, (error) => {
          file.isSynced = error === null;
          if (error !== null || file.isNameDurable) done(error);
          else this.#syncDirectory(file, done);
        });
      });
    };
    this.#enqueue(name, { operation, settled, isSync: true });
  }

  truncate(name: string, sizeBytes: number, settled: Settled): void {
    const operation: Operation = (file, done) => {
      file.isSynced = false;
      fs.truncate(this.#path(name), sizeBytes, (error) => done(error?.code === 'ENOENT' && sizeBytes === 0 ? null : error));
    };
    this.#enqueue(name, { operation, settled });
  }

  remove(name: string, settled: Settled = () => {}): void {
    const operation: Operation = (file, done) => {
      closeFile(file);
      fs.rm(this.#path(name), { force: true }, done);
    };
    this.#enqueue(name, { operation, settled });
  }

  close(released: () => void = () => {}): void {
    this.#isClosed = true;
    this.#onReleased.push(released);
    if (this.#busyFiles === 0) this.#release();
  }

  #enqueue(name: string, request: Request): void {
    if (this.#isClosed) return;
    const file = this.#files.get(name) ?? {
      name,
      descriptor: null,
      durableDescriptor: null,
      isNameDurable: false,
      isSynced: false,
      queue: [],
    };
    this.#files.delete(name);
    this.#files.set(name, file);
    file.queue.push(request);
    if (file.queue.length > 1) return;
    this.#busyFiles++;
    // Defer the start, so that an append can be combined with a sync requested in the same tick.
    queueMicrotask(() => this.#next(file));
  }

  #next(file: OpenFile): void {
    const [first, second] = file.queue as [Request, Request?];
    if (this.#hasDurableWrites && first.bytes !== undefined && second?.isSync === true && file.isSynced && file.isNameDurable) {
      this.#appendDurably(file, first.bytes, (error) => this.#ended(file, [first, second], error));
    } else first.operation(file, (error) => this.#ended(file, [first], error));
  }

  #ended(file: OpenFile, requests: readonly Request[], error: Error | null): void {
    file.queue.splice(0, requests.length);
    if (file.queue.length > 0 && !this.#isClosed) this.#next(file);
    else this.#busyFiles--;
    if (!this.#isClosed) for (const { settled } of requests) settled(error ?? undefined);
    else if (this.#busyFiles === 0) this.#release();
    this.#closeIdle();
  }

  #appendDurably(file: OpenFile, bytes: Uint8Array, done: Done): void {
    const write = (descriptor: number): void => {
      file.durableDescriptor = descriptor;
      writeAll(descriptor, bytes, 0, (error) => {
        file.isSynced = error === null;
        done(error);
      });
    };
    if (file.durableDescriptor !== null) write(file.durableDescriptor);
    else
      fs.open(this.#path(file.name), APPEND_DURABLY, (error, descriptor) => (error === null ? write(descriptor) : done(error)));
  }

  #opened(file: OpenFile, done: Done, use: (descriptor: number) => void): void {
    if (file.descriptor !== null) return use(file.descriptor);
    fs.open(this.#path(file.name), 'a', 0o600, (error, descriptor) => {
      if (error !== null) return done(error);
      file.descriptor = descriptor;
      use(descriptor);
    });
  }

  #syncDirectory(file: OpenFile, done: Done): void {
    fs.open(this.directory, (openError, descriptor) => {
      if (openError !== null) return done(openError);
      fs.fsync(descriptor, (error) => {
        file.isNameDurable = error === null;
        fs.close(descriptor, () => done(error));
      });
    });
  }

  #closeIdle(): void {
    for (const file of this.#files.values()) {
      if (this.#files.size <= IDLE_FILES) return;
      if (file.queue.length > 0) continue;
      closeFile(file);
      this.#files.delete(file.name);
    }
  }

  #path(name: string): string {
    return join(this.directory, name);
  }

  #release(): void {
    for (const file of this.#files.values()) closeFile(file);
    this.#files.clear();
    this.#lock.release();
    for (const released of this.#onReleased.splice(0)) released();
  }
}

/** Durably sets the file's content to `bytes`. Rewriting the same bytes makes the kernel retry pages whose write failed. */
function rewriteFrom(path: string, bytes: Uint8Array, offset: number): void {
  const descriptor = fs.openSync(path, 'r+');
  try {
    fs.ftruncateSync(descriptor, bytes.length);
    for (let at = offset; at < bytes.length;) at += fs.writeSync(descriptor, bytes, at, bytes.length - at, at);
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

function closeFile(file: OpenFile): void {
  for (const descriptor of [file.descriptor, file.durableDescriptor]) if (descriptor !== null) fs.close(descriptor, () => {});
  file.descriptor = null;
  file.durableDescriptor = null;
  file.isNameDurable = false;
  file.isSynced = false;
}

function writeAll(descriptor: number, bytes: Uint8Array, offset: number, done: Done): void {
  fs.write(descriptor, bytes, offset, bytes.length - offset, null, (error, written) => {
    if (error !== null) done(error);
    else if (offset + written < bytes.length) writeAll(descriptor, bytes, offset + written, done);
    else done(null);
  });
}

/** Reads `length` bytes, or fewer at the end of the file. */
export function readFully(descriptor: number, offset: number, length: number): Uint8Array {
  const bytes = Buffer.allocUnsafeSlow(length);
  let end = 0;
  for (let count = -1; end < length && count !== 0; end += count)
    count = fs.readSync(descriptor, bytes, end, length - end, offset + end);
  return bytes.subarray(0, end);
}

export function syncPath(path: string): void {
  const descriptor = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
