/** The variables for TLS between processes. */
import path from 'node:path';
import type { z } from 'zod';
import { file, oneOf } from './values.js';

export const TLS_MODES = ['off', 'optional', 'required'] as const;
export type TlsMode = (typeof TLS_MODES)[number];

export const tlsVariables = { TRIPTYCH_TLS: oneOf(...TLS_MODES).default('off'), TRIPTYCH_TLS_DIR: file.optional() };
export type TlsVariables = z.infer<z.ZodObject<typeof tlsVariables>> & { readonly TRIPTYCH_CLUSTER_DIR?: string | undefined };

/** Without TRIPTYCH_TLS_DIR, a process with a cluster directory uses the certificates that its agent manages. */
const directoryOf = ({ TRIPTYCH_TLS_DIR: own, TRIPTYCH_CLUSTER_DIR: cluster }: TlsVariables): string | undefined =>
  own ?? (cluster && path.join(cluster, 'tls'));

/** Requires a certificate directory unless TLS is off. */
export const needsCertificates = (read: TlsVariables, context: z.RefinementCtx): void => {
  if (read.TRIPTYCH_TLS === 'off' || directoryOf(read) !== undefined) return;
  context.addIssue({
    code: 'custom',
    path: ['TRIPTYCH_TLS_DIR'],
    message: `the certificate directory, because TRIPTYCH_TLS is ${read.TRIPTYCH_TLS}`,
  });
};

export const tlsOf = (read: TlsVariables) =>
  read.TRIPTYCH_TLS === 'off' ? {} : { tls: { mode: read.TRIPTYCH_TLS, directory: directoryOf(read)! } };
