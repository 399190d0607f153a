/**
 * cluster.json marks the data directory of a local cluster, and records its processes. Every change replaces the whole file.
 * The pids are for display only, because the system may have reused them. Files of older releases lack some optional fields.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { DescribedCredential } from '@app/admin-api';
import type { ZoneId } from '@app/contracts';
import type { Address, Engine, TlsMode } from '@app/environment';
import { replaceFile } from '@app/files';
import type { Survival } from '@app/store';
import { CommandError } from '@app/terminal';

export const CLUSTER_FORMAT = 1;
export const CLUSTER_FILE = 'cluster.json';

export type ProcessRole = 'gateway' | 'store' | 'cassandra' | 'cache' | 'round-robin';
/** A process is `waiting` before its first start, and remains `exited` until a command starts it again. */
export type ProcessState = 'waiting' | 'starting' | 'running' | 'paused' | 'stopping' | 'exited';

export interface PlannedProcess {
  readonly name: string;
  readonly role: ProcessRole;
  /** Null for the round-robin proxy, which takes the place of a load balancer in front of all zones. */
  readonly zone: ZoneId | null;
  readonly region: string;
  readonly host: string;
  /** The port for HTTP, the wire protocol (store nodes), CQL (Cassandra nodes) or memcached. */
  readonly port: number;
  /** Null if the process has no admin API. */
  readonly adminPort: number | null;
  /** The read-only port for metrics and health checks. A cache has none. */
  readonly metricsPort?: number;
  /** An absolute path; null if the process stores nothing. */
  readonly dataDirectory: string | null;
}

export interface ProcessRecord extends PlannedProcess {
  readonly pid: number | null;
  readonly state: ProcessState;
  /** When the process entered this state, in ISO 8601. */
  readonly since: string;
  /** The exit code or the signal that ended the process. Null while it runs, and before its first start. */
  readonly exit: { readonly code: number | null; readonly signal: string | null } | null;
  /** The release that the process runs, or will run at its next start. Absent if the cluster keeps no copies of builds. */
  readonly release?: string;
  /** Set for a further worker of a host: the name of the host's first process in the same role. */
  readonly workerOf?: string;
  /** In production: set for an invited store node until its request to join has been granted. */
  readonly isJoining?: true;
  /** In production: the `NAME@VERSION` of the team's program that a gateway ran when it last started. */
  readonly application?: string;
  /** In production: set if that program is an existing application, which does not serve the REST API. */
  readonly isEmbedded?: true;
  /** In production: set for a process that has only an application's rights, to the name of that application. */
  readonly replicaOf?: string;
  readonly credentialId?: string;
}

/** The store nodes that have joined since the cluster was created, in order, and the names of the nodes that have left. */
export interface LayoutChanges {
  readonly added: readonly { readonly name: string; readonly zone: ZoneId }[];
  readonly removed: readonly string[];
}

export interface MigrationOptions {
  /** The engine that has the lists at the start of the migration. */
  readonly from: Engine;
  /** Nodes of the Cassandra cluster. */
  readonly contactPoints: readonly Address[];
}

export interface BuildsRecord {
  /** The release that gateways and store nodes run, or are being upgraded to. */
  readonly release: string;
  /**
   * The rollback target: the last release that all gateways and store nodes ran, and the features that were active when the
   * upgrade began.
   */
  readonly before: { readonly release: string; readonly features: readonly string[] } | null;
  /** The zone that is being upgraded, or at which an upgrade failed or was interrupted. */
  readonly unfinished: string | null;
  /** Set until the cluster first becomes ready on `release`. Until then, it is not known whether that release works. */
  readonly untried?: true;
}

export interface ClusterRecord {
  readonly format: number;
  readonly clusterId: string;
  /** The id that all regions of a store share. Absent if it equals the cluster id. */
  readonly storeId?: string;
  /** The regions that the same supervisor runs, including this one. Absent if there is only one. */
  readonly regions?: readonly { readonly name: string; readonly dataDirectory: string }[];
  readonly zones: number;
  readonly nodesPerZone: number;
  readonly replicationFactor: number;
  /** The failure that the cluster must survive. It is fixed when the cluster is created. */
  readonly survive?: Survival;
  readonly changes?: LayoutChanges;
  /** The credentials of applications in a production deployment. Absent if there are none. */
  readonly credentials?: readonly DescribedCredential[];
  /** The applications that received token secrets through `--keep-sessions`, until those secrets are retired. */
  readonly secretHolders?: readonly string[];
  /** Processes that have joined a production deployment, but have no address yet. Absent if there are none. */
  readonly neverStarted?: readonly { readonly name: string; readonly role: 'store' | 'gateway'; readonly zone: string }[];
  /**
   * Null after a graceful stop. The value remains set after a SIGKILL, so only the socket shows whether the supervisor is
   * running. `console` and `tv` are URLs. `auth` is set if the cluster issues access tokens.
   */
  readonly supervisor: {
    readonly pid: number;
    readonly adminSocket: string;
    readonly startedAt: string;
    readonly console?: string;
    readonly tv?: string;
    readonly auth?: true;
    readonly release?: string;
  } | null;
  readonly builds?: BuildsRecord;
  /** Absent if TLS between processes is off. */
  readonly tls?: TlsMode;
  /** Absent for the built-in engine. */
  readonly engine?: 'cassandra';
  /** Present if the lists are in a Cassandra cluster that the supervisor does not run. */
  readonly contactPoints?: readonly Address[];
  /** Set once a migration has begun. engines.json then says which engine has the current lists. */
  readonly hadBothEngines?: true;
  /** Present while the gateways use both engines. */
  readonly migration?: MigrationOptions;
  readonly processes: readonly ProcessRecord[];
}

/**
 * Returns null if the directory has no cluster.json.
 * @throws CommandError if the file is invalid or has a newer format
 */
export function readClusterFile(directory: string): ClusterRecord | null {
  const file = path.join(directory, CLUSTER_FILE);
  let record: Partial<ClusterRecord> | null = null;
  try {
    record = JSON.parse(readFileSync(file, 'utf8')) as Partial<ClusterRecord> | null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    if (!(error instanceof SyntaxError)) throw error;
  }
  const otherDirectory = 'or choose another directory with --data';
  if (typeof record?.format !== 'number' || typeof record.clusterId !== 'string' || !Array.isArray(record.processes)) {
    throw new CommandError(`${file} does not describe a Triptych cluster: remove the file, ${otherDirectory}`);
  }
  if (record.format <= CLUSTER_FORMAT) return record as ClusterRecord;
  const formats = `format ${record.format}; this one reads ${CLUSTER_FORMAT}`;
  throw new CommandError(
    `${directory} was created by a newer version of Triptych (${formats}): use that version, ${otherDirectory}`,
  );
}

export function writeClusterFile(directory: string, record: ClusterRecord): void {
  replaceFile(path.join(directory, CLUSTER_FILE), `${JSON.stringify(record, null, 2)}\n`);
}

/** Returns the first columns of a table of processes: name, role, zone, pid and port. */
export const cellsOf = ({ name, role, zone, pid, port }: ProcessRecord): string[] => [
  name,
  role,
  zone ?? '-',
  `${pid ?? '-'}`,
  `${port}`,
];
