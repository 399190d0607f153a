/**
 * Accesses the objects of one bucket through the AWS SDK. This folder is a separate bundle (rspack.config.mjs) that is loaded
 * only for backups in a bucket. Other code may therefore import only types from this folder, and cannot share classes with it.
 *
 * Every method throws an Error whose message names the cause.
 */
import { randomUUID } from 'node:crypto';
import { open } from 'node:fs/promises';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { concurrently } from '@app/runtime';
import { BucketConnection, patienceFor, RETRY_POLICY, type RetryPolicy } from './bucket-connection.js';
import { BucketFailure, notS3, unlessNotFound } from './bucket-failure.js';
import { bucketSettings } from './bucket-settings.js';
import { contentMd5, PARTS_AT_ONCE, uploadParts, type Metadata } from './multipart-upload.js';

const PART_BYTES = 8 * 1024 * 1024;
const PARTS_MAX = 10_000;

export interface ObjectHead {
  readonly sizeBytes: number | undefined;
  readonly metadata: Metadata;
}

export class SdkBucket {
  #conditionalWrites: 'untested' | 'enforced' | 'unsupported' = 'untested';

  private constructor(private readonly connection: BucketConnection) {}

  /**
   * Reads the settings and resolves credentials.
   * @param warn receives warnings about problems that do not fail a request
   */
  static async open(name: string, warn: (line: string) => void, policy: RetryPolicy = RETRY_POLICY): Promise<SdkBucket> {
    const connection = new BucketConnection(name, await bucketSettings(), warn, policy);
    await connection.requireCredentials();
    return new SdkBucket(connection);
  }

  /** Returns the size in bytes of each object whose key starts with `prefix`. */
  async list(prefix: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    for (let token: string | undefined; ;) {
      const command = new ListObjectsV2Command({ Bucket: this.connection.bucket, Prefix: prefix, ContinuationToken: token });
      const page = await this.connection.send(`list ${prefix}`, (client) => client.send(command));
      if ((page.IsTruncated ?? page.KeyCount ?? page.Name ?? page.Contents) === undefined) throw notS3('no list of objects');
      for (const { Key = '', Size = 0 } of page.Contents ?? []) sizes.set(Key, Size);
      if (page.IsTruncated !== true) return sizes;
      if (!page.NextContinuationToken || page.NextContinuationToken === token) {
        throw new BucketFailure('the server cannot continue a list of objects: it must support ListObjectsV2');
      }
      token = page.NextContinuationToken;
    }
  }

