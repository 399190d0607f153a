/**
 * Loads the films into the cluster's catalog, through the same client as a gateway. Only missing or changed films are written, so an
 * interrupted load continues. A mark is written last, when a quorum has all of them.
 */
import { lastValueFrom } from 'rxjs';
import { type CallContext, ITEMS_AT_ONCE_MAX, type ZoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { connectListStore, type ListStoreConnection, whenReady } from '@app/store-client';
import { CATALOG_LOADED, type CatalogRow, catalogRows, type Film, readFilms } from '@app/films';
import { systemClock } from '@app/time';
import type { WireNetwork } from '@app/wire';
import { OWN_CALLS } from './operator-network.js';

/** Change it when the films or their format change: then they are loaded again. */
const EDITION = 'movies-3';
const ROUNDS_MAX = 3;
const ROWS_AT_ONCE = 4;
const WRITE_TIMEOUT_MS = 10_000;
const PROGRESS_MS = 2_000;
const CONNECT_TIMEOUT_MS = 10_000;

export interface CatalogTarget {
  readonly clusterId: string;
  readonly zone: ZoneId;
  readonly seeds: readonly { readonly host: string; readonly port: number }[];
  readonly network?: WireNetwork;
  readonly say: (line: string) => void;
  /** Connects another engine than the own one. */
  readonly connect?: () => Pick<ListStoreConnection, 'store' | 'obstacle' | 'close'>;
}

/** @returns the number of films in a new edition; 0 if this edition was loaded before, or `signal` aborted the load */
export async function loadCatalog(
  { clusterId, zone, seeds, network, say, connect }: CatalogTarget,
  signal: AbortSignal,
): Promise<number> {
  const films = readFilms();
  const connection =
    connect?.() ?? connectListStore({ seeds, clusterId, nodeName: OWN_CALLS.name, zone, ...(network && { network }) });
  try {
    await whenReady(connection, CONNECT_TIMEOUT_MS, signal);
    return signal.aborted ? 0 : await fillCatalog(connection.store, films, say, signal);
  } finally {
    connection.close();
  }
}

export async function fillCatalog(
  store: ListStore,
  films: readonly Film[],
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<number> {
  const mark = await lastValueFrom(store.get({ ...CATALOG_LOADED, items: [EDITION], level: 'QUORUM' }, context()));
  if (mark.items[0] !== null) return 0;
  const rows = catalogRows(films);
  let failure: unknown = null;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    failure = await fill(store, await Promise.all(rows.map((row) => missingOf(store, row))), say, signal);
    if (signal.aborted) return 0;
    if (failure !== null) continue;
    await lastValueFrom(
      store.write(
        { ...CATALOG_LOADED, item: EDITION, operation: { kind: 'add', value: new Uint8Array(0) }, level: 'QUORUM' },
        context(),
      ),
    );
    return films.length;
  }
  const why = failure instanceof Error ? `: ${failure.message}` : '';
  throw new Error(`some films are still missing after ${ROUNDS_MAX} attempts${why}`, { cause: failure });
}

/** @returns null if a quorum acknowledged every film, else the last failure; the next round finds the films that are still missing */
async function fill(
  store: ListStore,
  missing: readonly CatalogRow[],
  say: (line: string) => void,
  signal: AbortSignal,
): Promise<unknown> {
  const count = missing.reduce((sum, { films }) => sum + films.length, 0);
  let written = 0;
  let failure: unknown = null;
  const progress = setInterval(() => say(`loading the film catalog: ${Math.floor((100 * written) / count)}%`), PROGRESS_MS);
  const left = missing.values();
  const fillRows = async (): Promise<void> => {
    for (const { row, films } of left) {
      for (const part of partsOf(films)) {
        if (signal.aborted) return;
        const items = part.map((film) => ({ item: film.id, value: bytesOf(film) }));
        await lastValueFrom(store.addAll({ ...row, items, level: 'QUORUM' }, context()));
        written += part.length;
      }
    }
  };
  try {
    await Promise.all(Array.from({ length: ROWS_AT_ONCE }, () => fillRows().catch((error: unknown) => (failure = error))));
    return failure;
  } finally {
    clearInterval(progress);
  }
}

/** The films of a row that a quorum does not have, or has in another form. */
async function missingOf(store: ListStore, { row, films }: CatalogRow): Promise<CatalogRow> {
  const first = await lastValueFrom(store.list({ ...row, limit: 1, level: 'QUORUM' }, context()));
  if (first.items.length === 0) return { row, films };
  const missing: Film[] = [];
  for (const asked of partsOf(films)) {
    const { items } = await lastValueFrom(store.get({ ...row, items: asked.map(({ id }) => id), level: 'QUORUM' }, context()));
    missing.push(...asked.filter((film, i) => !items[i] || Buffer.compare(bytesOf(film), items[i].value) !== 0));
  }
  return { row, films: missing };
}

const bytesOf = (film: Film): Uint8Array => Buffer.from(JSON.stringify(film));
const partsOf = (films: readonly Film[]): Film[][] =>
  Array.from({ length: Math.ceil(films.length / ITEMS_AT_ONCE_MAX) }, (_, part) =>
    films.slice(part * ITEMS_AT_ONCE_MAX, (part + 1) * ITEMS_AT_ONCE_MAX),
  );

const context = (): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + WRITE_TIMEOUT_MS,
  traceId: 'catalog-load',
  priority: 'background',
  principal: { kind: 'service', name: 'catalog-loader' },
});
