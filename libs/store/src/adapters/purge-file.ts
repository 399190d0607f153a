/** Stores the history of a node's purges (purge-rounds.ts) in its data directory. */
import fs from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import type { PurgeHistory } from '../node/storage/purge-rounds.js';

const FILE = 'purges.json';

export const writePurges = (directory: string, history: PurgeHistory): void =>
  replaceFile(path.join(directory, FILE), `${JSON.stringify(history)}\n`);

/** Returns null if the file is missing or damaged. The node then reports no purge until it has run two more rounds. */
export function readPurges(directory: string): PurgeHistory | null {
  try {
    const history = JSON.parse(fs.readFileSync(path.join(directory, FILE), 'utf8')) as PurgeHistory;
    return [history.sinceMs, ...history.rounds.flatMap(({ beganAtMs, lsn }) => [beganAtMs, lsn])].every(Number.isFinite)
      ? history
      : null;
  } catch {
    return null;
  }
}
