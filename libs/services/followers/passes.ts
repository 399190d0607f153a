/** Delivers the owners that the feed would not report again. */
import {
  catchError,
  concatMap,
  defaultIfEmpty,
  defer,
  EMPTY,
  map,
  type Observable,
  of,
  repeat,
  retry,
  takeWhile,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import { ID_PATTERN } from '@app/contracts';
import type { FeedPage } from '@app/list-store';
import type { Clock } from '@app/time';
import type { HeldPart } from './held-part.js';
import type { Batch, Deliveries } from './deliveries.js';
import type { KnownOwners } from './known-owners.js';

export interface PassPorts {
  readonly deliveries: Pick<Deliveries<unknown>, 'add' | 'wantsScans'>;
  readonly known: KnownOwners;
  readonly clock: Clock;
  readonly agreedMs: () => number | undefined;
  readonly onFailure: (error: unknown) => void;
}

const PAGE_EVERY_MS = 50;
const RETRY_MS = 2_000;

/** Delivers the handler's own owners, of all parts (F47). Holds back the part's progress from this call until that is done. */
export function recall(
  part: HeldPart,
  knownOwners: () => Observable<readonly string[]>,
  { deliveries, clock, onFailure }: PassPorts,
): Observable<unknown> {
  const batch = part.beginRecall();
  const add = (owners: readonly string[]): void =>
    deliveries.add(
      owners.map(String).filter((owner) => ID_PATTERN.test(owner)),
      batch,
      false,
    );
  return defer(knownOwners).pipe(
    tap(add),
    tap({ complete: () => batch.pending--, error: onFailure }),
    retry({ delay: () => (part.isOpen ? pause(clock, RETRY_MS) : EMPTY) }),
  );
}

/** Adds the scanned owners to the batch, and of those that were skipped as empty, the ones that the handler knows (F49). */
export function deliverScanned(
  { scanned, empty }: Pick<FeedPage<unknown>, 'scanned' | 'empty'>,
  batch: Batch,
  knownSinceMs: number,
  { deliveries, known }: PassPorts,
): Observable<readonly string[]> {
  deliveries.add(scanned, batch, false);
  if (empty.length === 0) return of([]);
  batch.pending++;
  return known.among(empty, knownSinceMs).pipe(
    tap((owners) => {
      deliveries.add(owners, batch, false);
      batch.pending--;
    }),
  );
}

/**
 * Delivers every owner of a part again, beside its changes (F48), and then the handler's owners that have no row.
 * @param read emits the page after a position, with owners in place of rows
 * @param isInPart whether this part is responsible for an owner without a row
 */
export function resync(
  part: HeldPart,
  read: (position: unknown) => Observable<FeedPage<unknown>>,
  isInPart: (owner: string) => boolean,
  ports: PassPorts,
): Observable<unknown> {
  const { deliveries, known, clock, agreedMs, onFailure } = ports;
  const [batch, beganAtMs, sinceMs] = [part.beginResync(), agreedMs(), clock.monotonicMs()];
  const delivered = new Set<string>();
  const end$ = defer(() => known.all(sinceMs)).pipe(
    tap((owners) => {
      const rest = [...owners].filter((owner) => !delivered.has(owner) && isInPart(owner));
      deliveries.add(rest, part.beginRest(), false);
      batch.pending--;
      part.resyncedAtMs = beganAtMs ?? part.resyncedAtMs;
    }),
  );
  let position: unknown;
  const page$ = defer(() => (deliveries.wantsScans ? read(position) : EMPTY)).pipe(
    catchError((error: unknown) => {
      onFailure(error);
      return EMPTY;
    }),
  );
  const deliver = (page: FeedPage<unknown>): Observable<FeedPage<unknown>> => {
    ({ position } = page);
    return deliverScanned(page, batch, sinceMs, ports).pipe(
      tap((emptied) => [...page.scanned, ...emptied].forEach((owner) => delivered.add(owner))),
      concatMap(() => (page.currentAtMs === undefined ? of(null) : end$)),
      map(() => page),
    );
  };
  return pause(clock, PAGE_EVERY_MS).pipe(
    concatMap(() => page$.pipe(concatMap(deliver), defaultIfEmpty(null))),
    repeat(),
    takeWhile((page) => part.isOpen && page?.currentAtMs === undefined),
  );
}
