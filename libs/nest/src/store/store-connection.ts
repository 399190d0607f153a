import type { ZonedCache } from '@app/cache';
import type { TriptychError } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import type { ListStore, SessionMemory, TableScan } from '@app/list-store';
import type { MigratingStore } from '@app/migration';
import type { ListDeclaration, TransportEnvironment } from '@app/services';

/** The connection to the cluster, whichever engine stores the lists. */
export abstract class StoreConnection {
  abstract readonly store: ListStore;
  /** Present only while a migration is configured. */
  abstract readonly migration?: Pick<MigratingStore, 'sides'> | undefined;
  /** The cache that the settings describe. A test may omit it. */
  abstract readonly cache?: ZonedCache | undefined;
  /** Defines how sessions record what they have seen, which depends on the engine. */
  abstract readonly sessionMemory: SessionMemory;
  /** The identity and network of this process, for connections to other services. */
  abstract readonly wire: TransportEnvironment['wire'];
  /** Replacements for built-in services: the transports to those that `TRIPTYCH_SERVICES` names, or fakes in a test. */
  abstract readonly replacements: { readonly [Name in keyof GatewayConfiguration['hostedServices']]?: object };
  /** @internal Lets a test wrap the implementation of a declared list. */
  declare readonly hostList?: (declaration: ListDeclaration, implementation: object) => object;
  /** @internal Absent in tests, whose stores have no data of earlier releases. */
  declare readonly servingEngine?: () => ListStore & TableScan;
  /** @internal During a migration, returns the store that is not serving. */
  declare readonly standbyEngine?: () => (ListStore & TableScan) | undefined;
  /** @internal The store of a test, without its wrappers. */
  declare readonly memoryStore?: ListStore & TableScan;
  /** True if Cassandra stores the lists, or is one side of a migration. */
  declare readonly usesCassandra?: boolean;
  /** True if the lists are in this process's memory, as in a test. No partition can then separate the gateway from them. */
  declare readonly isInMemory?: boolean;
  /** Returns the reason why lists cannot be served, such as an unknown ring or no reachable quorum, or null if they can. */
  abstract readonly obstacle: () => TriptychError | null;
}
