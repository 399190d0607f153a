/** Decides how a change leaves the queue, given a gateway's response to it. */
import type { ClientError } from '../client-error.js';
import { FILM_LISTS } from '../list-shape.js';
import { type BatchResult, entryIn } from '../outcome.js';
import { type Entry, type Placed, stampAfterUpdate, stampOf } from './conflict-rule.js';
import type { Ending } from './queue-edits.js';
import type { AnyConflict } from './queue-state.js';

export function conflictOf(reason: AnyConflict['reason'], isApplied: boolean, item: Placed | null): Omit<AnyConflict, 'change'> {
  const { position: _position, ...theirs } = Object(item) as Placed;
  return { reason, isApplied, theirs: item && theirs };
}

const REJECTED = conflictOf('rejected', false, null);
const DISCARDED = { ...REJECTED, isDiscarded: true } as const;

export const erased = (entry: Entry): Ending => ({ entry, conflict: { ...REJECTED, isErased: true } });

export const rejected = (entry: Entry, { code }: { readonly code: string }): Ending => ({
  entry,
  conflict: { ...REJECTED, code: code as ClientError['code'] },
});

/** Whether the error is a rejection of the change itself. After any other error, it stays in the queue. */
export const isRejection = ({ advice, code }: ClientError): boolean =>
  /^(correct|reload)$/.test(advice) && !/^(NOT_A_GATEWAY|ACCESS_DENIED)$/.test(code);

/** Whether the gateways lack a declared list, or deny access to it. After a custom exception filter, any 404 is ITEM_NOT_FOUND. */
export const isListRejected = (list: string, { code }: ClientError): boolean =>
  !FILM_LISTS.has(list) && /^(ROUTE_UNKNOWN|ITEM_NOT_FOUND|ACCESS_DENIED)$/.test(code);

/**
 * Whether access may be denied only because the token has expired, or is another person's.
 * @param person the id of the person who makes the changes, if it is known
 */
export function mayBeWrongToken({ code, advice, details }: ClientError, person: string | undefined): boolean {
  const isOthers = !!person && (details['principal'] || person) !== person;
  return code === 'ACCESS_DENIED' && !details['erasedAt'] && (advice === 'sign-in' || isOthers);
}

/** How a change was sent. */
export interface Attempt {
  readonly isPrompt: boolean;
  readonly isRefresh: boolean;
  readonly device: string | undefined;
  /** The item's entry at the check. */
  readonly checked: Placed | null;
}

/** @returns the ending, and the item's entry after the change if the change took effect */
export function endingOf(
  entry: Entry,
  response: BatchResult,
  { isPrompt, isRefresh, device, checked }: Attempt,
): readonly [Ending, item?: Placed | null] {
  const { type, base } = entry;
  const { result, error } = response;
  const found = entryIn(response) || null;
  if (error) return [rejected(entry, error)];
  if (found && found.isDiscarded) return [{ entry, conflict: DISCARDED, written: null }];
  const item = type === 'remove' ? null : found;
  const isBase = (other: Placed | null): boolean => !!other && !!base && stampOf(other)!.written === base.written;
  // In a list with limits, the result of an add has a new date.
  const isKnown = isBase(found) || (type === 'add' && !!entry.itemId && (isPrompt ? !!base : isBase(checked)));
  const isForeign = type === 'add' && !!item && 'addedFrom' in item && item.addedFrom!.device !== (device || null);
  // The item that a refresh finds may come from an earlier attempt whose response was lost.
  const mayBeOurs = isRefresh && entry.wasSent && !isKnown;
  const isTheirs = !isKnown && (isForeign || (!mayBeOurs && (type === 'move' || result === 'present' || isRefresh)));
  // An earlier attempt whose response was lost may have added the item.
  const hadNoEffect = result === 'present' && (isKnown || isForeign);
  const conflict =
    result === 'removed' && !isPrompt && !isKnown
      ? conflictOf('changed', true, found)
      : entry.isUnsure && !hadNoEffect
        ? conflictOf('unknown', true, checked)
        : undefined;
  // This device's own move is no sign that the item was added again.
  const seen = base && type === 'move' && entry.itemId ? { written: base.written } : base;
  // The user has not seen the other fields of an item that another device created.
  const isGuess = entry.fields ? !!entry.upsert && !base && !!checked : mayBeOurs;
  const written = entry.fields ? stampAfterUpdate(entry, item!) : isTheirs ? seen : stampOf(item);
  return [{ entry, conflict, isGuess, written }, item];
}
