import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleInit,
  Optional,
} from '@nestjs/common';
import type { ZonedCache } from '@app/cache';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { catchError, EMPTY, filter, firstValueFrom, lastValueFrom, NEVER, Subscription, takeUntil, timer } from 'rxjs';
import { nodeId, type Tracing, type TriptychError } from '@app/contracts';
import { type ConfiguredEngine, configuredEngine, migrationObstacle } from '@app/engines';
import { type Address, ConfigurationError, readAddresses } from '@app/environment';
import type { ListStore, SessionMemory, TableScan } from '@app/list-store';
import { ConnectionLog } from '@app/logging';
import { overWire } from '@app/services';
import { followSettings, LiveSettings } from '@app/settings';
import { processIdentity } from '@app/store';
import type { LocalNode } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import {
  LinkFaults,
  tcpNetwork,
  tlsNetwork,
  type TlsNetwork,
  type TlsState,
  type WireNetwork,
  withLocalSockets,
} from '@app/wire';
import { LOCAL_NODE, LOG, type Log, ProcessName, TRACING } from '../tokens.js';
import { FirstSettings } from './first-settings.js';
import { cacheConfigurationOf, gatewayCache } from './gateway-cache.js';
import type { StoreConnection } from './store-connection.js';
import { TRIPTYCH_OPTIONS, type TriptychModuleOptions } from './triptych-options.js';

export const CONNECT_TIMEOUT_MS = 5_000;
const POLL_MS = 10;

/** The connection to a real cluster. It opens in the background, and keeps the settings up to date. */
@Injectable()
export class ClusterConnection implements StoreConnection, OnModuleInit, OnApplicationBootstrap, OnApplicationShutdown {
  readonly engine: ConfiguredEngine;
  readonly store: ListStore;
  readonly migration: StoreConnection['migration'];
  readonly usesCassandra: boolean;
  readonly cache: ZonedCache;
  readonly sessionMemory: SessionMemory;
  readonly wire: StoreConnection['wire'];
  readonly replacements: StoreConnection['replacements'];
  readonly connections: ConnectionLog;
  /** Null unless fault injection is enabled. */
  readonly faults: LinkFaults | null;
  readonly #tls: TlsNetwork | null;
  readonly #firstSettings: FirstSettings;
  readonly #following = new Subscription();

  constructor(
    @Inject(TRIPTYCH_OPTIONS) private readonly options: TriptychModuleOptions,
    { name, zone, release }: ProcessName,
    private readonly settings: LiveSettings,
    @Inject(LOG) private readonly log: Log,
    @Inject(TRACING) private readonly tracing: Tracing | null,
    // Injecting the agent also ensures that it has written the managed certificates before this constructor loads them.
    @Optional() @Inject(CLUSTER_AGENT.gateway) agent?: ClusterAgent | null,
    @Optional() @Inject(LOCAL_NODE) localNode?: LocalNode,
  ) {
    const { clusterId, replicationFactor = 3, tls, cassandra = null, migration = null, hostedServices = {} } = options;
    const seeds = seedsOf(options);
    this.faults = options.faults ? new LinkFaults() : null;
    this.#tls = tls === undefined ? null : tlsNetwork({ ...tls, clock: systemClock });
    agent?.tlsChanges$.subscribe(() => this.reloadTls());
    this.connections = new ConnectionLog(log, systemClock);
    this.cache = gatewayCache(options, log);
    const network = withLocalSockets(this.#tls ?? tcpNetwork(), agent?.options.sockets);
    const link = {
      network: agent?.awaitsCertificate ? afterFirstCertificate(network, agent) : network,
      onConnection: this.connections.outgoing,
      ...(this.faults && { faults: this.faults }),
    };
    const named = release === null ? {} : { release };
    const cluster = { seeds, clusterId, nodeId: nodeId(name), zone, replicationFactor, cassandra, migration };
    const currentSeeds = () => agent?.storeAddresses() ?? [];
    this.engine = configuredEngine(cluster, { ...link, ...named, localNode, currentSeeds, cache: this.cache }, settings);
    this.usesCassandra = Boolean(cassandra ?? migration?.cassandra);
    this.store = this.engine.store;
    this.migration = this.engine.migration ?? undefined;
    this.sessionMemory = this.engine.sessionMemory;
    const identity = processIdentity({ clusterId, name, role: 'gateway', ...named });
    this.wire = { ...link, identity, clock: systemClock, random: systemRandom };
    this.replacements = Object.fromEntries(Object.entries(hostedServices).map(([service, at]) => [service, overWire(at)]));
    this.#firstSettings = new FirstSettings(settings, systemClock);
  }

  /** @internal */
  servingEngine(): ListStore & TableScan {
    return this.engine.sides[this.engine.migration?.plan.serving ?? 'old']!.store;
  }

  /** @internal */
  standbyEngine(): (ListStore & TableScan) | undefined {
    return this.engine.sides[this.engine.migration?.plan.serving === 'new' ? 'old' : 'new']?.store;
  }

  /** @internal Returns why a migration keeps this process from writing, or null. */
  writeObstacle(): TriptychError | null {
    const { engine, settings } = this;
    return engine.migration === null ? migrationObstacle(settings, engine.sides.old.engine, 'write') : null;
  }

  obstacle(): TriptychError | null {
    return this.engine.obstacle() ?? this.#firstSettings.unavailableReason();
  }

  /** Returns the state of the nodes and their circuits. */
  state(): ReturnType<ConfiguredEngine['state']> {
    return this.engine.state();
  }

  /** Returns null if TLS is off. */
  tlsState(): TlsState | null {
    return this.#tls?.state() ?? null;
  }

  /** Rereads the certificate files, if TLS is on. */
  reloadTls(): void {
    this.#tls?.reload();
  }

  onModuleInit(): void {
    const { settings, store, engine, log } = this;
    const configureCache = (): void => this.cache.configure(cacheConfigurationOf(settings.current, this.options.clusterId));
    const applied = (settingsVersion: number): void => {
      log.info({ settingsVersion }, 'settings applied');
      engine.migration?.settingsChanged();
      const obstacle = this.writeObstacle();
      if (obstacle) log.error({ reason: obstacle.message }, 'this process cannot write lists');
      configureCache();
    };
    configureCache();
    this.#following.add(settings.versions$.subscribe(applied));
    this.#following.add(
      followSettings(settings, { store, clock: systemClock, isMigrating: engine.migration !== null }).subscribe(),
    );
    engine.begin();
  }

