/**
 * Keeps the files of a data directory open so that they can be copied while the node runs. An open file remains readable after
 * the node deletes it, so the node does not have to coordinate with the backup.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { Observable } from 'rxjs';
import type { ReadableFiles } from '../ports/disk.js';
import { readFully } from './node-disk.js';

export class HeldFiles implements ReadableFiles {
  readonly #descriptors = new Map<string, number>();

  /** Buffers from earlier reads, available for reuse. */
  readonly #spare: Buffer[] = [];
  #readsInFlight = 0;
  #isClosed = false;

  constructor(private readonly directory: string) {}

  /** Opens the files that satisfy `isWanted`, skipping any deleted meanwhile. Other system errors are thrown. */
  hold(isWanted: (name: string) => boolean): void {
    for (const _ of this.holding(isWanted));
  }

  /** Like `hold`, but yields after each file, because there can be thousands. */
  *holding(isWanted: (name: string) => boolean): Generator<void> {
    for (const name of fs.readdirSync(this.directory)) {
      if (this.#isClosed) return;
      if (!isWanted(name) || this.#descriptors.has(name)) continue;
      this.#open(name);
      yield;
    }
  }

  list(): string[] {
    return [...this.#descriptors.keys()];
  }

  has(name: string): boolean {
    return this.#descriptors.has(name);
  }

  sizeBytes(name: string): number {
    return fs.fstatSync(this.#descriptor(name)).size;
  }

  read(name: string, offset = 0, length = this.sizeBytes(name) - offset): Uint8Array {
    return readFully(this.#descriptor(name), offset, length);
  }

  /**
   * Like `read`, but runs on the thread pool. The bytes are valid only until the subscriber returns: buffers are reused to avoid
   * constant garbage collection. If `close` is called, the file stays open until the read completes.
   */
  readLater(name: string, offset: number, length: number): Observable<Uint8Array> {
    return new Observable((subscriber) => {
      const descriptor = this.#descriptor(name);
      const byteLength = Math.max(0, Math.min(length, fs.fstatSync(descriptor).size - offset));
      const spare = this.#spare.pop();
      const buffer = spare !== undefined && spare.length >= byteLength ? spare : Buffer.allocUnsafeSlow(byteLength);
      const bytes = buffer.subarray(0, byteLength);
      const settle = (error: Error | null): void => {
        this.#readsInFlight--;
        if (this.#isClosed) this.#closeAll();
        if (error !== null) return subscriber.error(error);
        subscriber.next(bytes);
        this.#spare.push(buffer);
        subscriber.complete();
      };
      const readFrom = (done: number): void => {
        if (done === bytes.length) return settle(null);
        fs.read(descriptor, bytes, done, bytes.length - done, offset + done, (error, count) => {
          if (error !== null || count === 0) settle(error ?? new Error(`${name} ends unexpectedly at byte ${offset + done}`));
          else readFrom(done + count);
        });
      };
      this.#readsInFlight++;
      readFrom(0);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#closeAll();
  }

  #closeAll(): void {
    if (this.#readsInFlight > 0) return;
    for (const descriptor of this.#descriptors.values()) fs.close(descriptor, () => {});
    this.#descriptors.clear();
  }

  #open(name: string): void {
    try {
      this.#descriptors.set(name, fs.openSync(join(this.directory, name), 'r'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }

  #descriptor(name: string): number {
    const descriptor = this.#descriptors.get(name);
    if (descriptor === undefined) throw Object.assign(new Error(`ENOENT: no such file: ${name}`), { code: 'ENOENT' });
    return descriptor;
  }
}
