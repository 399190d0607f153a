/** Finds out from its location what kind of place a backup is in. */
import path from 'node:path';
import type { BackupReader, BackupStorage } from './backup-storage.js';
import { isBucket } from './bucket-location.js';
import { BucketStorage } from './bucket-storage.js';
import { DirectoryStorage } from './directory-storage.js';

/** @throws CommandError if the location begins with s3:// but names no bucket */
export const readerOf = (location: string): BackupReader =>
  isBucket(location) ? new BucketStorage(location) : new DirectoryStorage(path.resolve(location));

/** For one run at a time. @throws CommandError if a directory is used by another run, or has something else in it */
export async function storageAt(location: string): Promise<BackupStorage> {
  return isBucket(location) ? new BucketStorage(location) : DirectoryStorage.lock(path.resolve(location));
}
