/** `Retention` for the built-in engine. An eviction is a batch of ordinary removals. */
import { concatMap, defer, from, map, type Observable, reduce } from 'rxjs';
import { type CallContext, type ListReply, PATTERNS, type RingMember, type RingReply } from '@app/contracts';
import type { ClockProbe, EvictRequest } from '@app/list-store';
import { decodeSeen, type Delta, deltasOf, type Dot, encodeSeen, seenAfterWrites } from '@app/store';
import { type BatchCalls, BatchRun, inParts } from './batch-run.js';
import { prepareBatch } from './prepare-batch.js';
import type { StoreTransport } from './store-transport.js';

export function clockProbes(members: readonly RingMember[], transport: StoreTransport, context: CallContext): ClockProbe[] {
  // The workers of a host share its clock.
  return members
    .filter(({ workerOf }) => workerOf === undefined)
    .map((host) => ({
      zone: host.zone,
      isUp: !transport.isDown(host),
      wallMs$: defer(() => transport.call(host, PATTERNS.ring, {}, context) as Observable<RingReply>).pipe(
        map(({ wallMs }) => wallMs),
      ),
    }));
}

/** A node of 0.4.0 does not name the changed items, but its context shows if there are none. */
export const withChanged = (page: ListReply, since: Uint8Array): ListReply =>
  page.changed === undefined && decodeSeen(page.seen).context.equals(decodeSeen(since).context) ? { ...page, changed: [] } : page;

export function evict(
  calls: BatchCalls,
  { table, row, items, seen }: EvictRequest,
  context: CallContext,
): Observable<{ seen: Uint8Array }> {
  return defer(() => {
    const judged = decodeSeen(seen);
    // The removals run outside the session, whose pending writes they would supersede.
    const run = new BatchRun(calls, { table, row, level: 'QUORUM' }, context);
    const wasRead = (dot: Dot): boolean => judged.context.has(dot);
    // A removal also names writes that have not arrived, and may never arrive (F35). They neither keep the item nor end with it.
    const isJudged = ({ supersedes }: Delta): boolean =>
      supersedes.some(wasRead) && supersedes.every((dot) => wasRead(dot) || !run.seen.context.has(dot));
    const asRead = (delta: Delta): Delta => ({ ...delta, supersedes: delta.supersedes.filter(wasRead) });
    const remove = (names: readonly string[]): Observable<Delta[]> =>
      prepareBatch(run, { add: [], remove: names }, []).pipe(
        map((prepared) => deltasOf(prepared).filter(isJudged).map(asRead)),
        concatMap((deltas) => run.commit(deltas).pipe(map(() => deltas))),
      );
    return from(inParts(items.map(({ item }) => item))).pipe(
      concatMap(remove),
      reduce((session, deltas) => seenAfterWrites(session, deltas, true), judged),
      map((session) => ({ seen: encodeSeen(session) })),
    );
  });
}
