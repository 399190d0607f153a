/**
 * A backup in a bucket. It has the same files as a backup in a directory, so either can be copied to the other. Each file of a
 * node is copied to a temporary directory (TMPDIR) and verified before it is uploaded.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isSystemFile } from '@app/contracts';
import { concurrently } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { BackupBusy, type BackupStorage } from './backup-storage.js';
import type { SdkBucket } from './s3/sdk-bucket.js';

const LOCATION = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/;
const REQUESTS_AT_ONCE = 16;
/** For a smaller file, uploading it again is cheaper than checking whether it is already stored. */
const LARGE_BYTES = 1024 * 1024;

export class BucketStorage implements BackupStorage {
  readonly #name: string;
  readonly #prefix: string;
  #opening: Promise<SdkBucket> | null = null;
  #staging: string | null = null;

  /**
   * Invalid settings are reported on the first request.
   * @throws CommandError if the location is not s3://BUCKET/PREFIX
   */
  constructor(readonly location: string) {
    const [, name, prefix = ''] = LOCATION.exec(location) ?? [];
    const folders = prefix.split('/').filter((folder) => folder !== '');
    if (name === undefined || folders.includes('.') || folders.includes('..'))
      throw new CommandError(`${location} is not a valid bucket location: expected s3://BUCKET/PREFIX`);
    this.#name = name;
    this.#prefix = folders.map((folder) => `${folder}/`).join('');
  }

  async list(prefix: string): Promise<ReadonlyMap<string, number>> {
    const sizes = await (await this.#bucket()).list(this.#prefix + prefix);
    const folderLength = this.#prefix.length + prefix.lastIndexOf('/') + 1;
    // A key that ends in a slash is a folder marker.
    const isIgnored = (key: string): boolean =>
      key
        .slice(folderLength)
        .split('/')
        .some((name) => name === '' || isSystemFile(name));
    return new Map([...sizes].filter(([key]) => !isIgnored(key)).map(([key, size]) => [key.slice(this.#prefix.length), size]));
  }

  async read(name: string): Promise<Uint8Array | null> {
    return (await this.#bucket()).get(this.#prefix + name);
  }

  async write(name: string, bytes: Uint8Array, { isNew = false } = {}): Promise<void> {
    const bucket = await this.#bucket();
    if (!isNew) return bucket.put(this.#prefix + name, bytes);
    if (await bucket.create(this.#prefix + name, bytes)) return;
    throw new BackupBusy(this.location);
  }

  async remove(names: readonly string[]): Promise<void> {
    const bucket = await this.#bucket();
    await concurrently(names, REQUESTS_AT_ONCE, (name) => bucket.remove(this.#prefix + name));
  }

  directoryOf(folder: string): string {
    this.#staging ??= fs.mkdtempSync(path.join(tmpdir(), 'triptych-upload-'));
    return path.join(this.#staging, folder);
  }

  async publish(folder: string, source: string): Promise<void> {
    const directory = this.directoryOf(folder);
    const names = fs.existsSync(directory) ? fs.readdirSync(directory).filter((name) => !isSystemFile(name)) : [];
    for (const name of names) {
      const file = path.join(directory, name);
      const key = `${this.#prefix}${folder}/${name}`;
      if (!(await this.#has(key, fs.statSync(file).size, source))) await (await this.#bucket()).upload(key, file, { source });
      fs.rmSync(file);
    }
  }

  async fetch(folder: string, names: readonly string[], directory: string): Promise<void> {
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    const sizes = await this.list(`${folder}/`);
    const sizeOf = (name: string): number => sizes.get(`${folder}/${name}`) ?? 0;
    const bucket = await this.#bucket();
    const get = (name: string): Promise<void> =>
      bucket.download(`${this.#prefix}${folder}/${name}`, sizeOf(name), path.join(directory, name));
    const small = names.filter((name) => sizeOf(name) <= LARGE_BYTES);
    await concurrently(small, REQUESTS_AT_ONCE, (file) => get(file));
    for (const name of names) if (sizeOf(name) > LARGE_BYTES) await get(name);
  }

  close(): void {
    if (this.#staging !== null) fs.rmSync(this.#staging, { recursive: true, force: true });
    this.#staging = null;
    void this.#opening?.then(
      (bucket) => bucket.close(),
      () => {},
    );
    this.#opening = null;
  }

  #bucket(): Promise<SdkBucket> {
    // Warnings go to stderr, because `export` prints lists to stdout.
    const warn = (line: string): void => void process.stderr.write(`triptych: s3://${this.#name}: ${line}\n`);
    return (this.#opening ??= import('./s3/sdk-bucket.js').then((bundle) => bundle.SdkBucket.open(this.#name, warn)));
  }

  /** Whether an interrupted run has already uploaded this file. A node's files never change once they are complete. */
  async #has(key: string, size: number, source: string): Promise<boolean> {
    if (size < LARGE_BYTES) return false;
    const found = await (await this.#bucket()).head(key);
    return found?.sizeBytes === size && found.metadata['source'] === source;
  }
}
