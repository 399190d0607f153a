/** The environment variables with which commands reach a production deployment. */
import { nodeId, zoneId } from '@app/contracts';
import { z } from 'zod';
import { cassandraOf, cassandraVariables, migrationOf, migrationVariables } from './engine-variables.js';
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
    ...(read.TRIPTYCH_SECRET_FILE !== undefined && { secretFile: read.TRIPTYCH_SECRET_FILE }),
    /** Null if the backup is not encrypted. */
    keyFile: read.TRIPTYCH_BACKUP_KEY ?? null,
    ...metricsOf(read),
  }));
export type BackupConfiguration = Readonly<z.infer<typeof backupSchema>>;

/** The variables that a gateway needs to reach the lists, without its ports. */
export const migrateSchema = z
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
