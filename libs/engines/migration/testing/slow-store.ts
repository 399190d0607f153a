/** Applies each call at a random time within its duration, so that two devices' writes can reach two stores in any order. */
import type { CallContext } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import type { Random, SimClock } from '@app/time';
import { concatMap, defer, Observable } from 'rxjs';

/** Maximum duration of a call. */
export const CALL_MAX_MS = 20;

export function slowStore(store: ListStore & TableScan, clock: SimClock, random: Random): ListStore & TableScan {
  const { retention } = store;
  const part = <T>(value: T): Observable<T> =>
    new Observable((subscriber) =>
      clock.after(random.fraction() * (CALL_MAX_MS / 2), () => {
        subscriber.next(value);
        subscriber.complete();
      }),
    );
  const slow =
    <Request, Reply>(call: (request: Request, context: CallContext) => Observable<Reply>) =>
    (request: Request, context: CallContext): Observable<Reply> =>
      defer(() => part(null)).pipe(
        concatMap(() => call(request, context)),
        concatMap(part),
      );
  return {
    write: slow((request, context) => store.write(request, context)),
    writeAll: slow((request, context) => store.writeAll(request, context)),
    clear: slow((request, context) => store.clear(request, context)),
    addAll: slow((request, context) => store.addAll(request, context)),
    list: slow((request, context) => store.list(request, context)),
    get: slow((request, context) => store.get(request, context)),
    scan: slow((request, context) => store.scan(request, context)),
    retention: retention && { ...retention, evict: slow((request, context) => retention.evict(request, context)) },
    ownerIndex: store.ownerIndex,
    count: (request, context) => store.count(request, context),
    watch: (request, context) => store.watch(request, context),
  };
}
