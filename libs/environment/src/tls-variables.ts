/** The variables for TLS between processes. */
import type { z } from 'zod';
import { file, oneOf } from './values.js';

export const TLS_MODES = ['off', 'optional', 'required'] as const;
export type TlsMode = (typeof TLS_MODES)[number];

export const tlsVariables = { TRIPTYCH_TLS: oneOf(...TLS_MODES).default('off'), TRIPTYCH_TLS_DIR: file.optional() };
type TlsVariables = z.infer<z.ZodObject<typeof tlsVariables>>;

/** Requires TRIPTYCH_TLS_DIR unless TLS is off. */
export const needsCertificates = (read: TlsVariables, context: z.RefinementCtx): void => {
  if (read.TRIPTYCH_TLS === 'off' || read.TRIPTYCH_TLS_DIR !== undefined) return;
  context.addIssue({
    code: 'custom',
    path: ['TRIPTYCH_TLS_DIR'],
    message: `the certificate directory, because TRIPTYCH_TLS is ${read.TRIPTYCH_TLS}`,
  });
};

export const tlsOf = (read: TlsVariables) =>
  read.TRIPTYCH_TLS === 'off' ? {} : { tls: { mode: read.TRIPTYCH_TLS, directory: read.TRIPTYCH_TLS_DIR! } };
