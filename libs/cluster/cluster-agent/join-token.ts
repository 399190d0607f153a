/** A join token has the form `triptych-FOR.ADDRESS.ID.SECRET`. ADDRESS is the issuer's admin port, encoded in base64url. */
import { createHmac } from 'node:crypto';
import type { Grant } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import { type Address, readAddresses, textOfAddresses } from '@app/environment';
import { UsageError } from '@app/terminal';

export interface JoinToken {
  readonly for: Grant['for'];
  readonly address: Address;
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** 32 hexadecimal digits. */
  readonly secret: string;
}

const TOKEN = /^triptych-(host|gateway|operator)\.([\w-]{1,400})\.([0-9a-f]{16})\.([0-9a-f]{32})$/;

export const textOfToken = (token: JoinToken): string =>
  `triptych-${token.for}.${Buffer.from(textOfAddresses([token.address])).toString('base64url')}.${token.id}.${token.secret}`;

/**
 * Ignores whitespace and quotes, which copying from a message can add.
 * @throws UsageError, whose message does not repeat the token
 */
export function readJoinToken(text: string): JoinToken {
  if (text.includes('triptych-application.'))
    throw new UsageError("this is an application's credential, which needs no join: put it in TRIPTYCH_CREDENTIAL");
  const [, kind, encoded = '', id, secret] = TOKEN.exec(text.replaceAll(/[\s"'`‘’“”]/g, '')) ?? [];
  const decoded = Buffer.from(encoded, 'base64url').toString();
  const [address] = (/^[\w.:%[\]-]+$/.test(decoded) && readAddresses(decoded)) || [];
  if (address === undefined)
    throw new UsageError('the join token is incomplete or malformed: copy the whole token that triptych invite printed');
  return { for: kind as Grant['for'], address, id: id!, secret: secret! };
}

/**
 * Derives the secret of a token from the issuer's private key. The secret is not stored in the cluster state, because a store node
 * that is removed later could otherwise use the tokens that were still unused at its removal.
 */
export const secretOfToken = (id: string, issuer: CertifiedKey): string =>
  createHmac('sha256', issuer.key).update(`triptych join token ${id}`).digest('hex').slice(0, 32);
