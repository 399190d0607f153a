/**
 * Each gateway reports which plan it has applied. It writes this report to the stores every few seconds, and after each change. A
 * migration step can therefore wait for all gateways, wherever they run.
 *
 * Each stored report renews the gateway's lease. A step does not wait for a gateway that has been silent for a long time. Such a
 * gateway has either stopped, or has noticed that its lease expired and is holding (pausing) its writes; see migrating-store.ts.
 */
import {
  type CallContext,
  type Item,
  MIGRATION_REPORT_EVERY_MS,
  MIGRATION_REPORT_TIMEOUT_MS,
  MIGRATION_REPORT_VALID_MS,
  parseJson,
  type RowKey,
  serviceContext,
} from '@app/contracts';
import type { ListStore } from '@app/list-store';
import type { Cancel, Clock } from '@app/time';
import { defer, map, type Observable, type Subscription } from 'rxjs';
import type { MigrationSide } from './migration-plan.js';

export const REPORTS: RowKey = { table: 'catalog', row: 'gateways' };
const REPORTS_MAX = 500;

export interface GatewayReport {
  readonly gateway: string;
  /**
   * The engine from which the report was read. Reports are routed like other writes, so the two engines may hold different
   * reports from the same gateway.
   */
  readonly at: MigrationSide['engine'];
  /** The settings version that the gateway has applied, or null if it has not read the settings yet. */
  readonly version: number | null;
  /** True if no write is in flight under an earlier plan. */
  readonly isSettled: boolean;
  /** Absent for release 0.4.0 and earlier. */
  readonly release?: string | undefined;
  /** A heartbeat that changes with every report. */
  readonly beat: number;
}

export interface ReportingPorts {
  readonly gateway: string;
  readonly store: Pick<ListStore, 'write'>;
  readonly clock: Clock;
  readonly state: () => Pick<GatewayReport, 'version' | 'isSettled' | 'release'>;
  /**
   * Called when a report has been stored. `hasLapsed` is true if this is the first report, or if the lease has expired since the
   * previous report.
   */
  readonly onArrival: (hasLapsed: boolean) => void;
}

export class GatewayReporter {
  #beat = 0;
  /** When the last successful report was sent. */
  #lastMs = -Infinity;
  #cancel: Cancel = () => {};
  #call: Subscription | undefined;

  constructor(private readonly ports: ReportingPorts) {}

  /** True while migration steps are certain to wait for this gateway. */
  get hasLease(): boolean {
    return this.ports.clock.monotonicMs() - this.#lastMs <= MIGRATION_REPORT_VALID_MS;
  }

  /** Sends a report now and schedules the next one. Call it after each change of state, because a step may be waiting for it. */
  report(): void {
    this.#cancel();
    this.#call?.unsubscribe();
    const { gateway, store, clock, state, onArrival } = this.ports;
    // A step of the migration waits less than a second for this gateway, so it must keep watching the settings.
    clock.activity?.note();
    const beganMs = clock.monotonicMs();
    const { isSettled, version, release } = state();
    const value = Buffer.from(JSON.stringify({ version, isSettled, release, beat: beganMs + this.#beat++ }));
    this.#call = store
      .write({ ...REPORTS, item: gateway, operation: { kind: 'add', value }, level: 'QUORUM' }, callBy(gateway, clock))
      .subscribe({
        error: () => this.#next(beganMs, MIGRATION_REPORT_EVERY_MS),
        complete: () => {
          const hasLapsed = beganMs - this.#lastMs > MIGRATION_REPORT_VALID_MS;
          this.#lastMs = beganMs;
          // Report frequently while writes under an earlier plan are in flight, because a step is waiting for them to end.
          this.#next(beganMs, isSettled ? MIGRATION_REPORT_EVERY_MS : 100);
          onArrival(hasLapsed);
        },
      });
  }

  stop(): void {
    this.#cancel();
    this.#call?.unsubscribe();
  }

  /** Deletes the report, so that steps no longer wait for this gateway. */
  leave(): Observable<unknown> {
    return defer(() => {
      this.stop();
      const { gateway, store, clock } = this.ports;
      return store.write({ ...REPORTS, item: gateway, operation: { kind: 'remove' }, level: 'QUORUM' }, callBy(gateway, clock));
    });
  }

  #next(beganMs: number, afterMs: number): void {
    const { clock } = this.ports;
    this.#cancel = clock.after(Math.max(0, beganMs + afterMs - clock.monotonicMs()), () => this.report());
  }
}

const callBy = (name: string, clock: Clock): CallContext =>
  serviceContext(name, clock.monotonicMs() + MIGRATION_REPORT_TIMEOUT_MS);

/** Reads the latest report of each gateway from one store. */
export function readReports(
  { engine, store }: Pick<MigrationSide, 'engine' | 'store'>,
  context: CallContext,
): Observable<GatewayReport[]> {
  const reportOf = ({ item, value }: Item): GatewayReport => {
    const state = parseJson(value, 'the report of a gateway') as Omit<GatewayReport, 'gateway' | 'at'>;
    return { gateway: item, at: engine, ...state };
  };
  return store.list({ ...REPORTS, limit: REPORTS_MAX, level: 'QUORUM' }, context).pipe(map(({ items }) => items.map(reportOf)));
}
