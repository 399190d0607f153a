/**
 * The favorites list with optimistic updates: the last state from the cluster, plus this TV's pending edits. An edit shows
 * immediately, and stays visible while its response is outstanding.
 */
import type { Change, Favorite } from '@app/client';

export type Place = 'first' | { readonly before: string } | { readonly after: string };

/** An edit made on this TV that the cluster's list may not reflect yet. */
export interface Wish {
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
  readonly wishes: readonly Wish[];
}

export const EMPTY: ShownList = { items: null, wishes: [] };

const known = new WeakMap<ShownList, readonly string[]>();

/** Returns the film ids in order. Memoized, because rendering calls this often and a list can have thousands of films. */
export function filmsOf(list: ShownList): readonly string[] {
  const before = known.get(list);
  if (before) return before;
  const films = list.wishes.reduce(
    carryOut,
    (list.items || []).map(({ filmId }) => filmId),
  );
  known.set(list, films);
  return films;
}

export const isUnsure = ({ wishes }: ShownList, film: string): boolean =>
  wishes.some((wish) => wish.film === film && wish.state === 'unsure');

function carryOut(films: readonly string[], { film, type, to }: Wish): readonly string[] {
  const has = films.indexOf(film) >= 0;
  if (type === 'remove') return has ? films.filter((other) => other !== film) : films;
  if (type === 'move' && !has) return films;
  const others = films.filter((other) => other !== film);
  const at = to === 'first' ? 0 : 'before' in to ? others.indexOf(to.before) : others.indexOf(to.after) + 1;
  // The neighbouring film is no longer in the list.
  if (at < 0 || (to !== 'first' && 'after' in to && at === 0)) return has ? films : [film, ...films];
  return [...others.slice(0, at), film, ...others.slice(at)];
}

export function withWish(list: ShownList, wish: Pick<Wish, 'id' | 'film' | 'type' | 'to'>): ShownList {
  return { ...list, wishes: [...list.wishes, { ...wish, state: 'sent', sinceMs: 0, isSeen: false }] };
}

/** @param state `refused` discards the edit, which reverts its effect */
export function withOutcome(list: ShownList, id: number, state: Wish['state'] | 'refused', nowMs: number = 0): ShownList {
  if (state === 'refused') return { ...list, wishes: list.wishes.filter((wish) => wish.id !== id) };
  return { ...list, wishes: keepOpen(list.wishes.map((wish) => (wish.id === id ? { ...wish, state, sinceMs: nowMs } : wish))) };
}

/** @param changes null after a full reload, which includes every acknowledged edit */
export function withList(list: ShownList, items: readonly Favorite[], changes: readonly Change[] | null): ShownList {
  const inList = (film: string): boolean => items.some(({ filmId }) => filmId === film);
  const heard = (changes || []).map(({ filmId }) => filmId);
  const wishes = list.wishes.map((wish): Wish => {
    if (changes === null) return wish.state === 'done' ? { ...wish, isSeen: true } : wish;
    // Each event confirms the earliest pending edit of its film.
    const at = wish.isSeen ? -1 : heard.indexOf(wish.film);
    const agrees = inList(wish.film) === (wish.type !== 'remove');
    if (at < 0 || !(agrees || wish.state === 'done')) return wish;
    heard.splice(at, 1);
    return { ...wish, isSeen: true };
  });
  return { items, wishes: keepOpen(wishes) };
}

/** The event for a write arrives within this time, unless the stream is dead. */
const EVENT_MS = 5_000;
/** A dead stream is detected after 25 seconds, and without a stream the list is polled more often than this. */
const LIST_MS = 30_000;

/**
 * Discards acknowledged edits that were never confirmed. If a film is added and removed while the stream is down, no event
 * confirms either edit, and they would mask changes from other devices. Edits without a visible effect expire sooner; the others
 * may not have reached the list yet.
 * @param followedSinceMs monotonic time; Infinity while no changes are being received
 * @returns the same object if nothing has expired
 */
export function withoutForgotten(list: ShownList, followedSinceMs: number, nowMs: number): ShownList {
  const without = (isForgotten: (wish: Wish) => boolean): ShownList =>
    list.wishes.some(isForgotten) ? { ...list, wishes: list.wishes.filter((wish) => !isForgotten(wish)) } : list;
  const quiet = without(({ state, sinceMs }) => state === 'done' && nowMs - sinceMs >= EVENT_MS);
  if (quiet === list || filmsOf(quiet).join() === filmsOf(list).join()) return quiet;
  return without(({ state, sinceMs }) => state === 'done' && nowMs - Math.max(sinceMs, followedSinceMs) >= LIST_MS);
}

const keepOpen = (wishes: readonly Wish[]): readonly Wish[] => wishes.filter(({ state, isSeen }) => state !== 'done' || !isSeen);
