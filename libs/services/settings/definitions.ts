/**
 * Defines the settings that can be changed at run time. To add one, add an entry to `DEFINITIONS` and a field to `Settings`.
 *
 * `Settings` is a plain frozen object that is replaced on each change. A request that holds a reference to it sees one version
 * throughout, and reading a setting is an ordinary property access.
 */
import { type CacheNodeAddress, REBUILD_BYTES_PER_SECOND_MAX, USER_TABLES, type UserTable } from '@app/contracts';
import {
  byteRate,
  cacheNodes,
  choice,
  count,
  duration,
  type Levels,
  levels,
  percent,
  requestsPerSecond,
  type ValueKind,
  zoneNames,
} from './value-kinds.js';

/** The tables that hold users' lists. */
export type ListTable = UserTable;

const logLevel = choice('fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent');

export interface Settings {
  /** Request timeout, in ms. */
  readonly requestTimeoutMs: number;
  /** Multiplier for the timeouts of endpoints and the services they call. */
  readonly pageTime: number;
  /** Rate limits per user and per address, in requests per second. Infinity means no limit. */
  readonly userLimit: number;
  readonly addressLimit: number;
  /** The least severe level that is logged. */
  readonly logLevel: Parameters<typeof logLevel.write>[0];
  /** Whether devices are being moved away from this region. */
  readonly isDrained: boolean;
  /** Default consistency levels, by table. */
  readonly readLevels: Readonly<Record<ListTable, Levels>>;
  readonly writeLevels: Readonly<Record<ListTable, Levels>>;
  /** The fraction of users in each experiment, 0 to 1. */
  readonly experiments: Readonly<Record<string, number>>;
  /** Overrides of the declared policies, by service name. */
  readonly services: Readonly<Record<string, ServiceSettings>>;
  /** The memcached nodes of all zones, and the zones that serve no reads. */
  readonly cacheNodes: readonly CacheNodeAddress[];
  readonly cacheWriteOnly: readonly string[];
  readonly cacheTimeoutMs: number;
  readonly cacheGeneration: number;
  /** Whether lists in Cassandra are cached. */
  readonly cachesLists: boolean;
  /** The state of a migration between two storage engines. */
  readonly migration: MigrationSettings;
}

/** See `ServicePolicy` in libs/services. A field is present only if it is set. */
export interface ServiceSettings {
  readonly timeoutMs?: number;
  readonly concurrency?: number;
  readonly retry?: boolean;
  readonly hedge?: boolean;
  readonly isForcedOpen?: boolean;
}

/** See `MigrationPlan` in libs/engines/migration for the meaning of each field. */
export interface MigrationSettings {
  /**
   * The engine that serves clients, or null for the original one. It is stored by name, not as old or new, because the setting
   * outlives a migration and the next migration may go in the other direction.
   */
  readonly serving: 'triptych' | 'cassandra' | null;
  readonly writesBoth: boolean;
  readonly holdsWrites: boolean;
  readonly shadowWrites: number;
  readonly shadowReads: number;
}

interface Definition<T> {
  readonly kind: ValueKind<T>;
  /** Description shown to operators. */
  readonly about: string;
  /** The environment variable that sets the value for one process, unless it is overridden at run time. */
  readonly variable?: string;
}

const define = <T>(kind: ValueKind<T>, about: string, variable?: string): Definition<T> => ({
  kind,
  about,
  ...(variable !== undefined && { variable }),
});

/** Excludes LINEARIZABLE, which can read only the first page, and ANY, which applies only to writes. */
const readLevel = levels('ONE', 'TWO', 'SESSION', 'QUORUM', 'ALL', 'EACH_QUORUM');
/** Excludes ANY, which needs a table that allows sloppy quorums, and SESSION, which writes like QUORUM. */
const writeLevel = levels('ONE', 'TWO', 'QUORUM', 'ALL', 'LINEARIZABLE', 'EACH_QUORUM');

const isOn = choice('on', 'off');
const CACHE_TIMEOUT_MS = 25;

