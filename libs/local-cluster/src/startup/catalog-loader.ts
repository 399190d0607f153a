/** Loads the sample films into a local cluster, or records that it gets none, with the same client that a gateway uses. */
import { connectCassandraStore } from '@app/cassandra-store';
import { type ClusterConnection, OWN_CALLS } from '@app/cluster-admin';
import { type CallContext, serviceContext } from '@app/contracts';
import { openCassandra } from '@app/engines';
import { migrateConfiguration } from '@app/environment';
import { declineSampleFilms, type Film, offerSampleFilms, readFilms } from '@app/films';
import type { ListStore } from '@app/list-store';
import { lastUnlessAborted } from '@app/runtime';
import { connectListStore, whenReadable } from '@app/store-client';
import type { Output } from '@app/terminal';
import { systemClock } from '@app/time';

const WRITE_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 10_000;

/** @returns the number of films, or 0 if they were already loaded, the catalog has been edited, or `signal` aborted the load */
export async function loadCatalog(cluster: ClusterConnection, output: Output, signal: AbortSignal): Promise<number> {
  // If the file is missing, fail without waiting for the store.
  const films = readFilms();
  return withStore(cluster, signal, (store) => fillCatalog(store, films, output, signal));
}

/** Records in the cluster that the sample films must never be loaded automatically. */
export async function declineSamples(cluster: ClusterConnection, signal: AbortSignal): Promise<void> {
  await withStore(cluster, signal, (store) => lastUnlessAborted(declineSampleFilms(store, context), signal));
}

/** Like `loadCatalog`, for a store that is already connected. */
export async function fillCatalog(
  store: ListStore,
  films: readonly Film[],
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  let progress: ReturnType<Output['progress']> | undefined;
  const onProgress = (done: number, total: number): void =>
    (progress ??= output.progress({ label: 'loading the film catalog', total })).update({ done });
  try {
    return (await lastUnlessAborted(offerSampleFilms(store, { put: films, onProgress }, context), signal)) === null
      ? 0
      : films.length;
  } finally {
    progress?.end();
  }
}

async function withStore<T>(cluster: ClusterConnection, signal: AbortSignal, work: (store: ListStore) => Promise<T>): Promise<T> {
  const { clusterId, zone, seeds, replicationFactor, cassandra } = migrateConfiguration(cluster.variables());
  const placement = { contactPoints: seeds, rack: zone, replicationFactor };
  const connection =
    cassandra === null
      ? connectListStore({ seeds, clusterId, nodeName: OWN_CALLS.name, zone, network: cluster.network() })
      : connectCassandraStore({ ...cassandra, ...placement, createsSchema: false, open: openCassandra });
  try {
    await whenReadable(connection, CONNECT_TIMEOUT_MS, signal);
    return await work(connection.store);
  } finally {
    connection.close();
  }
}

const context = (): CallContext => serviceContext(OWN_CALLS.name, systemClock.monotonicMs() + WRITE_TIMEOUT_MS);
