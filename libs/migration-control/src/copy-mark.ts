/**
 * While lists are copied, a mark beside the reports of the gateways says so. Nobody may switch the stores then: the copy could overwrite changes
 * that users have made in the new store since. A copy that was paused or cut off for so long that its mark may have been ignored writes nothing
 * more.
 */
import type { ListStore } from '@app/list-store';
import { type CheckPorts, GatewayReporter, type GatewayReport, type MigrationPlan, SILENT_MS } from '@app/migration';
import type { Clock } from '@app/time';
import { catchError, defer, EMPTY, firstValueFrom, lastValueFrom, type Observable } from 'rxjs';
import { CommandError } from '@app/terminal';

/** The name under which a copy reports that it is under way. */
export const COPYING = 'copying';
const LOOK_EVERY_MS = 500;

export interface CopyMarkPorts {
  /** Without waiting where writes are held. */
  readonly store: Pick<ListStore, 'write'>;
  readonly plan: () => MigrationPlan;
  readonly clock: Clock;
}

export interface CopyMark {
  /** Null while lists may be copied. */
  readonly objection: () => CommandError | null;
  readonly end: () => Promise<unknown>;
}

/** Settles once others know of the copy. Take the plan from the connection only then. */
export async function markCopying({ store, plan, clock }: CopyMarkPorts): Promise<CopyMark> {
  const { promise: isKnown, resolve } = Promise.withResolvers<null>();
  let arrivals = 0;
  let isLost = false;
  const reporter = new GatewayReporter({
    gateway: COPYING,
    store,
    clock,
    state: () => ({ version: null, isSettled: true }),
    onArrival: (hasLapsed) => {
      if (hasLapsed && arrivals++ > 0) isLost = true;
      resolve(null);
    },
  });
  reporter.report();
  await isKnown;
  const { serving } = plan();
  const objection = (): CommandError | null => {
    if (plan().serving !== serving)
      return new CommandError('devices are now served by the other store, so nothing more is copied in this direction');
    isLost ||= !reporter.isHeard;
    return isLost
      ? new CommandError(
          'this command was paused or offline for too long, and the stores may have been switched meanwhile: start it again',
        )
      : null;
  };
  return { objection, end: () => lastValueFrom(reporter.leave().pipe(catchError(() => EMPTY)), { defaultValue: null }) };
}

/** Writes only while `objection` has none. @param onRefusal told of each */
export function guarded(
  store: CheckPorts['target'],
  objection: CopyMark['objection'],
  onRefusal: (refusal: CommandError) => void,
): CheckPorts['target'] {
  const allowed = <T>(call: () => Observable<T>): Observable<T> =>
    defer(() => {
      const refusal = objection();
      if (refusal === null) return call();
      onRefusal(refusal);
      throw refusal;
    });
  return {
    list: (request, context) => store.list(request, context),
    scan: (request, context) => store.scan(request, context),
    write: (request, context) => allowed(() => store.write(request, context)),
    addAll: (request, context) => allowed(() => store.addAll(request, context)),
  };
}

const beatIn = (reports: readonly GatewayReport[]): string =>
  reports.flatMap(({ gateway, at, beat }) => (gateway === COPYING ? `${at} ${beat}` : [])).join();

/** Looks for some seconds, if a copy has ended without saying so. */
export async function isCopying(reports: () => Observable<readonly GatewayReport[]>, clock: Clock): Promise<boolean> {
  const first = beatIn(await firstValueFrom(reports()));
  if (first === '') return false;
  for (const startMs = clock.monotonicMs(); clock.monotonicMs() - startMs < SILENT_MS;) {
    await new Promise((resolve) => clock.after(LOOK_EVERY_MS, () => resolve(null)));
    const now = beatIn(await firstValueFrom(reports()));
    if (now === '') return false;
    if (now !== first) return true;
  }
  return false;
}
