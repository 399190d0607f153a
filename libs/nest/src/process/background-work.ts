import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
  Optional,
} from '@nestjs/common';
import type { Logger } from 'pino';
import { type Observable, Subscription } from 'rxjs';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import type { GatewayConfiguration } from '@app/environment';
import { sweepContinuously } from '@app/privacy';
import { sweepLimitedLists } from '@app/retention';
import type { LocalNode } from '@app/store-client';
import { type Clock, systemRandom } from '@app/time';
import { CONFIGURATION, LOGGER } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { Admission } from '../http/admission.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOCAL_NODE } from '../tokens.js';
import { rehearse, type RehearsedList, ROUNDS } from './rehearsal.js';
import { WarmUp } from './warm-up.js';

/** What a feature module adds to the background work of a gateway, if it provides this class globally. */
export abstract class FeatureWork {
  /** The list to rehearse in place of a declared one. */
  abstract readonly rehearsedList: RehearsedList;
  /** The last step of the warm-up. The gateway is ready once it ends or times out. */
  abstract readonly warmUp$: Observable<never>;
  /** Runs until the gateway closes, and must not fail. */
  abstract readonly background$: Observable<never>;
}

/** Warms up the gateway, sweeps erasures and limits, and measures the event loop's lag. */
@Injectable()
export class BackgroundWork implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #running = new Subscription();

  constructor(
    @Inject(CONFIGURATION) private readonly configuration: GatewayConfiguration,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOGGER) private readonly log: Logger,
    private readonly connection: StoreConnection,
    private readonly readiness: Readiness,
    private readonly admission: Admission,
    @Optional() @Inject(LOCAL_NODE) private readonly localNode?: LocalNode,
    @Optional() @Inject(CLUSTER_AGENT.gateway) private readonly agent?: ClusterAgent | null,
    @Optional() @Inject(FeatureWork) private readonly feature?: FeatureWork,
  ) {}

  onApplicationBootstrap(): void {
    const { configuration, connection, readiness, clock, log, feature } = this;
    const warmUp = new WarmUp(clock, () => readiness.unavailableReason());
    readiness.waitFor(warmUp);
    // Halve the rounds if this process also runs a store node. The warm-up of that node has already run the other half through
    // the same services and store client.
    const rounds = this.localNode === undefined ? ROUNDS : ROUNDS / 2;
    const rehearsal$ = configuration.warmsUp
      ? rehearse(configuration, connection, log, rounds, feature?.rehearsedList)
      : undefined;
    this.#running.add(warmUp.begin(rehearsal$, feature?.warmUp$));
    this.#running.add(feature?.background$.subscribe());
    const onFailure = (count: number, err: unknown): void => log.warn({ count, err }, 'could not finish erasures; will retry');
    // A sweep needs all lists, so an application leaves it to the built-in gateways.
    if (this.agent?.replica?.rights === undefined) {
      this.#running.add(
        sweepContinuously({ store: connection.store, migration: connection.migration, clock, onFailure }).subscribe(),
      );
      this.#sweepLimits();
    }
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
