/**
 * Keeps files in the page cache. Some virtual machines evict pages that have been unused for a minute, however much memory is
 * free. Without the right to lock memory, the files are only read in.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';

const PROT_READ = 1;
const MAP_SHARED_POPULATED = 0x8001;
const MAP_FAILED = -1n;

function openLibc() {
  // A static import would warn that `node:ffi` is experimental in every benchmark.
  const { dlopen } = process.getBuiltinModule('node:ffi');
  const range = { arguments: ['int64', 'int64'], return: 'int32' } as const;
  const mmap = { arguments: ['int64', 'int64', 'int32', 'int32', 'int32', 'int64'], return: 'int64' } as const;
  return dlopen('libc.so.6', { mmap, mlock: range, munmap: range }).functions;
}

export class LockedFiles {
  readonly #libc = openLibc();
  readonly #maps: [address: bigint, byteCount: bigint][] = [];

  /** Replaces the locked files. Bytes that are appended later are not locked. */
  lock(files: readonly string[]): void {
    for (const map of this.#maps.splice(0)) this.#libc.munmap(...map);
    for (const file of files) {
      const descriptor = openSync(file, 'r');
      const { size } = fstatSync(descriptor, { bigint: true });
      const address = this.#libc.mmap(0n, size, PROT_READ, MAP_SHARED_POPULATED, descriptor, 0n);
      closeSync(descriptor);
      if (address === MAP_FAILED) throw new Error(`could not map ${file}`);
      this.#maps.push([address, size]);
      if (this.#libc.mlock(address, size) !== 0) console.error(`could not lock ${file} in memory`);
    }
  }
}
