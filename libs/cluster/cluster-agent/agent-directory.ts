/**
 * The files in TRIPTYCH_CLUSTER_DIR. Only their owner can read them.
 *
 *     identity.json   the name of the process, and the key with which it identifies itself on admin ports
 *     state.json      its copy of the cluster state
 *     guarded         present unless a gateway last ran without access control, or its directory is from 0.4.0
 *     last-store      which data directory a store node last had (directory-memory-file.ts in libs/store)
 *     tls/            its managed certificates (managed-certificates.ts)
 */
import path from 'node:path';
import type { ProcessRole, ReplicaPass, StateEntries } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import type { ListRights } from '@app/contracts';
import { CommandError } from '@app/terminal';
import type { Clock } from '@app/time';
import { type AgentFiles, systemFiles } from './agent-ports.js';
import { ClusterState } from './cluster-state.js';

export interface AgentIdentity {
  readonly clusterId: string;
  readonly name: string;
  readonly role: ProcessRole;
  readonly credential: CertifiedKey;
  /** Set for a replica of an application. */
  readonly replica?: ReplicaIdentity;
}

export interface ReplicaIdentity {
  readonly pass: ReplicaPass;
  readonly rights: ListRights;
  readonly guardedGateways?: readonly string[] | undefined;
}

const FORMAT = 1;

export const guardedFile = (directory: string): string => path.join(directory, 'guarded');

/**
 * Returns null if the directory has no identity.
 * @throws CommandError if the file cannot be used
 */
export const readIdentity = (directory: string, files: AgentFiles = systemFiles): AgentIdentity | null =>
  read<AgentIdentity>(files, directory, 'identity.json');

/** Creates the directory if necessary. The identity is written last, so a directory that has one is complete. */
export function createAgentDirectory(
  directory: string,
  identity: AgentIdentity,
  entries: StateEntries,
  files: AgentFiles = systemFiles,
): void {
  files.createDirectory(directory);
  write(files, directory, 'state.json', { entries });
  if (identity.role === 'gateway') files.replace(guardedFile(directory), '');
  write(files, directory, 'identity.json', identity);
}

/**
 * Returns the state in the directory. Every change is written to state.json, so only the agent may modify the state.
 * @throws CommandError if the file cannot be used
 */
export function openState(
  directory: string,
  clock: Pick<Clock, 'wallMs'>,
  { mayStartEmpty = false, files = systemFiles } = {},
): ClusterState {
  const entries = read<{ entries: StateEntries }>(files, directory, 'state.json', { isExpendable: true })?.entries;
  if (entries === undefined && !mayStartEmpty) {
    const remedy = 'replace it with a copy of the same file from another host';
    throw new CommandError(`${path.join(directory, 'state.json')} is missing or damaged: ${remedy}`);
  }
  return new ClusterState(entries ?? {}, clock, (changed) =>
    files.replaceInBackground(path.join(directory, 'state.json'), textOf({ entries: changed })),
  );
}

const textOf = (content: object): string => `${JSON.stringify({ format: FORMAT, ...content })}\n`;

const write = (files: AgentFiles, directory: string, name: string, content: object): void =>
  files.replace(path.join(directory, name), textOf(content));

/** Returns null if the file is missing, or is damaged and expendable. */
function read<T>(files: AgentFiles, directory: string, name: string, { isExpendable = false } = {}): T | null {
  const file = path.join(directory, name);
  let content: (T & { readonly format?: number }) | null;
  try {
    const text = files.read(file);
    if (text === null) return null;
    content = JSON.parse(text) as typeof content;
  } catch (error) {
    if (error instanceof SyntaxError && isExpendable) return null;
    // The message of a SyntaxError quotes the file, which contains keys.
    throw new CommandError(`cannot read ${file}: ${error instanceof SyntaxError ? 'it is damaged' : (error as Error).message}`);
  }
  if (content?.format === FORMAT) return content;
  throw new CommandError(`cannot read ${file}: it has format ${content?.format}, but this release reads format ${FORMAT}`);
}
