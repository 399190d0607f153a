import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
  Optional,
} from '@nestjs/common';
import type { Logger } from 'pino';
import { Subscription } from 'rxjs';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { BUILT_IN_LIST_TABLES, mayUseList } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import { sweepContinuously } from '@app/privacy';
import { sweepLimitedLists } from '@app/retention';
import type { LocalNode } from '@app/store-client';
import { type Clock, systemRandom } from '@app/time';
import { CONFIGURATION, LOGGER } from '@app/nest/configuration/gateway-options';
import { Readiness } from '@app/nest/health/readiness';
import { Admission } from '@app/nest/http/admission';
import { StoreConnection } from '@app/nest/store/store-connection';
import { CLOCK, LOCAL_NODE } from '@app/nest/tokens';
import { CatalogReader } from '@app/films/services';
import { ServiceLayer } from '../services/service-layer.js';
import { rehearse, ROUNDS } from './rehearsal.js';
import { WarmUp, WarmUpPage, WarmUpRoutes } from './warm-up.js';

/** Warms up the gateway, keeps the search index current, sweeps erasures and limits, and measures the event loop's lag. */
@Injectable()
export class BackgroundWork implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #running = new Subscription();

  constructor(
    @Inject(CONFIGURATION) private readonly configuration: GatewayConfiguration,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOGGER) private readonly log: Logger,
    private readonly routes: WarmUpRoutes,
    private readonly home: WarmUpPage,
    private readonly connection: StoreConnection,
    private readonly layer: ServiceLayer,
    private readonly catalog: CatalogReader,
    private readonly readiness: Readiness,
    private readonly admission: Admission,
    @Optional() @Inject(LOCAL_NODE) private readonly localNode?: LocalNode,
    @Optional() @Inject(CLUSTER_AGENT.gateway) private readonly agent?: ClusterAgent | null,
  ) {}

  onApplicationBootstrap(): void {
    const { configuration, connection, readiness, clock, log } = this;
    const rights = this.agent?.replica?.rights;
    const warmUp = new WarmUp(this.layer, {
      clock,
      home: this.home,
      sessionMemory: connection.sessionMemory,
      unavailableReason: () => readiness.unavailableReason(),
      skipsPages: rights && !BUILT_IN_LIST_TABLES.every((list) => mayUseList(rights, 'read', list)),
    });
    readiness.waitFor(warmUp);
    // Halve the rounds if this process also runs a store node. The warm-up of that node has already run the other half through
    // the same services and store client.
    const rounds = this.localNode === undefined ? ROUNDS : ROUNDS / 2;
    this.#running.add(
      warmUp.begin(configuration.warmsUp ? rehearse(this.routes.favorites, configuration, connection, log, rounds) : undefined),
    );
    this.#running.add(this.catalog.following$.subscribe());
    const onFailure = (count: number, err: unknown): void => log.warn({ count, err }, 'could not finish erasures; will retry');
    // A sweep needs all lists, so an application leaves it to the built-in gateways.
    if (rights === undefined)
      this.#running.add(
        sweepContinuously({ store: connection.store, migration: connection.migration, clock, onFailure }).subscribe(),
      );
    if (rights === undefined) this.#sweepLimits();
    this.admission.eventLoopLag.start();
  }

  #sweepLimits(): void {
    const { connection, clock, log } = this;
    const { store } = connection;
    if (connection.servingEngine === undefined) return;
    const sweep$ = sweepLimitedLists({
      store,
      engine: () => connection.servingEngine!(),
      clock,
      random: systemRandom,
      onFailure: (err) => log.warn({ err }, 'could not trim some lists to their limits; will retry'),
    });
    this.#running.add(sweep$.subscribe());
  }

  onModuleDestroy(): void {
    this.#running.unsubscribe();
  }

  /** Admission control needs the lag until the last request has drained. */
  onApplicationShutdown(): void {
    this.admission.eventLoopLag.stop();
  }
}
