/**
 * All that a gateway needs to take part in a migration: the two stores as one, following the settings of the cluster, and reports of how far
 * it is. Until it has read the settings it cannot know which store serves, so a gateway must not serve before that.
 *
 * A write that follows an outdated plan can be lost. So each step of a migration waits until every gateway that reports has followed it. A
 * gateway that has just started, or was cut off or paused for longer than others wait, holds its writes until it has reported and then read the
 * settings. They contain every step taken before its report arrived, and later steps wait for it again.
 */
import type { ListStore } from '@app/list-store';
import { changeSettings, type LiveSettings, placeOf, readSettings } from '@app/settings';
import type { Cancel, Clock, Random } from '@app/time';
import { BehaviorSubject, defer, EMPTY, map, type Observable, type Subscription } from 'rxjs';
import { GatewayReporter } from './gateway-reports.js';
import { type MigrationPlan, type MigrationPorts, NOT_MIGRATING } from './migration-plan.js';
import { planFrom, planTexts } from './plan-settings.js';
import { ShadowCalls } from './shadow-calls.js';
import { TwoStores } from './two-stores.js';

export interface MigratingStorePorts extends Pick<MigrationPorts, 'sides'> {
  /** The name of this gateway. */
  readonly gateway: string;
  readonly settings: Pick<LiveSettings, 'current' | 'version' | 'take'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Others wait for those who report. False for a command that only reads, or changes the plan itself. Default: true. */
  readonly isReporting?: boolean;
}

/** Whoever holds writes releases them within a second. If that command has died, a gateway does it. */
const HELD_MAX_MS = 3_000;

export class MigratingStore {
  readonly #plan: BehaviorSubject<MigrationPlan>;
  readonly shadow: ShadowCalls;
  readonly store: TwoStores;
  readonly #reporter: GatewayReporter;
  /** Whether the steps of a migration wait for this gateway, and it knows all earlier ones. */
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
      state: () => ({ version: settings.version, isSettled: this.store.isSettled }),
      onArrival: (hasLapsed) => {
        if (hasLapsed) this.#leave();
        this.#join();
      },
    });
  }

  get plan(): MigrationPlan {
    return this.#plan.value;
  }

  /** For the changes of settings, which must not wait for themselves. */
  get unheld(): Pick<ListStore, 'list' | 'write'> {
    return this.store.unheld;
  }

  /**
   * Tells all gateways. Emits the version of the settings that has the change. Errors: those of `changeSettings`.
   * Only the store that serves has to hear of the end of the double writes: they are ended when the other one has failed.
   * @param copies of each row that the cluster keeps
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

  /** Call it after each change of the settings. */
  settingsChanged(): void {
    this.#follow();
    if (this.ports.isReporting !== false) this.#reporter.report();
  }

  /** Tells others not to wait for this gateway any more. Call it after its last write. Errors: those of a write. */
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

  /** After a report has arrived. If the settings have changed since, the next report is under way already. */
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
      // It is tried again after the next report.
      error: () => {},
    });
  }

  #follow(): void {
    const { settings, clock, sides } = this.ports;
    const plan = planFrom(settings.current.migration, sides);
    const next = { ...plan, holdsWrites: plan.holdsWrites || !this.#isMember };
    // Writes that began under an equal plan need not be waited for.
    if (!isSamePlan(next, this.#plan.value)) this.#plan.next(next);
    this.#cancelRelease();
    if (plan.holdsWrites) this.#cancelRelease = clock.after(HELD_MAX_MS, () => this.#release());
  }

  #release(): void {
    const { clock, gateway } = this.ports;
    const reason = 'the command that held the writes has not released them';
    const again = (): void => void (this.#cancelRelease = clock.after(1_000, () => this.#release()));
    this.changePlan({ holdsWrites: false }, { by: gateway, reason, copies: 2 }).subscribe({ error: again });
  }
}

const isSamePlan = (a: MigrationPlan, b: MigrationPlan): boolean =>
  (Object.keys(a) as (keyof MigrationPlan)[]).every((name) => a[name] === b[name]);
