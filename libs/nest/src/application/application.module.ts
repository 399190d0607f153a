/** Gives an existing application what `GatewayModule` gives a gateway: cluster membership, and the guarantees for devices. */
import { Global, Inject, Module, type NestModule, type OnModuleInit, VersioningType } from '@nestjs/common';
import { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import type { Logger } from 'pino';
import { adminToken } from '@app/admin-api';
import { agentOptionsOf, CLUSTER_AGENT, type ClusterAgent, currentSecrets, openAgent } from '@app/cluster-agent';
import { createLogger } from '@app/logging';
import { AccessControl } from '../access/access-control.js';
import { ownLists } from '../access/policy.js';
import { OperatorInterfaces } from '../admin/operator-interfaces.js';
import { CONFIGURATION, LOGGER, SECRETS } from '../configuration/gateway-options.js';
import { applicationOf } from '../configuration/package-files.js';
import { setVersionAliases } from '../http/protocol-controller.js';
import { controllersIn } from '../http/controller-routes.js';
import { describeForSwagger } from '../openapi/swagger-metadata.js';
import { LiveConfiguration } from '../process/live-configuration.js';
import { RequestLayerModule } from '../request/request-layer.module.js';
import { GIVEN_OPTIONS, type JoinedOptions, TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { LOG, type Log } from '../tokens.js';
import { ApplicationDrain } from './application-drain.js';
import { ApplicationRequests } from './application-requests.js';
import { CallerRequirement } from './caller-requirement.js';
import { PLACEMENT, type Placement, placementOf } from './placement.js';

@Global()
@Module({
  imports: [RequestLayerModule],
  providers: [
    { provide: PLACEMENT, inject: [GIVEN_OPTIONS], useFactory: placementOf },
    { provide: TRIPTYCH_OPTIONS, inject: [GIVEN_OPTIONS, PLACEMENT], useFactory: completeOptions },
    { provide: LOGGER, inject: [LOG], useFactory: loggerOver },
    {
      provide: CLUSTER_AGENT.gateway,
      inject: [PLACEMENT, LOGGER],
      useFactory({ host }: Placement, log: Logger) {
        const application = applicationOf();
        const program = { ...(application !== null && { application }), isEmbedded: true } as const;
        return (
          host &&
          openAgent(
            agentOptionsOf(host, () => adminToken(host.adminTokenFile), program)!,
            log,
          )
        );
      },
    },
    {
      provide: SECRETS,
      inject: [PLACEMENT, CLUSTER_AGENT.gateway],
      useFactory: ({ connection: { secretFile } }: Placement, agent: ClusterAgent | null) =>
        secretFile === undefined ? [] : currentSecrets(agent, secretFile),
    },
    { provide: CONFIGURATION, inject: [PLACEMENT], useFactory: ({ host }: Placement) => host },
    { provide: AccessControl, useValue: { authenticator: undefined, isExternal: true, unavailableReason: () => null } },
    ApplicationDrain,
    ApplicationRequests,
    CallerRequirement,
    LiveConfiguration,
    OperatorInterfaces,
  ],
  exports: [TRIPTYCH_OPTIONS, CLUSTER_AGENT.gateway, SECRETS, AccessControl],
})
export class ApplicationModule implements NestModule, OnModuleInit {
  constructor(
    private readonly requests: ApplicationRequests,
    private readonly application: ApplicationConfig,
    private readonly modules: ModulesContainer,
    @Inject(CLUSTER_AGENT.gateway) agent: ClusterAgent | null,
    @Inject(LOG) log: Log,
  ) {
    // Unlike a gateway, the application keeps running, because it may have other work.
    agent?.expelled$.subscribe((reason) => log.error({ reason }, 'this process can no longer use the cluster'));
    // An application usually builds its OpenAPI document before it is initialized.
    describeForSwagger(controllersIn(modules));
  }

  /** Nest calls this method in an HTTP application, just before it registers the routes. */
  configure(): void {
    this.requests.install();
    // Earlier releases served the built-in routes under the default version, where probes and clients may still expect them.
    const versioning = this.application.getVersioning();
    if (versioning?.type === VersioningType.URI) setVersionAliases(controllersIn(this.modules), versioning.defaultVersion);
  }

  /** The routes have been registered. Swagger would describe each alias as another operation with the same id. */
  onModuleInit(): void {
    setVersionAliases(controllersIn(this.modules));
  }
}

function completeOptions(given: TriptychModuleOptions | JoinedOptions, { connection }: Placement): TriptychModuleOptions {
  const accessPolicy = given.accessPolicy ?? (given.principalOf && ownLists);
  // A copy would lack the getters of a class instance.
  if (connection === given && accessPolicy === given.accessPolicy) return connection;
  return { ...given, ...connection, accessPolicy };
}

/** Returns a pino logger, which the parts of a gateway expect, that writes to the application's log. */
function loggerOver(log: Log): Logger {
  const write = (line: string): void => {
    const {
      level,
      msg,
      time: _time,
      role: _role,
      ...fields
    } = JSON.parse(line) as { level: string; msg: string; [field: string]: unknown };
    log[level === 'fatal' ? 'error' : level === 'trace' ? 'debug' : (level as keyof Log)](fields, msg);
  };
  return createLogger({ role: 'gateway' }, 'info', { write });
}