  /** Returns null if the object does not exist. */
  async head(key: string): Promise<ObjectHead | null> {
    const command = new HeadObjectCommand(this.#object(key));
    const found = await this.connection.send(`HEAD ${key}`, (client) => client.send(command)).catch(unlessNotFound);
    return found && { sizeBytes: found.ContentLength, metadata: found.Metadata ?? {} };
  }

  /** Returns null if the object does not exist. `range` is a Range header, and defaults to the whole object. */
  get(key: string, range?: string): Promise<Buffer | null> {
    const command = new GetObjectCommand({ ...this.#object(key), Range: range });
    return this.connection
      .send(`GET ${key}`, async (client) => Buffer.from(await (await client.send(command)).Body!.transformToByteArray()))
      .catch(unlessNotFound);
  }

  /** Creates or replaces an object. */
  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#put(key, bytes, {});
  }

  /** Creates an object. Returns false if it already exists with different content. */
  async create(key: string, bytes: Uint8Array): Promise<boolean> {
    if (this.#conditionalWrites !== 'enforced') {
      const existing = await this.get(key);
      if (existing !== null) return existing.equals(bytes);
    }
    // Identical content means that an earlier attempt succeeded, but its response was lost.
    if (!(await this.#putIfAbsent(key, bytes))) return (await this.get(key))?.equals(bytes) === true;
    if (this.#conditionalWrites === 'untested') await this.#probe(key, bytes);
    return true;
  }

  /** Removes an object if it exists. */
  async remove(key: string): Promise<void> {
    const command = new DeleteObjectCommand(this.#object(key));
    await this.connection.send(`DELETE ${key}`, (client) => client.send(command)).catch(unlessNotFound);
  }

  /** Stores a file atomically. */
  async upload(key: string, file: string, metadata: Metadata = {}, leastPartBytes: number = PART_BYTES): Promise<void> {
    const source = await open(file, 'r');
    try {
      const { size } = await source.stat();
      const partBytes = Math.max(leastPartBytes, Math.ceil(size / PARTS_MAX));
      const read = async (index: number): Promise<Buffer> => {
        const bytes = Buffer.allocUnsafe(Math.min(partBytes, size - index * partBytes));
        const { bytesRead } = await source.read(bytes, 0, bytes.length, index * partBytes);
        if (bytesRead !== bytes.length) throw new Error(`${file} was truncated during the upload`);
        return bytes;
      };
      if (size <= partBytes) return await this.#put(key, await read(0), { Metadata: metadata });
      // Distinguishes this object from an earlier one of the same size.
      const upload = randomUUID();
      await uploadParts(this.connection, key, { count: Math.ceil(size / partBytes), read }, { ...metadata, upload });
      const stored = await this.head(key);
      if (stored?.metadata['upload'] !== upload) throw new Error(`${key} was not stored, or was replaced by another writer`);
      if (stored.sizeBytes !== size) throw new Error(`${key} has ${stored.sizeBytes} bytes instead of ${size}`);
    } finally {
      await source.close();
    }
  }

  /** Downloads an object of a known size into a file, in parts. */
  async download(key: string, sizeBytes: number, file: string, partBytes: number = PART_BYTES): Promise<void> {
    const target = await open(file, 'w', 0o600);
    try {
      await concurrently(Array(Math.ceil(sizeBytes / partBytes)).keys(), PARTS_AT_ONCE, async (index) => {
        const from = index * partBytes;
        const length = Math.min(partBytes, sizeBytes - from);
        const bytes = await this.get(key, `bytes=${from}-${from + length - 1}`);
        if (bytes === null) throw new Error(`${key} is missing`);
        if (bytes.length !== length) throw new Error(`the size of ${key} differs from its size in the bucket listing`);
        await target.write(bytes, 0, length, from);
      });
    } finally {
      await target.close();
    }
  }

  close(): void {
    this.connection.close();
  }

  /** Returns false if the server rejects the write because the object exists. */
  async #putIfAbsent(key: string, bytes: Uint8Array): Promise<boolean> {
    if (this.#conditionalWrites !== 'unsupported') {
      try {
        await this.#put(key, bytes, { IfNoneMatch: '*' });
        return true;
      } catch (error) {
        const { details, isNotImplemented, message } = error as BucketFailure;
        if (details.status === 412) return false;
        if (!isNotImplemented && !(details.status === 400 && /If-None-Match/i.test(message))) throw error;
        this.#fallBack();
      }
    }
    await this.put(key, bytes);
    return true;
  }

  /**
   * Some servers accept If-None-Match but ignore it. Repeating a conditional write reveals them. Unlike a separate test object,
   * this leaves nothing behind, and needs no permission to delete.
   */
  async #probe(key: string, bytes: Uint8Array): Promise<void> {
    try {
      await this.#put(key, bytes, { IfNoneMatch: '*' });
      this.#fallBack();
    } catch (error) {
      // The object is already stored, so any other failure only postpones the probe.
      if ((error as BucketFailure).details?.status === 412) this.#conditionalWrites = 'enforced';
    }
  }

  #fallBack(): void {
    this.#conditionalWrites = 'unsupported';
    this.connection.warn('the server does not support If-None-Match: make sure that only one backup runs at a time');
  }

  async #put(
    key: string,
    bytes: Uint8Array,
    options: { readonly IfNoneMatch?: '*'; readonly Metadata?: Metadata },
  ): Promise<void> {
    const command = new PutObjectCommand({ ...this.#object(key), ...options, Body: bytes, ContentMD5: contentMd5(bytes) });
    const { ETag } = await this.connection.send(`PUT ${key}`, (client) => client.send(command), patienceFor(bytes));
    // Any web server can respond with 200. Without an ETag, only reading the object back proves that it was stored.
    if (ETag === undefined && (await this.get(key))?.equals(bytes) !== true) {
      throw notS3(`a success status without storing ${key}`);
    }
  }

  #object(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.connection.bucket, Key: key };
  }
}
