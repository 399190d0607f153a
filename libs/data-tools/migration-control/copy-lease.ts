/**
 * A running copy holds a lease, which it renews by sending reports as a gateway does. The lease blocks a cutover, because a copy
 * that is still running afterwards could overwrite changes that users make in the new store. Once its lease has lapsed, a copy
 * never writes again.
 */
import { MIGRATION_SILENT_MS } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { GatewayReporter, type GatewayReport, type MigrationPlan } from '@app/migration';
import { waitUntil } from '@app/runtime';
import type { CommandError } from '@app/terminal';
import type { Clock } from '@app/time';
import { defer, firstValueFrom, lastValueFrom, type Observable, onErrorResumeNext } from 'rxjs';
import type { ListTarget } from './job.js';
import { requireServingSource } from './safety-rules.js';

/** The gateway name under which a copy reports. */
export const COPYING = 'copying';
const POLL_INTERVAL_MS = 500;

export interface CopyLease {
  /** Wraps the target so that its writes fail once copying is unsafe. `onRejection` is called for each such write. */
  readonly guard: (target: ListTarget, onRejection?: (error: CommandError) => void) => ListTarget;
  readonly release: () => Promise<unknown>;
}

/**
 * Resolves once other commands can see the lease. Choose the direction of the copy only after that.
 * @param store must bypass the write hold of a cutover
 */
export async function acquireCopyLease(
  store: Pick<ListStore, 'write'>,
  plan: () => MigrationPlan,
  clock: Clock,
): Promise<CopyLease> {
  const visible = Promise.withResolvers<null>();
  let acquisitions = 0;
  let hasLapsed = false;
  const reporter = new GatewayReporter({
    gateway: COPYING,
    store,
    clock,
    state: () => ({ version: null, isSettled: true }),
    onArrival: (isAfterLapse) => {
      if (isAfterLapse && acquisitions++ > 0) hasLapsed = true;
      visible.resolve(null);
    },
  });
  reporter.report();
  await visible.promise;
  const source = plan().serving;
  const guard: CopyLease['guard'] = (target, onRejection) => {
    const ifSafe = <T>(write: () => Observable<T>): Observable<T> =>
      defer(() => {
        hasLapsed ||= !reporter.hasLease;
        const error = requireServingSource(source, plan(), hasLapsed);
        if (error === null) return write();
        onRejection?.(error);
        throw error;
      });
    return {
      list: (request, context) => target.list(request, context),
      scan: (request, context) => target.scan(request, context),
      write: (request, context) => ifSafe(() => target.write(request, context)),
      addAll: (request, context) => ifSafe(() => target.addAll(request, context)),
    };
  };
  return { guard, release: () => lastValueFrom(onErrorResumeNext(reporter.leave()), { defaultValue: null }) };
}

/** Returns whether a copy is renewing its lease. If a copy ended without releasing it, this takes `MIGRATION_SILENT_MS`. */
export async function isCopying(
  reports: () => Observable<readonly GatewayReport[]>,
  clock: Clock,
  signal?: AbortSignal,
): Promise<boolean> {
  const heartbeats = async (): Promise<string> =>
    (await firstValueFrom(reports())).flatMap(({ gateway, at, beat }) => (gateway === COPYING ? `${at} ${beat}` : [])).join();
  const first = await heartbeats();
  if (first === '') return false;
  let latest = first;
  const hasChanged = async (): Promise<boolean> => (latest = await heartbeats()) !== first;
  await waitUntil(hasChanged, {
    intervalMs: POLL_INTERVAL_MS,
    timeoutMs: MIGRATION_SILENT_MS,
    onTimeout: () => {},
    clock,
    signal,
  });
  return latest !== '' && latest !== first;
}