export const DEFINITIONS = {
  'read-level': define(readLevel, 'The consistency level for reads that do not specify one.'),
  'read-level.favorites': define(readLevel, 'Overrides read-level for favorites.'),
  'read-level.bookmarks': define(readLevel, 'Overrides read-level for bookmarks.'),
  'read-level.ratings': define(readLevel, 'Overrides read-level for ratings.'),
  'read-level.user-sets': define(readLevel, 'Overrides read-level for all declared lists of the kind set.'),
  'read-level.user-maps': define(readLevel, 'Overrides read-level for all declared lists of the kind map.'),
  'write-level': define(writeLevel, 'The consistency level for writes that do not specify one.'),
  'write-level.favorites': define(writeLevel, 'Overrides write-level for favorites.'),
  'write-level.bookmarks': define(writeLevel, 'Overrides write-level for bookmarks.'),
  'write-level.ratings': define(writeLevel, 'Overrides write-level for ratings.'),
  'write-level.user-sets': define(writeLevel, 'Overrides write-level for all declared lists of the kind set.'),
  'write-level.user-maps': define(writeLevel, 'Overrides write-level for all declared lists of the kind map.'),
  'request-timeout': define(duration(100, 60_000), 'The timeout for a request that reads or writes a list.'),
  'page-time': define(
    percent(50, 500),
    'Scales the timeouts of page endpoints and the services they call; 100% leaves them as defined.',
  ),
  'user-limit': define(
    requestsPerSecond(100_000),
    'The maximum number of requests per second that each gateway accepts from one user.',
    'TRIPTYCH_USER_LIMIT',
  ),
  'address-limit': define(
    requestsPerSecond(1_000_000),
    'The maximum number of requests per second that each gateway accepts from one IP address.',
    'TRIPTYCH_ADDRESS_LIMIT',
  ),
  'log-level': define(logLevel, 'The least severe level that gateways and store nodes log.', 'TRIPTYCH_LOG_LEVEL'),
  'cache-nodes': define(cacheNodes, 'The memcached nodes of each zone.', 'TRIPTYCH_CACHE_NODES'),
  'cache-write-only': define(zoneNames, 'The zones whose cache receives writes but serves no reads, such as while it warms up.'),
  'cache-timeout': define(duration(1, 1_000), 'How long a gateway waits for a cache node.'),
  'cache-generation': define(count(999_999_999), 'Part of every cache key. A new number invalidates all cached entries.'),
  'cache-lists': define(isOn, 'Whether lists in Cassandra are cached. Turn it on only after every gateway has been upgraded.'),
  'rebuild-rate': define(
    byteRate,
    'The maximum rate at which each store node fetches rows after a disk loss or a membership change, measured before compression. A node that is busy with client requests uses a quarter of this rate.',
  ),
  drained: define(
    isOn,
    'Whether the gateways send devices away from this region: /health/region fails, and event streams and connections are closed. Requests are still served.',
  ),
} as const;

const share = percent(0, 100);

/** Only `triptych migrate` changes these, because the order of the steps matters. They are listed only while they are set. */
export const MIGRATION_DEFINITIONS = {
  'migration.serving': define(choice('triptych', 'cassandra'), 'The storage engine that serves client requests.'),
  'migration.writes-both': define(isOn, 'Whether a write must reach both stores before it is acknowledged.'),
  'migration.holds-writes': define(isOn, 'Whether new writes are paused, as they are briefly during a cutover.'),
  'migration.shadow-writes': define(share, 'The percentage of users whose writes are mirrored to the non-serving store.'),
  'migration.shadow-reads': define(share, 'The percentage of users whose reads are compared with the non-serving store.'),
} as const;

const EXPERIMENT = 'experiment.';
const EXPERIMENT_NAME = /^experiment\.[a-z0-9][a-z0-9-]{0,63}$/;
const experiment = define(percent(0, 100), 'The percentage of users who are included in the experiment.');

