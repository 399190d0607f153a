/** Reads the file that describes a name: its regions, and the providers that serve it. See docs/reference/dns-file.md. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import path from 'node:path';
import { z } from 'zod';
import { jsonErrorPosition } from '@app/contracts';
import { readAddresses } from '@app/environment';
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
    zone: Domain,
    server: Server,
    nameServers: z.array(Server).min(1).max(16),
    keyFile: z.string(),
  }),
  z.strictObject({
    type: z.literal('route53'),
    hostedZoneId: z.string().regex(/^[A-Z\d]{1,32}$/, 'expected the id of a hosted zone, such as Z0123456789ABC'),
    healthChecks: z.record(Ip, Word).default({}),
  }),
]);

const DnsFile = z.strictObject({
  name: Domain,
  owner: Word,
  ttl: z.int().min(1).max(86_400).default(60),
  healthUrl: z.url({ protocol: /^https?$/ }).optional(),
  regions: z.record(Word, z.strictObject({ addresses: z.array(Ip).min(1), weight: z.int().min(0).max(255).default(100) })),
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
    return parse(readFileSync(file, 'utf8'));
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
