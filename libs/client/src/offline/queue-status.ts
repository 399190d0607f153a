/** The queue as the application sees it. */
import { cloneOf } from '../outcome.js';
import { type AnyChange, publicChange } from './change.js';
import type { Conflict, QueuedChange, QueueStatus } from './interfaces.js';
import type { AnyConflict, QueueState } from './queue-state.js';

export const publicConflict = (conflict: AnyConflict): Conflict =>
  ({ ...conflict, change: publicChange(conflict.change), theirs: cloneOf(conflict.theirs) }) as Conflict;

/** Any other conflict is only reported. */
export const isHeld = ({ isApplied, isErased, isDiscarded }: AnyConflict): boolean => !isApplied && !isErased && !isDiscarded;

/** Converts each object once, so that a status does not copy the whole queue again. */
function once<From extends object, To>(convert: (from: From) => To): (from: From) => To {
  const results = new WeakMap<From, To>();
  return (from) => results.get(from) || results.set(from, convert(from)).get(from)!;
}

const shownChange = once<AnyChange, QueuedChange>(publicChange);
const shownConflict = once(publicConflict);

/** The arrays are built when they are first read. */
export function statusOf(state: QueueState, isDelayed: boolean): QueueStatus {
  let changes: QueuedChange[] | undefined;
  let conflicts: Conflict[] | undefined;
  return {
    get changes() {
      return (changes = changes || state.changes.map(shownChange));
    },
    get conflicts() {
      return (conflicts = conflicts || state.conflicts.filter(isHeld).map(shownConflict));
    },
    isDelayed,
  };
}

const hasSameIds = (a: readonly AnyChange[], b: readonly AnyChange[]): boolean =>
  a === b || (a.length === b.length && a.every(({ id }, at) => id === b[at]!.id));

const heldIn = ({ conflicts }: QueueState): AnyChange[] => conflicts.filter(isHeld).map(({ change }) => change);

/** Whether the same changes are queued and held in both states. */
export const hasSameChanges = (a: QueueState, b: QueueState): boolean =>
  hasSameIds(a.changes, b.changes) && (a.conflicts === b.conflicts || hasSameIds(heldIn(a), heldIn(b)));