/** The settings `service.NAME.FIELD`, by field. They are listed only while they are set. */
export const SERVICE_DEFINITIONS = {
  timeout: define(duration(10, 60_000), 'The timeout for a call to the service; page-time does not scale it.'),
  concurrency: define(count(10_000), 'The maximum number of concurrent calls from each gateway to the service.'),
  retry: define(isOn, 'Whether failed calls to the service are retried.'),
  hedge: define(isOn, 'Whether slow idempotent calls to the service get a second attempt.'),
  circuit: define(
    choice('open', 'auto'),
    'Whether the circuit of the service is held open, so that callers use their fallbacks.',
  ),
} as const;
const SERVICE_SETTING = new RegExp(`^service\\.([A-Za-z0-9][\\w.:-]{0,79})\\.(${Object.keys(SERVICE_DEFINITIONS).join('|')})$`);

export const PATTERNS_EXPECTED =
  `service.NAME.{${Object.keys(SERVICE_DEFINITIONS).join(',')}}, ` +
  'or experiment.NAME with lowercase letters, digits and hyphens';

export function definitionOf(name: string): Definition<unknown> | undefined {
  if (EXPERIMENT_NAME.test(name)) return experiment as Definition<unknown>;
  const field = SERVICE_SETTING.exec(name)?.[2] as keyof typeof SERVICE_DEFINITIONS | undefined;
  if (field !== undefined) return SERVICE_DEFINITIONS[field] as Definition<unknown>;
  const all: Readonly<Record<string, Definition<unknown>>> = { ...DEFINITIONS, ...MIGRATION_DEFINITIONS };
  return Object.hasOwn(all, name) ? all[name] : undefined;
}

export const DEFAULT_SETTINGS: Settings = settingsFrom(new Map(), {
  requestTimeoutMs: 2_000,
  userLimit: Infinity,
  addressLimit: Infinity,
});

/** A process's local values, from its environment or the defaults. They apply unless overridden at run time. */
export type OwnSettings = Pick<Settings, 'requestTimeoutMs' | 'userLimit' | 'addressLimit'> &
  Partial<Pick<Settings, 'logLevel' | 'cacheNodes'>>;

/** @param texts the run-time overrides by name. Values that this release cannot parse are ignored. */
export function settingsFrom(texts: ReadonlyMap<string, string>, own: OwnSettings): Settings {
  const valueOf = <T>(name: string, kind: ValueKind<T>): T | undefined => {
    const text = texts.get(name);
    return text === undefined ? undefined : kind.read(text);
  };
  const byTable = (name: 'read-level' | 'write-level'): Settings['readLevels'] => {
    const levelsOf = (table: ListTable): Levels =>
      valueOf(`${name}.${table}`, DEFINITIONS[name].kind) ?? valueOf(name, DEFINITIONS[name].kind) ?? {};
    return Object.freeze(Object.fromEntries(USER_TABLES.map((table) => [table, levelsOf(table)])) as Settings['readLevels']);
  };
  const experiments = Object.fromEntries(
    [...texts.keys()]
      .filter((name) => EXPERIMENT_NAME.test(name))
      .sort()
      .map((name) => [name.slice(EXPERIMENT.length), valueOf(name, experiment.kind) ?? 0]),
  );
  const serviceSettings = (service: string): ServiceSettings => {
    const { timeout, concurrency, circuit } = SERVICE_DEFINITIONS;
    const is = (field: string, kind: ValueKind<string>, word: string): boolean | undefined => {
      const value = valueOf(`service.${service}.${field}`, kind);
      return value === undefined ? undefined : value === word;
    };
    const fields = {
      timeoutMs: valueOf(`service.${service}.timeout`, timeout.kind),
      concurrency: valueOf(`service.${service}.concurrency`, concurrency.kind),
      retry: is('retry', isOn, 'on'),
      hedge: is('hedge', isOn, 'on'),
      isForcedOpen: is('circuit', circuit.kind, 'open'),
    };
    return Object.freeze(Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)));
  };
  const services = [...texts.keys()].flatMap((name) => SERVICE_SETTING.exec(name)?.[1] ?? []);
  return Object.freeze({
    requestTimeoutMs: valueOf('request-timeout', DEFINITIONS['request-timeout'].kind) ?? own.requestTimeoutMs,
    pageTime: valueOf('page-time', DEFINITIONS['page-time'].kind) ?? 1,
    userLimit: valueOf('user-limit', DEFINITIONS['user-limit'].kind) ?? own.userLimit,
    addressLimit: valueOf('address-limit', DEFINITIONS['address-limit'].kind) ?? own.addressLimit,
    logLevel: valueOf('log-level', logLevel) ?? own.logLevel ?? 'info',
    isDrained: valueOf('drained', isOn) === 'on',
    readLevels: byTable('read-level'),
    writeLevels: byTable('write-level'),
    experiments: Object.freeze(experiments),
    services: Object.freeze(Object.fromEntries(services.map((service) => [service, serviceSettings(service)]))),
    cacheNodes: valueOf('cache-nodes', cacheNodes) ?? own.cacheNodes ?? [],
    cacheWriteOnly: valueOf('cache-write-only', zoneNames) ?? [],
    cacheTimeoutMs: valueOf('cache-timeout', DEFINITIONS['cache-timeout'].kind) ?? CACHE_TIMEOUT_MS,
    cacheGeneration: valueOf('cache-generation', DEFINITIONS['cache-generation'].kind) ?? 1,
    cachesLists: valueOf('cache-lists', isOn) === 'on',
    migration: Object.freeze({
      serving: valueOf('migration.serving', MIGRATION_DEFINITIONS['migration.serving'].kind) ?? null,
      writesBoth: valueOf('migration.writes-both', isOn) === 'on',
      holdsWrites: valueOf('migration.holds-writes', isOn) === 'on',
      shadowWrites: valueOf('migration.shadow-writes', share) ?? 0,
      shadowReads: valueOf('migration.shadow-reads', share) ?? 0,
    }),
  });
}

