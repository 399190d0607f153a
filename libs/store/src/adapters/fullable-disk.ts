/**
 * Lets a drill simulate a full disk. Appends and replacements then fail with ENOSPC and write nothing, while reads, syncs and
 * removals still work. Mounting a small file system would have the same effect, but requires root.
 */
import type { Disk, Settled } from '../ports/disk.js';

export class FullableDisk implements Disk {
  isFull = false;

  constructor(private readonly disk: Disk) {}

  readonly list: Disk['list'] = () => this.disk.list();
  readonly sizeBytes: Disk['sizeBytes'] = (name) => this.disk.sizeBytes(name);
  readonly read: Disk['read'] = (...part) => this.disk.read(...part);
  readonly fingerprint: Disk['fingerprint'] = () => this.disk.fingerprint();
  readonly sync: Disk['sync'] = (...file) => this.disk.sync(...file);
  readonly truncate: Disk['truncate'] = (...file) => this.disk.truncate!(...file);
  readonly remove: Disk['remove'] = (...file) => this.disk.remove(...file);
  readonly close: Disk['close'] = (released) => this.disk.close(released);

  replace(name: string, bytes: Uint8Array, durableBytes?: number): void {
    if (this.isFull) throw noSpace('open');
    this.disk.replace(name, bytes, durableBytes);
  }

  freeBytes(enoughBytes?: number): number {
    return this.isFull ? 0 : this.disk.freeBytes(enoughBytes);
  }

  append(name: string, bytes: Uint8Array, settled: Settled): void {
    if (!this.isFull) return this.disk.append(name, bytes, settled);
    // Queue an empty append, so that the failure is reported asynchronously and in order.
    this.disk.append(name, new Uint8Array(0), (error) => settled(error ?? noSpace('write')));
  }
}

const noSpace = (syscall: string): Error =>
  Object.assign(new Error(`ENOSPC: no space left on device, ${syscall} (an injected fault)`), { code: 'ENOSPC', syscall });
