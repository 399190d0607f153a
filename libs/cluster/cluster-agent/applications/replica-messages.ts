/**
 * The calls between an application's replica and the store nodes. A replica enrolls once, at any store node, which audits the
 * enrollment and returns a pass. With that pass, the replica then reports to every store node for as long as it runs.
 */
import { z } from 'zod';
import type { CertifiedKey } from '@app/certificates';
import type { ListRights } from '@app/contracts';
import type { StateEntries } from '../cluster-state.js';
import { AddressSchema, Name } from '../enrollment.js';
import type { IssuedCertificate } from '../managed-certificates.js';
import type { SavedKeys } from '../saved-keys.js';

/** Proves that the holder of a credential has signed the caller's key. */
export const ReplicaClaim = z.object({ credentialId: z.string().regex(/^[0-9a-f]{16}$/), signature: z.string().max(100) });
export type ReplicaClaim = z.output<typeof ReplicaClaim>;

/** Only an audited enrollment yields the `ticket`. */
export const ReplicaPass = ReplicaClaim.extend({ ticket: z.string().max(100) });
export type ReplicaPass = z.output<typeof ReplicaPass>;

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
  /** Absent in earlier releases. */
  readonly savedKeys?: SavedKeys | null;
}

/** An operator's terminal shows these texts. */
const printable = (text: string): string => text.replaceAll(/[^!-~]/g, '?').slice(0, 256);

export const ReplicaReport = z.object({
  pass: ReplicaPass,
  zone: Name,
  /** Null until the replica's admin port is open, and when the replica stops. */
  address: AddressSchema.extend({ host: z.string().regex(/^[\w.:%-]{1,255}$/) }).nullable(),
  program: z
    .object({ application: z.string().transform(printable).exactOptional(), isEmbedded: z.literal(true).exactOptional() })
    .optional(),
  /** From the previous reply. */
  digest: z.string().max(100),
  needsCertificate: z.boolean(),
});
export type ReplicaReport = z.output<typeof ReplicaReport>;

export interface ReportReply {
  readonly digest: string;
  /** Absent if the digest has not changed. */
  readonly entries?: StateEntries;
  readonly issued?: CertifiedKey;
}

/** Asks a built-in gateway to export or erase a user. */
export const UserDataRequest = z.object({
  action: z.enum(['export', 'erase']),
  /** A user's id, or `@` and a group's id. */
  user: z.string().refine((subject) => Name.safeParse(subject.replace(/^@/, '')).success, 'must name a user or a group'),
  level: z.enum(['QUORUM', 'ALL']).default('QUORUM'),
  /** What the erasing session has seen of each row, in base64. */
  session: z.array(z.object({ table: z.string(), row: z.string(), seen: z.string() })).default([]),
});
export type UserDataRequest = z.input<typeof UserDataRequest>;
