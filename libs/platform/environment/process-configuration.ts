/**
 * The environment variables of store nodes, gateways and the round robin. testing/variable-descriptions.ts describes each one.
 */
import { CACHE_NODES_EXPECTED, nodeId, type RingMember, zoneId, readCacheNodes } from '@app/contracts';
import { z } from 'zod';
import { agentOf, agentVariables, needsClusterDirectory, withSecretFile } from './agent-variables.js';
import { accessOf, gatewayAuthVariables } from './auth-variables.js';
import { cassandraOf, cassandraVariables, migrationOf, migrationVariables } from './engine-variables.js';
import { ORIGINS_EXPECTED, readOrigins } from './origins.js';
import { type Environment, readEnvironment } from './read-environment.js';
import { needsCertificates, tlsOf, tlsVariables } from './tls-variables.js';
import {
  type Address,
  addresses,
  file,
  host,
  logLevel,
  members,
  name,
  oneOf,
  port,
  readAddresses,
  wholeNumber,
} from './values.js';
import { variable } from './variable.js';

const origins = variable(ORIGINS_EXPECTED, readOrigins);

const SERVICES = ['favorites', 'films', 'bookmarks', 'ratings', 'rows'] as const;
const serviceAddresses = variable(
  `a comma-separated list of service=host:port, where service is one of ${SERVICES.join(', ')}`,
  (text) => {
    const read: Partial<Record<(typeof SERVICES)[number], Address>> = {};
    for (const part of text.split(',')) {
      const [service = '', address = ''] = part.trim().split('=');
      const name = SERVICES.find((known) => known === service);
      const [at] = readAddresses(address) ?? [];
      if (name === undefined || at === undefined || read[name] !== undefined) return undefined;
      read[name] = at;
    }
    return read;
  },
);

const processVariables = {
  TRIPTYCH_NODE_ID: name.transform(nodeId),
  TRIPTYCH_REGION: name,
  TRIPTYCH_HOST: host.default('127.0.0.1'),
  TRIPTYCH_CLUSTER_ID: name,
  TRIPTYCH_LOG_LEVEL: logLevel,
  TRIPTYCH_WARM_UP: oneOf('on', 'off').default('on'),
  TRIPTYCH_PORT_METRICS: port.optional(),
  TRIPTYCH_HOST_METRICS: host.optional(),
};
const zonedVariables = {
  ...processVariables,
  TRIPTYCH_ZONE: name.transform(zoneId),
  TRIPTYCH_PORT_ADMIN: port,
  TRIPTYCH_SECRET_FILE: file,
  TRIPTYCH_ADMIN_TOKEN_FILE: file,
  TRIPTYCH_MEMBERS: members,
  TRIPTYCH_SEEDS: addresses,
  TRIPTYCH_REPLICATION_FACTOR: wholeNumber(1, 9).default(3),
  TRIPTYCH_FAULTS: oneOf('off', 'on').default('off'),
  ...tlsVariables,
  ...agentVariables,
};

/** Returns the address for metrics and health checks, if a port is configured. */
export const metricsOf = (read: {
  TRIPTYCH_HOST: string;
  TRIPTYCH_PORT_METRICS?: number | undefined;
  TRIPTYCH_HOST_METRICS?: string | undefined;
}) =>
  read.TRIPTYCH_PORT_METRICS === undefined
    ? {}
    : { metrics: { host: read.TRIPTYCH_HOST_METRICS ?? read.TRIPTYCH_HOST, port: read.TRIPTYCH_PORT_METRICS } };