/** Converts migration settings to setting texts. A default value becomes null, which unsets the setting. */
export const migrationTexts = (change: Partial<MigrationSettings>): Readonly<Record<string, string | null>> => ({
  ...(change.serving !== undefined && { 'migration.serving': change.serving }),
  ...(change.writesBoth !== undefined && { 'migration.writes-both': change.writesBoth ? 'on' : null }),
  ...(change.holdsWrites !== undefined && { 'migration.holds-writes': change.holdsWrites ? 'on' : null }),
  ...(change.shadowWrites !== undefined && {
    'migration.shadow-writes': change.shadowWrites === 0 ? null : share.write(change.shadowWrites),
  }),
  ...(change.shadowReads !== undefined && {
    'migration.shadow-reads': change.shadowReads === 0 ? null : share.write(change.shadowReads),
  }),
});

/** Returns a setting's local value as text, or null if it inherits from another setting, as `read-level.ratings` does. */
export function ownTextOf(name: string, own: OwnSettings): string | null {
  switch (name) {
    case 'request-timeout':
      return DEFINITIONS[name].kind.write(own.requestTimeoutMs);
    case 'page-time':
      return DEFINITIONS[name].kind.write(1);
    case 'user-limit':
      return DEFINITIONS[name].kind.write(own.userLimit);
    case 'address-limit':
      return DEFINITIONS[name].kind.write(own.addressLimit);
    case 'log-level':
      return own.logLevel ?? 'info';
    case 'cache-nodes':
      return cacheNodes.write(own.cacheNodes ?? []);
    case 'cache-write-only':
      return zoneNames.write([]);
    case 'cache-timeout':
      return DEFINITIONS[name].kind.write(CACHE_TIMEOUT_MS);
    case 'cache-generation':
      return '1';
    case 'cache-lists':
      return 'off';
    case 'rebuild-rate':
      return byteRate.write(REBUILD_BYTES_PER_SECOND_MAX);
    case 'drained':
      return 'off';
    case 'read-level':
    case 'write-level':
      return DEFINITIONS[name].kind.write({});
    default:
      return null;
  }
}
