/** The messages with which operators read and change the cluster state. The state stores some of them unchanged. */
import type { CertifiedKey } from '@app/certificates';
import type { ListRights } from '@app/contracts';
import type { TlsMode } from '@app/environment';
import type { Caller } from '../admin-route.js';
import type { ScheduleReport } from './backup-messages.js';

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
  /** Set for a gateway that last ran with access control. */
  readonly requiresTokens?: true | undefined;
  /** Set for a further worker of a host: the name of the host's first process in the same role. */
  readonly workerOf?: string | undefined;
  /** What the process ran when it last started, so that `triptych status` can tell which application is down. */
  readonly program?: Program | undefined;
}

export interface NamedProcess extends ProcessEntry {
  readonly name: string;
}

export type StartedProcess = NamedProcess & { readonly address: ProcessAddress };

export interface Replica extends StartedProcess {
  readonly credentialId: string;
}

export interface ClusterDescription {
  readonly clusterId: string;
  /** The store node that responded. */
  readonly node: string;
  /** Whether that node cannot reach a majority of the store nodes. */
  readonly isCutOff: boolean;
  /** Whether a cluster from `triptych init` still lacks its initial members. */
  readonly isWaitingForZones: boolean;
  readonly caller: Pick<Caller, 'name' | 'role'>;
  readonly replicationFactor: number;
  /** TLS on the wire, as configured on the responding node. */
  readonly tls: TlsMode;
  readonly managesCertificates: boolean;
  /** The names of the CAs of managed certificates. The first one signs. */
  readonly authorities: readonly string[];
  readonly processes: readonly NamedProcess[];
  /** The credentials of applications, and the replicas that use them. */
  readonly credentials: readonly DescribedCredential[];
  readonly replicas?: readonly Replica[];
  /** The applications that have token secrets which other gateways accept. */
  readonly secretHolders?: readonly string[];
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

export interface AuditNote {
  readonly action: string;
  readonly user?: string;
  readonly count?: number;
}

/** What a join token allows. A `host` runs a store node and a gateway. */
export type Grant =
  | ({ readonly for: 'host'; readonly zone?: string | undefined } & Omit<JoinRequest, 'by'>)
  | { readonly for: 'gateway' }
  | { readonly for: 'operator'; readonly name: string; readonly role: OperatorRole };

export type InvitationRequest = Grant & { readonly expiresInMs?: number };

export interface CreatedInvitation {
  readonly id: string;
  readonly token: string;
  /** ISO 8601. */
  readonly expiresAt: string;
}

export interface InvitationState {
  readonly state: 'open' | 'used' | 'expired';
  /** The names that the cluster gave to the operator or the processes. A host's store node comes first. */
  readonly names: readonly string[];
  readonly expiresAt: string;
}

/** The contents of a TLS directory. */
export interface IssuedCertificate extends CertifiedKey {
  /** The certificates of all trusted CAs, in PEM format. */
  readonly trusted: string;
}

export interface CommandCertificate extends IssuedCertificate {
  /** The name to use on the wire, with the role `gateway` or `backup`. */
  readonly name: string;
}

export interface CredentialRequest extends Partial<ListRights> {
  readonly privacy?: boolean;
  readonly keepSessions?: boolean;
}

export interface ApplicationRights extends ListRights {
  readonly application: string;
  /** Whether the application may export and erase users. */
  readonly privacy: boolean;
}

/** A credential of an application, without its keys. */
export interface DescribedCredential extends ApplicationRights {
  /** ISO 8601. */
  readonly createdAt: string;
  /** Set once replicas have run in several zones at the same time. The verdicts need this after replicas have expired. */
  readonly isMultiZone?: true | undefined;
  readonly id: string;
}

export interface CreatedCredential extends DescribedCredential {
  readonly credential: string;
  /** The ids of the application's other credentials, which remain valid. */
  readonly earlier: readonly string[];
  /** Whether the application has token secrets that other gateways accept. */
  readonly holdsSecrets: boolean;
}

/** A revoked administrator, and the secrets from before the revocation that are still in use. */
export interface Departure {
  readonly name: string;
  /** Whether `triptych init` created the cluster. Otherwise all processes share one admin token. */
  readonly isOnHosts: boolean;
  /** The linked regions, which have their own operators. */
  readonly regions: readonly { readonly name: string; readonly clusterId: string }[];
  readonly operators: readonly { readonly name: string; readonly invitedBy?: string | undefined }[];
  /** Without further workers. */
  readonly processes: readonly NamedProcess[];
  readonly hasAdminToken: boolean;
  readonly credentials: readonly (ApplicationRights & { readonly id: string; readonly createdBy?: string | undefined })[];
  /** The current backup schedule. */
  readonly schedule: ScheduleReport['schedule'];
  /** Whether the schedule still has the same key or, without encryption, the same location. */
  readonly hasBackupKey: boolean;
  /** Whether a token secret of that time has not been retired. */
  readonly hasTokenSecret: boolean;
}

/** See ../key-stages.ts. */
export interface StageRequest {
  readonly stage: 'add' | 'promote' | 'retire';
  readonly expected: readonly string[];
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

export interface TrustRequest extends Pick<RegionKeys, 'stores'> {
  readonly name: string;
  readonly clusterId: string;
}

export interface UnreachedRegion {
  readonly name: string;
  readonly reason: string;
}
