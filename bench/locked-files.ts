/**
 * Keeps files in the page cache. Some virtual machines evict pages that have been unused for a minute, however much memory is
 * free. Without the right to lock memory, the files are only read in.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';

const PROT_READ = 1n;
const MAP_SHARED_POPULATED = 0x8001n;
const MAP_FAILED = -1n;

type Libc = Record<'mmap' | 'mlock' | 'munmap', (...args: bigint[]) => bigint>;

/** @types/node does not have `node:ffi` yet. */
function openLibc(): Libc {
  const ffi = process.getBuiltinModule('node:ffi') as { dlopen(name: string, functions: object): { functions: Libc } };
  const taking = (count: number): object => ({ arguments: new Array<string>(count).fill('int64'), return: 'int64' });
  return ffi.dlopen('libc.so.6', { mmap: taking(6), mlock: taking(2), munmap: taking(2) }).functions;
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
      const address = this.#libc.mmap(0n, size, PROT_READ, MAP_SHARED_POPULATED, BigInt(descriptor), 0n);
      closeSync(descriptor);
      if (address === MAP_FAILED) throw new Error(`could not map ${file}`);
      this.#maps.push([address, size]);
      if (BigInt.asIntN(32, this.#libc.mlock(address, size)) !== 0n) console.error(`could not lock ${file} in memory`);
    }
  }
}
