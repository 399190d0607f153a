/** Uploads a large object in parts. This needs little memory, and after a broken connection only one part has to be resent. */
import { createHash } from 'node:crypto';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { concurrently } from '@app/runtime';
import { patienceFor, type BucketConnection } from './bucket-connection.js';
import { notS3, unlessNotFound, type BucketFailure } from './bucket-failure.js';

export type Metadata = Readonly<Record<string, string>>;

export interface Parts {
  readonly count: number;
  /** Reads a part by its zero-based index. */
  read(index: number): Promise<Uint8Array>;
}

/** Each concurrent transfer holds one part in memory. */
export const PARTS_AT_ONCE = 3;
/** The stall timeout multiplier for completing an upload. Some servers send nothing while they join the parts. */
const COMPLETION_PATIENCE = 6;

/** A bucket with Object Lock rejects uploads without a Content-MD5 header. */
export const contentMd5 = (bytes: Uint8Array): string => createHash('md5').update(bytes).digest('base64');

/**
 * Uploads the parts. The caller must then check the stored object. If the server no longer knows the upload, this function cannot
 * tell whether the upload was lost or an earlier attempt completed it.
 */
export async function uploadParts(connection: BucketConnection, key: string, parts: Parts, metadata: Metadata): Promise<void> {
  const object = { Bucket: connection.bucket, Key: key };
  const start = new CreateMultipartUploadCommand({ ...object, Metadata: metadata });
  const { UploadId } = await connection.send(`POST ${key}`, (client) => client.send(start));
  if (UploadId === undefined) throw notS3(`no upload id for ${key}`);
  try {
    const uploaded = await concurrently(Array(parts.count).keys(), PARTS_AT_ONCE, async (index) => {
      const [Body, PartNumber] = [await parts.read(index), index + 1];
      const command = new UploadPartCommand({ ...object, UploadId, PartNumber, Body, ContentMD5: contentMd5(Body) });
      const { ETag } = await connection.send(
        `PUT ${key}, part ${PartNumber}`,
        (client) => client.send(command),
        patienceFor(Body),
      );
      if (ETag === undefined) throw notS3(`no ETag for a part of ${key}`);
      return { PartNumber, ETag };
    });
    const complete = new CompleteMultipartUploadCommand({ ...object, UploadId, MultipartUpload: { Parts: uploaded } });
    await connection.send(`POST ${key}`, (client) => client.send(complete), COMPLETION_PATIENCE).catch(unlessNotFound);
  } catch (error) {
    // Abandoned parts are stored and billed until they are removed. If this abort fails too, the next run removes them.
    await abort(connection, key, UploadId).catch(() => {});
    throw error;
  }
  // Abort other uploads only after this one is complete. Otherwise, overlapping runs could keep aborting each other's uploads,
  // and none would finish.
  await abortUnfinished(connection, key);
}

/** Aborts the uploads of interrupted runs, if the server allows it. Otherwise, a lifecycle rule must remove them. */
async function abortUnfinished(connection: BucketConnection, key: string): Promise<void> {
  try {
    const command = new ListMultipartUploadsCommand({ Bucket: connection.bucket, Prefix: key });
    const { Uploads = [] } = await connection.send(`list the uploads of ${key}`, (client) => client.send(command));
    for (const { Key, UploadId } of Uploads) if (Key === key && UploadId !== undefined) await abort(connection, key, UploadId);
  } catch (error) {
    const failure = error as BucketFailure;
    if (failure.details.status !== 403 && !failure.isNotImplemented && !failure.isNotFound) throw failure;
  }
}

async function abort(connection: BucketConnection, key: string, uploadId: string): Promise<void> {
  const command = new AbortMultipartUploadCommand({ Bucket: connection.bucket, Key: key, UploadId: uploadId });
  await connection.send(`abort the upload of ${key}`, (client) => client.send(command)).catch(unlessNotFound);
}
