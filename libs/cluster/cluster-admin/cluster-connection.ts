/**
 * The interface through which every command reaches a cluster. It covers all differences between a local cluster
 * (local-connection.ts) and a production deployment (production-connection.ts), so that a command need not check the kind of
 * cluster.
 */
import type { AuditNote, CreatedInvitation, InvitationRequest, KeyStage, NamedProcess } from '@app/admin-api';
import type { Address } from '@app/environment';
import type { Output } from '@app/terminal';
import type { ClusterAccess } from './admin-call.js';
import type { BackedUpCluster } from './backup/backed-up-cluster.js';
import type { BackupReport, BackupState } from './backup/backups-file.js';
import type { ProcessRecord } from './cluster-file.js';
import type { Survey } from './status/survey.js';
import type { MemberCommand, SupervisorApi } from './supervisor-protocol.js';

/** How the command found the cluster. `variables` has the credential in TRIPTYCH_CLUSTER_DIR, and `seeds` has no credential. */
export type Origin =
  | { readonly kind: 'local' | 'variables' | 'seeds' }
  | { readonly kind: 'context'; readonly name: string }
  | { readonly kind: 'host'; readonly directory: string };

/** The methods reach the cluster through `this`, so they also work on a copy in which `status`, `admin` or `call` is replaced. */
export interface ClusterConnection extends ClusterAccess {
  readonly origin: Origin;
  /** The data directory of a local cluster; null for a production deployment. */
  readonly dataDirectory: string | null;
  /** False if only the wire ports are available, so that every admin call fails. */
  readonly hasCredential: boolean;
  /** Whether the credential has the read-only role. */
  isReadOnly(): Promise<boolean>;
  /** Replaces the caller's credential. Resolves to null, or to the reason why the command cannot replace it. */
  rotateCredential(output: Output): Promise<string | null>;
  /** Records a command in the store nodes' audit log, or warns that it could not. Never fails. */
  audit(entry: AuditNote, output: Output): Promise<void>;

  /**
   * Returns a client for the supervisor, which starts and stops processes and issues access tokens.
   * @throws CommandError if the cluster has no supervisor
   */
  supervisor(): SupervisorApi;
  /** Returns the data directory if the whole cluster is on this machine and is not running, and otherwise null. */
  stoppedDirectory(): Promise<string | null>;
  /** Formats the processes for `triptych status`. */
  processLines(survey: Survey): string[];
  /** Returns the current processes if the cluster reports their pids, and otherwise `known`. */
  withCurrentPids(known: readonly ProcessRecord[]): Promise<readonly ProcessRecord[]>;
  isGatewayReady(gateway: ProcessRecord): Promise<boolean>;
  /** Returns the wire addresses of store nodes, from which a client discovers the other nodes. */
  storeSeeds(): Promise<readonly Address[]>;

  /** @throws CommandError with the reason. A change that has already begun remains in progress. */
  changeMembers(command: MemberCommand, output: Output): Promise<void>;
  /** Returns the processes that hosts have enrolled, including store nodes that are not members. */
  enrolledProcesses(): Promise<readonly NamedProcess[]>;
  /** @throws CommandError if the cluster cannot issue the invitation, or does not respond */
  invite(grant: InvitationRequest, output: Output): Promise<CreatedInvitation>;
  /** Whether the link to another region leaves the machine, and therefore needs TLS with managed certificates. */
  readonly needsTlsBetweenRegions: boolean;

  /** Who issues the certificates if the cluster does not manage them. */
  readonly externalIssuer: 'supervisor' | 'user';
  /** Applies a stage of a rotation where the keys are stored, and returns the resulting ids of the keys. */
  applyKeyStage(keys: 'token-secrets' | 'authorities', stage: KeyStage): Promise<readonly string[]>;

  /**
   * Reads the current members, settings and keys.
   * @param release the release name of this build; null if unknown
   * @throws CommandError if the cluster does not respond, or its keys or certificates cannot be read
   */
  readForBackup(release: string | null): Promise<BackedUpCluster>;
  /** Returns what `recordBackup` has stored for `triptych status`, which is nothing in a production deployment. */
  recordedBackups(): BackupReport;
  recordBackup(location: string, change: Partial<BackupState>): void;
  /** Returns the address at which a continuous backup must serve its own metrics, or undefined if there is none. */
  backupMetricsAddress(): Address | undefined;
}
