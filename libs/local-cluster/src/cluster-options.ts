import type { ClusterConnection, MigrationOptions } from '@app/cluster-admin';
import type { Environment, TlsMode } from '@app/environment';
import type { Survival } from '@app/store';
import type { Output } from '@app/terminal';
import type { ClusterAuth } from './access/cluster-auth.js';
import type { CassandraOptions } from './cassandra/local-cassandra.js';
import type { ClusterLayout } from './plan/cluster-plan.js';
import type { RegionGroup } from './regions/region-group.js';
import type { Entries } from './supervisor/entries.js';

/**
 * Loads initial data. Startup waits for the loader, and fails if the loader fails. `signal` is aborted if startup is interrupted.
 */
export type DataLoader = (
  cluster: ClusterAuth & { readonly connection: ClusterConnection },
  signal: AbortSignal,
) => Promise<void>;

export interface ClusterOptions extends ClusterLayout {
  /** The first port of the block, or 0 to pick a free block. */
  readonly port: number;
  readonly dataDirectory: string;
  /** Deletes the existing cluster first. */
  readonly fresh?: boolean;
  /** The region of a new cluster. Default: `local`. */
  readonly region?: string;
  /** Creates a new cluster as an additional region of this store. The region serves only after it has been linked. */
  readonly storeId?: string;
  /** The regions that run together with this one, if there are any. */
  readonly group?: RegionGroup;
  /** The failure that a new cluster must survive. Default: the worst that the layout can survive. */
  readonly survive?: Survival | undefined;
  /** Default: as in the last run, or off. */
  readonly tls?: TlsMode | undefined;
  /** Whether gateways require access tokens that this cluster issues. Default: true if the cluster has ever issued tokens. */
  readonly auth?: boolean | undefined;
  /** Stores the lists in Apache Cassandra instead of store nodes. */
  readonly cassandra?: CassandraOptions | undefined;
  /** Connects the gateways to both the store nodes and an existing Cassandra cluster. */
  readonly migration?: MigrationOptions | undefined;
  readonly entries: Entries;
  /** The absolute path of a program that calls `runGateway`. It replaces the built-in gateway in `entries`. */
  readonly application?: string | undefined;
  /**
   * The build that contains `entries`. If the build has a build.json, the cluster runs from a copy of the build and can be
   * upgraded.
   */
  readonly build?: string;
  /** The directory of the console page. Without it, no console is served. */
  readonly console?: string;
  /** The directory of the TV page. The console serves this page unless the gateways use an external identity provider. */
  readonly tv?: string;
  /** The variables that the processes inherit. Default: `process.env`. */
  readonly environment?: Environment;
  /**
   * Runs before the gateways start, so that they read the data only once. It runs only for a new cluster that does not use
   * Cassandra.
   */
  readonly preload?: DataLoader;
  /** Runs when the gateways are ready. */
  readonly load?: DataLoader;
  /** Default: discard all output. */
  readonly output?: Output;
  /** How long to wait for a process to listen, or for gateways to make progress towards readiness. Default: 120,000. */
  readonly startTimeoutMs?: number;
  /** How long a process may take to stop before it is killed. Default: 15,000. */
  readonly stopTimeoutMs?: number;
  /** How long a restarted zone may take to serve fully again. Default: 300,000. */
  readonly returnTimeoutMs?: number;
}
