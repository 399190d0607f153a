/** The settings of access control: whose tokens a gateway accepts, and where their keys are. */
import { z } from 'zod';
import { isLoopback } from './hosts.js';
import { localPathSetting } from './locations.js';
import { someText } from './values.js';
import { variable } from './variable.js';

const KEYS_EXPECTED = 'a file with a JSON Web Key Set, or the https URL of one';

/** Keys that came over plain HTTP could be anybody's, unless they came from this machine. */
function keysPlaceIn(text: string): string | undefined {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return localPathSetting.safeParse(text).data;
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, username, password, href } = new URL(text);
  const isTrusted = protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname));
  return isTrusted && username === '' && password === '' ? href : undefined;
}

export const authVariables = {
  TRIPTYCH_AUTH_KEYS: variable(KEYS_EXPECTED, keysPlaceIn).optional(),
  TRIPTYCH_AUTH_ISSUER: someText.optional(),
  TRIPTYCH_AUTH_AUDIENCE: someText.optional(),
  TRIPTYCH_AUTH_USER_CLAIM: someText.default('sub'),
  TRIPTYCH_AUTH_ROLES_CLAIM: someText.default('roles'),
};

/** Keys, issuer and audience only work together. One that is forgotten must not leave the gateway open, or open to tokens for others. */
export function authOf(read: z.infer<z.ZodObject<typeof authVariables>>, context: z.RefinementCtx) {
  const { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH_ISSUER: issuer, TRIPTYCH_AUTH_AUDIENCE: audience } = read;
  if (keys !== undefined && issuer !== undefined && audience !== undefined) {
    return { keys, issuer, audience, userClaim: read.TRIPTYCH_AUTH_USER_CLAIM, rolesClaim: read.TRIPTYCH_AUTH_ROLES_CLAIM };
  }
  if (keys === undefined && issuer === undefined && audience === undefined) return null;
  const missing = { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH_ISSUER: issuer, TRIPTYCH_AUTH_AUDIENCE: audience };
  const expected = { TRIPTYCH_AUTH_KEYS: KEYS_EXPECTED, TRIPTYCH_AUTH_ISSUER: 'the `iss` of the tokens to accept', TRIPTYCH_AUTH_AUDIENCE: 'the `aud` of the tokens to accept' };
  for (const name of Object.keys(missing) as (keyof typeof missing)[]) {
    if (missing[name] === undefined) context.addIssue({ code: 'custom', path: [name], message: `${expected[name]}, because another TRIPTYCH_AUTH_ variable is set` });
  }
  return z.NEVER;
}
