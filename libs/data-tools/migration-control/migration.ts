/** The steps of a live migration: backfill, check, shadow traffic, dual writes and cutover. See docs/operate/migrate.md. */
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import type { RowKey } from '@app/contracts';
import type { ConfiguredEngine } from '@app/engines';
import type { ListStore } from '@app/list-store';
import {
  type GatewayReport,
  isComplete,
  type MigratingStore,
  type MigrationPlan,
  otherSide,
  PlanChanges,
  readReports,
  type Side,
  STORE_ROW,
  withLastWrites,
} from '@app/migration';
import { isLimited, listIdOf, readLimits } from '@app/retention';
import { unlessAborted } from '@app/runtime';
import { CommandError, commandTo } from '@app/terminal';
import type { Clock } from '@app/time';
import { catchError, firstValueFrom, forkJoin, lastValueFrom, map, type Observable, of } from 'rxjs';
import { checkLists, type CheckOptions, type CheckResult } from './check-lists.js';
import { CheckpointFiles } from './checkpoints.js';
import type { Connection } from './connection.js';
import { acquireCopyLease, COPYING, type CopyLease, isCopying } from './copy-lease.js';
import { copyRounds } from './copy-rounds.js';
import { callContext, type JobPorts, type ListTarget, MIGRATED_PARTS } from './job.js';
import { requireCurrentRelease, requireDualWrites, requireSameRouting } from './safety-rules.js';
import { laggingGateways, type MigrationStatus } from './status.js';

/** A gateway of 0.4.0 with declared lists confirms the first step of a cutover only if the change has this reason. */
const CUTOVER_MARK = 'cutover, including declared lists';

const ROUND_PAUSE_MS = 1_000;
/** Timeout for reading reports from the standby (the store that is not serving), which may have failed. */
const STANDBY_TIMEOUT_MS = 1_000;

/** Lists are always copied from the serving store to the other one, called the standby here. */
export class Migration {
  readonly #sides: Required<ConfiguredEngine['sides']>;
  readonly #store: MigratingStore;
  readonly #changes: PlanChanges;