  async onApplicationBootstrap(): Promise<void> {
    const { connectTimeoutMs = CONNECT_TIMEOUT_MS } = this.options;
    if (this.engine.migration !== null) await this.#untilSettingsAreRead(connectTimeoutMs);
    if (connectTimeoutMs === 0) return;
    const ready$ = timer(0, POLL_MS).pipe(
      filter(() => this.obstacle() === null),
      takeUntil(timer(connectTimeoutMs)),
    );
    await firstValueFrom(ready$, { defaultValue: null });
    const unavailable = this.obstacle();
    if (unavailable !== null) this.log.warn({ reason: unavailable.message }, 'the cluster is not available yet');
  }

  /** Runs after the HTTP server has closed, so that no request can write after this process has left a migration. */
  async onApplicationShutdown(): Promise<void> {
    await lastValueFrom((this.engine.migration?.leave() ?? EMPTY).pipe(catchError(() => EMPTY)), { defaultValue: null });
    this.#following.unsubscribe();
    this.engine.close();
    this.cache.close();
    await this.tracing?.stop();
  }

  /** Waits for the settings, because during a migration they determine which of the two stores serves requests. */
  async #untilSettingsAreRead(timeoutMs: number): Promise<void> {
    if (this.settings.version !== null) return;
    const read$ = this.settings.versions$.pipe(takeUntil(timeoutMs === 0 ? NEVER : timer(timeoutMs)));
    if ((await firstValueFrom(read$, { defaultValue: null })) === null)
      throw new Error(`The state of the migration could not be read within ${timeoutMs} ms. Check that the cluster is running.`);
  }
}

/** @throws ConfigurationError */
function seedsOf({ seeds }: TriptychModuleOptions): Address[] {
  const addresses =
    typeof seeds === 'string' ? readAddresses(seeds) : Array.isArray(seeds) ? [...(seeds as Address[])] : undefined;
  if (addresses !== undefined && addresses.length > 0) return addresses;
  throw new ConfigurationError(
    `the seeds option of TriptychModule is ${JSON.stringify(seeds)}: expected host:port addresses, separated by commas`,
  );
}

/**
 * Keeps a gateway from connecting until it has its first certificate. A gateway starts with a placeholder certificate. Every
 * peer would reject the placeholder, and both ends would report the failed handshake as a problem. If the first certificate
 * takes too long to arrive, the cluster agent reports a problem.
 * Until the certificate arrives, each connection fails as if the peer were unreachable, so the client retries as usual.
 */
function afterFirstCertificate(network: WireNetwork, agent: Pick<ClusterAgent, 'awaitsCertificate'>): WireNetwork {
  return {
    listen: (...args) => network.listen(...args),
    defer: (task) => network.defer(task),
    connect(address, events) {
      if (!agent.awaitsCertificate) return network.connect(address, events);
      network.defer(() => events.closed(new Error('this process is waiting for its first certificate')));
      return { unsentBytes: 0, send() {}, end() {}, destroy() {} };
    },
  };
}
