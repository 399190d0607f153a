/** The dependencies of a gateway. process/process-ports.ts supplies the real ones, and tests supply fakes. */
import type { ErrorLog } from '@app/http';
import type { CircuitModuleOptions } from '@app/circuit';
import type { AccessPolicy, Tracing, TriptychError, ZoneId } from '@app/contracts';
import type { SealSecret, SessionMemory } from '@app/list-store';
import type { Services } from '@app/services';
import type { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import type { TlsState } from '@app/wire';
import type { Logger } from 'pino';
import type { Authenticator } from './access/caller.js';
import type { AchievedLevels } from './admin/achieved-levels.js';
import type { FilmIndex } from './catalog/film-index.js';

export interface GatewayPorts {
  readonly gatewayId: string;
  /** The running release, or null when a test runs the sources. */
  readonly release: string | null;
  readonly zone: ZoneId;
  readonly services: Services;
  /** The index to load the catalog into. Pass one if the services also use it. Default: a new index. */
  readonly filmIndex?: FilmIndex;
  /** Defines how sessions record what they have seen, which depends on the store engine. */
  readonly sessionMemory: SessionMemory;
  /**
   * The circuit breaker implementation for the services: opossum in production, and the built-in one for tests in virtual time.
   */
  readonly circuitMachine: CircuitModuleOptions['machine'];
  /**
   * Returns null if the gateway can serve requests. Otherwise, returns the reason, such as an unknown ring or no reachable
   * quorum.
   */
  readonly obstacle: () => TriptychError | null;
  /** Returns the state of the store connection for the admin API, including the ring's epoch and the circuits. */
  readonly storeState: () => Readonly<Record<string, unknown>>;
  /** Returns the state of TLS between processes for the admin API, or null if TLS is off. */
  readonly tlsState?: () => TlsState | null;
  /** Web origins that may call the API. See `Cors` for wildcards. */
  readonly corsOrigins: readonly string[];
  /** Undefined if access control is off. */
  readonly authenticator?: Authenticator;
  readonly accessPolicy: AccessPolicy;
  /** Undefined if tracing is off. */
  readonly tracing?: Tracing;
  /** Counts the achieved consistency levels for the metrics. */
  readonly levels?: AchievedLevels;
  /** The runtime settings. Each change replaces `current`, so read it again for each request. */
  readonly settings: Pick<LiveSettings, 'current' | 'version'>;
  /**
   * The lowercase name of the header in which a load balancer passes the client's address. If the header lists several addresses,
   * only the last is used, because clients can forge the others.
   */
  readonly addressHeader?: string | undefined;
  /** Cluster-wide keys for retry tokens and cursors. The first key seals new values, and all keys can open values. */
  readonly secrets: readonly SealSecret[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Logs failed and rejected requests. By default, only unexpected failures are written to `log`. */
  readonly errorLog?: ErrorLog;
  /** Idle timeout of client connections. */
  readonly keepAliveMs: number;
}
