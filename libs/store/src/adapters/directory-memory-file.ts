/** Keeps a node's DirectoryMemory in a file. */
import fs from 'node:fs';
import { replaceFile } from '@app/files';
import type { DirectoryMemory, KnownDirectory } from '../ports/directory-memory.js';
import { readRestorePoint } from './restore-point-file.js';

/** Stands for a directory whose record is damaged. Every directory is newer. */
const UNKNOWN: KnownDirectory = { generation: 0, id: '' };

/**
 * @param file a path outside `dataDirectory`
 * @param onFailure called if the file cannot be written; the next start tries again
 * @throws a system error if the file exists but cannot be read
 */
export function directoryMemoryIn(file: string, dataDirectory: string, onFailure: (error: unknown) => void): DirectoryMemory {
  const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : null;
  const [, generation, id] = /^(\d+) ([0-9a-f]+)\n$/.exec(text ?? '') ?? [];
  const found = id === undefined ? UNKNOWN : { generation: Number(generation), id };
  // A directory that was filled from a backup is new, but not empty.
  const last = text === null || readRestorePoint(dataDirectory) !== undefined ? null : found;
  let saved = text;
  return {
    last,
    save(directory) {
      const next = `${directory.generation} ${directory.id}\n`;
      try {
        if (next !== saved) replaceFile(file, next);
        saved = next;
      } catch (error) {
        onFailure(error);
      }
    },
  };
}
