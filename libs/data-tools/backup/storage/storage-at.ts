/** Selects the type of storage by the location of a backup. */
import path from 'node:path';
import type { BackupReader, BackupStorage } from './backup-storage.js';
import { BucketStorage } from './bucket-storage.js';
import { DirectoryStorage } from './directory-storage.js';

export const isBucket = (location: string): boolean => location.startsWith('s3://');

/** @throws CommandError if the location starts with s3:// but names no bucket */
export const unlockedStorageAt = (location: string): BackupStorage =>
  isBucket(location) ? new BucketStorage(location) : new DirectoryStorage(path.resolve(location));

export const readerOf: (location: string) => BackupReader = unlockedStorageAt;

/** Opens a backup for writing. Throws the errors of `DirectoryStorage.lock`. */
export async function storageAt(location: string): Promise<BackupStorage> {
  return isBucket(location) ? new BucketStorage(location) : DirectoryStorage.lock(path.resolve(location));
}
