/**
 * A stop note preserves derived data across one clean stop, so that the next run does not have to recompute it from the records.
 *
 * The note is a separate file, and is valid only while the clean-stop marker holds its checksum (data-directory.ts). Every
 * release clears the marker when it opens a directory, and a copy of a directory has no valid marker. A note is therefore read at
 * most once, by the run that directly follows the one that wrote it, on the same disk and at the same LSN.
 */
import { crc32 } from '../../core/codec/checksum.js';
import type { Disk } from '../../ports/disk.js';

export const STOP_NOTE_FILE = 'stop-note';

/** Durably writes the note. Returns its checksum, or null if it cannot be written, which only makes the next start slower. */
export function writeStopNote(disk: Disk, note: Uint8Array | null): number | null {
  if (note === null) return null;
  try {
    disk.replace(STOP_NOTE_FILE, note);
    return crc32(note);
  } catch {
    return null;
  }
}

/**
 * Reads and deletes the note. Returns null if it is missing or unreadable, or does not match the marker's checksum.
 * @param checksum from the clean-stop marker; null if there is no valid marker
 */
export function consumeStopNote(disk: Disk, checksum: number | null): Uint8Array | null {
  if (!disk.list().includes(STOP_NOTE_FILE)) return null;
  try {
    if (checksum === null) return null;
    const note = disk.read(STOP_NOTE_FILE);
    return crc32(note) === checksum ? note : null;
  } catch {
    return null;
  } finally {
    disk.remove(STOP_NOTE_FILE);
  }
}
