/** The keys and values of the cluster state. A process keeps and passes on keys that its release does not know. */
import type {
  AuditEntry,
  BackupRun,
  BackupSchedule,
  DescribedCredential,
  Grant,
  OperatorRole,
  ProcessEntry,
  ProcessRole,
  RegionKeys,
  RestoreState,
} from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import type { HistoryRecord, RingMember } from '@app/contracts';
import type { CredentialVerifier } from './applications/credential.js';

export interface OperatorEntry {
  readonly role: OperatorRole;
  readonly key: string;
  /**
   * Remains the same when the key is replaced. A revocation covers both the key and this id, so that an operator cannot evade it
   * by replacing the key at the same time.
   */
  readonly id: string;
  /** Absent if an earlier release admitted the operator. */
  readonly invitedBy?: string | undefined;
}

/** A credential of an application. */
export interface CredentialEntry extends Omit<DescribedCredential, 'id'>, CredentialVerifier {
  /** The ids of the cluster's token secrets that the application receives unchanged, because its devices hold such tokens. */
  readonly keptSecrets: readonly string[];
  /** Signs the passes of enrolled replicas. */
  readonly ticketSecret: string;
  /** Absent if an earlier release created the credential. */
  readonly createdBy?: string;
}

export interface Invitation {
  readonly grant: Grant;
  readonly by: string;
  /** The key of the invitation's creator. Revoking or replacing that key withdraws the invitation. Absent for the admin token. */
  readonly byKey?: string | undefined;
  /** The only store node that can redeem the invitation. Enforcing single use therefore requires no consensus. */
  readonly issuer: string;
  /** Unix time on the issuer's clock. */
  readonly expiresAtMs: number;
  /** The key that redeemed the invitation, and the names that it received. */
  readonly used?: { readonly key: string; readonly names: readonly string[] };
}

export interface StateValues {
  readonly [process: `process/${string}`]: ProcessEntry;
  readonly [operator: `operator/${string}`]: OperatorEntry;
  /** By key fingerprint, operator id or credential id. These entries are permanent, so a concurrent write cannot undo a revocation. */
  readonly [key: `removed/${string}`]: {
    readonly name: string;
    readonly role: ProcessRole | OperatorRole | 'application';
    readonly keptSecrets?: readonly string[];
  };
  /** By the name of a revoked administrator (departures.ts). */
  readonly [name: `departure/${string}`]: { readonly atMs: number; readonly secretIds: readonly string[] };
  readonly [id: `credential/${string}`]: CredentialEntry;
  readonly [id: `invitation/${string}`]: Invitation;
  /** The ids sort by time. */
  readonly [id: `audit/${string}`]: AuditEntry;
  /** Audit entries as `enrollment/GROUP/ID`. Each group has its own limit, so that restarts cannot displace other entries. */
  readonly [id: `enrollment/${string}`]: AuditEntry;
  /** Other regions, by cluster id. Only operators write these entries, so that a poll of a region's keys cannot undo an unlink. */
  readonly [clusterId: `region/${string}`]: { readonly name: string; readonly isLinked: boolean };
  readonly [clusterId: `region-keys/${string}`]: RegionKeys;
  /** The CAs of managed certificates. The first one signs, and all are trusted. Gateways receive empty keys. */
  readonly authorities: readonly CertifiedKey[];
  /** Keys of 64 hexadecimal digits. The first one signs tokens, and all verify. If absent, TRIPTYCH_SECRET_FILE applies. */
  readonly 'token-secrets': readonly string[];
  /** The initial members of a cluster created by `triptych init`. Written once. */
  readonly bootstrap: readonly RingMember[];
  /** The TRIPTYCH_* variables that `triptych init` or `triptych auth` set for all hosts. */
  readonly variables: Readonly<Record<string, string>>;
  /** The variables from `triptych auth` in a cluster that `init` did not create. With `variables`, it would seem to wait for its zones. */
  readonly 'access-control': Readonly<Record<string, string>>;
  /** The cluster serves no lists while a restore is awaited or running. */
  readonly restore: RestoreState;
  /** The ids of the empty data directories that may take the place of lost ones. A later loss has other ids. */
  readonly 'accepted-loss': readonly string[];
  readonly 'backup-schedule': BackupSchedule;
  readonly 'backup-run': BackupRun;
  /** By the id of the record. The least recently written ones are forgotten. */
  readonly [id: `backup-history/${string}`]: HistoryRecord;
}

export type StateKey = keyof StateValues;
/** New values by key. Null deletes a key. */
export type StateChanges = { readonly [Key in StateKey]?: StateValues[Key] | null };

/** Returns a single change. TypeScript cannot check a computed key in an object literal. */
export const change = <Key extends StateKey>(key: Key, value: StateValues[Key] | null): StateChanges =>
  ({ [key]: value }) as StateChanges;

/** The keys that gateways receive. */
export const FOR_GATEWAYS =
  /^(?:process\/|removed\/|region\/|region-keys\/|(?:authorities|token-secrets|bootstrap|variables|access-control|restore)$)/;
