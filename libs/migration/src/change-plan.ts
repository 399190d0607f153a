/**
 * Changes the plan of a migration step by step: a step is over once every gateway follows it and has no write of an earlier plan under way.
 * Gateways that have been silent for too long are left out; they hold their writes by themselves (gateway-reports.ts).
 */
import { pause } from '@app/circuit';
import type { Clock } from '@app/time';
import { catchError, concat, concatMap, defer, EMPTY, ignoreElements, type Observable, of, throwError } from 'rxjs';
import { type GatewayReport, SILENT_MS } from './gateway-reports.js';
import type { MigrationPlan, Side } from './migration-plan.js';

export interface PlanPorts {
  readonly clock: Clock;
  /** Tells all gateways. Emits the version of the settings that has the change. */
  readonly change: (change: Partial<MigrationPlan>) => Observable<number>;
  /** Of both stores. */
  readonly reports: () => Observable<readonly GatewayReport[]>;
}

/** Some gateways have not followed a change in time. */
export class GatewaysBehind extends Error {
  override readonly name = 'GatewaysBehind';

  constructor(readonly gateways: readonly string[]) {
    super(`${gateways.join(', ')} ${gateways.length === 1 ? 'does' : 'do'} not follow the change`);
  }
}

const LOOK_EVERY_MS = 30;
/** While writes are held. Devices wait for 2 seconds. */
const HELD_STEP_MS = 500;

export class PlanChanges {
  /** When each gateway was last seen with a new report, by store: one that is gone may have left an older one in the other store. */
  readonly #heard = new Map<string, { readonly beat: number; readonly sinceMs: number }>();

  constructor(private readonly ports: PlanPorts) {}

  /** Completes when all follow it. Errors: GatewaysBehind after `withinMs`; the change stays in force then. */
  apply(change: Partial<MigrationPlan>, withinMs = 2 * SILENT_MS): Observable<never> {
    return defer(() => this.ports.change(change)).pipe(
      concatMap((version) => this.#followed(version, this.ports.clock.monotonicMs() + withinMs)),
    );
  }

  /** Completes once it is known of each gateway whether it is alive: it has reported anew, or has been silent for too long. Takes some seconds. */
  ready(): Observable<never> {
    const first = new Map<string, number>();
    const look = (): Observable<never> =>
      defer(this.ports.reports).pipe(
        concatMap((all) => {
          const unsure = all.filter((report) => {
            const place = placeOf(report);
            if (!first.has(place)) first.set(place, report.beat);
            return this.#isHeard(report) && first.get(place) === report.beat;
          });
          return unsure.length === 0 ? EMPTY : pause(this.ports.clock, 10 * LOOK_EVERY_MS).pipe(concatMap(look));
        }),
      );
    return look();
  }

  /**
   * Lets the other store serve. Call it after `ready`. Both must have each write already. Writes wait for some tenths of a second, and none fails. If a gateway does
   * not follow in time, everything stays as it was, or all serve from the new side: writes go on in any case.
   * @param objection says why not, once writes are held; null: go on
   */
  serveFrom(serving: Side, objection: () => Error | null = () => null): Observable<never> {
    const release$ = this.apply({ holdsWrites: false });
    const checked$ = defer(() => {
      const error = objection();
      return error === null ? EMPTY : throwError(() => error);
    });
    return concat(this.apply({ holdsWrites: true }, HELD_STEP_MS), checked$, this.apply({ serving }, HELD_STEP_MS)).pipe(
      catchError((error: unknown) =>
        concat(
          release$,
          throwError(() => error),
        ),
      ),
      (held$) => concat(held$, release$),
    );
  }

  #followed(version: number, untilMs: number): Observable<never> {
    const { clock, reports } = this.ports;
    return defer(reports).pipe(
      concatMap((all) => {
        const heard = all.filter((report) => this.#isHeard(report));
        const following = new Set(
          heard.filter((report) => report.isSettled && (report.version ?? -1) >= version).map(({ gateway }) => gateway),
        );
        const behind = [...new Set(heard.map(({ gateway }) => gateway))].filter((gateway) => !following.has(gateway));
        if (behind.length === 0) return of(null);
        if (clock.monotonicMs() >= untilMs) return throwError(() => new GatewaysBehind(behind));
        return pause(clock, LOOK_EVERY_MS).pipe(concatMap(() => this.#followed(version, untilMs)));
      }),
      ignoreElements(),
    );
  }

  #isHeard(report: GatewayReport): boolean {
    const nowMs = this.ports.clock.monotonicMs();
    const place = placeOf(report);
    const known = this.#heard.get(place);
    if (known?.beat !== report.beat) this.#heard.set(place, { beat: report.beat, sinceMs: nowMs });
    return nowMs - this.#heard.get(place)!.sinceMs < SILENT_MS;
  }
}

const placeOf = ({ gateway, at }: GatewayReport): string => `${at} ${gateway}`;
