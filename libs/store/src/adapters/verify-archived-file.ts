import { VerifiedCopies } from '../node/backup/copy-files.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import { zstdCompressor } from './zstd-compressor.js';

/**
 * Reads one file of a backup and verifies its checksums, yielding after each part.
 * @throws TriptychError STORE_RECORD_CORRUPT if the file is damaged; I/O errors
 */
export const verifyArchivedFile = (directory: string, name: string, cipher: ArchiveCipher | null): Iterable<unknown> =>
  new VerifiedCopies({ to: new ArchiveFolder(directory, cipher), compressor: zstdCompressor }, '', null).verify(name);
