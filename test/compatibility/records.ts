/** Finds the records of releases in test/compatibility/releases. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../repository/source-tree.js';

export const RELEASES = 'test/compatibility/releases';

const releases = (): string[] => readdirSync(path.join(ROOT, RELEASES));

/** Returns the path of this file in each record that has it, relative to the root. */
export const recorded = (file: string): string[] =>
  releases()
    .map((release) => `${RELEASES}/${release}/${file}`)
    .filter((at) => existsSync(path.join(ROOT, at)));

/**
 * @param commit a full commit hash
 * @throws Error if the commit has a record
 */
export function requireUnrecorded(commit: string): void {
  const release = releases().find((name) => commit.startsWith(name));
  if (release !== undefined) throw new Error(`${RELEASES}/${release} already exists, and a record is never rewritten`);
}
