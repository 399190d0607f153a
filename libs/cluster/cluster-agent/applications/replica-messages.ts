/**
 * The calls between an application's replica and the store nodes. A replica enrolls once, at any store node, which audits the
 * enrollment and returns a pass. With that pass, the replica then reports to every store node for as long as it runs.
 */
import { z } from 'zod';
import { AddressSchema, Name } from '../enrollment.js';

export const ReplicaClaimSchema = z.object({ credentialId: z.string().regex(/^[0-9a-f]{16}$/), signature: z.string().max(100) });

export const ReplicaPassSchema = ReplicaClaimSchema.extend({ ticket: z.string().max(100) });

/** An operator's terminal shows these texts. */
const printable = (text: string): string => text.replaceAll(/[^!-~]/g, '?').slice(0, 256);

export const ReplicaReportSchema = z.object({
  pass: ReplicaPassSchema,
  zone: Name,
  address: AddressSchema.extend({ host: z.string().regex(/^[\w.:%-]{1,255}$/) }).nullable(),
  program: z
    .object({ application: z.string().transform(printable).exactOptional(), isEmbedded: z.literal(true).exactOptional() })
    .optional(),
  digest: z.string().max(100),
  needsCertificate: z.boolean(),
  requiresTokens: z.boolean().optional(),
});

export const UserDataRequestSchema = z.object({
  action: z.enum(['export', 'erase']),
  user: z.string().refine((subject) => Name.safeParse(subject.replace(/^@/, '')).success, 'must name a user or a group'),
  level: z.enum(['QUORUM', 'ALL']).default('QUORUM'),
  session: z.array(z.object({ table: z.string(), row: z.string(), seen: z.string() })).default([]),
});
