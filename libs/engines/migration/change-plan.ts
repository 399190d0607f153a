/**
 * Changes the migration plan in steps. A step is complete once every gateway has applied it and has no write in flight under an
 * earlier plan. A step does not wait for a gateway that has been silent for too long. This is safe because such a gateway holds
 * (pauses) its own writes; see gateway-reports.ts.
 */
import { MIGRATION_SILENT_MS } from '@app/contracts';
import { pause } from '@app/circuit';
import type { Clock } from '@app/time';
import { catchError, concat, concatMap, concatWith, defer, EMPTY, ignoreElements, type Observable, of, throwError } from 'rxjs';
import type { GatewayReport } from './gateway-reports.js';
import type { MigrationPlan, Side } from './migration-plan.js';

export interface PlanPorts {
  readonly clock: Clock;
  /** Publishes a change to all gateways, and emits the settings version that contains it. */
  readonly change: (change: Partial<MigrationPlan>) => Observable<number>;
  /** Reads the reports in both stores. */
  readonly reports: () => Observable<readonly GatewayReport[]>;
}

/** Some gateways did not apply a change in time. */
export class GatewaysBehind extends Error {
  override readonly name = 'GatewaysBehind';

  constructor(readonly gateways: readonly string[]) {
    super(`${gateways.join(', ')} did not apply the change in time`);
  }
}

const POLL_INTERVAL_MS = 30;
/** The step timeout while writes are held. It must be well below 2 seconds, which is how long devices wait for a response. */
const HELD_STEP_MS = 500;

export class PlanChanges {
  /**
   * When each report last changed. Reports are tracked per store, because a stopped gateway may have left a different report in
   * each store.
   */
  readonly #heartbeats = new Map<string, { readonly beat: number; readonly sinceMs: number }>();

  constructor(private readonly ports: PlanPorts) {}

  /**
   * Completes when all gateways have applied the change. Fails with GatewaysBehind after `withinMs`, but the change remains in
   * effect.
   */
  apply(change: Partial<MigrationPlan>, withinMs = 2 * MIGRATION_SILENT_MS): Observable<never> {
    return defer(() => this.ports.change(change)).pipe(
      concatMap((version) => this.#untilApplied(version, this.ports.clock.monotonicMs() + withinMs)),
    );
  }

  /** Completes once every gateway has either sent a new report or been silent for `MIGRATION_SILENT_MS`. */
  ready(): Observable<never> {
    const first = new Map<string, number>();
    const look = (): Observable<never> =>
      defer(this.ports.reports).pipe(
        concatMap((all) => {
          const unsure = all.filter((report) => {
            const place = placeOf(report);
            if (!first.has(place)) first.set(place, report.beat);
            return this.#isAlive(report) && first.get(place) === report.beat;
          });
          return unsure.length === 0 ? EMPTY : pause(this.ports.clock, 10 * POLL_INTERVAL_MS).pipe(concatMap(look));
        }),
      );
    return look();
  }

  /**
   * Performs the cutover. Call it after `ready`, once both stores have every write. Writes are held for a few tenths of a second,
   * but none of them fails. If a gateway does not apply a step in time, either the old side keeps serving or all gateways switch.
   * The held writes are released in both cases.
   * @param objection called while writes are held; returning an error cancels the cutover
   */
  serveFrom(serving: Side, objection: () => Error | null = () => null): Observable<never> {
    const release$ = this.apply({ holdsWrites: false });
    const checked$ = defer(() => {
      const error = objection();
      return error === null ? EMPTY : throwError(() => error);
    });
    const switch$ = concat(this.apply({ holdsWrites: true }, HELD_STEP_MS), checked$, this.apply({ serving }, HELD_STEP_MS));
    const releaseAndFail = (error: unknown): Observable<never> => release$.pipe(concatWith(throwError(() => error)));
    return switch$.pipe(catchError(releaseAndFail), concatWith(release$));
  }

  #untilApplied(version: number, untilMs: number): Observable<never> {
    const { clock, reports } = this.ports;
    return defer(reports).pipe(
      concatMap((all) => {
        const heard = all.filter((report) => this.#isAlive(report));
        const following = new Set(
          heard.filter((report) => report.isSettled && (report.version ?? -1) >= version).map(({ gateway }) => gateway),
        );
        const behind = [...new Set(heard.map(({ gateway }) => gateway))].filter((gateway) => !following.has(gateway));
        if (behind.length === 0) return of(null);
        if (clock.monotonicMs() >= untilMs) return throwError(() => new GatewaysBehind(behind));
        return pause(clock, POLL_INTERVAL_MS).pipe(concatMap(() => this.#untilApplied(version, untilMs)));
      }),
      ignoreElements(),
    );
  }

  #isAlive(report: GatewayReport): boolean {
    const nowMs = this.ports.clock.monotonicMs();
    const place = placeOf(report);
    const known = this.#heartbeats.get(place);
    if (known?.beat !== report.beat) this.#heartbeats.set(place, { beat: report.beat, sinceMs: nowMs });
    return nowMs - this.#heartbeats.get(place)!.sinceMs < MIGRATION_SILENT_MS;
  }
}

const placeOf = ({ gateway, at }: GatewayReport): string => `${at} ${gateway}`;
