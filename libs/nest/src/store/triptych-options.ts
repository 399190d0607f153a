import type { AccessPolicy, Principal, Tracing } from '@app/contracts';
import type { Address, GatewayConfiguration } from '@app/environment';
import type { Settings } from '@app/settings';
import type { Log } from '../tokens.js';

/** Tells `TriptychModule` how to reach a cluster, and how to identify and authorize the application's callers. */
export interface TriptychModuleOptions {
  /** The addresses of some store nodes, or Cassandra's contact points: an array, or `host:port` separated by commas. */
  readonly seeds: string | readonly Address[];
  readonly clusterId: string;
  /** The zone of this process. Calls prefer nodes and services in the same zone. */
  readonly zone: string;
  /** A unique name for this process. With TLS, it must be the name in the gateway certificate. Default: a random name. */
  readonly name?: string;
  /** The cluster's replication factor. Default: 3. */
  readonly replicationFactor?: number;
  /** Mutual TLS with the store nodes (docs/operate/tls.md). Default: off. */
  readonly tls?: GatewayConfiguration['tls'];
  /** Selects Cassandra as the engine. Default: the built-in engine. */
  readonly cassandra?: GatewayConfiguration['cassandra'];
  /** The target of a migration. Without it, this process cannot write lists once dual writes are on. */
  readonly migration?: GatewayConfiguration['migration'];
  /** The addresses of built-in services that another process hosts. */
  readonly hostedServices?: GatewayConfiguration['hostedServices'];
  /** Enables TLS to the cache nodes. The directory has `ca.pem`, and optionally `cert.pem` and `key.pem`. */
  readonly cacheTlsDirectory?: string | undefined;
  /**
   * How long startup waits for the cluster, in ms. The application then starts even if the cluster is down. During a migration,
   * startup fails if the settings cannot be read within this time, and 0 waits for them indefinitely. Default: 5,000.
   */
  readonly connectTimeoutMs?: number;
  /** The file of the cluster's token secrets (TRIPTYCH_SECRET_FILE), which `@Context()` needs. */
  readonly secretFile?: string | undefined;
  /**
   * Returns the caller of a request, or undefined if the caller is anonymous. It receives the request object of Express or
   * Fastify when the request's context is first needed, which for `@Context()` is after the guards. An id that is an integer or
   * an ObjectId is converted to a string. Default: all callers are anonymous.
   */
  readonly principalOf?: (request: any) => Principal | undefined;
  /** Default: Nest's logger. */
  readonly log?: Log;
  /** Decides which rows a call's principal may access. Default: all rows, or with `principalOf`, the caller's own. */
  readonly accessPolicy?: AccessPolicy;
  /** Records spans. The module stops it on shutdown. */
  readonly tracing?: Tracing | null;
  /** This process's defaults for settings that the cluster has not set. */
  readonly defaultSettings?: Partial<Settings>;
  /** The release that this process reports to its peers. */
  readonly release?: string | null;
  /** Whether network faults can be injected. Default: false. */
  readonly faults?: boolean;
}

/** The options of an application that has joined a cluster, which then supplies the addresses, certificates and secrets. */
export interface JoinedOptions extends Pick<
  TriptychModuleOptions,
  'principalOf' | 'accessPolicy' | 'connectTimeoutMs' | 'log' | 'tracing'
> {
  /** The data directory that `triptych join` created. Each process needs its own. */
  readonly data: string;
}

/** The options of an application that finds its cluster through TRIPTYCH_CREDENTIAL or TRIPTYCH_CREDENTIAL_FILE. */
export type ReplicaOptions = Omit<JoinedOptions, 'data'>;

/** Injects the options that an application gave to `TriptychModule`. */
export const GIVEN_OPTIONS = Symbol.for('triptych.given-options');
/** Injects the `TriptychModuleOptions`. */
export const TRIPTYCH_OPTIONS = Symbol.for('triptych.options');
