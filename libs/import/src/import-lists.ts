/** `migrate from SOURCE`: adds the lists of a file, a Redis server or a table in Cassandra to the store that serves. */
import { cassandraDriverIn, type OpenCqlSession } from '@app/cassandra-store';
import { unlessAborted } from '@app/runtime';
import type { ListStore } from '@app/list-store';
import { repeat, systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { BUILD, context as ownContext, copyLists, type CopyRequest, type CopyState } from '@app/migration-control';
import { catalogGenres } from './sources/catalog-genres.js';
import { isServer, type OpenedSource, openSource } from './sources/open-source.js';
import { SourceError } from './sources/source-error.js';

const PARTS = 16;
const TRIES = 5;
/** Between two rounds that follow a source, since each of them reads all of its lists. */
const REST_MS = 5_000;
/** A copy can go on for days, and get films that are new in the catalog. */
const GENRES_EVERY_MS = 60_000;

export interface ImportRequest extends Pick<CopyRequest, 'clock' | 'context' | 'pace' | 'workers' | 'ending' | 'print'> {
  readonly target: ListStore;
  /** Copies what devices change, too, until `ending`. */
  readonly follows: boolean;
  /** Default: the driver of this build. */
  readonly openCql?: OpenCqlSession;
}

/**
 * @param values of the options of the source
 * @returns the exit code: 0 if the last round that ended had copied everything
 * @throws SourceError
 */
export async function importLists(
  from: string,
  values: Parameters<typeof openSource>[1],
  { target, follows, openCql = (options) => cassandraDriverIn(BUILD)(options), ...request }: ImportRequest,
): Promise<number> {
  const { clock = systemClock, context = ownContext } = request;
  if (follows && !isServer(from)) throw new SourceError('--follow is for Redis and Cassandra: a file is copied once');
  const genres$ = catalogGenres(target, context);
  let opened: OpenedSource;
  try {
    const { ending: signal, print } = request;
    const genreOf = await unlessAborted(lastValueFrom(genres$), signal);
    opened = await unlessAborted(openSource(from, values, { clock, genreOf, openCql, signal, print }), signal);
  } catch (error) {
    if (request.ending.aborted) return 1;
    throw error;
  }
  const { source, table, keepsExtra, reading } = opened;
  // If this fails, the next time will do.
  const stop = repeat(
    clock,
    () => GENRES_EVERY_MS,
    () => void genres$.subscribe({ error: () => {} }),
  );
  try {
    reading.forEach(request.print);
    const isComplete = await copyLists({
      ...request,
      source,
      target,
      keepsExtra,
      progress: inMemory(),
      tables: [table],
      partsOfEach: PARTS,
      restMs: REST_MS,
      triesMax: follows ? Infinity : TRIES,
      isOnce: !follows,
      printsAge: follows,
    });
    return isComplete ? 0 : 1;
  } finally {
    stop();
    source.close();
  }
}

/** Files and Redis have no versions that would hold for longer than the source is open. */
function inMemory(): CopyRequest['progress'] {
  const known = new Map<string, Uint8Array>();
  let state: CopyState = { coveredMs: null };
  return {
    parts: {
      load: ({ part }) => known.get(String(part)) ?? null,
      save: ({ part }, bytes) => void known.set(String(part), bytes),
    },
    state: () => state,
    saveState: (next) => void (state = next),
  };
}
