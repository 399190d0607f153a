/**
 * Defines the settings that can be changed at run time. A setting is one row of a table, which gives its name, kind,
 * description and default, and the field of `Settings` that receives its value. Everything else is derived from the tables.
 *
 * `Settings` is a plain frozen object that is replaced on each change. A request that holds a reference to it sees one version
 * throughout, and reading a setting is an ordinary property access.
 */
import {
  type CacheNodeAddress,
  PURGE_WITHIN_MS,
  REBUILD_BYTES_PER_SECOND_MAX,
  USER_TABLES,
  type UserTable,
} from '@app/contracts';
import {
  byteRate,
  byteSize,
  cacheNodes,
  choice,
  count,
  duration,
  type Levels,
  levels,
  percent,
  purgeLimit,
  requestsPerSecond,
  toggle,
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

/** A process's local values, from its environment or the defaults. They apply unless overridden at run time. */
export type OwnSettings = Pick<Settings, 'requestTimeoutMs' | 'userLimit' | 'addressLimit'> &
  Partial<Pick<Settings, 'logLevel' | 'cacheNodes'>>;

interface Definition<T = unknown> {
  readonly kind: ValueKind<NonNullable<T>>;
  /** Description shown to operators. */
  readonly about: string;
  /** The environment variable that sets the value for one process, unless it is overridden at run time. */
  readonly variable?: string;
  /** The field that receives the value. */
  readonly field?: string;
  /** Returns the value that applies while the setting is not set. Absent if the value is then inherited. */
  readonly byDefault?: (own: OwnSettings) => T;
}

/** Definitions by name. The kind and the default of a row must fit the field of `Target` that the row names. */
type Table<Target> = Readonly<
  Record<
    string,
    | { [Field in keyof Target]-?: Definition<Target[Field]> & { readonly field: Field } }[keyof Target]
    | (Definition & { readonly field?: never })
  >
>;

/** Excludes LINEARIZABLE, which can read only the first page, and ANY, which applies only to writes. */
const readLevel = levels('ONE', 'TWO', 'SESSION', 'QUORUM', 'ALL', 'EACH_QUORUM');
/** Excludes ANY, which needs a table that allows sloppy quorums, and SESSION, which writes like QUORUM. */
const writeLevel = levels('ONE', 'TWO', 'QUORUM', 'ALL', 'LINEARIZABLE', 'EACH_QUORUM');

const onOrOff = toggle('on', 'off');
const share = percent(0, 100);

export const DEFINITIONS = {
  'read-level': { kind: readLevel, about: 'The consistency level for reads that do not specify one.', byDefault: () => ({}) },
  'read-level.favorites': { kind: readLevel, about: 'Overrides read-level for favorites.' },
  'read-level.bookmarks': { kind: readLevel, about: 'Overrides read-level for bookmarks.' },
  'read-level.ratings': { kind: readLevel, about: 'Overrides read-level for ratings.' },
  'read-level.user-sets': { kind: readLevel, about: 'Overrides read-level for all declared lists of the kind set.' },
  'read-level.user-maps': { kind: readLevel, about: 'Overrides read-level for all declared lists of the kind map.' },
  'write-level': { kind: writeLevel, about: 'The consistency level for writes that do not specify one.', byDefault: () => ({}) },
  'write-level.favorites': { kind: writeLevel, about: 'Overrides write-level for favorites.' },
  'write-level.bookmarks': { kind: writeLevel, about: 'Overrides write-level for bookmarks.' },
  'write-level.ratings': { kind: writeLevel, about: 'Overrides write-level for ratings.' },
  'write-level.user-sets': { kind: writeLevel, about: 'Overrides write-level for all declared lists of the kind set.' },
  'write-level.user-maps': { kind: writeLevel, about: 'Overrides write-level for all declared lists of the kind map.' },
  'request-timeout': {
    kind: duration(100, 60_000),
    about: 'The timeout for a request that reads or writes a list. A write gets up to 250 ms less.',
    field: 'requestTimeoutMs',
    byDefault: (own) => own.requestTimeoutMs,
  },
  'page-time': {
    kind: percent(50, 500),
    about: 'Scales the timeouts of page endpoints and the services they call; 100% leaves them as defined.',
    field: 'pageTime',
    byDefault: () => 1,
  },
  'user-limit': {
    kind: requestsPerSecond(100_000),
    about: 'The maximum number of requests per second that each host accepts from one user.',
    variable: 'TRIPTYCH_USER_LIMIT',
    field: 'userLimit',
    byDefault: (own) => own.userLimit,
  },
  'address-limit': {
    kind: requestsPerSecond(1_000_000),
    about: 'The maximum number of requests per second that each host accepts from one IP address.',
    variable: 'TRIPTYCH_ADDRESS_LIMIT',
    field: 'addressLimit',
    byDefault: (own) => own.addressLimit,
  },
  'log-level': {
    kind: logLevel,
    about: 'The least severe level that gateways and store nodes log.',
    variable: 'TRIPTYCH_LOG_LEVEL',
    field: 'logLevel',
    byDefault: (own) => own.logLevel ?? 'info',
  },
  'cache-nodes': {
    kind: cacheNodes,
    about: 'The memcached nodes of each zone.',
    variable: 'TRIPTYCH_CACHE_NODES',
    field: 'cacheNodes',
    byDefault: (own) => own.cacheNodes ?? [],
  },
  'cache-write-only': {
    kind: zoneNames,
    about: 'The zones whose cache receives writes but serves no reads, such as while it warms up.',
    field: 'cacheWriteOnly',
    byDefault: () => [],
  },
  'cache-timeout': {
    kind: duration(1, 1_000),
    about: 'How long a gateway waits for a cache node.',
    field: 'cacheTimeoutMs',
    byDefault: () => 25,
  },
  'cache-generation': {
    kind: count(999_999_999),
    about: 'Part of every cache key. A new number invalidates all cached entries.',
    field: 'cacheGeneration',
    byDefault: () => 1,
  },
  'cache-lists': {
    kind: onOrOff,
    about: 'Whether lists in Cassandra are cached. Turn it on only after every gateway has been upgraded.',
    field: 'cachesLists',
    byDefault: () => false,
  },
  'rebuild-rate': {
    kind: byteRate,
    about:
      'The maximum rate at which each store node fetches rows after a disk loss or a membership change, measured before compression. A node that serves clients may fetch more slowly.',
    byDefault: () => REBUILD_BYTES_PER_SECOND_MAX,
  },
  'purge-within': {
    kind: purgeLimit,
    about:
      'The time within which erased and removed items leave the files of each store node. A node rewrites all of its data two or three times in this period.',
    byDefault: () => PURGE_WITHIN_MS,
  },
  drained: {
    kind: onOrOff,
    about:
      'Whether the gateways send devices away from this region: /health/region fails, and event streams and connections are closed. Requests are still served.',
    field: 'isDrained',
    byDefault: () => false,
  },
} satisfies Table<Settings>;

/** Only `triptych migrate` changes these, because the order of the steps matters. They are listed only while they are set. */
export const MIGRATION_DEFINITIONS = {
  'migration.serving': {
    kind: choice('triptych', 'cassandra'),
    about: 'The storage engine that serves client requests.',
    field: 'serving',
    byDefault: () => null,
  },
  'migration.writes-both': {
    kind: onOrOff,
    about: 'Whether a write must reach both stores before it is acknowledged.',
    field: 'writesBoth',
    byDefault: () => false,
  },
  'migration.holds-writes': {
    kind: onOrOff,
    about: 'Whether new writes are paused, as they are briefly during a cutover.',
    field: 'holdsWrites',
    byDefault: () => false,
  },
  'migration.shadow-writes': {
    kind: share,
    about: 'The percentage of users whose writes are mirrored to the non-serving store.',
    field: 'shadowWrites',
    byDefault: () => 0,
  },
  'migration.shadow-reads': {
    kind: share,
    about: 'The percentage of users whose reads are compared with the non-serving store.',
    field: 'shadowReads',
    byDefault: () => 0,
  },
} satisfies Table<MigrationSettings>;

const EXPERIMENT = 'experiment.';
const EXPERIMENT_NAME = /^experiment\.[a-z0-9][a-z0-9-]{0,63}$/;
const experiment: Definition<number> = { kind: share, about: 'The percentage of users who are included in the experiment.' };

/** The settings `service.NAME.FIELD`, by field. They are listed only while they are set. */
export const SERVICE_DEFINITIONS = {
  timeout: {
    kind: duration(10, 60_000),
    about: 'The timeout for a call to the service; page-time does not scale it.',
    field: 'timeoutMs',
  },
  concurrency: {
    kind: count(10_000),
    about: 'The maximum number of concurrent calls from each gateway to the service.',
    field: 'concurrency',
  },
  retry: { kind: onOrOff, about: 'Whether failed calls to the service are retried.', field: 'retry' },
  hedge: { kind: onOrOff, about: 'Whether slow idempotent calls to the service get a second attempt.', field: 'hedge' },
  circuit: {
    kind: toggle('open', 'auto'),
    about: 'Whether the circuit of the service is held open, so that callers use their fallbacks.',
    field: 'isForcedOpen',
  },
} satisfies Table<ServiceSettings>;
const SERVICE_SETTING = new RegExp(`^service\\.([A-Za-z0-9][\\w.:-]{0,79})\\.(${Object.keys(SERVICE_DEFINITIONS).join('|')})$`);

/** The settings `application.NAME.FIELD`, which the store nodes apply. They are listed only while they are set. */
export const APPLICATION_DEFINITIONS = {
  rate: {
    kind: requestsPerSecond(1_000_000),
    about: 'The maximum number of calls per second that each store node accepts from the application.',
    field: 'callsPerSecond',
  },
  storage: {
    kind: byteSize,
    about:
      'The maximum size of the lists that the application may write, before replication. At this size, it can only read and remove.',
    field: 'maxBytes',
  },
} satisfies Definitions;
export const APPLICATION_SETTING = /^application\.([a-z][a-z0-9-]{0,39})\.(rate|storage)$/;

export const PATTERNS_EXPECTED =
  `application.NAME.{${Object.keys(APPLICATION_DEFINITIONS).join(',')}}, ` +
  `service.NAME.{${Object.keys(SERVICE_DEFINITIONS).join(',')}}, ` +
  'or experiment.NAME with lowercase letters, digits and hyphens';

type Definitions = Readonly<Record<string, Definition>>;

const rowOf = (table: Definitions, name: string): Definition | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined;

export function definitionOf(name: string): Definition | undefined {
  if (EXPERIMENT_NAME.test(name)) return experiment;
  const limit = APPLICATION_SETTING.exec(name)?.[2];
  if (limit !== undefined) return rowOf(APPLICATION_DEFINITIONS, limit);
  const field = SERVICE_SETTING.exec(name)?.[2];
  return field === undefined
    ? (rowOf(DEFINITIONS, name) ?? rowOf(MIGRATION_DEFINITIONS, name))
    : rowOf(SERVICE_DEFINITIONS, field);
}

export const DEFAULT_SETTINGS: Settings = settingsFrom(new Map(), {
  requestTimeoutMs: 2_000,
  userLimit: Infinity,
  addressLimit: Infinity,
});

/** The fields of `Target` for which a table has a row with a default. A field without such a row causes a compile error. */
type Filled<Target, Rows extends Definitions> = Pick<
  Target,
  Extract<Rows[keyof Rows], { field: keyof Target; byDefault: unknown }>['field']
>;

/** @param texts the run-time overrides by name. Values that this release cannot parse are ignored. */
export function settingsFrom(texts: ReadonlyMap<string, string>, own: OwnSettings): Settings {
  const valueOf = <T>(name: string, { kind, byDefault }: Definition<T>): T | undefined => {
    const text = texts.get(name);
    return (text === undefined ? undefined : kind.read(text)) ?? byDefault?.(own);
  };
  const fieldsOf = (table: Definitions, prefix = ''): object => {
    const fields = Object.entries(table).map(([name, row]) => [row.field, valueOf(prefix + name, row)]);
    return Object.freeze(Object.fromEntries(fields.filter(([field, value]) => field !== undefined && value !== undefined)));
  };
  const byTable = (name: 'read-level' | 'write-level'): Settings['readLevels'] => {
    const levelsOf = (table: ListTable): Levels | undefined =>
      valueOf<Levels>(`${name}.${table}`, DEFINITIONS[`${name}.${table}`]) ?? valueOf<Levels>(name, DEFINITIONS[name]);
    return Object.freeze(Object.fromEntries(USER_TABLES.map((table) => [table, levelsOf(table)])) as Settings['readLevels']);
  };
  const experiments = [...texts.keys()]
    .filter((name) => EXPERIMENT_NAME.test(name))
    .sort()
    .map((name) => [name.slice(EXPERIMENT.length), valueOf(name, experiment) ?? 0] as const);
  const services = [...texts.keys()]
    .flatMap((name) => SERVICE_SETTING.exec(name)?.[1] ?? [])
    .map((service) => [service, fieldsOf(SERVICE_DEFINITIONS, `service.${service}.`)] as const);
  return Object.freeze({
    ...(fieldsOf(DEFINITIONS) as Filled<Settings, typeof DEFINITIONS>),
    readLevels: byTable('read-level'),
    writeLevels: byTable('write-level'),
    experiments: Object.freeze(Object.fromEntries(experiments)),
    services: Object.freeze(Object.fromEntries(services)),
    migration: fieldsOf(MIGRATION_DEFINITIONS) as Filled<MigrationSettings, typeof MIGRATION_DEFINITIONS>,
  });
}

/** Converts migration settings to setting texts. A default value becomes null, which unsets the setting. */
export function migrationTexts(change: Partial<MigrationSettings>): Readonly<Record<string, string | null>> {
  const texts = Object.entries(MIGRATION_DEFINITIONS).flatMap(([name, { field, byDefault }]) => {
    const value = change[field];
    return value === undefined ? [] : [[name, value === byDefault() ? null : definitionOf(name)!.kind.write(value!)] as const];
  });
  return Object.fromEntries(texts);
}

/** Returns a setting's local value as text, or null if it inherits from another setting, as `read-level.ratings` does. */
export function ownTextOf(name: string, own: OwnSettings): string | null {
  const row = rowOf(DEFINITIONS, name);
  return row?.byDefault === undefined ? null : row.kind.write(row.byDefault(own)!);
}
