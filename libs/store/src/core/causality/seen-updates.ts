/**
 * The session's record of its updates with unknown outcomes (row model, F27). The session's next update must not supersede such an
 * update, which may change other fields. It only needs a later timestamp. `SeenRow.hlc` cannot provide that, because a node does
 * not adopt a clock that is far ahead.
 *
 * The timestamps are the counters of two markers (seen-batch.ts): one for the last update, and one for all earlier ones.
 */
import type { ActorId, Dot } from './dot.js';

export interface PendingDot {
  readonly item: string;
  readonly dot: Dot;
}

/** The item of a marker. It is not a valid name. */
export const ANY_ITEM = '*';

const LAST = '2'.padStart(16, '0') as ActorId;
const EARLIER = '3'.padStart(16, '0') as ActorId;

const isUpdateMarker = ({ item, dot }: PendingDot): boolean => item === ANY_ITEM && (dot.actor === LAST || dot.actor === EARLIER);
const markerOf = (actor: ActorId, hlc: number): PendingDot => ({ item: ANY_ITEM, dot: { actor, counter: hlc } });

/** Returns the latest timestamp of an update that may still arrive, or 0. */
export const lastPendingUpdate = (pending: readonly PendingDot[]): number =>
  Math.max(0, ...pending.filter(isUpdateMarker).map(({ dot }) => dot.counter));

export function withPendingUpdate(pending: readonly PendingDot[], hlc: number): PendingDot[] {
  const earlier = lastPendingUpdate(pending);
  return [
    ...pending.filter((each) => !isUpdateMarker(each)),
    ...(earlier > 0 ? [markerOf(EARLIER, earlier)] : []),
    markerOf(LAST, hlc),
  ];
}

export const withoutPendingUpdate = (pending: readonly PendingDot[], hlc: number): PendingDot[] =>
  pending.filter(({ dot }) => dot.actor !== LAST || dot.counter !== hlc);
