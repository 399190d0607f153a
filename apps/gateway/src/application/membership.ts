/**
 * Keeps the token secrets of an existing application up to date. If the application has joined a cluster, this class also opens the
 * admin and metrics ports of a gateway, so that `status`, `settings` and `rotate` treat the application like one.
 */
import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import type { Logger } from 'pino';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import type { SealSecret } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { OperatorInterfaces } from '../admin/operator-interfaces.js';
import { RequestCounters } from '../admin/request-counters.js';
import { LOGGER, SECRETS } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { Admission } from '../http/admission.js';
import { Drain } from '../http/drain.js';
import { LiveConfiguration } from '../process/live-configuration.js';
import { ServiceLayer } from '../services/service-layer.js';
import type { ClusterConnection } from '../store/cluster-connection.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, ProcessName, RANDOM } from '../tokens.js';
import { PLACEMENT, type Placement } from './placement.js';

/** The application authenticates its own callers. */
const OWN_ACCESS_CONTROL = { authenticator: undefined, obstacle: () => null };

@Injectable()
export class Membership implements OnModuleInit, OnApplicationShutdown {
  readonly #live: LiveConfiguration | undefined;
  readonly #interfaces: OperatorInterfaces | undefined;

  constructor(
    @Inject(PLACEMENT) { host, connection: { secretFile } }: Placement,
    @Inject(StoreConnection) connection: ClusterConnection,
    @Inject(SECRETS) secrets: SealSecret[],
    @Inject(CLOCK) clock: Clock,
    @Inject(RANDOM) random: Random,
    @Inject(LOGGER) log: Logger,
    @Inject(CLUSTER_AGENT.gateway) agent: ClusterAgent | null,
    name: ProcessName,
    settings: LiveSettings,
    services: ServiceLayer,
    counters: RequestCounters,
    levels: AchievedLevels,
  ) {
    if (secretFile === undefined) return;
    this.#live = new LiveConfiguration({ secretFile }, agent, secrets, connection, clock, log, settings);
    if (host === null) return;
    // Unlike a gateway, the application keeps running, because it may have other work.
    agent?.expelled$.subscribe((reason) => log.error({ reason }, 'this process can no longer use the cluster'));
    // The application has neither admission control nor a drain, so these two report that they are idle.
    const [admission, drain] = [new Admission({ clock, random, settings }), new Drain(clock)];
    const readiness = new Readiness(OWN_ACCESS_CONTROL, connection, drain, agent);
    this.#interfaces = new OperatorInterfaces(
      host,
      {},
      connection,
      secrets,
      clock,
      random,
      log,
      agent,
      name,
      settings,
      services,
      readiness,
      admission,
      counters,
      levels,
      drain,
      this.#live,
    );
    this.#interfaces.isEmbedded = true;
  }

  async onModuleInit(): Promise<void> {
    this.#live?.onModuleInit();
    await this.#interfaces?.onModuleInit();
  }

  async onApplicationShutdown(): Promise<void> {
    this.#live?.onModuleDestroy();
    await this.#interfaces?.onApplicationShutdown();
  }
}
