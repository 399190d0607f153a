/**
 * Changes a name in Route 53, with one weighted record set for each published address. A batch is atomic, and a deletion must
 * match exactly, so deleting the old ownership record makes the batch conditional.
 *
 * A drained address has no record set. Weight 0 is not enough, because Route 53 uses such sets when the others are unhealthy.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Change, conflictAt, DnsError, type DnsProvider, foreignAt } from '../dns-provider.js';
import { addressTypeOf, decodeRouting, encodeRouting, ownerRecordOf, publishedIn, type Routing } from '../routing.js';
import type { RecordSet, Route53Api } from './sdk/route53-api.js';

export interface Route53Options {
  readonly hostedZoneId: string;
  /** The id of a Route 53 health check for each address that has one. */
  readonly healthChecks: Readonly<Record<string, string>>;
}

export class Route53Provider implements DnsProvider {
  readonly label: string;
  readonly hasWeights = true;
  #api: Promise<Route53Api> | undefined;

  constructor(private readonly options: Route53Options) {
    this.label = `route53 ${options.hostedZoneId}`;
  }

  async read(name: string): Promise<Routing | null> {
    return routingIn(await this.#call((api) => api.list(ownerRecordOf(name))));
  }

  async replace(name: string, before: Routing | null, after: Routing): Promise<Change> {
    // The addresses are listed first. If they belong to a later generation, the check below or the batch fails.
    const old = (await this.#call((api) => api.list(name))).filter(({ Type }) => /^(A|AAAA|CNAME)$/.test(Type!));
    const ownership = await this.#call((api) => api.list(ownerRecordOf(name)));
    if (!isDeepStrictEqual(routingIn(ownership), before) || ownership.length > (before === null ? 0 : 1)) throw conflictAt(name);
    if (old.some(({ Type }) => before === null || Type === 'CNAME')) throw foreignAt(name);
    const value = encodeRouting(after).map((text) => `"${text}"`);
    const created: RecordSet[] = [
      { Name: ownerRecordOf(name), Type: 'TXT', TTL: after.ttlS, ResourceRecords: [{ Value: value.join(' ') }] },
      ...publishedIn(after).map(({ address, weight }) => ({
        Name: name,
        Type: addressTypeOf(address),
        SetIdentifier: address,
        Weight: weight,
        TTL: after.ttlS,
        ResourceRecords: [{ Value: address }],
        HealthCheckId: this.options.healthChecks[address],
      })),
    ];
    const changes = [
      ...[...ownership, ...old].map((set) => ({ Action: 'DELETE' as const, ResourceRecordSet: set })),
      ...created.map((set) => ({ Action: 'CREATE' as const, ResourceRecordSet: set })),
    ];
    const id = await this.#call((api) => api.change(changes)).catch(async (error: DnsError) => {
      // Route 53 reports a failed condition like any other invalid batch.
      throw error.reason === 'rejected' && !isDeepStrictEqual(await this.read(name), before) ? conflictAt(name) : error;
    });
    const server = 'Route 53';
    const servers: Change['servers'] = () =>
      this.#call((api) => api.isInSync(id)).then(
        (isInSync) => [{ server, state: isInSync ? 'current' : 'stale' }],
        ({ message }: Error) => [{ server, state: 'silent', cause: `GetChange failed: ${message}` }],
      );
    return { servers };
  }

  async #call<T>(call: (api: Route53Api) => Promise<T>): Promise<T> {
    this.#api ??= import('./sdk/route53-api.js').then((bundle) => new bundle.Route53Api(this.options.hostedZoneId));
    return call(await this.#api).catch((error: Error & { $fault?: string; code?: string; messages?: string[] }) => {
      const isRejected = error.$fault === 'client' || error.name === 'CredentialsProviderError';
      const detail = error.messages?.join('; ') || error.message || error.code;
      throw new DnsError(isRejected ? 'rejected' : 'uncertain', `${error.name}: ${detail}${endpointAdvice()}`);
    });
  }
}

/** The variable is not ignored, because an emulator of all AWS services needs it. */
const endpointAdvice = (): string =>
  process.env['AWS_ENDPOINT_URL'] && !process.env['AWS_ENDPOINT_URL_ROUTE_53']
    ? '; AWS_ENDPOINT_URL also redirects Route 53 calls, so use AWS_ENDPOINT_URL_S3 for a backup server'
    : '';

const routingIn = (sets: readonly RecordSet[]): Routing | null =>
  decodeRouting(
    sets
      .flatMap(({ Type, ResourceRecords = [] }) => (Type === 'TXT' ? ResourceRecords : []))
      .map(({ Value = '' }) => Value.slice(1, -1).split(/" *"/)),
  );
