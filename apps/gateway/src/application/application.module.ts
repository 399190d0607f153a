/** Gives an existing application what `GatewayModule` gives a gateway: cluster membership, and the guarantees for devices. */
import { Global, Module, type NestModule } from '@nestjs/common';
import type { Logger } from 'pino';
import { adminToken } from '@app/admin-api';
import { agentOptionsOf, CLUSTER_AGENT, ClusterAgent, currentSecrets } from '@app/cluster-agent';
import { createLogger } from '@app/logging';
import type { Clock } from '@app/time';
import { ownLists } from '../access/policy.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { RequestCounters } from '../admin/request-counters.js';
import { LOGGER, SECRETS } from '../configuration/gateway-options.js';
import { applicationOf } from '../configuration/package-files.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { RequestContexts } from '../request/request-contexts.js';
import { GIVEN_OPTIONS, type JoinedOptions, TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { CLOCK, LOG, type Log } from '../tokens.js';
import { DeviceRequests } from './device-requests.js';
import { Membership } from './membership.js';
import { PLACEMENT, type Placement, placementOf } from './placement.js';

@Global()
@Module({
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
          ClusterAgent.open(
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
    { provide: RequestCounters, inject: [CLOCK], useFactory: (clock: Clock) => new RequestCounters(clock) },
    AchievedLevels,
    DeviceRequests,
    LateArrivals,
    Membership,
    RequestContexts,
  ],
  exports: [TRIPTYCH_OPTIONS, CLUSTER_AGENT.gateway],
})
export class ApplicationModule implements NestModule {
  constructor(private readonly requests: DeviceRequests) {}

  /** Nest calls this method in an HTTP application, just before it registers the routes. */
  configure(): void {
    this.requests.install();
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
