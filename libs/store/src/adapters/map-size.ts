/**
 * Chooses the size of LMDB's memory map, which uses address space but no memory. If the address space is limited (`ulimit -v`,
 * systemd's `LimitAS`), mapping the default size fails and the lmdb package crashes with SIGSEGV.
 */
import fs from 'node:fs';
import { TriptychError } from '@app/contracts';

const MIB = 2 ** 20;
/** A purge opens a second map, and some arm64 kernels give a process only 512 GiB. */
const USUAL_MAP_BYTES = 2 ** 37;
/** Address space reserved for threads that start later. Node aborts if it cannot create a thread. */
const RESERVED_BYTES = 256 * MIB;
/** Headroom for the pages that one transaction adds. */
const MARGIN_BYTES = 64 * MIB;

export interface AddressSpace {
  readonly limitBytes: number;
  readonly usedBytes: number;
}

export class MapSize {
  readonly bytes: number;

  /** Takes at most half of the free address space, leaving the rest for the heap. `space` is null if there is no limit. */
  constructor(private readonly space: AddressSpace | null = addressSpace()) {
    const freeBytes = space === null ? Infinity : Math.max(0, space.limitBytes - space.usedBytes - RESERVED_BYTES);
    this.bytes = Math.min(USUAL_MAP_BYTES, Math.floor(freeBytes / 2 / MIB) * MIB);
  }

  /**
   * Must be called before the table is opened or written, because LMDB crashes if it fails to enlarge a full map.
   * @throws TriptychError STORE_FAILED if the map is limited and leaves the file no room to grow
   */
  checkRoomFor(file: string): void {
    if (this.space === null || this.bytes === USUAL_MAP_BYTES) return;
    const neededBytes = (fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0) + MARGIN_BYTES;
    if (neededBytes <= this.bytes) return;
    const [limit, left, needed] = [this.space.limitBytes, this.bytes, neededBytes].map((bytes) => Math.ceil(bytes / MIB));
    const cause = `the address space is limited to ${limit} MiB, which leaves ${left} MiB for a table that needs ${needed} MiB`;
    const message = `${cause}: raise or remove the limit (ulimit -v, LimitAS)`;
    throw new TriptychError('STORE_FAILED', message, { reason: 'address-space' });
  }
}

/** Returns null if the address space is unlimited or the system has no /proc. */
function addressSpace(): AddressSpace | null {
  try {
    const limit = /^Max address space +(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8'));
    if (limit === null) return null;
    const usedKib = /^VmSize:\s+(\d+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))?.[1] ?? 0;
    return { limitBytes: Number(limit[1]), usedBytes: 1024 * Number(usedKib) };
  } catch {
    return null;
  }
}
