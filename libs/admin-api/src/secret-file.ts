/**
 * Reads secrets from files that only their owner can read. Environment variables would leak into process lists and crash reports.
 */
import { createHash } from 'node:crypto';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';

/** A key and its id. The id is sent in clear text with every token that the key seals. */
export interface ClusterSecret {
  readonly id: string;
  readonly key: Uint8Array;
}

const KEY = /^[0-9a-f]{64}$/;
const TOKEN = /^[A-Za-z0-9_-]{32,256}$/;

/**
 * Reads the cluster's keys, one per line, each of 64 hexadecimal digits. The first key seals new tokens and any key can open one,
 * which allows rotation (docs/operate/security.md). The id is a hash of the key, so all gateways agree on it.
 * @throws Error with a one-line message if the file cannot be used
 */
export function clusterSecrets(path: string): ClusterSecret[] {
  return linesOf(path, KEY).map((line) => {
    const key = Buffer.from(line, 'hex');
    return { id: createHash('sha256').update(key).digest('hex').slice(0, 8), key };
  });
}

/**
 * Reads the admin token: 32 to 256 characters of A-Z a-z 0-9 _ -
 * @throws Error with a one-line message if the file cannot be used
 */
export function adminToken(path: string): string {
  const [token, ...more] = linesOf(path, TOKEN);
  if (token === undefined || more.length > 0) throw new Error(`${path} must contain exactly one token`);
  return token;
}

function linesOf(path: string, expected: RegExp): string[] {
  const file = openSync(path, 'r');
  try {
    const { mode } = fstatSync(file);
    if ((mode & 0o077) !== 0)
      throw new Error(`${path} is accessible to other users: run chmod 600 on it, and replace the secret`);
    const lines = readFileSync(file, 'utf8')
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '');
    if (lines.length === 0 || !lines.every((line) => expected.test(line)))
      throw new Error(`${path} does not have the expected format`);
    return lines;
  } finally {
    closeSync(file);
  }
}
