/**
 * Loads the films into a cluster's catalog, with the same client that a gateway uses. Only missing or changed films are written, so
 * an interrupted load resumes. A marker is written last, when a quorum has every film.
 */
import { lastValueFrom } from 'rxjs';
import { connectCassandraStore } from '@app/cassandra-store';
import { type CallContext, ITEMS_AT_ONCE_MAX, serviceContext } from '@app/contracts';
import { openCassandra } from '@app/engines';
import { migrateConfiguration } from '@app/environment';
import { CATALOG_LOADED, type CatalogRow, catalogRows, type Film, readFilms } from '@app/films';
import type { ListStore } from '@app/list-store';
import { connectListStore, whenReady } from '@app/store-client';
import type { Output } from '@app/terminal';
import { systemClock } from '@app/time';
import type { ClusterConnection } from './cluster-connection.js';
import { OWN_CALLS } from './operator-network.js';

/** Change this when the films or their format change, so that existing clusters load them again. */
const EDITION = 'movies-3';
const ROUNDS_MAX = 3;
const ROWS_AT_ONCE = 4;
const WRITE_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 10_000;

/** @returns the number of films, or 0 if this edition was already loaded or `signal` aborted the load */
export async function loadCatalog(cluster: ClusterConnection, output: Output, signal: AbortSignal): Promise<number> {
  const films = readFilms();
  const { clusterId, zone, seeds, replicationFactor, cassandra } = migrateConfiguration(cluster.variables());
  const placement = { contactPoints: seeds, rack: zone, replicationFactor };
  const connection =
    cassandra === null
      ? connectListStore({ seeds, clusterId, nodeName: OWN_CALLS.name, zone, network: cluster.network() })
      : connectCassandraStore({ ...cassandra, ...placement, createsSchema: false, open: openCassandra });
  try {
    await whenReady(connection, CONNECT_TIMEOUT_MS, signal);
    return signal.aborted ? 0 : await fillCatalog(connection.store, films, output, signal);
  } finally {
    connection.close();
  }
}

/** Like `loadCatalog`, for a store that is already connected. */
export async function fillCatalog(
  store: ListStore,
  films: readonly Film[],
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  const marker = await lastValueFrom(store.get({ ...CATALOG_LOADED, items: [EDITION], level: 'QUORUM' }, context()));
  if (marker.items[0] !== null) return 0;
  const rows = catalogRows(films);
  let failure: unknown = null;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    failure = await writeRows(store, await Promise.all(rows.map((row) => missingOf(store, row))), output, signal);
    if (signal.aborted) return 0;
    if (failure !== null) continue;
    const operation = { kind: 'add', value: new Uint8Array(0) } as const;
    await lastValueFrom(store.write({ ...CATALOG_LOADED, item: EDITION, operation, level: 'QUORUM' }, context()));
    return films.length;
  }
  const reason = failure instanceof Error ? `: ${failure.message}` : '';
  throw new Error(`some films are still missing after ${ROUNDS_MAX} attempts${reason}`, { cause: failure });
}

/** Returns null if a quorum acknowledged every film, and otherwise the last error. */
async function writeRows(store: ListStore, rows: readonly CatalogRow[], output: Output, signal: AbortSignal): Promise<unknown> {
  const progress = output.progress({ label: 'loading the film catalog', total: rows.flatMap(({ films }) => films).length });
  const queue = rows.values();
  let done = 0;
  let failure: unknown = null;
  const worker = async (): Promise<void> => {
    for (const { row, films } of queue) {
      for (const batch of batchesOf(films)) {
        if (signal.aborted) return;
        const items = batch.map((film) => ({ item: film.id, value: bytesOf(film) }));
        await lastValueFrom(store.addAll({ ...row, items, level: 'QUORUM' }, context()));
        progress.update({ done: (done += batch.length) });
      }
    }
  };
  await Promise.all(Array.from({ length: ROWS_AT_ONCE }, () => worker().catch((error: unknown) => (failure = error))));
  progress.end();
  return failure;
}

/** Reads the row at QUORUM, and returns the films that are missing or outdated. */
async function missingOf(store: ListStore, { row, films }: CatalogRow): Promise<CatalogRow> {
  const first = await lastValueFrom(store.list({ ...row, limit: 1, level: 'QUORUM' }, context()));
  if (first.items.length === 0) return { row, films };
  const missing: Film[] = [];
  for (const batch of batchesOf(films)) {
    const { items } = await lastValueFrom(store.get({ ...row, items: batch.map(({ id }) => id), level: 'QUORUM' }, context()));
    missing.push(...batch.filter((film, i) => !items[i] || Buffer.compare(bytesOf(film), items[i].value) !== 0));
  }
  return { row, films: missing };
}

const bytesOf = (film: Film): Uint8Array => Buffer.from(JSON.stringify(film));
const batchesOf = (films: readonly Film[]): Film[][] =>
  Array.from({ length: Math.ceil(films.length / ITEMS_AT_ONCE_MAX) }, (_, part) =>
    films.slice(part * ITEMS_AT_ONCE_MAX, (part + 1) * ITEMS_AT_ONCE_MAX),
  );

const context = (): CallContext => serviceContext(OWN_CALLS.name, systemClock.monotonicMs() + WRITE_TIMEOUT_MS);
