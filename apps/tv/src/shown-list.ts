/**
 * The favorites list with optimistic updates: the last state from the cluster, plus this TV's pending edits. An edit shows
 * immediately, and stays visible while its response is outstanding.
 */
import type { Change, Favorite } from '@app/client';

export type Place = 'first' | { readonly before: string } | { readonly after: string };

/** An edit made on this TV that the cluster's list may not reflect yet. */
export interface PendingEdit {
  readonly id: number;
  readonly film: string;
  readonly type: 'add' | 'move' | 'remove';
  readonly to: Place;
  /** `unsure` means that no gateway responded in time, and the edit is being retried. */
  readonly state: 'sent' | 'unsure' | 'done';
  /** Monotonic time of the last change of `state`. */
  readonly sinceMs: number;
  /** Whether the cluster's list has reflected the edit. */
  readonly isSeen: boolean;
}

export interface ShownList {
  /** Null until the cluster has responded. */
  readonly items: readonly Favorite[] | null;
  readonly edits: readonly PendingEdit[];
}

export const EMPTY: ShownList = { items: null, edits: [] };

const known = new WeakMap<ShownList, readonly string[]>();

/** Returns the film ids in order. Memoized, because rendering calls this often and a list can have thousands of films. */
export function filmsOf(list: ShownList): readonly string[] {
  const before = known.get(list);
  if (before) return before;
  const films = list.edits.reduce(
    carryOut,
    (list.items || []).map(({ filmId }) => filmId),
  );
  known.set(list, films);
  return films;
}

export const isUnsure = ({ edits }: ShownList, film: string): boolean =>
  edits.some((edit) => edit.film === film && edit.state === 'unsure');

function carryOut(films: readonly string[], { film, type, to }: PendingEdit): readonly string[] {
  const has = films.indexOf(film) >= 0;
  if (type === 'remove') return has ? films.filter((other) => other !== film) : films;
  if (type === 'move' && !has) return films;
  const others = films.filter((other) => other !== film);
  const at = to === 'first' ? 0 : 'before' in to ? others.indexOf(to.before) : others.indexOf(to.after) + 1;
  // The neighbouring film is no longer in the list.
  if (at < 0 || (to !== 'first' && 'after' in to && at === 0)) return has ? films : [film, ...films];
  return [...others.slice(0, at), film, ...others.slice(at)];
}

export function withEdit(list: ShownList, edit: Pick<PendingEdit, 'id' | 'film' | 'type' | 'to'>): ShownList {
  return { ...list, edits: [...list.edits, { ...edit, state: 'sent', sinceMs: 0, isSeen: false }] };
}

/** @param state `refused` discards the edit, which reverts its effect */
export function withOutcome(list: ShownList, id: number, state: PendingEdit['state'] | 'refused', nowMs: number = 0): ShownList {
  if (state === 'refused') return { ...list, edits: list.edits.filter((edit) => edit.id !== id) };
  return { ...list, edits: keepOpen(list.edits.map((edit) => (edit.id === id ? { ...edit, state, sinceMs: nowMs } : edit))) };
}

/** @param changes null after a full reload, which includes every acknowledged edit */
export function withList(list: ShownList, items: readonly Favorite[], changes: readonly Change[] | null): ShownList {
  const inList = (film: string): boolean => items.some(({ filmId }) => filmId === film);
  const heard = (changes || []).map(({ filmId }) => filmId);
  const edits = list.edits.map((edit): PendingEdit => {
    if (changes === null) return edit.state === 'done' ? { ...edit, isSeen: true } : edit;
    // Each event confirms the earliest pending edit of its film.
    const at = edit.isSeen ? -1 : heard.indexOf(edit.film);
    const agrees = inList(edit.film) === (edit.type !== 'remove');
    if (at < 0 || !(agrees || edit.state === 'done')) return edit;
    heard.splice(at, 1);
    return { ...edit, isSeen: true };
  });
  return { items, edits: keepOpen(edits) };
}

/** Maximum delay between a write and its event on a healthy stream. */
const EVENT_MS = 5_000;
/** Maximum age of the list: a dead stream is detected within 25 seconds, and polling is more frequent than that. */
const LIST_MS = 30_000;

/**
 * Discards acknowledged edits that were never confirmed. If a film is added and removed while the stream is down, no event
 * confirms either edit, and they would mask changes from other devices. Edits without a visible effect expire sooner; the others
 * may not have reached the list yet.
 * @param followedSinceMs monotonic time; Infinity while no changes are being received
 * @returns the same object if nothing has expired
 */
export function withoutForgotten(list: ShownList, followedSinceMs: number, nowMs: number): ShownList {
  const without = (isForgotten: (edit: PendingEdit) => boolean): ShownList =>
    list.edits.some(isForgotten) ? { ...list, edits: list.edits.filter((edit) => !isForgotten(edit)) } : list;
  const quiet = without(({ state, sinceMs }) => state === 'done' && nowMs - sinceMs >= EVENT_MS);
  if (quiet === list || filmsOf(quiet).join() === filmsOf(list).join()) return quiet;
  return without(({ state, sinceMs }) => state === 'done' && nowMs - Math.max(sinceMs, followedSinceMs) >= LIST_MS);
}

const keepOpen = (edits: readonly PendingEdit[]): readonly PendingEdit[] =>
  edits.filter(({ state, isSeen }) => state !== 'done' || !isSeen);
