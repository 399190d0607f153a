/** The settings of programs that work on a cluster on several machines: environment variables, as its processes have them. */
import { nodeId, zoneId } from '@app/contracts';
import { z } from 'zod';
import { cassandraOf, type CassandraSettings, cassandraVariables, migrationOf, migrationVariables } from './engine-variables.js';
import { metricsOf } from './process-configuration.js';
import { type Environment, readEnvironment } from './read-environment.js';
import { needsCertificates, tlsOf, tlsVariables } from './tls-variables.js';
import { addresses, file, host, name, port, wholeNumber } from './values.js';

export const backupSchema = z
  .object({
    TRIPTYCH_CLUSTER_ID: name,
    TRIPTYCH_SEEDS: addresses,
    TRIPTYCH_NODE_ID: name.default('backup'),
    ...tlsVariables,
    TRIPTYCH_SECRET_FILE: file.optional(),
    TRIPTYCH_BACKUP_KEY: file.optional(),
    TRIPTYCH_PORT_METRICS: port.optional(),
    TRIPTYCH_HOST: host.default('127.0.0.1'),
    TRIPTYCH_HOST_METRICS: host.optional(),
  })
  .superRefine(needsCertificates)
  .transform((read) => ({
    clusterId: read.TRIPTYCH_CLUSTER_ID,
    seeds: read.TRIPTYCH_SEEDS,
    nodeId: read.TRIPTYCH_NODE_ID,
    ...tlsOf(read),
    /** With the keys that sign the tokens of devices; absent if the backup does not get them. */
    ...(read.TRIPTYCH_SECRET_FILE !== undefined && { secretFile: read.TRIPTYCH_SECRET_FILE }),
    /** With the key of the backup; null if it is not encrypted. */
    keyFile: read.TRIPTYCH_BACKUP_KEY ?? null,
    ...metricsOf(read),
  }));
export type BackupConfiguration = Readonly<z.infer<typeof backupSchema>>;

/** Of `migrate`: what a gateway needs to reach the lists, and no ports. */
const migrateSchema = z
  .object({
    TRIPTYCH_CLUSTER_ID: name,
    TRIPTYCH_NODE_ID: name.default('migrate').transform(nodeId),
    TRIPTYCH_ZONE: name.transform(zoneId),
    TRIPTYCH_SEEDS: addresses,
    TRIPTYCH_REPLICATION_FACTOR: wholeNumber(1, 9).default(3),
    ...tlsVariables,
    ...migrationVariables,
    ...cassandraVariables,
  })
  .superRefine(needsCertificates)
  .transform((read, context) => ({
    clusterId: read.TRIPTYCH_CLUSTER_ID,
    nodeId: read.TRIPTYCH_NODE_ID,
    zone: read.TRIPTYCH_ZONE,
    seeds: read.TRIPTYCH_SEEDS,
    replicationFactor: read.TRIPTYCH_REPLICATION_FACTOR,
    ...tlsOf(read),
    engine: read.TRIPTYCH_ENGINE,
    cassandra: read.TRIPTYCH_ENGINE === 'cassandra' ? cassandraOf(read, context) : null,
    migration: migrationOf(read, context),
  }));
export type MigrateConfiguration = Readonly<z.infer<typeof migrateSchema>>;

/** @throws ConfigurationError */
export const backupConfiguration = (environment: Environment): BackupConfiguration => readEnvironment(backupSchema, environment);
/** @throws ConfigurationError */
export const migrateConfiguration = (environment: Environment): MigrateConfiguration =>
  readEnvironment(migrateSchema, environment);
/** How to use Cassandra, for programs that are no gateway. @throws ConfigurationError */
export const cassandraConfiguration = (environment: Environment): CassandraSettings =>
  readEnvironment(z.object(cassandraVariables).transform(cassandraOf), environment);
