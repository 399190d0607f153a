/** Reads the file that describes a name: its regions, and the providers that serve it. See docs/reference/dns-file.md. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import path from 'node:path';
import { z } from 'zod';
import { jsonErrorPosition } from '@app/contracts';
import { readAddresses } from '@app/environment';
import { decodeText } from '@app/files';
import { UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import type { DnsProvider } from './dns-provider.js';
import { probeRegion } from './probe-region.js';
import { readTsigKey } from './rfc2136/tsig.js';
import { UpdateProvider } from './rfc2136/update-provider.js';
import { Route53Provider } from './route53/route53-provider.js';
import { addressTypeOf, type Target } from './routing.js';

export interface ManagedName {
  readonly name: string;
  readonly owner: string;
  readonly ttlS: number;
  /** The targets listed in the file. None is drained. */
  readonly targets: readonly Target[];
  readonly providers: readonly DnsProvider[];
  /** Returns why a target must not get traffic, or null if it is healthy. Never rejects. */
  readonly probe: (target: Target) => Promise<string | null>;
}

/** Keeps the ownership record within the 4,000 characters that Route 53 allows. */
const TARGETS_MAX = 32;

const Word = z.string().regex(/^[\w.~-]{1,64}$/, 'expected 1 to 64 characters of A-Z a-z 0-9 . _ ~ -');
const Domain = z
  .string()
  .max(240)
  .regex(/^([a-z\d-]{1,63}\.)*[a-z\d-]{1,63}\.?$/i, 'expected a domain name, such as api.example.com')
  .transform((text) => text.toLowerCase().replace(/\.$/, ''));
/** Two spellings of an IPv6 address must compare equal. */
const Ip = z
  .string()
  .refine((text) => isIP(text) !== 0 && !text.includes('%'), 'expected an IPv4 or IPv6 address')
  .transform((text) => (isIP(text) === 6 ? new URL(`http://[${text}]`).hostname.slice(1, -1) : text));
const Server = z
  .string()
  .transform((text) => readAddresses(/:\d+$/.test(text) ? text : `${text}:53`))
  .refine((servers) => servers?.length === 1, 'expected HOST or HOST:PORT, with an IPv6 address in brackets')
  .transform((servers) => servers![0]!);

const Provider = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.enum(['rfc2136', 'powerdns']),
    /** The zone that contains the name. Every plan checks it against the primary server's SOA records. */
    zone: Domain,
    /** The primary server, as `HOST` or `HOST:PORT`. Run it outside your regions, because every drain requires it. */
    server: Server,
    /** The servers that resolvers query, each as `HOST` or `HOST:PORT`. The commands wait for each of them. */
    nameServers: z.array(Server).min(1).max(16),
    /**
     * A file with the TSIG key as one line, `hmac-sha256:NAME:BASE64`. The path is relative to the JSON file. SHA-384 and
     * SHA-512 also work.
     */
    keyFile: z.string(),
  }),
  z.strictObject({
    type: z.literal('route53'),
    hostedZoneId: z.string().regex(/^[A-Z\d]{1,32}$/, 'expected the id of a hosted zone, such as Z0123456789ABC'),
    healthChecks: z.record(Ip, Word).default({}),
  }),
]);

const DnsFile = z.strictObject({
  /**
   * The name to manage. It must have no address or CNAME records yet. To move a name that is in use, set up a new name and then
   * make the old one a CNAME to it.
   */
  name: Domain,
  /** An identifier for this deployment. A name with another owner is never changed. */
  owner: Word,
  /** The TTL in seconds. */
  ttl: z.int().min(1).max(86_400).default(60),
  /**
   * The health check URL. The check does not resolve the host name, but connects to each address on the URL's port. The default
   * is `https://NAME/health/region`. For a private CA, set `NODE_EXTRA_CA_CERTS`.
   */
  healthUrl: z.url({ protocol: /^https?$/ }).optional(),
  /**
   * The `addresses` of each region, under the region's name. The limit is 32 addresses in total. All regions must use the same
   * address families.
   */
  regions: z.record(
    Word,
    z.strictObject({
      addresses: z.array(Ip).min(1),
      /** Per region: the weight of each of its addresses, from 0 to 255. With 0, the region is not published. */
      weight: z.int().min(0).max(255).default(100),
    }),
  ),
  /** One to four providers. */
  providers: z.array(Provider).min(1).max(4),
});

/** @throws UsageError that names the invalid field, or the file that cannot be read */
export function readDnsFile(file: string): ManagedName {
  const invalid = (problem: string): UsageError => new UsageError(`${file}: ${problem}`);
  const parsed = DnsFile.safeParse(readFile(file, parseJson));
  if (!parsed.success)
    throw invalid(
      parsed.error.issues.map(({ path: at, message }) => [at.join('.'), message].filter(Boolean).join(': ')).join('; '),
    );
  const { name, owner, ttl, regions, healthUrl = `https://${name}/health/region` } = parsed.data;

  const targets = Object.entries(regions).flatMap(([region, { addresses, weight }]) =>
    addresses.map((address): Target => ({ region, address, weight, isDrained: false })),
  );
  const all = targets.map(({ address }) => address);
  if (all.length === 0 || all.length > TARGETS_MAX) throw invalid(`regions: expected 1 to ${TARGETS_MAX} addresses in total`);
  const repeated = all.find((address, index) => all.indexOf(address) !== index);
  if (repeated !== undefined) throw invalid(`regions: ${repeated} is listed twice`);
  const families = Object.values(regions).map(({ addresses }) => [...new Set(addresses.map(addressTypeOf))].sort().join());
  if (new Set(families).size > 1)
    throw invalid('regions: all regions need the same address families, or a drain could remove the last IPv4 or IPv6 address');

  const providers = parsed.data.providers.map((options): DnsProvider => {
    if (options.type === 'route53') {
      const stray = Object.keys(options.healthChecks).find((address) => !all.includes(address));
      if (stray !== undefined) throw invalid(`healthChecks: ${stray} is not an address of a region`);
      return new Route53Provider(options);
    }
    if (!`.${name}`.endsWith(`.${options.zone}`)) throw invalid(`${name} is not in the zone ${options.zone}`);
    const key = readFile(path.resolve(path.dirname(file), options.keyFile), readTsigKey);
    if (key === null) throw invalid(`${options.keyFile} must hold one line of the form hmac-sha256:NAME:BASE64`);
    return new UpdateProvider({ ...options, key }, systemClock);
  });
  if (new Set(providers.map(({ label }) => label)).size < providers.length) throw invalid('providers: one is listed twice');
  return { name, owner, ttlS: ttl, targets, providers, probe: (target) => probeRegion(new URL(healthUrl), target) };
}

function readFile<T>(file: string, parse: (text: string) => T): T {
  try {
    return parse(decodeText(readFileSync(file), 'it'));
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

/** Reports only the position of an error. `JSON.parse` quotes the input, which would leak a key file passed by mistake. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const { line, column } = jsonErrorPosition(text);
    throw new SyntaxError(`it is not valid JSON at line ${line}, column ${column}`);
  }
}
