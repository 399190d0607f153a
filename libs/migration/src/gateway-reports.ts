/**
 * Gateways tell through the stores which plan they follow, so that a migration can wait for all of them before its next step, on any number of
 * machines. Each writes a report every few seconds and after each change.
 *
 * Nobody waits for a gateway that has been silent for long: it is gone, or holds its writes, since it knows when its last report arrived
 * (migrating-store.ts).
 */
import type { CallContext, RowKey } from '@app/contracts';
import { parseJson } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import type { Cancel, Clock } from '@app/time';
import { defer, map, type Observable, type Subscription } from 'rxjs';
import type { MigrationSide } from './migration-plan.js';

export const REPORTS: RowKey = { table: 'catalog', row: 'gateways' };
const REPORT_EVERY_MS = 2_000;
const REPORT_TIMEOUT_MS = 1_500;
const REPORTS_MAX = 500;
/** After this time without a report that has arrived, a gateway holds its writes. */
const LEASE_MS = 8_000;
/** After this time without a new report others ignore it. Longer, since clocks run at slightly different speeds and writes need time to end. */
export const SILENT_MS = 15_000;

export interface GatewayReport {
  readonly gateway: string;
  /** The engine that has the report. A gateway writes it where it writes lists, so each engine may have another one. */
  readonly at: MigrationSide['engine'];
  /** The settings that it follows; null if it has not read them yet. */
  readonly version: number | null;
  /** Whether no write of an earlier plan is under way. */
  readonly isSettled: boolean;
  /** Changes with each report. */
  readonly beat: number;
}

export interface ReportingPorts {
  readonly gateway: string;
  readonly store: Pick<ListStore, 'write'>;
  readonly clock: Clock;
  readonly state: () => Pick<GatewayReport, 'version' | 'isSettled'>;
  /** @param hasLapsed others may have stopped waiting since the report before, or there was none */
  readonly onArrival: (hasLapsed: boolean) => void;
}

export class GatewayReporter {
  #beat = 0;
  /** When the last report that arrived was sent. */
  #lastMs = -Infinity;
  #cancel: Cancel = () => {};
  #call: Subscription | undefined;

  constructor(private readonly ports: ReportingPorts) {}

  /** Whether others still wait for this gateway. */
  get hasLease(): boolean {
    return this.ports.clock.monotonicMs() - this.#lastMs <= LEASE_MS;
  }

  /** Also after each change of the state, which others wait for. */
  report(): void {
    this.#cancel();
    this.#call?.unsubscribe();
    const { gateway, store, clock, state, onArrival } = this.ports;
    const beganMs = clock.monotonicMs();
    const { isSettled, version } = state();
    const value = Buffer.from(JSON.stringify({ version, isSettled, beat: beganMs + this.#beat++ }));
    this.#call = store
      .write({ ...REPORTS, item: gateway, operation: { kind: 'add', value }, level: 'QUORUM' }, callBy(gateway, clock))
      .subscribe({
        error: () => this.#next(beganMs, REPORT_EVERY_MS),
        complete: () => {
          const hasLapsed = beganMs - this.#lastMs > LEASE_MS;
          this.#lastMs = beganMs;
          // One that waits for others to settle is waited for itself.
          this.#next(beganMs, isSettled ? REPORT_EVERY_MS : 100);
          onArrival(hasLapsed);
        },
      });
  }

  stop(): void {
    this.#cancel();
    this.#call?.unsubscribe();
  }

  /** Nobody waits for it from then on. */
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

const callBy = (name: string, clock: Clock): CallContext => ({
  deadlineMs: clock.monotonicMs() + REPORT_TIMEOUT_MS,
  traceId: 'migration',
  priority: 'background',
  principal: { kind: 'service', name },
});

/** The last report of each gateway that ever wrote one there. */
export function readReports(
  { engine, store }: Pick<MigrationSide, 'engine' | 'store'>,
  context: CallContext,
): Observable<GatewayReport[]> {
  return store
    .list({ ...REPORTS, limit: REPORTS_MAX, level: 'QUORUM' }, context)
    .pipe(
      map(({ items }) =>
        items.map(({ item, value }) => ({
          gateway: item,
          at: engine,
          ...(parseJson(value, 'the report of a gateway') as Pick<GatewayReport, 'version' | 'isSettled' | 'beat'>),
        })),
      ),
    );
}
