/** Creates the engine that a gateway's configuration selects, or the pair of engines during a migration. */
import { detached, detachMethods } from '@app/caller-context';
import type { ZonedCache } from '@app/cache';
import { ListCache } from '@app/cassandra-store';
import type { Address, GatewayConfiguration } from '@app/environment';
import { LIST_STORE_METHODS, type ListStore, wrapOwnerIndex } from '@app/list-store';
import type { MigratingStore } from '@app/migration';
import { guardedStore, type GuardOptions } from '@app/privacy';
import type { LiveSettings } from '@app/settings';
import { systemClock, systemRandom } from '@app/time';
import type { ListStoreConnectionOptions } from '@app/store-client';
import { cassandraEngine, type CassandraEngineOptions, type ListEngine, triptychEngine } from './list-engine.js';
import { migratingEngine } from './migrating-engine.js';
import { migrationObstacle, outsideMigration } from './outside-migration.js';

export interface ConfiguredEngine extends Pick<ListEngine, 'sessionMemory' | 'obstacle' | 'state' | 'begin' | 'close'> {
  readonly store: ListStore;
  /** Null unless a migration is configured. */
  readonly migration: MigratingStore | null;
  /** `new` exists only during a migration. */
  readonly sides: { readonly old: ListEngine; readonly new?: ListEngine };
}

type EngineConfiguration = Pick<
  GatewayConfiguration,
  'seeds' | 'clusterId' | 'nodeId' | 'zone' | 'replicationFactor' | 'cassandra' | 'migration'
>;

/**
 * @param reportsAs the name under which this process reports its progress, so that migration steps wait for it; null if they need
 *   not wait
 */
export function configuredEngine(
  configuration: EngineConfiguration,
  {
    warn,
    sharesErasureReads,
    cache,
    ...own
  }: Pick<ListStoreConnectionOptions, 'network' | 'release' | 'faults' | 'onConnection' | 'localNode' | 'currentSeeds'> &
    Pick<CassandraEngineOptions, 'warn'> &
    GuardOptions & { readonly cache?: ZonedCache },
  settings: Pick<LiveSettings, 'current' | 'version' | 'take'>,
  reportsAs: string | null = configuration.nodeId,
): ConfiguredEngine {
  const { seeds, clusterId, nodeId, zone, replicationFactor, cassandra, migration } = configuration;
  const triptych = (nodes: readonly Address[]): ListEngine =>
    triptychEngine({ seeds: nodes, clusterId, nodeName: nodeId, zone, replicationFactor, ...own });
  // During a migration, writes may go to the other store, and would not invalidate the entries.
  const listCache =
    cache && cassandra !== null && migration === null ? new ListCache(cache, () => settings.current.cachesLists) : undefined;
  const overCassandra = (nodes: readonly Address[], access: NonNullable<typeof cassandra>): ListEngine =>
    cassandraEngine({ ...access, ...(warn && { warn }), contactPoints: nodes, rack: zone, replicationFactor, listCache });
  const old = cassandra === null ? triptych(seeds) : overCassandra(seeds, cassandra);
  const storeOf = (stores: Parameters<typeof guardedStore>[0]): ListStore =>
    Object.assign(detachMethods(guardedStore(stores, systemClock, { sharesErasureReads }), LIST_STORE_METHODS), {
      ownerIndex: wrapOwnerIndex((call) => detached(call(stores.store.ownerIndex!))),
    });
  if (migration === null) {
    const obstacle = (): ReturnType<ListEngine['obstacle']> => old.obstacle() ?? migrationObstacle(settings, old.engine, 'read');
    return { ...old, obstacle, store: outsideMigration(storeOf(old), settings, old.engine), migration: null, sides: { old } };
  }
  const next = migration.cassandra === null ? triptych(migration.seeds) : overCassandra(migration.seeds, migration.cassandra);
  const sides = { old, new: next };
  const engine = migratingEngine(sides, {
    gateway: reportsAs ?? nodeId,
    release: own.release,
    settings,
    clock: systemClock,
    random: systemRandom,
    isReporting: reportsAs !== null,
  });
  return { ...engine, store: storeOf(engine), sides };
}
