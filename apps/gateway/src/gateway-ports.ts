/**
 * Everything a gateway depends on: its identity (zone, id), services, time, randomness and secrets. main.ts supplies the real ones, tests
 * supply fakes.
 */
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
  /** The build that runs; null when a test runs the sources. */
  readonly release: string | null;
  readonly zone: ZoneId;
  readonly services: Services;
  /** The index to load the catalog into, if the services share it. Default: a new index. */
  readonly filmIndex?: FilmIndex;
  /** How sessions record what they have seen; belongs to the store behind the services. */
  readonly sessionMemory: SessionMemory;
  /** State machine of the services' circuits: opossum in a real process, our own in virtual time. */
  readonly circuitMachine: CircuitModuleOptions['machine'];
  /** Why the gateway cannot serve requests now (ring unknown, no quorum reachable); null if it can. */
  readonly obstacle: () => TriptychError | null;
  /** State of the store connection for the admin API: epoch of the ring, circuits. */
  readonly storeState: () => Readonly<Record<string, unknown>>;
  /** State of TLS between processes for the admin API; null if it is off. */
  readonly tlsState?: () => TlsState | null;
  /** Web origins whose pages may call the API, with the wildcards of `Cors`. */
  readonly corsOrigins: readonly string[];
  /** Tells who sends a request; undefined: everybody is the same to this gateway. */
  readonly authenticator?: Authenticator;
  readonly accessPolicy: AccessPolicy;
  /** Records requests and their calls; undefined: it is off. */
  readonly tracing?: Tracing;
  /** Counts what answers rest on, for the metrics. */
  readonly levels?: AchievedLevels;
  /** What changes at run time. `current` is replaced at each change, so read it anew for each request. */
  readonly settings: Pick<LiveSettings, 'current' | 'version'>;
  /** The header in which a load balancer passes the client's address, in lower case. Its last entry counts: clients can write the others. */
  readonly addressHeader?: string | undefined;
  /** Keys for retry tokens and cursors: the first one seals, all open. The same in every gateway of a cluster. */
  readonly secrets: readonly SealSecret[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Logs failed and rejected requests. Default: `log`, which gets only unexpected failures. */
  readonly errorLog?: ErrorLog;
  /** How long a connection may be idle between requests, ms. */
  readonly keepAliveMs: number;
}
