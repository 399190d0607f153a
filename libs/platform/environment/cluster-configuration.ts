/** The flags and variables of `triptych start`. See docs/reference/configuration.md. */
import { z } from 'zod';
import { engine } from './engine-variables.js';
import { ORIGINS_EXPECTED, readOrigins } from './origins.js';
import { ConfigurationError, type Environment, readEnvironment } from './read-environment.js';
import { TLS_MODES } from './tls-variables.js';
import { backupLocationSetting } from './locations.js';
import { file, logLevel, oneOf, readAddresses, time, wholeNumber } from './values.js';
import { variable } from './variable.js';

/** Origins of local development servers. */
const LOCAL_ORIGINS = 'http://localhost:*,https://localhost:*,http://127.0.0.1:*,https://127.0.0.1:*';

const CQL_PORT = 9042;
const contactPoints = variable(
  `host or host:port, or a comma-separated list of them; the port is ${CQL_PORT} by default`,
  (text) =>
    readAddresses(
      text
        .split(',')
        .map((part) => (/:\d+$/.test(part.trim()) ? part : `${part}:${CQL_PORT}`))
        .join(','),
    ),
);

export const clusterSchema = z
  .object({
    TRIPTYCH_ZONES: wholeNumber(1, 9).default(3),
    TRIPTYCH_NODES_PER_ZONE: wholeNumber(1, 9).default(2),
    TRIPTYCH_REGIONS: wholeNumber(1, 3).optional(),
    TRIPTYCH_REGION_ROUND_TRIP_MS: wholeNumber(0, 2_000).default(100),
    TRIPTYCH_PORT: wholeNumber(0, 65_000).default(3000),
    TRIPTYCH_DATA: file.prefault('.triptych'),
    TRIPTYCH_APPLICATION: file.optional(),
    TRIPTYCH_FRESH: oneOf('on', 'off').default('off'),
    TRIPTYCH_WITHOUT_SAMPLES: oneOf('on', 'off').default('off'),
    TRIPTYCH_RESTORE: backupLocationSetting.optional(),
    TRIPTYCH_RESTORE_AT: time.optional(),
    TRIPTYCH_BACKUP_KEY: file.optional(),
    TRIPTYCH_SURVIVE: oneOf('zone', 'node', 'nothing').optional(),
    TRIPTYCH_FAULTS: oneOf('on', 'off').default('off'),
    TRIPTYCH_CONSOLE: oneOf('on', 'off').default('on'),
    TRIPTYCH_MEMCACHED: oneOf('on', 'off').default('off'),
    TRIPTYCH_TLS: oneOf(...TLS_MODES).optional(),
    TRIPTYCH_AUTH: oneOf('on', 'off').optional(),
    TRIPTYCH_ENGINE: engine.default('triptych'),
    TRIPTYCH_CONTACT_POINTS: contactPoints.optional(),
    TRIPTYCH_MIGRATE_TO: engine.optional(),
    TRIPTYCH_CORS: variable(ORIGINS_EXPECTED, (text) => readOrigins(text) && text).default(LOCAL_ORIGINS),
    TRIPTYCH_LOG_LEVEL: logLevel,
  })
  .superRefine((read, context) => {
    const reject = (name: string, message: string): void => context.addIssue({ code: 'custom', path: [name], message });
    if (read.TRIPTYCH_RESTORE_AT !== undefined && read.TRIPTYCH_RESTORE === undefined)
      reject('TRIPTYCH_RESTORE_AT', 'TRIPTYCH_RESTORE as well');
    const isCassandraUsed = read.TRIPTYCH_ENGINE === 'cassandra' || read.TRIPTYCH_MIGRATE_TO === 'cassandra';
    if ((read.TRIPTYCH_REGIONS ?? 1) > 1 && isCassandraUsed)
      reject('TRIPTYCH_REGIONS', '1 with Cassandra, because a local cluster has only one Cassandra data centre');
    if (read.TRIPTYCH_CONTACT_POINTS !== undefined && !isCassandraUsed)
      reject('TRIPTYCH_CONTACT_POINTS', '--engine cassandra as well');
    if (read.TRIPTYCH_MIGRATE_TO === read.TRIPTYCH_ENGINE) reject('TRIPTYCH_MIGRATE_TO', 'an engine other than --engine');
    else if (read.TRIPTYCH_MIGRATE_TO !== undefined && read.TRIPTYCH_CONTACT_POINTS === undefined)
      reject('TRIPTYCH_MIGRATE_TO', '--contact-points as well, because Cassandra must already be running');
    if (read.TRIPTYCH_RESTORE !== undefined && read.TRIPTYCH_ENGINE === 'cassandra')
      reject('TRIPTYCH_RESTORE', 'no --engine cassandra, because backups are only for the built-in engine');
    if (read.TRIPTYCH_RESTORE !== undefined && read.TRIPTYCH_FRESH === 'on')
      reject('TRIPTYCH_RESTORE', 'no --fresh: choose an empty directory with --data');
  })
  .transform((read) => ({
    zones: read.TRIPTYCH_ZONES,
    nodesPerZone: read.TRIPTYCH_NODES_PER_ZONE,
    /** Default: the number of regions that the data directory contains, or 1. */
    regions: read.TRIPTYCH_REGIONS,
    /** The round trip between two regions. */
    regionDelayMs: read.TRIPTYCH_REGION_ROUND_TRIP_MS,
    /** The first port of the block, or 0 to pick a free block. */
    port: read.TRIPTYCH_PORT,
    dataDirectory: read.TRIPTYCH_DATA,
    /** The program that the gateways run. Default: the built-in gateway. */
    application: read.TRIPTYCH_APPLICATION,
    /** Whether to delete the existing cluster first. */
    fresh: read.TRIPTYCH_FRESH === 'on',
    withoutSamples: read.TRIPTYCH_WITHOUT_SAMPLES === 'on',
    /** The backup to create the cluster from. `atMs` is the restore point in Unix time, or null for the latest. */
    restore:
      read.TRIPTYCH_RESTORE === undefined ? undefined : { backup: read.TRIPTYCH_RESTORE, atMs: read.TRIPTYCH_RESTORE_AT ?? null },
    /** The key file of an encrypted backup. */
    backupKey: read.TRIPTYCH_BACKUP_KEY,
    /** The failure that the cluster must survive. Default: the worst that the layout can survive. */
    survive: read.TRIPTYCH_SURVIVE,
    faults: read.TRIPTYCH_FAULTS === 'on',
    console: read.TRIPTYCH_CONSOLE === 'on',
    /** Whether each zone runs memcached. */
    hasCache: read.TRIPTYCH_MEMCACHED === 'on',
    /** TLS between processes. Default: as in the last run, or off. */
    tls: read.TRIPTYCH_TLS,
    /** Whether requests need an access token. Default: whether the cluster has ever issued tokens. */
    auth: read.TRIPTYCH_AUTH && read.TRIPTYCH_AUTH === 'on',
    engine: read.TRIPTYCH_ENGINE,
    /** Nodes of an existing Cassandra cluster. Without them, local nodes are started. */
    contactPoints: read.TRIPTYCH_CONTACT_POINTS,
    /** The engine to migrate the lists to. */
    migrateTo: read.TRIPTYCH_MIGRATE_TO,
    /** The value of TRIPTYCH_CORS for the gateways and the round-robin proxy. */
    cors: read.TRIPTYCH_CORS,
    logLevel: read.TRIPTYCH_LOG_LEVEL,
  }));
