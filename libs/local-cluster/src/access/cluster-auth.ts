/** Decides whose tokens the gateways of a local cluster accept: the cluster's own, those of an identity provider, or none at all. */
import { CommandError, commandTo } from '@app/terminal';
import { LocalIssuer } from './local-issuer.js';
import type { TokenRequest } from '@app/cluster-admin';

/** Names the keys of an identity provider, if the gateways are to accept its tokens. */
const KEYS_SETTING = 'TRIPTYCH_AUTH_KEYS';

export class ClusterAuth {
  #issuer: LocalIssuer | null = null;

  /** @param given the environment that the cluster was started with */
  constructor(private readonly given: NodeJS.ProcessEnv) {}

  /** @param isWanted whether the cluster is to issue tokens; undefined: if it did in its last run */
  async open(dataDirectory: string, clusterId: string, isWanted: boolean | undefined): Promise<void> {
    if (isWanted ?? LocalIssuer.isIn(dataDirectory)) this.#issuer = await LocalIssuer.open(dataDirectory, clusterId);
  }

  get issuesTokens(): boolean {
    return this.#issuer !== null;
  }

  get hasIdentityProvider(): boolean {
    return !this.issuesTokens && Boolean(this.given[KEYS_SETTING]);
  }

  /** The given environment, with the settings that make gateways accept the cluster's own tokens. */
  get environment(): NodeJS.ProcessEnv {
    return { ...this.given, ...this.#issuer?.settings };
  }

  /** Null unless the environment names an identity provider. */
  get warning(): string | null {
    if (!this.given[KEYS_SETTING]) return null;
    return this.issuesTokens
      ? `ignoring ${KEYS_SETTING}, because this cluster issues its own tokens. To use your identity provider, set TRIPTYCH_AUTH=off`
      : `gateways accept only tokens of the identity provider in ${KEYS_SETTING}: there is no TV, and the console cannot change lists. For tokens of this cluster, use ${commandTo('start', '--auth')}`;
  }

  /** @throws CommandError if the cluster issues no tokens, or the user's name is no id */
  async tokenFor(request: TokenRequest): Promise<string> {
    if (this.hasIdentityProvider)
      throw new CommandError(`this cluster accepts tokens of the identity provider in ${KEYS_SETTING}, and issues none`);
    if (this.#issuer === null)
      throw new CommandError(`this cluster needs no tokens: ${commandTo('start', '--auth')} makes one that does`);
    return this.#issuer.tokenFor(request);
  }
}
