/** Delivers the owners that the feed would not report again. */
import { catchError, concatMap, defaultIfEmpty, defer, EMPTY, type Observable, repeat, retry, takeWhile, tap } from 'rxjs';
import { pause } from '@app/circuit';
import { ID_PATTERN } from '@app/contracts';
import type { FeedPage } from '@app/list-store';
import type { Clock } from '@app/time';
import type { HeldPart } from './held-part.js';
import type { Deliveries } from './deliveries.js';

export interface PassPorts {
  readonly deliveries: Pick<Deliveries<unknown>, 'add' | 'wantsScans'>;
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

/**
 * Delivers every owner of a part again, beside its changes (F48).
 * @param read emits the page after a position, with owners in place of rows
 */
export function resync(
  part: HeldPart,
  read: (position: unknown) => Observable<FeedPage<unknown>>,
  { deliveries, clock, agreedMs, onFailure }: PassPorts,
): Observable<unknown> {
  const [batch, beganAtMs] = [part.beginResync(), agreedMs()];
  let position: unknown;
  const page$ = defer(() => (deliveries.wantsScans ? read(position) : EMPTY)).pipe(
    catchError((error: unknown) => {
      onFailure(error);
      return EMPTY;
    }),
  );
  return pause(clock, PAGE_EVERY_MS).pipe(
    concatMap(() => page$.pipe(defaultIfEmpty(null))),
    repeat(),
    tap((page) => {
      if (page === null) return;
      ({ position } = page);
      deliveries.add(page.scanned, batch, false);
      if (page.currentAtMs === undefined) return;
      batch.pending--;
      part.resyncedAtMs = beganAtMs ?? part.resyncedAtMs;
    }),
    takeWhile((page) => part.isOpen && page?.currentAtMs === undefined),
  );
}
