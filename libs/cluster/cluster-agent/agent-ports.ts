/**
 * What the control plane needs from its machine: time, randomness, files, keys and the network. The agent, the changes of workers and
 * the commands take all of them from here, so that test/simulation/control-plane can run the same code in virtual time.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { type CertifiedKey, fingerprintOf, newCredential } from '@app/certificates';
import { replaceFile, replaceFileInBackground } from '@app/files';
import type { LocalSockets } from '@app/runtime';
import { type Clock, type Random, systemClock, systemRandom } from '@app/time';
import { AdminClient } from './admin-client.js';

export interface AgentFiles {
  /** Returns null if the file does not exist. */
  read(file: string): string | null;
  /** Replaces the file atomically and durably. */
  replace(file: string, text: string): void;
  /** Like `replace`, but without blocking. Calls for the same file must not overlap. */
  replaceInBackground(file: string, text: string): Promise<void>;
  /** Creates a directory that only its owner can read, unless it exists. */
  createDirectory(directory: string): void;
  /** Returns the names in a directory, or none if it does not exist. */
  list(directory: string): string[];
  /** Deletes a directory with its contents, if it exists. */
  remove(directory: string): void;
}

export type AdminCaller = Pick<AdminClient, 'key' | 'call' | 'callWith' | 'tunnel' | 'close'>;

export interface AgentPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly files: AgentFiles;
  readonly newCredential: (nowMs: number) => CertifiedKey;
  readonly fingerprintOf: (certificate: string) => string;
  /** Returns a client that calls admin ports with this credential. */
  readonly clientOf: (credential: CertifiedKey, sockets?: LocalSockets) => AdminCaller;
}

export const systemFiles: AgentFiles = {
  read(file) {
    try {
      return readFileSync(file, 'utf8');
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return null;
      throw error;
    }
  },
  replace: (file, text) => replaceFile(file, text),
  replaceInBackground: replaceFileInBackground,
  createDirectory: (directory) => void mkdirSync(directory, { recursive: true, mode: 0o700 }),
  list: (directory) => (existsSync(directory) ? readdirSync(directory) : []),
  remove: (directory) => rmSync(directory, { recursive: true, force: true }),
};

export const systemPorts: AgentPorts = {
  clock: systemClock,
  random: systemRandom,
  files: systemFiles,
  newCredential,
  fingerprintOf,
  clientOf: (credential, sockets) => new AdminClient(credential, sockets),
};