export type ClusterConfiguration = Readonly<z.infer<typeof clusterSchema>> & {
  /** Whether `zones` and `nodesPerZone` were set explicitly. */
  readonly isGiven: { readonly zones: boolean; readonly nodesPerZone: boolean };
};

export interface StartFlag {
  readonly variable: keyof typeof clusterSchema.in.shape;
  /** The placeholder for the flag's value. A flag without one is a switch, which sets its variable to `switchedOn` or `on`. */
  readonly value?: string;
  readonly switchedOn?: string;
  readonly help: string;
}

export const START_FLAGS: Readonly<Record<string, StartFlag>> = {
  zones: { variable: 'TRIPTYCH_ZONES', value: 'n', help: 'number of zones, 1 to 9 (default: as in the last run, or 3)' },
  'nodes-per-zone': {
    variable: 'TRIPTYCH_NODES_PER_ZONE',
    value: 'n',
    help: 'store nodes in each zone, 1 to 9 (default: as in the last run, or 2)',
  },
  regions: {
    variable: 'TRIPTYCH_REGIONS',
    value: 'n',
    help: 'number of linked regions, 1 to 3, each with these zones and nodes (default: as in the last run, or 1)',
  },
  'region-delay': {
    variable: 'TRIPTYCH_REGION_ROUND_TRIP_MS',
    value: 'ms',
    help: 'round trip between two regions, 0 to 2000 (default: 100)',
  },
  port: { variable: 'TRIPTYCH_PORT', value: 'n', help: 'first port of a block of ports; 0 picks a free block (default: 3000)' },
  data: { variable: 'TRIPTYCH_DATA', value: 'dir', help: 'data directory (default: TRIPTYCH_DATA, or .triptych)' },
  fresh: { variable: 'TRIPTYCH_FRESH', help: 'delete the existing cluster and all its data first' },
  'without-samples': { variable: 'TRIPTYCH_WITHOUT_SAMPLES', help: 'do not load the sample films, now or at any later start' },
  gateway: {
    variable: 'TRIPTYCH_APPLICATION',
    value: 'file',
    help: 'run your application as the gateways, as in dist/main.js (default: the built-in gateway)',
  },
  survive: {
    variable: 'TRIPTYCH_SURVIVE',
    value: 'zone|node|nothing',
    help: 'the failure that the cluster must survive (default: the worst that the layout can survive)',
  },
  faults: { variable: 'TRIPTYCH_FAULTS', help: 'allow fault injection by a drill or from the console' },
  console: { variable: 'TRIPTYCH_CONSOLE', value: 'on|off', help: 'serve the console and the TV page (default: on)' },
  cache: { variable: 'TRIPTYCH_MEMCACHED', help: 'run memcached in each zone as the cache; memcached must be installed' },
  tls: {
    variable: 'TRIPTYCH_TLS',
    switchedOn: 'required',
    help: 'require TLS between processes (default: as in the last run, or off)',
  },
  auth: {
    variable: 'TRIPTYCH_AUTH',
    help: 'serve only requests that have an access token, in later runs too; `triptych token` prints one',
  },
  engine: {
    variable: 'TRIPTYCH_ENGINE',
    value: 'triptych|cassandra',
    help: 'the engine that stores the lists (default: triptych)',
  },
  'migrate-to': {
    variable: 'TRIPTYCH_MIGRATE_TO',
    value: 'triptych|cassandra',
    help: 'the engine to migrate the lists to; requires --contact-points',
  },
  'contact-points': {
    variable: 'TRIPTYCH_CONTACT_POINTS',
    value: 'host:port,...',
    help: 'nodes of an existing Cassandra cluster (default: start a local one)',
  },
};

/**
 * Reads the configuration of a local cluster. Flags take precedence over variables.
 * @param flags the given values, by the names in `START_FLAGS`; `true` for a switch
 * @throws ConfigurationError
 */
export function startConfiguration(flags: Readonly<Record<string, unknown>>, environment: Environment): ClusterConfiguration {
  const variables = { ...environment };
  const names: Record<string, string> = {};
  for (const [flag, { variable: name, switchedOn = 'on' }] of Object.entries(START_FLAGS)) {
    const value = flags[flag];
    if (value === undefined) continue;
    // An empty variable counts as unset, but an empty flag must not: `--fresh --data "$DIR"` could delete the wrong directory.
    if (value === '') throw new ConfigurationError(`--${flag} is "": expected a value, or no --${flag}`);
    variables[name] = typeof value === 'string' ? value : switchedOn;
    names[name] = `--${flag}`;
  }
  const isGiven = { zones: Boolean(variables.TRIPTYCH_ZONES), nodesPerZone: Boolean(variables.TRIPTYCH_NODES_PER_ZONE) };
  return Object.freeze({ ...readEnvironment(clusterSchema, variables, names), isGiven });
}
