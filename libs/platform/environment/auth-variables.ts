import { z } from 'zod';
import { isLoopback } from './hosts.js';
import { localPathSetting } from './locations.js';
import { type Environment, readEnvironment } from './read-environment.js';
import { oneOf, someText, wholeNumber } from './values.js';
import { variable } from './variable.js';

const KEYS_EXPECTED = 'the path or https URL of a JSON Web Key Set';

/** Allows plain HTTP only on loopback, because keys could be replaced in transit. */
function keysPlaceIn(text: string): string | undefined {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return localPathSetting.safeParse(text).data;
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, username, password, href } = new URL(text);
  const isTrusted = protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname));
  return isTrusted && username === '' && password === '' ? href : undefined;
}

/** An issuer or audience may itself contain commas, so the whole text is accepted in addition to its parts. */
const alternatives = variable('a value, or a comma-separated list of values', (text) => {
  const parts = text.split(',').map((part) => part.trim());
  return text.trim() === text && !parts.includes('') ? [...new Set([...parts, text])] : undefined;
});

export const authVariables = {
  TRIPTYCH_AUTH_KEYS: variable(KEYS_EXPECTED, keysPlaceIn).optional(),
  TRIPTYCH_AUTH_ISSUER: alternatives.optional(),
  TRIPTYCH_AUTH_AUDIENCE: alternatives.optional(),
  TRIPTYCH_AUTH_AUDIENCE_CLAIM: someText.default('aud'),
  TRIPTYCH_AUTH_USER_CLAIM: someText.optional(),
  TRIPTYCH_AUTH_ROLES_CLAIM: someText.optional(),
  TRIPTYCH_AUTH_PROFILES_CLAIM: someText.optional(),
  TRIPTYCH_AUTH_MAP_USERS: oneOf('on', 'off').default('off'),
  TRIPTYCH_AUTH_CLOCK_TOLERANCE_SECONDS: wholeNumber(0, 300).default(15),
};

export const ACCESS_VARIABLES: readonly string[] = Object.keys(authVariables);

/** Adds the variable with which a gateway declines the cluster's access control. */
export const gatewayAuthVariables = { TRIPTYCH_AUTH: oneOf('on', 'off').optional(), ...authVariables };

/** Returns the variables of access control that are set. */
export const accessVariablesIn = (environment: Environment): Record<string, string> =>
  Object.fromEntries(Object.keys(gatewayAuthVariables).flatMap((name) => (environment[name] ? [[name, environment[name]]] : [])));

export const accessOf = (read: z.infer<z.ZodObject<typeof gatewayAuthVariables>>, context: z.RefinementCtx) => ({
  /** Null if the variables give no access control. */
  auth: authOf(read, context),
  /** Whether the gateway may serve without access control beside others that have it. */
  isOpenByChoice: read.TRIPTYCH_AUTH === 'off',
});

/** @throws ConfigurationError */
export const authConfiguration = (environment: Environment): ReturnType<typeof accessOf> =>
  readEnvironment(z.object(gatewayAuthVariables).transform(accessOf), environment);

/**
 * Requires keys, issuer and audience together. Omitting one must not disable access control or admit tokens meant for another
 * service.
 */
export function authOf(read: z.infer<z.ZodObject<typeof authVariables>>, context: z.RefinementCtx) {
  const { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH_ISSUER: issuer, TRIPTYCH_AUTH_AUDIENCE: audience } = read;
  const mapsUsers = read.TRIPTYCH_AUTH_MAP_USERS === 'on';
  if (keys !== undefined && issuer !== undefined && audience !== undefined) {
    return {
      keys,
      issuers: issuer,
      audiences: audience,
      audienceClaim: read.TRIPTYCH_AUTH_AUDIENCE_CLAIM,
      userClaim: read.TRIPTYCH_AUTH_USER_CLAIM,
      rolesClaim: read.TRIPTYCH_AUTH_ROLES_CLAIM,
      ...(read.TRIPTYCH_AUTH_PROFILES_CLAIM !== undefined && { profilesClaim: read.TRIPTYCH_AUTH_PROFILES_CLAIM }),
      mapsUsers,
      toleranceS: read.TRIPTYCH_AUTH_CLOCK_TOLERANCE_SECONDS,
    };
  }
  // Mapping users needs access control: without tokens, all devices that use `me` would share one list.
  if (keys === undefined && issuer === undefined && audience === undefined && !mapsUsers) return null;
  const missing = { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH_ISSUER: issuer, TRIPTYCH_AUTH_AUDIENCE: audience };
  const expected = {
    TRIPTYCH_AUTH_KEYS: KEYS_EXPECTED,
    TRIPTYCH_AUTH_ISSUER: 'the `iss` of the tokens to accept',
    TRIPTYCH_AUTH_AUDIENCE: 'the `aud` of the tokens to accept',
  };
  for (const name of Object.keys(missing) as (keyof typeof missing)[]) {
    if (missing[name] === undefined)
      context.addIssue({
        code: 'custom',
        path: [name],
        message: `${expected[name]}, because another TRIPTYCH_AUTH_ variable is set`,
      });
  }
  return z.NEVER;
}
