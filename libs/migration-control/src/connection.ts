/** Connects the command to the stores of a cluster, as a gateway does, and follows its settings. */
import path from 'node:path';
import { pause } from '@app/circuit';
import type { MigrateConfiguration } from '@app/environment';
import { releaseIn } from '@app/runtime';
import type { CallContext } from '@app/contracts';
import { type ConfiguredEngine, configuredEngine, type ListEngine } from '@app/engines';
import { type GatewayReport, type MigrationPlan, NOT_MIGRATING, otherSide, PlanChanges, readReports } from '@app/migration';
import { followSettings, LiveSettings, type MigrationSettings, readLatestSettings, readSettings } from '@app/settings';
import { whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork } from '@app/wire';
import { catchError, EMPTY, forkJoin, lastValueFrom, map, type Observable, of, retry } from 'rxjs';
import { CommandError } from '@app/terminal';
import { COPYING } from './copy-mark.js';

/** Gateways warn about the configuration of Cassandra; repeating that at every command would be noise. */
const leftToGateways = (): void => {};

/** This file is apps/migrate/main.js of a build. */
export const BUILD = path.join(import.meta.dirname, '../..');
const CONNECT_MS = 15_000;
/** Of reading the settings: for some 15 s if the stores do not answer. */
const RETRIES = 12;
const RETRY_MS = 250;
const CALL_MS = 10_000;
const OTHER_STORE_MS = 1_000;

export const context = (timeoutMs = CALL_MS): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + timeoutMs,
  traceId: 'migrate',
  priority: 'background',
  principal: { kind: 'service', name: 'migrate' },
});

export interface Connection {
  readonly engine: ConfiguredEngine;
  readonly plan: () => MigrationPlan;
  /** The plan as the settings have it, with the names of engines. */
  readonly settings: () => MigrationSettings;
  /** Of the settings, as read last. */
  readonly version: () => number;
  readonly steps: PlanChanges;
  /** Both, by what they are for. @throws CommandError if the cluster has only one */
  readonly sides: () => { readonly old: ListEngine; readonly new: ListEngine };
  /** Of all gateways, as both stores have them. */
  readonly reports: () => Observable<readonly GatewayReport[]>;
  /** Why the other store cannot serve: since this version of the settings, some writes may have gone to one store only. Null: none did. */
  readonly objectionSince: (version: number) => CommandError | null;
  close(): Promise<void>;
}

/**
 * @param by who changes the plan, for the history   @param writesAs the name under which others wait for the writes of this command, as for those of a
 * gateway; null: it writes by no plan   @throws CommandError if the stores do not answer
 */
export async function connect(configuration: MigrateConfiguration, by: string, writesAs: string | null): Promise<Connection> {
  const { tls } = configuration;
  const network = tls === undefined ? tcpNetwork() : tlsNetwork({ ...tls, clock: systemClock });
  const release = releaseIn(BUILD);
  const settings = new LiveSettings(undefined, () => engine.migration?.settingsChanged());
  const engine: ConfiguredEngine = configuredEngine(
    configuration,
    { network, ...(release !== null && { release }), warn: leftToGateways },
    BUILD,
    settings,
    writesAs,
  );
  engine.begin();
  const store = engine.migration?.unheld ?? engine.store;
  const { old, new: next } = engine.sides;
  const plan = (): MigrationPlan => engine.migration?.plan ?? NOT_MIGRATING;
  /** It is enough if this one can be reached: the command may be needed because the other one has failed. */
  const serving = (): ListEngine => (plan().serving === 'old' ? old : next!);
  const following = followSettings(settings, { store: engine.store, clock: systemClock }).subscribe();
  const close = async (): Promise<void> => {
    await lastValueFrom((engine.migration?.leave() ?? EMPTY).pipe(catchError(() => EMPTY)), { defaultValue: null });
    following.unsubscribe();
    engine.close();
  };
  try {
    await whenReady({ obstacle: () => serving().obstacle() }, CONNECT_MS).catch(async (error: unknown) => {
      // The settings are read from the old store first. If it has failed since the lists moved, the new one knows that it serves.
      if (next !== undefined)
        await lastValueFrom(readSettings(settings, { store: next.store, clock: systemClock }).pipe(catchError(() => EMPTY)), {
          defaultValue: null,
        });
      if (plan().serving === 'old') throw error;
    });
    const read$ = readLatestSettings(settings, { store, clock: systemClock }).pipe(
      retry({ count: RETRIES, delay: () => pause(systemClock, RETRY_MS) }),
    );
    await lastValueFrom(read$, { defaultValue: null });
  } catch (error) {
    await close();
    throw new CommandError(`the lists cannot be reached: ${(error as Error).message}`, { cause: error });
  }
  const sides = (): { readonly old: ListEngine; readonly new: ListEngine } => {
    if (next === undefined)
      throw new CommandError(
        'the gateways know only one store: start them with TRIPTYCH_MIGRATE_TO and TRIPTYCH_MIGRATE_SEEDS, or a cluster of npm start with --migrate-to',
      );
    return { old, new: next };
  };
  const reports = (): Observable<GatewayReport[]> => {
    const others$ =
      next === undefined
        ? of([])
        : readReports(sides()[otherSide(plan().serving)], context(OTHER_STORE_MS)).pipe(catchError(() => of([])));
    return forkJoin([readReports(serving(), context()), others$]).pipe(map((all) => all.flat()));
  };
  // This command follows the plan too: it writes the next change as the last one demands.
  const own = (): GatewayReport => ({
    gateway: 'this command',
    at: old.engine,
    version: settings.version,
    isSettled: true,
    beat: systemClock.monotonicMs(),
  });
  const change = (changed: Partial<MigrationPlan>) =>
    engine.migration!.changePlan(changed, { by, copies: configuration.replicationFactor });
  const objectionSince = (version: number): CommandError | null => {
    const wrong = settings.changes.find(
      ({ version: at, set }) => at > version && ('migration.writes-both' in set || 'migration.serving' in set),
    );
    return wrong === undefined
      ? null
      : new CommandError(
          `${wrong.by} has changed which store gets the writes while this command was running: check the status, then repeat this step`,
        );
  };
  return {
    engine,
    plan,
    settings: () => settings.current.migration,
    version: () => settings.version ?? 0,
    steps: new PlanChanges({
      clock: systemClock,
      change,
      reports: () => reports().pipe(map((all) => [...all.filter(({ gateway }) => gateway !== COPYING), own()])),
    }),
    sides,
    reports,
    objectionSince,
    close,
  };
}
