/**
 * A host's copy of the identity provider's public keys, with which it can start while the provider is down. The copy is not in the
 * cluster state, because a gateway could then make all other hosts trust a key.
 */
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import type { SavedKeys } from '@app/admin-api';
import { replaceFile } from '@app/files';

const Saved: z.ZodType<SavedKeys> = z.object({ url: z.string(), readAtMs: z.number(), text: z.string() });
const FILE = 'signing-keys.json';

/** The workers of a host share the file, so that a new worker has it too. */
const firstWorkerOf = (directory: string): string => directory.replace(/\/workers\/\d+$/, '');

/** Reads the copy in a gateway's agent directory. Returns null if it is missing or damaged. */
export function readSavedKeys(directory: string): SavedKeys | null {
  try {
    return Saved.parse(JSON.parse(readFileSync(path.join(firstWorkerOf(directory), FILE), 'utf8')));
  } catch {
    return null;
  }
}

/** Reads the copy of the gateway on a store node's host. Without a data directory, its directory is inside the node's. */
export function savedKeysBeside(storeDirectory: string): SavedKeys | null {
  const first = firstWorkerOf(storeDirectory);
  return readSavedKeys(path.join(first, first.endsWith('/cluster/store') ? '../gateway' : 'gateway'));
}

/** @throws a system error, after deleting a copy with other keys, which may include one that has been withdrawn */
export function saveKeys(directory: string, keys: SavedKeys): void {
  const file = path.join(firstWorkerOf(directory), FILE);
  try {
    replaceFile(file, JSON.stringify(keys), 0o600, path.join(directory, `${FILE}.next`));
  } catch (error) {
    if (readSavedKeys(directory)?.text !== keys.text) rmSync(file, { force: true });
    throw error;
  }
}