const processOf = (read: z.infer<z.ZodObject<typeof processVariables>>) => ({
  nodeId: read.TRIPTYCH_NODE_ID,
  region: read.TRIPTYCH_REGION,
  host: read.TRIPTYCH_HOST,
  clusterId: read.TRIPTYCH_CLUSTER_ID,
  logLevel: read.TRIPTYCH_LOG_LEVEL,
  warmsUp: read.TRIPTYCH_WARM_UP === 'on',
  ...metricsOf(read),
});
const zonedOf = (read: z.infer<z.ZodObject<typeof zonedVariables>>) => ({
  ...processOf(read),
  zone: read.TRIPTYCH_ZONE,
  adminPort: read.TRIPTYCH_PORT_ADMIN,
  secretFile: read.TRIPTYCH_SECRET_FILE,
  adminTokenFile: read.TRIPTYCH_ADMIN_TOKEN_FILE,
  members: read.TRIPTYCH_MEMBERS,
  seeds: read.TRIPTYCH_SEEDS,
  replicationFactor: read.TRIPTYCH_REPLICATION_FACTOR,
  faults: read.TRIPTYCH_FAULTS === 'on',
  ...tlsOf(read),
  ...agentOf(read),
});

export const storeSchema = z
  .object({
    ...zonedVariables,
    TRIPTYCH_PORT_WIRE: port,
    TRIPTYCH_DATA_DIR: file,
    TRIPTYCH_STORE_ID: name.optional(),
    TRIPTYCH_REGION_DELAY_MS: wholeNumber(0, 500).default(0),
    TRIPTYCH_SURVIVE: oneOf('zone', 'node', 'nothing').default('nothing'),
    TRIPTYCH_DURABILITY: oneOf('commit', 'periodic').default('commit'),
    TRIPTYCH_PERIODIC_SYNC_MS: wholeNumber(1, 10_000).default(10_000),
    TRIPTYCH_AWAIT_RESTORE: oneOf('off', 'on').default('off'),
    TRIPTYCH_SCHEDULED_BACKUPS: oneOf('on', 'off').default('on'),
  })
  .refine((read) => read.TRIPTYCH_AWAIT_RESTORE === 'off' || read.TRIPTYCH_CLUSTER_DIR !== undefined, {
    path: ['TRIPTYCH_CLUSTER_DIR'],
    message: 'a directory, because TRIPTYCH_AWAIT_RESTORE is on',
  })
  .superRefine(needsCertificates)
  .superRefine(needsClusterDirectory)
  .transform((read) => ({
    ...zonedOf(read),
    wirePort: read.TRIPTYCH_PORT_WIRE,
    dataDirectory: read.TRIPTYCH_DATA_DIR,
    survive: read.TRIPTYCH_SURVIVE,
    durability: read.TRIPTYCH_DURABILITY,
    periodicSyncMs: read.TRIPTYCH_PERIODIC_SYNC_MS,
    ...(read.TRIPTYCH_STORE_ID !== undefined && { storeId: read.TRIPTYCH_STORE_ID }),
    ...(read.TRIPTYCH_REGION_DELAY_MS > 0 && { regionDelayMs: read.TRIPTYCH_REGION_DELAY_MS }),
    ...(read.TRIPTYCH_AWAIT_RESTORE === 'on' && { awaitsRestore: true }),
    ...(read.TRIPTYCH_SCHEDULED_BACKUPS === 'off' && { skipsBackups: true }),
  }));
export type StoreConfiguration = Readonly<z.infer<typeof storeSchema>>;

