/**
 * Implements the gateway's side of a migration. It presents both stores as one, follows the plan in the cluster's settings, and
 * reports its progress. A gateway must not serve before it has read the settings, because they say which store is serving.
 *
 * A write under an outdated plan can be lost, so the migration advances only after every reporting gateway has applied a step. A gateway
 * may have missed steps if it has just started, or if its lease has expired (gateway-reports.ts). It then holds (pauses) its
 * writes, stores a report, and reads the settings before it resumes writing. The settings contain every step taken before the
 * report was stored, and all later steps wait for the gateway.
 */
import type { ListStore } from '@app/list-store';
import { changeSettings, type LiveSettings, type MigrationSettings, migrationTexts, placeOf, readSettings } from '@app/settings';
import type { Cancel, Clock, Random } from '@app/time';
import { BehaviorSubject, defer, EMPTY, map, type Observable, type Subscription } from 'rxjs';
import { GatewayReporter } from './gateway-reports.js';
import { type MigrationPlan, type MigrationPorts, NOT_MIGRATING } from './migration-plan.js';
import { ShadowCalls } from './shadow-calls.js';
import { TwoStores } from './two-stores.js';

export interface MigratingStorePorts extends Pick<MigrationPorts, 'sides'> {
  readonly gateway: string;
  readonly release?: string | undefined;
  readonly settings: Pick<LiveSettings, 'current' | 'version' | 'take'>;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Whether migration steps wait for this process. False for a command that only reads, or that changes the plan itself. Default:
   * true.
   */
  readonly isReporting?: boolean;
}

/** A command normally releases held writes within a second. If the command dies, a gateway releases them after this time. */
const HELD_MAX_MS = 3_000;

export class MigratingStore {
  readonly #plan: BehaviorSubject<MigrationPlan>;
  readonly shadow: ShadowCalls;
  readonly store: TwoStores;
  readonly #reporter: GatewayReporter;
  /** True if migration steps wait for this gateway, and it has applied all earlier steps. */
  #isMember: boolean;
  #joining: Subscription | undefined;
  #cancelRelease: Cancel = () => {};

  constructor(private readonly ports: MigratingStorePorts) {
    const { sides, clock, gateway, settings } = ports;
    this.#isMember = ports.isReporting === false;
    this.#plan = new BehaviorSubject({ ...NOT_MIGRATING, holdsWrites: !this.#isMember });
    const own = {
      sides,
      clock,
      plan: this.#plan,
      isIn: (share: number, user: string) => placeOf('migration', user) < share,
      beforeWrite: () => this.#checkMembership(),
    };
    this.shadow = new ShadowCalls(own);
    this.store = new TwoStores(own, this.shadow);
    this.#reporter = new GatewayReporter({
      gateway,
      store: this.store.unheld,
      clock,
      state: () => ({ version: settings.version, isSettled: this.store.isSettled, release: ports.release }),
      onArrival: (hasLapsed) => {
        if (hasLapsed) this.#leave();
        this.#join();
      },
    });
  }

  get sides(): MigrationPorts['sides'] {
    return this.ports.sides;
  }

  get plan(): MigrationPlan {
    return this.#plan.value;
  }

  /**
   * A view of the store whose writes are never held. Settings changes need it, because it takes a settings change to release held
   * writes.
   */
  get unheld(): Pick<ListStore, 'list' | 'write'> {
    return this.store.unheld;
  }

  /**
   * Publishes a change to all gateways, and emits the settings version that contains it. Fails with the errors of
   * `changeSettings`. A change that turns dual writes off goes only to the serving store, so that it succeeds when the other
   * store has failed.
   * @param copies the cluster's replication factor
   */
  changePlan(
    change: Partial<MigrationPlan>,
    { by, reason, copies }: { readonly by: string; readonly reason?: string; readonly copies: number },
  ): Observable<number> {
    return defer(() => {
      const { clock, random, sides } = this.ports;
      const store = change.writesBoth === false ? sides[this.plan.serving].store : this.unheld;
      return changeSettings({ set: planTexts(change, sides), by, reason, isMigration: true }, { store, clock, random, copies });
    }).pipe(map(({ version }) => version));
  }

  /** Call this after every settings change. */
  settingsChanged(): void {
    this.#follow();
    if (this.ports.isReporting !== false) this.#reporter.report();
  }

  /**
   * Deletes this gateway's report, so that migration steps no longer wait for it. Call it after the last write. Fails with the
   * errors of a write.
   */
  leave(): Observable<unknown> {
    return this.ports.isReporting === false ? EMPTY : this.#reporter.leave();
  }

  stop(): void {
    this.#cancelRelease();
    this.#joining?.unsubscribe();
    this.#reporter.stop();
  }

  #checkMembership(): void {
    if (!this.#isMember || this.ports.isReporting === false || this.#reporter.hasLease) return;
    this.#leave();
    this.#reporter.report();
  }

  #leave(): void {
    if (!this.#isMember) return;
    this.#isMember = false;
    this.#follow();
  }

  /**
   * Called after a report has been stored. Reads the settings, and resumes writing if they are unchanged. If they have changed,
   * another report is already in flight, and this method is called again.
   */
  #join(): void {
    if (this.#isMember) return;
    const { settings, clock } = this.ports;
    const { version } = settings;
    this.#joining?.unsubscribe();
    this.#joining = readSettings(settings, { store: this.unheld, clock }).subscribe({
      complete: () => {
        if (settings.version !== version || !this.#reporter.hasLease) return;
        this.#isMember = true;
        this.#follow();
      },
      // The read is retried after the next report.
      error: () => {},
    });
  }

  #follow(): void {
    const { settings, clock, sides } = this.ports;
    const plan = planFrom(settings.current.migration, sides);
    const next = { ...plan, holdsWrites: plan.holdsWrites || !this.#isMember };
    // Keep the same plan object if nothing changed. Plans are compared by identity, so a new object would make the writes in
    // flight count as outdated.
    if (!isSamePlan(next, this.#plan.value)) this.#plan.next(next);
    this.#cancelRelease();
    if (plan.holdsWrites) this.#cancelRelease = clock.after(HELD_MAX_MS, () => this.#release());
  }

  #release(): void {
    const { clock, gateway } = this.ports;
    const reason = 'the command that held writes did not release them';
    const again = (): void => void (this.#cancelRelease = clock.after(1_000, () => this.#release()));
    this.changePlan({ holdsWrites: false }, { by: gateway, reason, copies: 2 }).subscribe({ error: again });
  }
}

const isSamePlan = (a: MigrationPlan, b: MigrationPlan): boolean =>
  (Object.keys(a) as (keyof MigrationPlan)[]).every((name) => a[name] === b[name]);

type Sides = MigrationPorts['sides'];

/** The settings name a store by its engine, not as "old" or "new", because they remain in effect during the next migration. */
const planFrom = ({ serving, ...plan }: MigrationSettings, sides: Sides): MigrationPlan => ({
  ...plan,
  serving: serving === sides.new.engine ? 'new' : 'old',
});

/** Converts a change of the plan into the corresponding setting values. */
const planTexts = ({ serving, ...change }: Partial<MigrationPlan>, sides: Sides): ReturnType<typeof migrationTexts> =>
  migrationTexts({ ...change, ...(serving !== undefined && { serving: sides[serving].engine }) });
