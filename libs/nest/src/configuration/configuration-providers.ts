/** Derives the configuration, the logger, the secrets and the options of the store connection from the environment. */
import type { FactoryProvider, Provider } from '@nestjs/common';
import type { Logger } from 'pino';
import { adminToken } from '@app/admin-api';
import { agentOptionsOf, CLUSTER_AGENT, type ClusterAgent, currentSecrets, openAgent } from '@app/cluster-agent';
import { type GatewayConfiguration, gatewayConfiguration } from '@app/environment';
import { type GatewayAccess, gatewayAccess, hasCredential, replicaConfiguration } from '@app/host';
import { createLogger, SummarizedLog } from '@app/logging';
import { releaseIn } from '@app/runtime';
import { systemClock } from '@app/time';
import { tracingOf } from '@app/tracing';
import { allowEverything, ownLists } from '../access/policy.js';
import type { TriptychModuleOptions } from '../store/triptych-options.js';
import { CONFIGURATION, GATEWAY_ACCESS, GATEWAY_OPTIONS, type GatewayModuleOptions, LOGGER, SECRETS } from './gateway-options.js';
import { applicationOf, buildDirectory } from './package-files.js';

export const CONFIGURATION_PROVIDERS: readonly Provider[] = [
  {
    provide: CONFIGURATION,
    inject: [GATEWAY_OPTIONS],
    useFactory: ({ environment = process.env }: GatewayModuleOptions) =>
      hasCredential(environment) ? replicaConfiguration(environment) : gatewayConfiguration(environment),
  },
  {
    provide: LOGGER,
    inject: [CONFIGURATION],
    useFactory: ({ nodeId, zone, logLevel }: GatewayConfiguration) =>
      createLogger({ role: 'gateway', node: nodeId, zone }, logLevel),
  },
  {
    provide: CLUSTER_AGENT.gateway,
    inject: [CONFIGURATION, LOGGER],
    useFactory(configuration: GatewayConfiguration, log: Logger) {
      const application = applicationOf();
      const program = application === null ? undefined : { application };
      const options = agentOptionsOf(configuration, () => adminToken(configuration.adminTokenFile), program);
      return options && openAgent(options, log);
    },
  },
  {
    provide: GATEWAY_ACCESS,
    inject: [CONFIGURATION, GATEWAY_OPTIONS, CLUSTER_AGENT.gateway],
    useFactory: (
      configuration: GatewayConfiguration,
      { environment = process.env }: GatewayModuleOptions,
      agent: ClusterAgent | null,
    ) =>
      gatewayAccess(configuration, environment, agent).catch(async (error: unknown) => {
        await agent?.stop();
        throw error;
      }),
  },
  {
    provide: SECRETS,
    inject: [CONFIGURATION, CLUSTER_AGENT.gateway],
    useFactory: ({ secretFile }: GatewayConfiguration, agent: ClusterAgent | null) => currentSecrets(agent, secretFile),
  },
];

export function connectionOptionsOf(
  configuration: GatewayConfiguration,
): TriptychModuleOptions & { readonly release: string | null } {
  const { nodeId, limits, logLevel, cacheNodes = [] } = configuration;
  const build = buildDirectory();
  return {
    ...configuration,
    name: nodeId,
    release: build === null ? null : releaseIn(build),
    defaultSettings: { userLimit: limits.perUser, addressLimit: limits.perAddress ?? Infinity, logLevel, cacheNodes },
  };
}

export const TRIPTYCH_OPTIONS_FACTORY: Omit<FactoryProvider<TriptychModuleOptions>, 'provide'> = {
  inject: [CONFIGURATION, GATEWAY_ACCESS, LOGGER, GATEWAY_OPTIONS],
  async useFactory(
    configuration: GatewayConfiguration,
    { auth }: GatewayAccess,
    log: Logger,
    { environment = process.env }: GatewayModuleOptions,
  ) {
    const { nodeId, zone } = configuration;
    const connection = connectionOptionsOf(configuration);
    const { release } = connection;
    const problems = new SummarizedLog(log, systemClock);
    return {
      ...connection,
      log,
      tracing: await tracingOf({ role: 'gateway', node: nodeId, zone, release }, environment, { log, problems }),
      accessPolicy: auth === null ? allowEverything : ownLists,
      // A gateway listens before it is ready, and reports its readiness at /health/ready.
      connectTimeoutMs: 0,
    };
  },
};
