/** The values that all parts of a gateway process share. */
import { adminToken, type ClusterSecret, clusterSecrets } from '@app/admin-api';
import type { GatewayConfiguration } from '@app/environment';
import { createLogger, SummarizedLog } from '@app/logging';
import { releaseIn } from '@app/runtime';
import { systemClock } from '@app/time';
import { tracingOf } from '@app/tracing';
import type { Logger } from 'pino';
import type { Endpoint } from '../endpoints/endpoint.js';
import { ENDPOINTS } from '../endpoints/endpoints.js';
import { exportsIn } from '../endpoints/own-endpoints.js';

export interface ProcessContext {
  readonly configuration: GatewayConfiguration;
  readonly environment: NodeJS.ProcessEnv;
  readonly release: string | null;
  readonly log: Logger;
  /** Null if tracing is off. */
  readonly tracing: Awaited<ReturnType<typeof tracingOf>>;
  readonly secrets: readonly ClusterSecret[];
  readonly adminToken: string;
  /** The built-in endpoints, followed by the custom ones. */
  readonly endpoints: readonly Endpoint[];
}

/** Loads the custom endpoints, tracing, the secrets and the admin token. Rejects if any of them is invalid. */
export async function processContext(
  configuration: GatewayConfiguration,
  environment: NodeJS.ProcessEnv,
  build: string,
): Promise<ProcessContext> {
  const { nodeId, zone, endpointsFile } = configuration;
  const endpoints = [...ENDPOINTS, ...(endpointsFile === undefined ? [] : (await exportsIn(endpointsFile)).endpoints)];
  const release = releaseIn(build);
  const names = { role: 'gateway', node: nodeId, zone } as const;
  const log = createLogger(names, configuration.logLevel);
  return {
    configuration,
    environment,
    release,
    log,
    endpoints,
    tracing: await tracingOf({ ...names, release }, environment, { log, problems: new SummarizedLog(log, systemClock) }),
    secrets: clusterSecrets(configuration.secretFile),
    adminToken: adminToken(configuration.adminTokenFile),
  };
}
