/** Finds the records of releases in test/compatibility/releases. */
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ROOT } from '../repository/source-tree.js';

export const RELEASES = 'test/compatibility/releases';

const releases = (): string[] => readdirSync(path.join(ROOT, RELEASES));

/** Returns the path of this file in each record that has it, relative to the root. */
export const recorded = (file: string): string[] =>
  releases()
    .map((release) => `${RELEASES}/${release}/${file}`)
    .filter((at) => existsSync(path.join(ROOT, at)));

/** Copies recorded data directories to a temporary directory, such that the nodes accept them as the originals. */
export function copyOfRecord(at: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-record-'));
  cpSync(path.join(ROOT, at), directory, { recursive: true });
  // Git does not keep permissions.
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true }))
    chmodSync(path.join(entry.parentPath, entry.name), entry.isDirectory() ? 0o700 : 0o600);
  for (const lock of globSync(path.join(directory, '**/LOCK'))) {
    // A node recognizes its directory by the inode and creation time of the lock file.
    const { ino, birthtimeMs } = statSync(lock);
    const file = path.join(lock, '../identity.json');
    const identity = JSON.parse(readFileSync(file, 'utf8')) as object;
    writeFileSync(file, JSON.stringify({ ...identity, fingerprint: `${ino}-${Math.floor(birthtimeMs)}` }));
  }
  return directory;
}

/**
 * @param commit a full commit hash
 * @throws Error if the commit has a record
 */
export function requireUnrecorded(commit: string): void {
  const release = releases().find((name) => commit.startsWith(name));
  if (release !== undefined) throw new Error(`${RELEASES}/${release} already exists, and a record is never rewritten`);
}
