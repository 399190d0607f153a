/** The messages between the agents of processes (libs/cluster/cluster-agent). Operators do not send them. */
import type { CertifiedKey } from '@app/certificates';
import type { ListRights } from '@app/contracts';
import type { AuditEntry, IssuedCertificate, ProcessAddress, ProcessRole, Program, RegionKeys } from './cluster-messages.js';

export interface StateEntry {
  /** Usually the Unix time of the write, in ms. Negative for a default. */
  readonly version: number;
  /** Null if the key was deleted. */
  readonly value: unknown;
}

export type StateEntries = Readonly<Record<string, StateEntry>>;

export type Applicant =
  | {
      readonly for: 'host';
      readonly invitation: string;
      readonly zone: string;
      readonly isNewZone?: boolean | undefined;
      readonly gatewayKey: string;
    }
  | { readonly for: 'gateway'; readonly invitation: string; readonly zone: string; readonly isNewZone?: boolean | undefined }
  | { readonly for: 'operator'; readonly invitation: string }
  // A process that is configured by variables uses the admin token as the secret.
  | {
      readonly for: 'process';
      readonly clusterId: string;
      readonly name: string;
      readonly role: ProcessRole;
      readonly zone: string;
    };

export interface Enrolled {
  readonly proof: string;
  readonly clusterId: string;
  /** The name of the operator or process. A host has two: that of its store node, and that of its gateway. */
  readonly names: readonly string[];
  /** The part of the cluster state that the applicant may have. */
  readonly entries: StateEntries;
  /** `triptych join` of 0.4.0 starts only one worker without it. */
  readonly supportsWorkers: true;
}

export interface SyncRequest {
  readonly digest: string;
  /** Null if the caller is a transient gateway that is stopping. */
  readonly address: ProcessAddress | null;
  readonly startedAtMs: number;
  /** The calls that a gateway has audited. Only store nodes write to the state. */
  readonly audit: readonly AuditEntry[];
  readonly requiresTokens?: boolean | undefined;
}

export interface SyncReply {
  /** Absent if the caller's copy is the same. */
  readonly entries?: StateEntries;
  readonly mustClaim?: true;
  /** The applications with a running replica that requires tokens, if there are any. */
  readonly guardedApplications?: readonly string[];
}

export interface AddressClaim {
  readonly address: ProcessAddress;
  readonly startedAtMs: number;
  /** Whether the process has yet to open its ports. */
  readonly isStarting: boolean;
}

export interface ClaimReply {
  /** Why the caller must not run, and the remedy. Null if the address is now the caller's. */
  readonly conflict: string | null;
}

export interface RegisteredWorkers {
  /** One for each key of the request, or null if that key has been revoked. */
  readonly names: readonly (string | null)[];
  /** The part of the cluster state that the workers may read. */
  readonly entries: StateEntries;
}

export interface RegionKeysRequest {
  /** The digest of the keys that the caller has. If they are current, the response omits them. */
  readonly digest: string | null;
  readonly needsCertificate: boolean;
}

export interface RegionKeysReply {
  readonly keys?: RegionKeys;
  readonly issued?: CertifiedKey | null;
}

/** Proves that the holder of a credential has signed the caller's key. */
export interface ReplicaClaim {
  readonly credentialId: string;
  readonly signature: string;
}

/** Only an audited enrollment yields the `ticket`. */
export interface ReplicaPass extends ReplicaClaim {
  readonly ticket: string;
}

export interface SavedKeys {
  readonly url: string;
  /** The Unix time at which the provider sent the keys. */
  readonly readAtMs: number;
  /** The JSON Web Key Set. */
  readonly text: string;
}

export interface EnrolledReplica {
  readonly proof: string;
  readonly ticket: string;
  readonly clusterId: string;
  readonly replicationFactor: number;
  readonly name: string;
  readonly rights: ListRights;
  /** The IP address from which the replica called. */
  readonly host: string;
  readonly entries: StateEntries;
  readonly issued: IssuedCertificate;
  readonly savedKeys?: SavedKeys | null;
  /** The gateways and applications that require tokens. Absent in 0.4.0. */
  readonly guardedGateways?: readonly string[];
}

export interface ReplicaReport {
  readonly pass: ReplicaPass;
  readonly zone: string;
  /** Null until the replica's admin port is open, and when the replica stops. */
  readonly address: ProcessAddress | null;
  readonly program?: Program;
  /** From the previous reply. */
  readonly digest: string;
  readonly needsCertificate: boolean;
  readonly requiresTokens?: boolean | undefined;
}

export interface ReportReply {
  readonly digest: string;
  /** Absent if the digest has not changed. */
  readonly entries?: StateEntries;
  readonly issued?: CertifiedKey;
}

/** Asks a built-in gateway to export or erase a user. */
export interface UserDataRequest {
  readonly action: 'export' | 'erase';
  /** A user's id, or `@` and a group's id. */
  readonly user: string;
  readonly level?: 'QUORUM' | 'ALL';
  /** What the erasing session has seen of each row, in base64. */
  readonly session?: readonly { readonly table: string; readonly row: string; readonly seen: string }[];
}
