/**
 * Reads secrets from files that only their owner can read. Environment variables would leak into process lists and crash reports.
 */
import { createHash, randomBytes } from 'node:crypto';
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
 * which allows rotation (docs/operate/tls.md).
 * @throws Error with a one-line message if the file cannot be used
 */
export function clusterSecrets(path: string): ClusterSecret[] {
  return secretsIn(path).map(secretOf);
}

/** Like `clusterSecrets`, but returns the keys as hexadecimal text. */
export const secretsIn = (path: string): string[] => linesOf(path, KEY);

/** Decodes a key of 64 hexadecimal digits. The id is a hash of the key, so all gateways agree on it. */
export function secretOf(hex: string): ClusterSecret {
  const key = Buffer.from(hex, 'hex');
  return { id: createHash('sha256').update(key).digest('hex').slice(0, 8), key };
}

/** Returns 64 random hexadecimal digits, which are suitable as a key or as an admin token. */
export const newSecret = (): string => randomBytes(32).toString('hex');

/**
 * Reads the admin token: 32 to 256 characters of A-Z a-z 0-9 _ -
 * @throws Error with a one-line message if the file cannot be used
 */
export function adminToken(path: string): string {
  const [token, ...more] = linesOf(path, TOKEN);
  if (token === undefined || more.length > 0) throw new Error(`${path} must contain exactly one token`);
  return token;
}

/**
 * Returns a function that reads the admin token on every call, so that a new token takes effect at once. Admin calls are rare.
 * @throws Error with a one-line message if the file cannot be used now
 */
export const reloadedAdminToken = (path: string, log: ReloadLog): (() => string) => reloaded(() => adminToken(path), log);

export interface ReloadLog {
  warn(fields: object, message: string): void;
}

/**
 * Returns a function that calls `read`. If `read` fails, the function returns the last good value, and logs each new cause once.
 * @throws the error of the first `read`, which happens immediately
 */
export function reloaded<T>(read: () => T, log: ReloadLog): () => T {
  let value = read();
  let failure: string | null = null;
  return () => {
    try {
      value = read();
      failure = null;
    } catch (error) {
      const { message: reason } = error as Error;
      if (reason !== failure) log.warn({ reason }, 'could not reload a key file: the previous contents remain in use');
      failure = reason;
    }
    return value;
  };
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
