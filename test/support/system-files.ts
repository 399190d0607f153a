import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const FILES = [
  '.DS_Store',
  '._a1-000001',
  '._moment-000001.json',
  '._log-0000000000000001',
  'Thumbs.db',
  'desktop.ini',
  '.nfs00000001',
];
const FOLDERS = [
  'lost+found',
  '@eaDir',
  '#recycle',
  '.snapshot',
  '.zfs',
  '$RECYCLE.BIN',
  'System Volume Information',
  '.Trash-1000',
];

/**
 * Adds the files and folders that operating systems and file servers leave in a directory, and returns their names. Creates the
 * directory if needed.
 */
export function addSystemFiles(directory: string): string[] {
  for (const name of FOLDERS) mkdirSync(path.join(directory, name, 'inner'), { recursive: true });
  for (const name of FILES) writeFileSync(path.join(directory, name), 'system');
  return [...FILES, ...FOLDERS];
}