  /**
   * @param user the name that the settings history records for each change
   * @throws CommandError if the cluster has only one store
   */
  constructor(
    private readonly connection: Connection,
    user: string,
    private readonly ports: JobPorts,
  ) {
    const { engine, settings, replicationFactor } = connection;
    if (engine.migration === null || engine.sides.new === undefined) {
      throw new CommandError(
        'no migration is configured: start the gateways with TRIPTYCH_MIGRATE_TO and TRIPTYCH_MIGRATE_SEEDS, or a local cluster with --migrate-to',
      );
    }
    this.#sides = { old: engine.sides.old, new: engine.sides.new };
    this.#store = engine.migration;
    // Each step also waits for this command to apply the change, as if it were a gateway. The command's next change is itself a
    // write, and must be routed by the plan that this step has set.
    const ownReport = (): GatewayReport => ({
      gateway: 'this command',
      at: this.#sides.old.engine,
      version: settings.version,
      isSettled: true,
      beat: ports.clock.monotonicMs(),
    });
    this.#changes = new PlanChanges({
      clock: ports.clock,
      // Only `cutOver` holds writes, and only after it has copied every table.
      change: (change) =>
        this.#store.changePlan(change, {
          by: user,
          copies: replicationFactor,
          ...(change.holdsWrites && { reason: CUTOVER_MARK }),
        }),
      reports: () => this.#reports().pipe(map((all) => [...all.filter(({ gateway }) => gateway !== COPYING), ownReport()])),
    });
  }

  async status(): Promise<MigrationStatus> {
    const { plan } = this.#store;
    const reports = await firstValueFrom(this.#reports());
    const copy = await this.#checkpoints().then(
      (checkpoints) => ({ copiedUpToMs: checkpoints.copiedUpToMs(), unreachable: null }),
      (error: Error) => ({ copiedUpToMs: null, unreachable: error.message }),
    );
    const isRunning = await this.#isCopying();
    const settingsVersion = this.connection.settings.version ?? 0;
    return {
      engines: { old: this.#sides.old.engine, new: this.#sides.new.engine },
      ...plan,
      ...copy,
      isCopying: isRunning,
      settingsVersion,
      laggingGateways: laggingGateways(reports, settingsVersion),
    };
  }

  /**
   * Copies lists until the signal is aborted or, with `once`, until a round is complete.
   * @returns whether the last finished round was complete
   * @throws CommandError if another copy is running, or copying becomes unsafe
   */
  copy({ once }: { readonly once: boolean }): Promise<boolean> {
    return this.#withLease(async (lease) => {
      const unsafe = new AbortController();
      const [source, standby] = await this.#stores();
      const target = lease.guard(standby, (error) => unsafe.abort(error));
      const checkpoints = await this.#checkpoints();
      const job = { source, target, checkpoints, parts: MIGRATED_PARTS, pauseMs: ROUND_PAUSE_MS };
      let isCopied = false;
      for await (const round of copyRounds(job, { ...this.ports, signal: AbortSignal.any([this.ports.signal, unsafe.signal]) })) {
        isCopied = isComplete(round);
        if (isCopied) checkpoints.saveCopiedUpTo(round.beganWallMs);
        if (isCopied && once) break;
      }
      unsafe.signal.throwIfAborted();
      return isCopied;
    });
  }

  /** A repair writes to the standby, so it needs the same lease as a copy. */
  check(options: CheckOptions): Promise<CheckResult> {
    const check = async (lease?: CopyLease): Promise<CheckResult> => {
      const [source, standby] = await this.#stores();
      return checkLists(source, lease?.guard(standby) ?? standby, options, this.ports);
    };
    return options.repair ? this.#withLease(check) : check();
  }

  async setShadowTraffic(shares: Partial<Pick<MigrationPlan, 'shadowWrites' | 'shadowReads'>>): Promise<void> {
    await this.#run(this.#changes.apply(shares));
    this.ports.output.print('all gateways have applied the change');
  }

  /** @throws CommandError if dual writes are being turned on and the standby is unreachable */
  async setDualWrites(writesBoth: boolean): Promise<void> {
    const { engine, store } = this.#standby;
    if (writesBoth) {
      await storeId(store, this.ports.clock).catch((error: Error) => {
        throw new CommandError(`cannot reach ${engine}, so dual writes would make every write fail: ${error.message}`);
      });
    }
    this.ports.signal.throwIfAborted();
    // Record "off" before making the change, but "on" only afterwards. If the command is killed in between, the record then never
    // claims that dual writes are on when they are off.
    if (!writesBoth) this.connection.record({ writesBoth });
    await this.#run(this.#changes.apply({ writesBoth }));
    this.connection.record({ writesBoth });
    this.ports.output.print(
      writesBoth
        ? 'dual writes are on: a write is acknowledged once both stores have it'
        : 'dual writes are off: writes go only to the serving store',
    );
  }

  /**
   * Copies the remaining differences, and then makes `side` the serving store.
   * @returns false if the signal was aborted during the copy
   * @throws CommandError if a safety rule forbids the cutover; GatewaysBehind if a gateway does not apply a step in time
   */
  async cutOver(side: Side): Promise<boolean> {
    const { settings, record } = this.connection;
    const { clock, output } = this.ports;
    if (this.#store.plan.serving === side) {
      output.print(`the ${side} store is already serving`);
      return true;
    }
    const error = requireDualWrites(this.#store.plan);
    if (error !== null) throw error;
    try {
      // If `both on` was interrupted, some gateways may not have applied it yet.
      await this.#run(this.#changes.apply({ writesBoth: true }));
      const version = settings.version ?? 0;
      output.print('copying the remaining differences ...');
      if (!(await this.copy({ once: true }))) return false;
      await this.#run(this.#changes.ready());
      const startMs = clock.monotonicMs();
      // The signal is ignored from here on, because devices' writes are held until the switch ends.
      const switch$ = this.#changes.serveFrom(side, () => requireSameRouting(settings.changes, version));
      await lastValueFrom(switch$, { defaultValue: null });
      output.print(
        `the ${side} store is now serving. Writes were held for at most ${Math.round(clock.monotonicMs() - startMs)} ms. ` +
          `Dual writes continue until you run ${commandTo('migrate', 'both', 'off')}`,
      );
      return true;
    } finally {
      record();
    }
  }

  /** Returns the serving store and the standby, as a copy or a check must read them. */
  async #stores(): Promise<[ListTarget, ListTarget]> {
    const error = requireCurrentRelease(this.connection.release, await firstValueFrom(this.#reports()));
    if (error !== null) throw error;
    const [serving, standby] = [this.#serving, this.#standby];
    const { clock } = this.ports;
    const lists = await lastValueFrom(readLimits(serving.store, () => callContext(clock), clock.wallMs()));
    const hasLimits = (key: RowKey): boolean => lists.get(listIdOf(key) ?? '')?.some(isLimited) === true;
    const viewOf = ({ store }: typeof serving): ListTarget => ({
      ...withLastWrites(store, hasLimits),
      scan: (request, context) => store.scan(request, context),
    });
    return [viewOf(serving), viewOf(standby)];
  }

  get #serving(): ConfiguredEngine['sides']['old'] {
    return this.#sides[this.#store.plan.serving];
  }

  get #standby(): ConfiguredEngine['sides']['old'] {
    return this.#sides[otherSide(this.#store.plan.serving)];
  }

  /** Once the signal is aborted, this starts no further step and stops waiting for the gateways. */
  async #run(step$: Observable<never>): Promise<void> {
    this.ports.signal.throwIfAborted();
    await unlessAborted(lastValueFrom(step$, { defaultValue: null }), this.ports.signal);
  }

  async #withLease<T>(work: (lease: CopyLease) => Promise<T>): Promise<T> {
    if (await unlessAborted(this.#isCopying(), this.ports.signal)) {
      throw new CommandError('another command is already copying lists: stop that command first');
    }
    const lease = await acquireCopyLease(this.#store.unheld, () => this.#store.plan, this.ports.clock);
    try {
      return await work(lease);
    } finally {
      await lease.release();
    }
  }

  #isCopying(): Promise<boolean> {
    return isCopying(() => this.#reports(), this.ports.clock, this.ports.signal);
  }

  #reports(): Observable<GatewayReport[]> {
    const { clock } = this.ports;
    const standby$ = readReports(this.#standby, callContext(clock, STANDBY_TIMEOUT_MS)).pipe(catchError(() => of([])));
    return forkJoin([readReports(this.#serving, callContext(clock)), standby$]).pipe(map((all) => all.flat()));
  }

  async #checkpoints(): Promise<CheckpointFiles> {
    const [from, to] = await Promise.all([this.#serving, this.#standby].map(({ store }) => storeId(store, this.ports.clock)));
    return new CheckpointFiles(path.join(this.connection.directory, 'migration', `${from}-to-${to}`));
  }
}

/**
 * Returns the store's random id, which is created on first use and kept in the store itself. Checkpoints are tied to the ids of
 * the source and the target, so a recreated store gets a full backfill. If two commands create ids concurrently, both use
 * whichever id comes first in the row.
 */
async function storeId(store: Pick<ListStore, 'list' | 'write'>, clock: Clock): Promise<string> {
  const row = { ...STORE_ROW, level: 'QUORUM' } as const;
  const read = async (): Promise<string | undefined> =>
    (await firstValueFrom(store.list({ ...row, limit: 1 }, callContext(clock)))).items[0]?.item;
  const known = await read();
  if (known !== undefined) return known;
  const operation = { kind: 'add', value: new Uint8Array(0) } as const;
  await firstValueFrom(store.write({ ...row, item: randomUUID(), operation }, callContext(clock)));
  return (await read())!;
}
