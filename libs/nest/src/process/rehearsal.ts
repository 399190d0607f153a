/**
 * Exercises the add and list code paths, from the socket to the store nodes, before the gateway is ready. Cold code uses several
 * times as much CPU. Without a warm-up, a gateway that starts under load would let most requests time out for several seconds.
 *
 * The requests go to a temporary second gateway in this process, which shares the compiled code and the store connections with
 * the real gateway. The temporary gateway has its own counters, limits and secrets, so the real gateway needs no special cases
 * for warm-up requests. The temporary loopback port requires no token, but gives access to no data (see `rehearsalStore`).
 */
import type { AddressInfo } from 'node:net';
import { BUILT_IN_LIST_TABLES, type Item, type RowKey, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { type DynamicModule, Module, type ValueProvider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { pino } from 'pino';
import { map, Observable, throwError } from 'rxjs';
import type { GatewayConfiguration } from '@app/environment';
import { sendWarmUpRequests } from '@app/http';
import { clientOf, defineList, storedList } from '@app/services';
import { LiveSettings } from '@app/settings';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { allowEverything } from '../access/policy.js';
import { CONFIGURATION, GATEWAY_ACCESS, LOGGER, SECRETS } from '../configuration/gateway-options.js';
import { HttpLayerModule } from '../http/http-layer.module.js';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from '../tokens.js';
import { applicationOf } from './create-gateway.js';
import { declaredRoutes } from '../lists/declared-routes.js';
import { listController } from '../lists/list.controller.js';
import { ServicesModule } from '../services/services.module.js';

export const ROUNDS = 400;
const PAGE_LENGTH = 5;

/** An ordered set whose routes the rehearsal calls. */
export interface RehearsedList {
  readonly routes: DynamicModule;
  /** The name in `/v1/users/:userId/NAME`. */
  readonly list: string;
  /** The JSON body of an add. */
  readonly body: string;
}

/**
 * Returns a cold observable that logs the result and completes, even after a failure. Unsubscribe to end the warm-up early.
 * @param rounds the number of rounds, each with one add and one list
 * @param list default: a declared set
 */
export function rehearse(
  configuration: GatewayConfiguration,
  connection: StoreConnection,
  log: Log,
  rounds = ROUNDS,
  list?: RehearsedList,
): Observable<never> {
  const run = async (signal: AbortSignal): Promise<void> => {
    const beganMs = systemClock.monotonicMs();
    const { routes, ...requests } = list ?? declaredList();
    const module = { ...RehearsalModule.over(configuration, connection), imports: [routes] };
    // Nest's logger is global, so this application must not set it.
    const app = await applicationOf((adapter) => NestFactory.create(module, adapter, { abortOnError: false }));
    try {
      await app.listen(0, '127.0.0.1');
      const counts = await sendWarmUpRequests((app.getHttpServer().address() as AddressInfo).port, {
        ...requests,
        rounds,
        signal,
      });
      log.info({ ...counts, durationMs: Math.round(systemClock.monotonicMs() - beganMs) }, 'warmed up');
    } finally {
      app.getHttpServer().closeAllConnections();
      await app.close();
    }
  };
  return new Observable<never>((subscriber) => {
    const ending = new AbortController();
    void run(ending.signal)
      .catch((error: unknown) => log.warn({ reason: String(error) }, 'could not warm up: the first requests will be slow'))
      .then(() => subscriber.complete());
    return () => ending.abort();
  });
}

@Module({})
class RehearsedListModule {}

/** `ListsModule` would record the list in the cluster. */
function declaredList(): RehearsedList {
  const declaration = defineList('triptych-warm-up', { kind: 'set' });
  const service = clientOf(declaration);
  const useFactory = ({ store }: StoreConnection) => storedList(declaration, store, systemClock);
  const imports = [ServicesModule.forFeature({ service, inject: [StoreConnection], useFactory })];
  const routes = { module: RehearsedListModule, imports, controllers: [listController(declaredRoutes(service))] };
  return { routes, list: declaration.name, body: '{}' };
}

/** Has fixed values in place of the providers of `GatewayModule` and `TriptychModule`. */
@Module({ imports: [ServicesModule, HttpLayerModule] })
class RehearsalModule {
  static over(configuration: GatewayConfiguration, { store, sessionMemory, wire }: StoreConnection): DynamicModule {
    const silent = pino({ enabled: false }, { write() {} });
    const connection: StoreConnection = {
      store: rehearsalStore(store, systemClock),
      // Otherwise the gateway would probe for partitions, which this store does not serve, and then delay every add.
      isInMemory: true,
      sessionMemory,
      wire,
      replacements: {},
      obstacle: () => null,
    };
    const providers: ValueProvider[] = [
      { provide: StoreConnection, useValue: connection },
      { provide: CONFIGURATION, useValue: configuration },
      { provide: GATEWAY_ACCESS, useValue: { auth: null } },
      { provide: ProcessName, useValue: { name: configuration.nodeId, zone: configuration.zone, release: null } },
      { provide: SECRETS, useValue: [{ id: 'warm-up', key: systemRandom.bytes(32) }] },
      { provide: LiveSettings, useValue: new LiveSettings() },
      { provide: ACCESS_POLICY, useValue: allowEverything },
      { provide: CIRCUIT_MACHINE, useValue: 'opossum' },
      { provide: CLOCK, useValue: systemClock },
      { provide: RANDOM, useValue: systemRandom },
      { provide: TRACING, useValue: null },
      { provide: LOGGER, useValue: silent },
      { provide: LOG, useValue: silent },
    ];
    return { module: RehearsalModule, global: true, providers, exports: providers };
  }
}

/**
 * The store used during warm-up. Every call makes a real round trip to the store nodes, but only to read a row whose name is not
 * a valid id. No user can write such a row, so the warm-up never reads or changes user data, whichever engine is in use. The
 * store nodes warm up their own write path.
 */
function rehearsalStore(store: Pick<ListStore, 'list' | 'get'>, clock: Pick<Clock, 'wallMs'>): ListStore {
  // Unlike the tables of declared lists, this one is active in every cluster. Every application may read these rows.
  const unwritten = ({ row }: RowKey): RowKey => ({ table: BUILT_IN_LIST_TABLES[0], row: `warm-up:${row}` });
  /** The most recently added items. Every `list` call returns them, so that responses have items to encode. */
  let items: readonly Item[] = [];
  return {
    write: (request, context) =>
      store.get({ ...unwritten(request), items: [request.item] }, context).pipe(
        map(({ achieved, seen }) => {
          const { operation } = request;
          if (operation.kind !== 'add') throw notRehearsed();
          const item: Item = { item: request.item, position: 'N', value: operation.value, writtenAtMs: clock.wallMs() };
          items = [...items.slice(1 - PAGE_LENGTH), item];
          return { item, achieved, seen };
        }),
      ),
    list: (request, context) =>
      store.list({ ...unwritten(request), limit: request.limit }, context).pipe(map((page) => ({ ...page, items }))),
    get: fail,
    writeAll: fail,
    clear: fail,
    addAll: fail,
    count: fail,
    watch: fail,
  };
}

const notRehearsed = (): TriptychError => new TriptychError('REQUEST_INVALID', 'the warm-up only adds and lists');
const fail = (): Observable<never> => throwError(notRehearsed);
