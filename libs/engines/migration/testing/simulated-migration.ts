/** Simulates a migration in virtual time, with the components that gateways and `triptych migrate` use. */
import { assert } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { followSettings, LiveSettings } from '@app/settings';
import { SeededRandom, SimClock } from '@app/time';
import { catchError, forkJoin, map, type Observable, of } from 'rxjs';
import { PlanChanges } from '../change-plan.js';
import { copyRound, type CopyRound, isComplete, partsOf } from '../copy-table.js';
import { readReports } from '../gateway-reports.js';
import { MigratingStore } from '../migrating-store.js';
import type { MigrationSide, Side } from '../migration-plan.js';
import { isCopied } from '../local-rows.js';
import { markedStore } from './marked-store.js';
import { Link } from './link.js';
import { slowStore } from './slow-store.js';

type Sides = Readonly<Record<Side, MigrationSide & { readonly store: ListStore & TableScan }>>;

export const context = () =>
  ({ deadlineMs: Infinity, traceId: 't', priority: 'background', principal: { kind: 'service', name: 'migrate' } }) as const;

export interface RunningGateway {
  readonly migrating: MigratingStore;
  readonly settings: LiveSettings;
  readonly link: Link;
  /** Stops the gateway without withdrawing its report. */
  readonly kill: () => void;
}

export class SimulatedMigration {
  readonly clock = new SimClock();
  readonly random: SeededRandom;
  readonly sides: Sides;
  /** Controls whether each store is reachable at all. */
  readonly link: Readonly<Record<Side, Link>>;
  readonly gateways: readonly RunningGateway[];
  readonly #command: MigratingStore;
  readonly #saved = new Map<string, Uint8Array>();

  constructor(seed: number) {
    const { clock } = this;
    this.random = new SeededRandom(seed);
    this.link = { old: new Link(clock), new: new Link(clock) };
    const side = (name: Side) =>
      this.link[name].through(markedStore(slowStore(new MemoryListStore(clock), clock, this.random), name[0]!));
    this.sides = { old: side('old'), new: side('new') };
    this.gateways = ['gateway-a', 'gateway-b'].map((name) => this.open(name));
    this.#command = this.open('migrate', { isReporting: false }).migrating;
    clock.advance(500);
  }

  /** @param sides pass the stores swapped to simulate a later migration in the opposite direction */
  open(
    gateway: string,
    {
      isReporting = true,
      sides = this.sides,
      release,
    }: { readonly release?: string; readonly isReporting?: boolean; readonly sides?: Sides } = {},
  ): RunningGateway {
    const { clock, random } = this;
    const link = new Link(clock);
    const settings = new LiveSettings();
    settings.versions$.subscribe(() => migrating.settingsChanged());
    const migrating: MigratingStore = new MigratingStore({
      gateway,
      sides: { old: link.through(sides.old), new: link.through(sides.new) },
      settings,
      clock,
      random,
      isReporting,
      release,
    });
    const following = followSettings(settings, { store: migrating.store, clock, isMigrating: true }).subscribe();
    const kill = (): void => {
      following.unsubscribe();
      migrating.stop();
    };
    return { migrating, settings, link, kill };
  }

  /** Returns a new PlanChanges, because each run of the command starts with a new one. */
  steps(): PlanChanges {
    const { clock, sides } = this;
    const briefly = () => ({ ...context(), deadlineMs: clock.monotonicMs() + 1_000 });
    return new PlanChanges({
      clock,
      change: (change) => this.#command.changePlan(change, { by: 'ann', copies: 3 }),
      reports: () =>
        forkJoin(Object.values(sides).map((side) => readReports(side, briefly()).pipe(catchError(() => of([]))))).pipe(
          map((all) => all.flat()),
        ),
    });
  }

  run<T>(call$: Observable<T>): T | undefined {
    let [isOver, last, failure]: [boolean, T | undefined, unknown] = [false, undefined, undefined];
    call$.subscribe({
      next: (value) => (last = value),
      error: (error: unknown) => {
        failure = error;
        isOver = true;
      },
      complete: () => (isOver = true),
    });
    for (let turn = 0; !isOver; turn++) {
      assert(turn < 20_000, 'the call ends within 100 s');
      this.clock.advance(5);
    }
    if (failure !== undefined) throw failure;
    return last;
  }

  /** Runs one copy round, which includes the settings. */
  copy(from: Side): CopyRound {
    const { clock, sides } = this;
    const checkpoints: Pick<Parameters<typeof copyRound>[0], 'checkpoints'>['checkpoints'] = {
      load: ({ table, part }) => this.#saved.get(`${from} ${table} ${part}`) ?? null,
      save: ({ table, part }, bytes) => void this.#saved.set(`${from} ${table} ${part}`, bytes),
    };
    const { store } = sides[from];
    const source: Pick<ListStore, 'list'> & TableScan = {
      list: (request, call) => store.list(request, call),
      scan: (request, call) =>
        store
          .scan(request, call)
          .pipe(map((page) => ({ ...page, rows: page.rows.filter(({ row }) => isCopied({ table: request.table, row })) }))),
    };
    const ports = {
      source,
      target: sides[from === 'old' ? 'new' : 'old'].store,
      context,
      clock,
      checkpoints,
      permit: () => of(null),
      concurrency: 4,
    };
    return this.run(copyRound(ports, partsOf(['favorites', 'catalog'], 4), 2))!;
  }

  /** Turns on dual writes, copies everything, and cuts over. */
  serve(serving: Side): void {
    const from = serving === 'new' ? 'old' : 'new';
    this.run(this.steps().apply({ writesBoth: true }));
    while (!isComplete(this.copy(from)));
    const steps = this.steps();
    this.run(steps.ready());
    this.run(steps.serveFrom(serving));
  }
}
