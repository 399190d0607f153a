/** Translates a jose error into a reason for the caller and details for the log. */
import { decodeProtectedHeader, errors } from 'jose';
import type { ReasonCode, TriptychError } from '@app/contracts';
import { counted } from '@app/terminal';
import type { KeySet } from './key-ring.js';
import { type Evidence, tokenRejected } from './access-failures.js';

/** What the token was checked against. */
export interface Expectations {
  readonly keys: KeySet;
  readonly issuers: readonly string[];
  readonly algorithms: readonly string[];
  readonly toleranceS: number;
  /** Wall-clock time, in seconds. */
  readonly nowS: number;
}

export function rejectionOf(error: unknown, token: string, expectations: Expectations): TriptychError {
  if (error instanceof errors.JWTExpired || error instanceof errors.JWTClaimValidationFailed)
    return claimRejection(error, expectations);
  const keyIds = (): Evidence => {
    const expected = expectations.keys.jwks()?.keys.map(({ kid }) => kid ?? null);
    return { claim: 'kid', expected, actual: decodeProtectedHeader(token).kid };
  };
  if (error instanceof errors.JWKSNoMatchingKey)
    return tokenRejected('unknown-key', 'the token is signed with an unknown key', keyIds());
  if (error instanceof errors.JWSSignatureVerificationFailed)
    return tokenRejected('invalid-signature', "the token's signature is invalid", keyIds());
  if (error instanceof errors.JOSEAlgNotAllowed) {
    const evidence = { claim: 'alg', expected: expectations.algorithms, actual: decodeProtectedHeader(token).alg };
    return tokenRejected(
      'algorithm-not-allowed',
      'the token is unsigned, or is signed with an algorithm that is not accepted',
      evidence,
    );
  }
  const evidence = {
    claim: 'format',
    expected: '3 parts: header, claims and signature',
    actual: counted(token.split('.').length, 'part'),
  };
  return tokenRejected('token-malformed', 'the token is not a valid JSON Web Token', evidence);
}

function claimRejection(error: errors.JWTExpired | errors.JWTClaimValidationFailed, expectations: Expectations): TriptychError {
  const { claim, reason, payload } = error;
  const { issuers, nowS, toleranceS } = expectations;
  const rejected = (reasonCode: ReasonCode, why: string, expected: unknown): TriptychError =>
    tokenRejected(reasonCode, why, { claim, expected, actual: payload[claim] });
  const time = 'a time in seconds since 1970';
  if (reason === 'missing')
    return rejected('claim-missing', `the token has no claim "${claim}"`, claim === 'iss' ? issuers : time);
  if (claim === 'iss') return rejected('wrong-issuer', 'the token is from another issuer', issuers);
  if (reason === 'invalid') return rejected('claim-invalid', `the token's claim "${claim}" is not valid`, time);
  const now = `${nowS} (now), with a tolerance of ${toleranceS} s`;
  return claim === 'exp'
    ? rejected('token-expired', 'the token has expired', `after ${now}`)
    : rejected('token-not-yet-valid', 'the token is not valid yet', `before ${now}`);
}
