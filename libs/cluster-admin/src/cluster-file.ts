/**
 * cluster.json records what runs where, and marks the data directory of a cluster. Every change replaces the whole file. Its pids are for
 * display only: by now they may belong to other processes.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { TlsMode } from '@app/environment';
import type { Survival } from '@app/store';
import { CommandError } from '@app/terminal';
import type { LayoutChanges, PlannedProcess } from './cluster-plan.js';
import type { MigrationOptions } from './migrating-cluster.js';

export const CLUSTER_FORMAT = 1;
export const CLUSTER_FILE = 'cluster.json';

/** `waiting`: not started yet. `exited`: stays so until somebody starts it again. */
export type ProcessState = 'waiting' | 'starting' | 'running' | 'paused' | 'stopping' | 'exited';

export interface ProcessRecord extends Omit<PlannedProcess, 'metricsPort'> {
  /** Absent in files of older versions. */
  readonly metricsPort?: number;
  readonly pid: number | null;
  readonly state: ProcessState;
  /** When it entered this state, ISO 8601. */
  readonly since: string;
  /** How it last ended: one of the two is null. Null while it runs and before its first start. */
  readonly exit: { readonly code: number | null; readonly signal: string | null } | null;
  /** The build that it runs, or will run when it is started again; absent if it is run in place. */
  readonly release?: string;
}

/** For `upgrade`: where the cluster is, and what it can return to. */
export interface BuildsRecord {
  /** What gateways and store nodes run, or are being taken to. */
  readonly release: string;
  /** The last release that all of them ran before. `features`: those in use when the upgrade began. */
  readonly before: { readonly release: string; readonly features: readonly string[] } | null;
  /** The zone that was being upgraded when an upgrade failed or was interrupted. */
  readonly unfinished: string | null;
  /** The cluster has never been ready with `release`, which may be a broken one. Absent otherwise, and in files of older versions. */
  readonly untried?: true;
}

export interface ClusterRecord {
  readonly format: number;
  readonly clusterId: string;
  readonly zones: number;
  readonly nodesPerZone: number;
  readonly replicationFactor: number;
  /** The loss that the cluster must survive, fixed at its founding; absent in files of older versions. */
  readonly survive?: Survival;
  /** Absent until store nodes join or leave. */
  readonly changes?: LayoutChanges;
  /** Null after an orderly stop, but not after a SIGKILL: only the socket shows whether it runs. `console` and `tv` are URLs. `auth`: requests need a token. */
  readonly supervisor: {
    readonly pid: number;
    readonly adminSocket: string;
    readonly startedAt: string;
    readonly console?: string;
    readonly tv?: string;
    readonly auth?: true;
    readonly release?: string;
  } | null;
  /** Absent if the programs are run in place, and in files of older versions. */
  readonly builds?: BuildsRecord;
  /** Between processes; absent if it is off. */
  readonly tls?: TlsMode;
  /** Absent if store nodes keep the lists. */
  readonly engine?: 'cassandra';
  /** Lists were moved between the engines here, and engines.json says which one has them; absent otherwise. */
  readonly hadBothEngines?: true;
  /** For `migrate`: lists are moving. Absent otherwise. */
  readonly migration?: MigrationOptions;
  readonly processes: readonly ProcessRecord[];
}

/** Null if there is no such file. @throws CommandError if it has a newer format or is not a cluster's */
export function readClusterFile(directory: string): ClusterRecord | null {
  const file = path.join(directory, CLUSTER_FILE);
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  const record = parse(text);
  if (typeof record?.format !== 'number' || typeof record.clusterId !== 'string' || !Array.isArray(record.processes)) {
    throw new CommandError(`${file} is not a cluster's: remove it yourself, or choose another directory with --data`);
  }
  if (record.format > CLUSTER_FORMAT) {
    throw new CommandError(
      `${directory} was created by a newer version of Triptych (format ${record.format}; this one reads ${CLUSTER_FORMAT}): ` +
        'use that version, or choose another directory with --data',
    );
  }
  return record as ClusterRecord;
}

function parse(text: string): Partial<ClusterRecord> | null {
  try {
    return JSON.parse(text) as Partial<ClusterRecord> | null;
  } catch {
    return null;
  }
}

export function writeClusterFile(directory: string, record: ClusterRecord): void {
  const file = path.join(directory, CLUSTER_FILE);
  const first = !existsSync(file);
  writeFileSync(`${file}.next`, `${JSON.stringify(record, null, 2)}\n`, { mode: 0o600, flush: true });
  renameSync(`${file}.next`, file);
  // A power loss may undo later changes, but not the first one, which marks the directory as ours.
  if (first) syncDirectory(directory);
}

function syncDirectory(directory: string): void {
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** The cells that every table of processes begins with. */
export const cellsOf = ({ name, role, zone, pid, port }: ProcessRecord): string[] => [
  name,
  role,
  zone ?? '-',
  String(pid ?? '-'),
  String(port),
];
