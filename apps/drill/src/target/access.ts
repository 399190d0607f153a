/** Reads and checks the credentials for the REST API. */
import { X509Certificate } from 'node:crypto';
import type { Environment } from '@app/environment';
import { CommandError } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import { readUserFile } from '../json-file.js';
import type { Access } from '../load/node-http.js';

/** @throws CommandError if the token cannot be sent in a header, or `--ca` has no certificate */
export function readAccess({ ca }: Pick<DrillOptions, 'ca'>, environment: Environment): Access {
  const token = environment['TRIPTYCH_TOKEN']?.trim().replace(/^Bearer\s+/i, '') || undefined;
  if (token !== undefined && !/^[!-~]+$/.test(token))
    throw new CommandError('TRIPTYCH_TOKEN contains spaces or other characters that a token cannot have');
  return { token, ca: ca === undefined ? undefined : readAuthorities(ca) };
}

function readAuthorities(file: string): string {
  const content = readUserFile(file);
  const blocks = content.toString().match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  try {
    return (blocks ?? [content]).map((one) => new X509Certificate(one).toString()).join('');
  } catch {
    throw new CommandError(`${file} is not a certificate: --ca expects the certificate authority in PEM or DER format`);
  }
}

/**
 * An expired token would fail the run, and would leave the test users behind.
 * @throws CommandError if the token is a JWT that expires within `durationS`
 */
export function requireLastingToken({ token }: Access, durationS: number, nowMs: number = Date.now()): void {
  const expiresS = /"exp"\s*:\s*(\d+)/.exec(Buffer.from(token?.split('.')[1] ?? '', 'base64url').toString())?.[1];
  const leftS = Math.floor(Number(expiresS) - nowMs / 1_000);
  if (!(leftS < durationS)) return;
  throw new CommandError(
    `the token in TRIPTYCH_TOKEN ${leftS > 0 ? `expires in ${leftS} s` : 'has expired'}, but the drill and its cleanup need about ${Math.ceil(durationS)} s: get a new token`,
  );
}
