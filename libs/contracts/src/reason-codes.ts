/**
 * A reason code distinguishes the causes that share an error code, so that no program has to match on a message. Released reason
 * codes never change. `npm run docs` writes this table into docs/reference/errors.md.
 */
export const REASON_CODES = {
  /** Membership changes (mostly `MEMBERSHIP_REFUSED`). */
  membership: [
    'not-bootstrapped',
    'epoch-mismatch',
    'change-in-progress',
    'no-change-in-progress',
    'not-a-member',
    'already-a-member',
    'address-in-use',
    'address-mismatch',
    'zone-mismatch',
    'invalid-weight',
    'invalid-layout',
    'node-is-up',
    'members-behind',
    'new-node-unreachable',
    'feature-unavailable',
    'no-majority',
    'superseded',
    'not-stored',
  ],
  /** Region links (mostly `MEMBERSHIP_REFUSED`). */
  regions: [
    'invalid-link',
    'cluster-id-conflict',
    'store-id',
    'name-taken',
    'too-many-links',
    'tls',
    'not-linked',
    'link-missing',
    'all-regions-joining',
    'copy-incomplete',
    'region-joining',
  ],
  /** Connections (mostly `WIRE_HANDSHAKE_REFUSED`). */
  connections: [
    'cluster',
    'version',
    'schema',
    'name',
    'draining',
    'fault',
    'certificate',
    'tls',
    'untrusted',
    'distrusted',
    'revoked',
    'restore-point',
    'store-id',
    'hello-timeout',
  ],
  /** Joining a cluster (`ACCESS_DENIED`). */
  enrollment: [
    'tls',
    'admin-token-mismatch',
    'cluster',
    'name-taken',
    'key-in-use',
    'zone-mismatch',
    'join-token-unknown',
    'join-token-used',
    'join-token-expired',
    'join-token-withdrawn',
    'join-token-wrong-kind',
  ],
  /** Other admin calls and messages between processes. */
  admin: [
    'role-not-allowed',
    'host-not-allowed',
    'origin-not-allowed',
    'revoked',
    'removed',
    'never-started',
    'unknown-call',
    'unknown-supervisor-call',
    'unknown-fault',
    'faults-disabled',
    'fault-unsupported',
    'rotation-in-progress',
    'unknown-table',
    'invalid-row-name',
    'table-not-active',
  ],
  /** Backups and restores. */
  backups: [
    'too-many-backups',
    'backup-run-lost',
    'log-trimmed',
    'backup-incomplete',
    'undecryptable',
    'time-not-restorable',
    'restore-pending',
    'restore-in-progress',
    'restore-not-pending',
  ],
  /** Data directories (`STORE_FAILED`, `STORE_QUORUM_UNAVAILABLE`). */
  directories: [
    'in-use',
    'not-empty',
    'restoring',
    'not-a-data-directory',
    'other-format',
    'other-cluster',
    'other-store',
    'other-node',
    'address-space',
    'disk-reserve',
  ],
  /** Access tokens of devices (`AUTHENTICATION_REQUIRED`). */
  tokens: [
    'token-missing',
    'token-malformed',
    'token-expired',
    'token-not-yet-valid',
    'unknown-key',
    'invalid-signature',
    'algorithm-not-allowed',
    'wrong-issuer',
    'wrong-audience',
    'claim-missing',
    'claim-invalid',
  ],
} as const;

export type ReasonCode = (typeof REASON_CODES)[keyof typeof REASON_CODES][number];

const KNOWN = new Set<unknown>(Object.values(REASON_CODES).flat());

/** Returns undefined for anything that is not a reason code of this release, such as a code from a newer peer. */
export const knownReasonCode = (value: unknown): ReasonCode | undefined => (KNOWN.has(value) ? (value as ReasonCode) : undefined);
