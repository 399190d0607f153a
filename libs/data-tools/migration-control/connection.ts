/** Connects a command to the stores of a cluster in the same way as a gateway, and follows the cluster's settings. */
import { pause } from '@app/circuit';
import type { ClusterConnection } from '@app/cluster-admin';
import { type ConfiguredEngine, configuredEngine } from '@app/engines';
import { type MigrateConfiguration, migrateConfiguration } from '@app/environment';
import { releaseIn, unlessAborted } from '@app/runtime';
import { followSettings, LiveSettings, type MigrationSettings, readLatestSettings, readSettings } from '@app/settings';
import { whenReadable } from '@app/store-client';
import { CommandError } from '@app/terminal';
import { systemClock as clock } from '@app/time';
import { EMPTY, lastValueFrom, onErrorResumeNext, retry } from 'rxjs';
import { recordEngines } from './record-engines.js';

const CONNECT_TIMEOUT_MS = 15_000;
/** Retry policy for reading the settings: about 15 s in total if the stores do not respond. */
const SETTINGS_RETRY = { count: 12, delay: () => pause(clock, 250) };

export interface ConnectOptions {
  readonly cluster: ClusterConnection;
  /** The directory for the command's files. For a local cluster, this is its data directory. */
  readonly directory: string;
  /** The directory that contains build.json. */
  readonly build: string;
  /** If set, the command reports under this name like a gateway, so that migration steps wait for its writes. */
  readonly reportsAs: string | null;
  readonly signal: AbortSignal;
}

export interface Connection {
  readonly engine: Pick<ConfiguredEngine, 'store' | 'migration' | 'sides'>;
  readonly settings: Pick<LiveSettings, 'current' | 'version' | 'changes'>;
  readonly replicationFactor: number;
  /** The command's release, if it is known. */
  readonly release?: string | null;
  readonly directory: string;
  /** Calls `recordEngines` with the current settings, overridden by `change`. */
  readonly record: (change?: Partial<MigrationSettings>) => void;
}

/**
 * Opens a connection, calls `use`, and closes the connection.
 * @throws CommandError if the stores do not respond
 */
export async function withConnection<T>(options: ConnectOptions, use: (connection: Connection) => Promise<T>): Promise<T> {
  const { cluster, directory, build, reportsAs, signal } = options;
  const configuration: MigrateConfiguration = migrateConfiguration(cluster.variables());
  const release = releaseIn(build);
  const settings = new LiveSettings();
  settings.versions$.subscribe(() => engine.migration?.settingsChanged());
  // The gateways already warn about Cassandra's configuration.
  const ports = { network: cluster.network(), ...(release !== null && { release }), warn: () => {} };
  const engine: ConfiguredEngine = configuredEngine(configuration, { ...ports, sharesErasureReads: true }, settings, reportsAs);
  engine.begin();
  const following = followSettings(settings, { store: engine.store, clock, isMigrating: engine.migration !== null }).subscribe();
  const record: Connection['record'] = (change) =>
    recordEngines(directory, configuration.clusterId, { ...settings.current.migration, ...change });
  try {
    await unlessAborted(loadSettings(engine, settings, signal), signal);
    // Record the current state now, because an older release or a killed command may have taken a step without recording it.
    record();
    return await use({ engine, settings, replicationFactor: configuration.replicationFactor, release, directory, record });
  } finally {
    await lastValueFrom(onErrorResumeNext(engine.migration?.leave() ?? EMPTY), { defaultValue: null });
    following.unsubscribe();
    engine.close();
  }
}

/**
 * Only the serving store must be reachable, because the operator may be running the command to deal with a failure of the other
 * store.
 */
async function loadSettings(
  { migration, sides, store }: ConfiguredEngine,
  settings: LiveSettings,
  signal: AbortSignal,
): Promise<void> {
  const isNewServing = (): boolean => migration?.plan.serving === 'new';
  const obstacle = () => (isNewServing() ? sides.new! : sides.old).obstacle();
  try {
    await whenReadable({ obstacle }, CONNECT_TIMEOUT_MS, signal).catch(async (error: unknown) => {
      // Settings are normally read from the old store first, but that store may have failed after the cutover. Read the new
      // store's settings to find out whether the cutover has happened.
      const read$ = sides.new === undefined ? EMPTY : readSettings(settings, { store: sides.new.store, clock });
      await lastValueFrom(onErrorResumeNext(read$), { defaultValue: null });
      if (!isNewServing()) throw error;
    });
    if (signal.aborted) return;
    const latest$ = readLatestSettings(settings, { store: migration?.unheld ?? store, clock });
    await lastValueFrom(latest$.pipe(retry(SETTINGS_RETRY)), { defaultValue: null });
  } catch (error) {
    throw new CommandError(`cannot reach the store: ${(error as Error).message}`, { cause: error });
  }
}