/** @param ring the schema of the initial members, which are optional with Cassandra */
const gatewaySchemaWith = (ring: z.ZodType<RingMember[]>) =>
  z
    .object({
      ...zonedVariables,
      TRIPTYCH_MEMBERS: ring,
      TRIPTYCH_PORT_HTTP: port,
      TRIPTYCH_CORS: origins.default([]),
      TRIPTYCH_SERVICES: serviceAddresses.default({}),
      TRIPTYCH_SERVICE_FAULTS: oneOf('off', 'on').default('off'),
      TRIPTYCH_CACHE_NODES: variable(CACHE_NODES_EXPECTED, readCacheNodes).optional(),
      TRIPTYCH_CACHE_TLS_DIR: file.optional(),
      TRIPTYCH_ENDPOINTS: file.optional(),
      TRIPTYCH_DRAIN_MS: wholeNumber(0, 600_000).default(0),
      TRIPTYCH_KEEP_ALIVE_MS: wholeNumber(1_000, 3_600_000).default(72_000),
      ...gatewayAuthVariables,
      ...migrationVariables,
      ...cassandraVariables,
      TRIPTYCH_USER_LIMIT: wholeNumber(1, 100_000).default(50),
      TRIPTYCH_ADDRESS_LIMIT: wholeNumber(1, 1_000_000).optional(),
      TRIPTYCH_ADDRESS_HEADER: variable('an HTTP header name', (text) =>
        /^[\w-]+$/.test(text) ? text.toLowerCase() : undefined,
      ).optional(),
      TRIPTYCH_TRUSTED_PROXIES: wholeNumber(1, 10).default(1),
    })
    .refine((read) => read.TRIPTYCH_TRUSTED_PROXIES === 1 || read.TRIPTYCH_ADDRESS_HEADER !== undefined, {
      path: ['TRIPTYCH_TRUSTED_PROXIES'],
      error: 'needs TRIPTYCH_ADDRESS_HEADER',
    })
    .superRefine(needsCertificates)
    .superRefine(needsClusterDirectory)
    .transform((read, context) => ({
      ...zonedOf(read),
      ...accessOf(read, context),
      /** Null with the built-in engine. With Cassandra, the seeds are the contact points. */
      cassandra: read.TRIPTYCH_ENGINE === 'cassandra' ? cassandraOf(read, context) : null,
      /** The target of a migration, or null if there is none. */
      migration: migrationOf(read, context),
      limits: {
        perUser: read.TRIPTYCH_USER_LIMIT,
        perAddress: read.TRIPTYCH_ADDRESS_LIMIT,
        addressHeader: read.TRIPTYCH_ADDRESS_HEADER,
        trustedProxies: read.TRIPTYCH_TRUSTED_PROXIES,
      },
      httpPort: read.TRIPTYCH_PORT_HTTP,
      corsOrigins: read.TRIPTYCH_CORS,
      hostedServices: read.TRIPTYCH_SERVICES,
      serviceFaults: read.TRIPTYCH_SERVICE_FAULTS === 'on',
      cacheNodes: read.TRIPTYCH_CACHE_NODES,
      cacheTlsDirectory: read.TRIPTYCH_CACHE_TLS_DIR,
      endpointsFile: read.TRIPTYCH_ENDPOINTS,
      drainNoticeMs: read.TRIPTYCH_DRAIN_MS,
      keepAliveMs: read.TRIPTYCH_KEEP_ALIVE_MS,
    }));
export const gatewaySchema = gatewaySchemaWith(members);
const cassandraGatewaySchema = gatewaySchemaWith(members.default([]));
export type GatewayConfiguration = Readonly<z.infer<typeof gatewaySchema>>;

export const roundRobinSchema = z
  .object({ ...processVariables, TRIPTYCH_PORT_HTTP: port, TRIPTYCH_CORS: origins.default([]), TRIPTYCH_GATEWAYS: addresses })
  .transform((read) => ({
    ...processOf(read),
    httpPort: read.TRIPTYCH_PORT_HTTP,
    corsOrigins: read.TRIPTYCH_CORS,
    gateways: read.TRIPTYCH_GATEWAYS,
  }));
export type RoundRobinConfiguration = Readonly<z.infer<typeof roundRobinSchema>>;

/** @throws ConfigurationError */
export const storeConfiguration = (environment: Environment): StoreConfiguration =>
  readEnvironment(storeSchema, withSecretFile(environment));
/** @throws ConfigurationError */
export const gatewayConfiguration = (environment: Environment): GatewayConfiguration =>
  readEnvironment(
    environment.TRIPTYCH_ENGINE === 'cassandra' ? cassandraGatewaySchema : gatewaySchema,
    withSecretFile(environment),
  );
/** @throws ConfigurationError */
export const roundRobinConfiguration = (environment: Environment): RoundRobinConfiguration =>
  readEnvironment(roundRobinSchema, environment);
/** Applies to every application, however it connects. @throws ConfigurationError */
export const runsFollowers = (environment: Environment): boolean =>
  readEnvironment(z.object({ TRIPTYCH_FOLLOWERS: oneOf('on', 'off').default('on') }), environment).TRIPTYCH_FOLLOWERS === 'on';
