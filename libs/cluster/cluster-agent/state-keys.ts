/** The keys and values of the cluster state. A process keeps and passes on keys that its release does not know. */
import type { CertifiedKey } from '@app/certificates';
import type { ListRights, RingMember } from '@app/contracts';
import type { CredentialVerifier } from './applications/credential.js';
import type { BackupRun, BackupSchedule, RestoreState } from './backup-state.js';

export type ProcessRole = 'store' | 'gateway';
export type OperatorRole = 'admin' | 'read-only';

export interface ProcessAddress {
  readonly host: string;
  /** The wire port of a store node, or the HTTP port of a gateway. */
  readonly port: number;
  readonly adminPort: number;
  readonly metricsPort?: number | undefined;
}

/** How a store node that joined with a token asks to become a member. */
export interface JoinRequest {
  /** The operator who created the invitation. */
  readonly by: string;
  /** The member whose place the node takes. */
  readonly replaces?: string | undefined;
  /** Other members that are permanently lost. */
  readonly gone?: readonly string[] | undefined;
}

/** A team's own program, which runs in the role of a gateway. */
export interface Program {
  /** `NAME@VERSION`, if the program has a package.json. */
  readonly application?: string;
  /** Set for an existing application that embeds `TriptychModule`. */
  readonly isEmbedded?: true;
}

export interface ProcessEntry {
  readonly role: ProcessRole;
  readonly zone: string;
  /** The fingerprint of the key with which the process identifies itself on admin ports. */
  readonly key: string;
  /** Null until the process first starts. */
  readonly address: ProcessAddress | null;
  readonly join?: JoinRequest | undefined;
  /** Set for a gateway that enrolled with the admin token. Such a gateway deletes its entry when it stops. */
  readonly isTransient?: true | undefined;
  /** Set for a further worker of a host: the name of the host's first process in the same role. */
  readonly workerOf?: string | undefined;
  /** What the process ran when it last started, so that `triptych status` can tell which application is down. */
  readonly program?: Program | undefined;
}

export interface NamedProcess extends ProcessEntry {
  readonly name: string;
}

export interface OperatorEntry {
  readonly role: OperatorRole;
  readonly key: string;
  /**
   * Remains the same when the key is replaced. A revocation covers both the key and this id, so that an operator cannot evade it
   * by replacing the key at the same time.
   */
  readonly id: string;
}

/** A credential of an application. */
export interface CredentialEntry extends ListRights, CredentialVerifier {
  readonly application: string;
  /** Whether the application may export and erase users. */
  readonly privacy: boolean;
  /** The ids of the cluster's token secrets that the application receives unchanged, because its devices hold such tokens. */
  readonly keptSecrets: readonly string[];
  /** Set once replicas have run in several zones at the same time. The verdicts need this after replicas have expired. */
  readonly isMultiZone?: true | undefined;
  /** Signs the passes of enrolled replicas. */
  readonly ticketSecret: string;
  /** ISO 8601. */
  readonly createdAt: string;
}

/** What a join token allows. A `host` runs a store node and a gateway. */
export type Grant =
  | ({ readonly for: 'host'; readonly zone?: string | undefined } & Omit<JoinRequest, 'by'>)
  | { readonly for: 'gateway' }
  | { readonly for: 'operator'; readonly name: string; readonly role: OperatorRole };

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

export interface AuditEntry {
  /** ISO 8601. */
  readonly at: string;
  readonly by: string;
  /** The process that received the call. */
  readonly via: string;
  /** The method and the path, such as `POST /admin/members`. */
  readonly call: string;
  /** The request body as JSON, without secrets and at most 500 characters long. */
  readonly body?: string | undefined;
  readonly outcome: 'done' | 'unknown';
}

/** The keys of another region. */
export interface RegionKeys {
  /** Its store nodes, with the fingerprints of the keys that they present on admin ports. */
  readonly stores: readonly (Pick<NamedProcess, 'name' | 'key'> & Pick<ProcessAddress, 'host' | 'adminPort'>)[];
  /** The names of the store nodes that it has removed. */
  readonly removed: readonly string[];
  /** The certificates of its CAs, in PEM format. The first one signs. Empty unless the region manages its certificates. */
  readonly authorities: readonly string[];
  /** Its token secrets, in hexadecimal. */
  readonly secrets: readonly string[];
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
  /** The TRIPTYCH_* variables that `triptych init` set for all hosts. */
  readonly variables: Readonly<Record<string, string>>;
  /** The cluster serves no lists while a restore is awaited or running. */
  readonly restore: RestoreState;
  readonly 'backup-schedule': BackupSchedule;
  readonly 'backup-run': BackupRun;
}

export type StateKey = keyof StateValues;
/** New values by key. Null deletes a key. */
export type StateChanges = { readonly [Key in StateKey]?: StateValues[Key] | null };

/** Returns a single change. TypeScript cannot check a computed key in an object literal. */
export const change = <Key extends StateKey>(key: Key, value: StateValues[Key] | null): StateChanges =>
  ({ [key]: value }) as StateChanges;

/** The keys that gateways receive. */
export const FOR_GATEWAYS =
  /^(?:process\/|removed\/|region\/|region-keys\/|(?:authorities|token-secrets|bootstrap|variables|restore)$)/;
