import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit, Optional } from '@nestjs/common';
import type { Logger } from 'pino';
import { merge } from 'rxjs';
import { type AdminRoute, faultRoutes, keysRoute, loopDelayRoute, reloadedAdminToken } from '@app/admin-api';
import { CLUSTER_AGENT, type ClusterAgent, serveAdmin } from '@app/cluster-agent';
import type { FollowerLag } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import { ScannedLags } from '@app/followers';
import type { GatewayAccess } from '@app/host';
import type { SealSecret } from '@app/list-store';
import { type ProcessMonitor, serveRoleMetrics } from '@app/metrics';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { AccessControl, isOpen } from '../access/access-control.js';
import {
  CONFIGURATION,
  GATEWAY_ACCESS,
  GATEWAY_OPTIONS,
  type GatewayModuleOptions,
  LOGGER,
  SECRETS,
} from '../configuration/gateway-options.js';
import { applicationOf } from '../configuration/package-files.js';
import { Readiness } from '../health/readiness.js';
import { Admission } from '../http/admission.js';
import { Drain } from '../http/drain.js';
import { Listener } from '../http/listener.js';
import { gatewayMonitor } from '../monitor/gateway-monitor.js';
import { userDataRoute } from '../privacy/delegated-user-data.js';
import { LiveConfiguration } from '../process/live-configuration.js';
import { ProtectedServices } from '../services/protected-services.js';
import type { ClusterConnection } from '../store/cluster-connection.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, FEATURE_ADMIN_ROUTES, ProcessName, RANDOM } from '../tokens.js';
import { AchievedLevels } from './achieved-levels.js';
import { adminState } from './admin-state.js';
import { drainRoute } from './drain-route.js';
import { gatewayMetrics } from './gateway-metrics.js';
import { RequestCounters } from './request-counters.js';
import { servicesState } from './services-state.js';
import { settingsRoutes } from './settings-routes.js';

/** Runs the interfaces for operators: the health monitor, the admin API and the metrics endpoint. */
@Injectable()
export class OperatorInterfaces implements OnModuleInit, OnApplicationShutdown {
  #stop = async (): Promise<void> => {};
  #lags: readonly ScannedLags[] = [];

  constructor(
    @Inject(CONFIGURATION) private readonly configuration: GatewayConfiguration,
    @Optional() @Inject(GATEWAY_OPTIONS) private readonly options: GatewayModuleOptions | undefined,
    @Inject(StoreConnection) private readonly connection: ClusterConnection,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) private readonly random: Random,
    @Inject(LOGGER) private readonly log: Logger,
    @Inject(CLUSTER_AGENT.gateway) private readonly agent: ClusterAgent | null,
    @Optional() @Inject(FEATURE_ADMIN_ROUTES) private readonly featureRoutes: (() => AdminRoute[]) | undefined,
    private readonly process: ProcessName,
    private readonly settings: LiveSettings,
    private readonly services: ProtectedServices,
    private readonly readiness: Readiness,
    private readonly admission: Admission,
    private readonly counters: RequestCounters,
    private readonly levels: AchievedLevels,
    private readonly drain: Drain,
    private readonly live: LiveConfiguration,
    private readonly access: AccessControl,
    @Optional() @Inject(GATEWAY_ACCESS) private readonly chosen?: GatewayAccess,
    /** An existing application has its own HTTP server. */
    @Optional() @Inject(Listener) private readonly listener?: Listener,
  ) {}

  async onModuleInit(): Promise<void> {
    const { configuration, connection, secrets, clock, random, log, services, admission, counters } = this;
    // An existing application has these ports only if it has joined the cluster.
    if (!configuration) return;
    const token = reloadedAdminToken(configuration.adminTokenFile, log);
    if (connection.faults !== null) log.warn('faults can be injected through the admin port: do not use this in production');
    const notReadyReason = (): string | null => this.readiness.notReadyReason()?.message ?? null;
    const monitor = gatewayMonitor({
      connection,
      secrets,
      agent: this.agent,
      region: configuration.region,
      access: this.access,
      isOpenByChoice: this.#isOpenByChoice,
      readiness: this.readiness,
      clock,
      random,
      log,
      services,
      admission,
      counters,
      notReadyReason,
    });
    const admin = await serveAdmin(this.#adminRoutes(monitor), {
      port: configuration.adminPort,
      agent: this.agent,
      token,
      random,
      log,
    });
    const metrics = (): string => this.#metrics(monitor);
    const podNotReadyReason = (): string | null => this.readiness.podNotReadyReason()?.message ?? null;
    const stopMetrics =
      configuration.metrics &&
      serveRoleMetrics('gateway', configuration.metrics, { metrics, notReadyReason, podNotReadyReason, log });
    const scanned = Object.values(connection.engine.sides).flatMap((side) => (side?.engine === 'cassandra' ? side.store : []));
    this.#lags = scanned.map((store) => new ScannedLags(store, clock));
    const watching = merge(...this.#lags.map((lags) => lags.watch())).subscribe();
    this.#stop = async () => {
      watching.unsubscribe();
      monitor.stop();
      stopMetrics?.();
      await admin.close();
    };
  }

  onApplicationShutdown(): Promise<void> {
    return this.#stop();
  }

  readonly #followers = (): FollowerLag[] => this.#lags.flatMap((lags) => lags.read());

  get #isOpenByChoice(): boolean {
    return this.chosen?.isOpenByChoice === true;
  }

  #adminRoutes(monitor: ProcessMonitor): AdminRoute[] {
    const { connection, settings, readiness, drain, counters, admission, clock, random } = this;
    const { engine, faults } = connection;
    const store = engine.migration?.unheld ?? engine.store;
    const hasFaults = faults !== null || this.configuration.serviceFaults;
    const { replicationFactor: copies, cassandra, migration } = this.configuration;
    const isSharedByRegions = Boolean(cassandra ?? migration?.cassandra);
    return [
      adminState({
        process: this.process,
        application: applicationOf(),
        isEmbedded: this.listener === undefined,
        followers: this.#followers,
        isOpen: isOpen(this.access),
        isOpenByChoice: this.#isOpenByChoice,
        connection,
        settings,
        readiness,
        drain,
        counters,
        admission,
        monitor,
      }),
      servicesState(this.services),
      keysRoute(() => this.live.reloadKeys()),
      loopDelayRoute(),
      userDataRoute(connection, clock, random),
      ...(this.listener ? [drainRoute(this.listener, this.configuration.drainNoticeMs, clock)] : []),
      ...settingsRoutes(settings, this.options?.environment ?? process.env, {
        store,
        clock,
        random,
        copies,
        isSharedByRegions,
        isMigrating: migration !== null,
      }),
      ...(this.featureRoutes?.() ?? []),
      ...faultRoutes(hasFaults ? { links: faults ?? undefined, services: this.services.registry.faults } : null, this.log, clock),
    ];
  }

  #metrics(monitor: ProcessMonitor): string {
    const { connection, counters, levels, admission, services, settings } = this;
    const { name: node, zone, release } = this.process;
    return gatewayMetrics({
      names: { role: 'gateway', node, zone, clusterId: this.configuration.clusterId, release },
      isReady: () => this.readiness.notReadyReason() === null,
      counters,
      levels,
      admission,
      services,
      cache: connection.cache,
      store: () => connection.state(),
      tls: () => connection.tlsState(),
      problems: () => monitor.status().problems,
      settings,
      migration: connection.engine.migration,
      followers: this.#followers(),
    });
  }
}
