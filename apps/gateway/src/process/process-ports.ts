/** The production implementations of the gateway's ports. */
import type { ListStore } from '@app/list-store';
import { genreLookup, type GenreOf, storedFilms } from '@app/services';
import { systemClock, systemRandom } from '@app/time';
import type { AccessControl } from '../access/access-control.js';
import { allowEverything } from '../access/policy.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { FilmIndex } from '../catalog/film-index.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { FirstSettings } from '../health/first-settings.js';
import { RejectionLog } from '../monitor/rejection-log.js';
import { storedServices } from '../services/stored-services.js';
import type { Backends } from './connect-backends.js';
import type { ProcessContext } from './process-context.js';

export interface ProcessPorts extends GatewayPorts {
  readonly levels: AchievedLevels;
  readonly errorLog: RejectionLog;
}

/** @param access null if access control is off */
export function processPorts(
  { configuration, release, log, tracing, secrets }: ProcessContext,
  { engine, hosted, settings, tlsState }: Backends,
  access: AccessControl | null,
): ProcessPorts {
  const { nodeId, zone, corsOrigins, keepAliveMs, limits } = configuration;
  const filmIndex = new FilmIndex();
  const firstSettings = new FirstSettings(settings, systemClock);
  return {
    gatewayId: nodeId,
    release,
    zone,
    services: { ...storedServices(engine.store, zone, systemClock, indexedGenreOf(filmIndex, engine.store)), ...hosted.services },
    filmIndex,
    sessionMemory: engine.sessionMemory,
    circuitMachine: 'opossum',
    obstacle: () => access?.obstacle() ?? engine.obstacle() ?? firstSettings.obstacle(),
    storeState: () => ({ ...engine.state() }),
    tlsState,
    corsOrigins,
    levels: new AchievedLevels(),
    ...(tracing !== null && { tracing }),
    accessPolicy: access?.accessPolicy ?? allowEverything,
    ...(access !== null && { authenticator: access.authenticator }),
    settings,
    addressHeader: limits.addressHeader,
    secrets,
    clock: systemClock,
    random: systemRandom,
    log,
    errorLog: new RejectionLog(log, systemClock),
    keepAliveMs,
  };
}

/** Looks up genres in the index first, so that most adds need no extra call to the store. */
function indexedGenreOf(index: FilmIndex, store: ListStore): GenreOf {
  const { genreOf } = genreLookup(storedFilms(store), systemClock);
  return (film, context) => {
    const indexed = index.genreOf(film);
    return indexed === undefined ? genreOf(film, context) : indexed;
  };
}
