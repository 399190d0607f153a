/** Decides which access tokens the gateways of a local cluster require: the cluster's own, an identity provider's, or none. */
import type { TokenRequest } from '@app/cluster-admin';
import type { Environment } from '@app/environment';
import { CommandError, commandTo } from '@app/terminal';
import { hasIssuerKey, openIssuer } from './local-issuer.js';

export interface ClusterAuth {
  /** Whether the gateways require tokens that this cluster issues. */
  readonly hasAuth: boolean;
  /** Whether the gateways require tokens from an external identity provider instead. */
  readonly hasIdentityProvider: boolean;
  /** The variables that the processes inherit, including those that make gateways accept this cluster's tokens. */
  readonly environment: Environment;
  /** @throws CommandError if the cluster issues no tokens, or the user id is invalid */
  readonly tokenFor: (request: TokenRequest) => Promise<string>;
}

const KEYS_VARIABLE = 'TRIPTYCH_AUTH_KEYS';

/**
 * @param isWanted whether to issue tokens. Defaults to true if the cluster has ever issued them, so that omitting `--auth` does
 *   not disable access control.
 */
export async function openAuth(
  { path, clusterId, storeId }: { readonly path: string; readonly clusterId: string; readonly storeId?: string | undefined },
  environment: Environment,
  isWanted: boolean | undefined,
  warn: (line: string) => void,
): Promise<ClusterAuth> {
  const hasKeys = Boolean(environment[KEYS_VARIABLE]);
  if (isWanted ?? hasIssuerKey(path)) {
    const { variables, tokenFor } = await openIssuer(path, storeId ?? clusterId);
    const remedy = 'To use your identity provider, set TRIPTYCH_AUTH=off';
    if (hasKeys) warn(`warning: ignoring ${KEYS_VARIABLE}, because this cluster issues its own tokens. ${remedy}`);
    return { hasAuth: true, hasIdentityProvider: false, environment: { ...environment, ...variables }, tokenFor };
  }
  const provider = `the identity provider in ${KEYS_VARIABLE}`;
  const remedy = `To have the cluster issue tokens, use ${commandTo('start', '--auth')}`;
  if (hasKeys)
    warn(
      `warning: gateways accept only tokens from ${provider}: the TV page is disabled, and the console cannot change lists. ${remedy}`,
    );
  const reason = hasKeys
    ? `this cluster accepts tokens from ${provider}, and issues none`
    : `this cluster does not require tokens. ${remedy}`;
  return {
    hasAuth: false,
    hasIdentityProvider: hasKeys,
    environment: { ...environment, TRIPTYCH_AUTH: 'off' },
    tokenFor: () => Promise.reject(new CommandError(reason)),
  };
}
