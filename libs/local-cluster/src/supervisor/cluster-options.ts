/** How a local cluster is started. */
import type { TlsMode } from '@app/environment';
import type { Survival } from '@app/store';
import type { WireNetwork } from '@app/wire';
import type { ClusterLayout, ClusterPlan, MigrationOptions, TokenRequest } from '@app/cluster-admin';
import type { Entries } from './entries.js';
import type { CassandraOptions } from '../cassandra/local-cassandra.js';

/** What is needed to load data into a cluster. */
export interface ServingCluster {
  readonly clusterId: string;
  readonly plan: ClusterPlan;
  /** For calls to store nodes. */
  readonly network: () => WireNetwork;
  /** Whether the gateways want tokens of this cluster. */
  readonly hasAuth: boolean;
  /** Whether they want tokens of an identity provider, which the cluster cannot issue. */
  readonly hasIdentityProvider: boolean;
  tokenFor(request: TokenRequest): Promise<string>;
}

export interface ClusterOptions extends ClusterLayout {
  /** First port of the block; 0 for a free block. */
  readonly port: number;
  readonly dataDirectory: string;
  /** Delete the data of an earlier cluster first; default false. */
  readonly fresh?: boolean;
  /** The loss to survive, fixed at the founding; changes that could not are refused. Default: the largest that the layout allows. */
  readonly survive?: Survival;
  /** TLS between processes. Default: as in the last run, at first off. */
  readonly tls?: TlsMode;
  /** Keeps the lists in Apache Cassandra. Default: in store nodes. */
  readonly cassandra?: CassandraOptions;
  /** Lists move between the store nodes and a Cassandra. */
  readonly migration?: MigrationOptions;
  readonly entries: Entries;
  /**
   * The build that the entries are from. If it has a name (build.json), the cluster runs from a copy, which later builds do not change,
   * and can be upgraded.
   */
  readonly build?: string;
  /** The directory of the console's page; without it there is no console. */
  readonly console?: string;
  /** The directory of the TV's page, which is served with the console, unless there are no tokens for it. */
  readonly tv?: string;
  /** Gateways serve only requests with a token of this cluster. Default: if they did so before. */
  readonly auth?: boolean;
  /** The environment that the children inherit; default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv;
  /**
   * Loads initial data into the store nodes of a new cluster before its gateways start, so that they read it only once. Not called if there
   * was a cluster in the directory before, or with Cassandra. The start waits for it, and fails if it rejects.
   */
  readonly preload?: (cluster: ServingCluster, ending: AbortSignal) => Promise<void>;
  /** Loads initial data once the gateways are ready. The start waits for it, and fails if it rejects. */
  readonly load?: (cluster: ServingCluster, ending: AbortSignal) => Promise<void>;
  /** Receives each line of output; default: ignored. */
  readonly say?: (line: string) => void;
  /** Time for each process to listen, and then for all gateways to be ready; default 120,000. */
  readonly startTimeoutMs?: number;
  /** Time for a process to stop before it is killed; default 15,000. */
  readonly stopTimeoutMs?: number;
  /** Time for an upgraded zone to serve in full again; default 300,000. */
  readonly returnTimeoutMs?: number;
  /** How often a start reports its progress; default 5,000. */
  readonly progressIntervalMs?: number;
}
