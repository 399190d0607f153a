/**
 * Without `principalOf`, a request of an existing application has the rights of every user. That is an error in a cluster that requires
 * tokens. An application that has joined the cluster knows this from its agent. One that connects with `seeds` must read it from the store,
 * and creates no contexts until it has.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { firstValueFrom, type Observable, race, ReplaySubject, retry, Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import { whoRequiresTokens } from '@app/host';
import type { Clock } from '@app/time';
import { CONFIGURATION } from '../configuration/gateway-options.js';
import { startupError } from '../configuration/startup-error.js';
import { Readiness } from '../health/readiness.js';
import { readGatewayRecords, whoRequiresTokensIn } from '../monitor/gateway-records.js';
import { checkingAccess } from '../monitor/open-gateway.js';
import { CONNECT_TIMEOUT_MS } from '../store/cluster-connection.js';
import { StoreConnection } from '../store/store-connection.js';
import { TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { CLOCK, LOG, type Log } from '../tokens.js';

export const ADD_PRINCIPAL =
  "give TriptychModule an option such as principalOf: ({ user }) => user && { kind: 'device', name: user.id }";

const RETRY_MAX_MS = 1_000;

@Injectable()
export class CallerRequirement implements OnApplicationBootstrap, OnModuleDestroy {
  /** Why a request must not get a context, or null. */
  obstacle: Error | null = null;
  #startupFailure: Error | null = null;
  #waiting: Promise<unknown> | undefined;
  readonly #decided$ = new ReplaySubject<void>(1);
  readonly #reading = new Subscription();

  constructor(
    @Inject(TRIPTYCH_OPTIONS) private readonly options: TriptychModuleOptions,
    @Inject(CLUSTER_AGENT.gateway) private readonly agent: ClusterAgent | null,
    @Inject(CONFIGURATION) private readonly host: Pick<GatewayConfiguration, 'isOpenByChoice'> | null,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOG) private readonly log: Log,
    private readonly connection: StoreConnection,
    private readonly readiness: Readiness,
  ) {}

  /** @param user the name of a class with `@Context()`. Without one, the result affects neither the start nor the readiness. */
  check(user: string | undefined): void {
    const { options, agent, connection, clock } = this;
    const isOpenByChoice = this.host ? this.host.isOpenByChoice : process.env.TRIPTYCH_AUTH === 'off';
    if (options.principalOf !== undefined || isOpenByChoice || connection.isInMemory) return;
    if (agent !== null) return this.#decide(whoRequiresTokens(agent), user);
    const checking = (this.obstacle = checkingAccess());
    if (user !== undefined) {
      this.readiness.unconfirmedAccess = checking;
      this.#waiting = firstValueFrom(race(this.#decided$, pause(clock, options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS)));
    }
    const delay = (_: unknown, count: number): Observable<unknown> => pause(clock, Math.min(20 * count, RETRY_MAX_MS));
    const records$ = readGatewayRecords(() => connection.servingEngine?.() ?? connection.store, clock).pipe(retry({ delay }));
    this.#reading.add(records$.subscribe((records) => this.#decide(whoRequiresTokensIn(records), user)));
  }

  /** If the cluster is down, the application starts anyway, and is not ready unless it passes the check later. */
  async onApplicationBootstrap(): Promise<void> {
    await this.#waiting;
    if (this.#startupFailure !== null) throw this.#startupFailure;
  }

  onModuleDestroy(): void {
    this.#reading.unsubscribe();
  }

  #decide(others: string | null, user: string | undefined): void {
    const reason = `tokens are required by ${others}, so a request must know its caller: ${ADD_PRINCIPAL}`;
    this.obstacle = others === null ? null : new Error(reason);
    this.readiness.unconfirmedAccess = null;
    if (others !== null && user !== undefined) {
      this.#startupFailure = startupError(`${user}: ${reason}`);
      this.readiness.unconfirmedAccess = new TriptychError('GATEWAY_STARTING', this.#startupFailure.message);
      this.log.error({ reason: this.#startupFailure.message }, 'this process cannot serve requests');
    }
    this.#decided$.next();
  }
}
