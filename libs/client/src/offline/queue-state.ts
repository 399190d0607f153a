/** The stored queue, and how to read it back from text that may be damaged. */
import { checkFields, checkId, checkPosition } from '../check.js';
import { FILM_LISTS, listKey, shapeOf, splitKey } from '../list-shape.js';
import { parsed } from '../outcome.js';
import type { AnyChange } from './change.js';
import type { Entry, Placed } from './conflict-rule.js';
import type { Conflict } from './interfaces.js';

export const FORMAT = 1;

/** A request with an unknown outcome, which its token resumes as the same operation. */
export interface Resumable {
  readonly ids: readonly string[];
  readonly isBatch: boolean;
  /** The token is valid only with the same device name. */
  readonly device?: string | undefined;
  readonly retryToken: string;
}

/** A `Conflict` in any list. */
export interface AnyConflict extends Omit<Conflict, 'change' | 'theirs'> {
  readonly change: AnyChange;
  readonly theirs: Placed | null;
}

export interface QueueState {
  /** Identifies the write that stored this state. Empty if no revision has been stored. */
  readonly revision: string;
  /** The last revision of each window that this state includes. Absent if an earlier release, or a window with locks, wrote it. */
  readonly lineage?: readonly string[] | undefined;
  readonly changes: readonly Entry[];
  readonly conflicts: readonly AnyConflict[];
  readonly resumable: Resumable | null;
  /** The window that is sending the queue, and a number that it increases with every step. */
  readonly sender: readonly [window: string, step: number] | null;
  /** The latest erasure that this device has taken into account. */
  readonly erasedAt: string | null;
  /** The declared lists of which the device may have a copy, so that `discard` also finds those that are not open. */
  readonly lists: readonly string[];
  /** Whose token the changes need (token-holder.ts), if that is known. */
  readonly holder?: string | undefined;
  /** The last known `ChangeAges.skewMs`, for changes that are made after a restart, until a gateway responds. */
  readonly skewMs?: number | undefined;
}

export const EMPTY: QueueState = {
  revision: '',
  changes: [],
  conflicts: [],
  resumable: null,
  sender: null,
  erasedAt: null,
  lists: [],
};

export const isEntry = (entry: unknown): boolean => isChange(entry) && [0, 1, 2].includes((entry as Entry).doubt);

export const isConflict = (conflict: unknown): boolean => isChange(Object(conflict).change);

/** A retry token is valid only while its changes are at the front of the queue. */
export function withValidToken(state: QueueState): QueueState {
  const { ids, retryToken } = Object(state.resumable);
  const canResume =
    typeof retryToken === 'string' &&
    Array.isArray(ids) &&
    ids.length > 0 &&
    ids.every((id, at) => Object(state.changes[at]).id === id);
  return canResume ? state : { ...state, resumable: null };
}

export interface Head {
  /** The parts that are intact. */
  readonly state: QueueState;
  readonly isDamaged: boolean;
  /** The element of `lists` that is not the name of a list (stored-queue.ts). */
  readonly extension?: unknown;
}

/** Reads the text at the queue's own key. */
export function readHead(text: string | null | undefined): Head {
  if (text === null || text === undefined) return { state: EMPTY, isDamaged: false };
  const stored = Object(parsed(text));
  if (stored.format !== FORMAT || !Array.isArray(stored.changes) || !Array.isArray(stored.conflicts)) {
    return { state: EMPTY, isDamaged: true };
  }
  const changes = (stored.changes as QueueState['changes']).filter(isEntry);
  const conflicts = (stored.conflicts as QueueState['conflicts']).filter(isConflict);
  const lists: unknown[] = Array.isArray(stored.lists) ? stored.lists : [];
  return {
    state: {
      revision: typeof stored.revision === 'string' ? stored.revision : '',
      lineage: Array.isArray(stored.lineage) ? stored.lineage : undefined,
      changes: changes.map((entry) => ({ onlineMs: Date.parse(stored.erasedAt) || 0, ...entry })),
      conflicts,
      resumable: stored.resumable,
      sender: Array.isArray(stored.sender) ? stored.sender : null,
      erasedAt: typeof stored.erasedAt === 'string' ? stored.erasedAt : null,
      lists: lists.filter((each) => typeof each === 'string'),
      holder: typeof stored.holder === 'string' ? stored.holder : undefined,
      skewMs: typeof stored.skewMs === 'number' ? stored.skewMs : undefined,
    },
    isDamaged: changes.length < stored.changes.length || conflicts.length < stored.conflicts.length,
    extension: lists.find((each) => typeof each === 'object'),
  };
}

function isChange(change: unknown): boolean {
  const { id, list, type, filmId, itemId, position, value, fields, madeAt } = Object(change) as AnyChange;
  const { noun, isItemwise, checkValue } = shapeOf(list);
  try {
    if (!FILM_LISTS.has(list)) listKey(...splitKey(list));
    checkId(noun === 'film' ? filmId : itemId, noun);
    if (type === 'set') checkValue(value);
    if (type === 'update') checkFields(fields);
    if (position !== undefined || type === 'move') checkPosition(position, 'item');
  } catch {
    return false;
  }
  const isKnown = (isItemwise ? /^(set|remove)$/ : /^(add|move|set|update|remove)$/).test(type);
  return isKnown && typeof id === 'string' && typeof madeAt === 'string';
}
