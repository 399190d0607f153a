/**
 * My list as the TV shows it: what the cluster last said, and on top of it what this TV has asked for since. So a film is there at once,
 * and stays while the answer is on its way.
 */
import type { Change, Favorite } from '@app/client';

export type Place = 'first' | { readonly before: string } | { readonly after: string };

/** A change that this TV has asked for. */
export interface Wish {
  readonly id: number;
  readonly film: string;
  readonly type: 'add' | 'move' | 'remove';
  readonly to: Place;
  /** `unsure`: no gateway has answered in time, and it is tried again. */
  readonly state: 'sent' | 'unsure' | 'done';
  /** When its state last changed, monotonic, ms. */
  readonly sinceMs: number;
  /** Whether the list has shown it since. */
  readonly isSeen: boolean;
}

export interface ShownList {
  /** Null until the cluster has answered. */
  readonly items: readonly Favorite[] | null;
  readonly wishes: readonly Wish[];
}

export const EMPTY: ShownList = { items: null, wishes: [] };

const known = new WeakMap<ShownList, readonly string[]>();

/** Ids in order. The same array for the same list, since a draw asks often and a list may have thousands. */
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
  // Its neighbour has left the list.
  if (at < 0 || (to !== 'first' && 'after' in to && at === 0)) return has ? films : [film, ...films];
  return [...others.slice(0, at), film, ...others.slice(at)];
}

export function withWish(list: ShownList, wish: Pick<Wish, 'id' | 'film' | 'type' | 'to'>): ShownList {
  return { ...list, wishes: [...list.wishes, { ...wish, state: 'sent', sinceMs: 0, isSeen: false }] };
}

/** @param state `refused` drops the wish, and the list is as before */
export function withOutcome(list: ShownList, id: number, state: Wish['state'] | 'refused', nowMs: number = 0): ShownList {
  if (state === 'refused') return { ...list, wishes: list.wishes.filter((wish) => wish.id !== id) };
  return { ...list, wishes: keepOpen(list.wishes.map((wish) => (wish.id === id ? { ...wish, state, sinceMs: nowMs } : wish))) };
}

/** @param changes null if the list was read anew: then it has all that was done before */
export function withList(list: ShownList, items: readonly Favorite[], changes: readonly Change[] | null): ShownList {
  const inList = (film: string): boolean => items.some(({ filmId }) => filmId === film);
  const heard = (changes || []).map(({ filmId }) => filmId);
  const wishes = list.wishes.map((wish): Wish => {
    if (changes === null) return wish.state === 'done' ? { ...wish, isSeen: true } : wish;
    // Each event answers the earliest wish for its film.
    const at = wish.isSeen ? -1 : heard.indexOf(wish.film);
    const agrees = inList(wish.film) === (wish.type !== 'remove');
    if (at < 0 || !(agrees || wish.state === 'done')) return wish;
    heard.splice(at, 1);
    return { ...wish, isSeen: true };
  });
  return { items, wishes: keepOpen(wishes) };
}

/** The event of a write comes within this time, unless the stream is dead. */
const EVENT_MS = 5_000;
/** A dead stream is noticed after 25 seconds, and without one the list is read more often than this. */
const LIST_MS = 30_000;

/**
 * Drops wishes that were done long ago. If a film is added and removed while the stream is away, no event ever answers these wishes, and
 * they would hide what others do to the film. Those that change nothing on the screen go first: the others may still be news to the list.
 * @param followedSinceMs monotonic; Infinity while nothing tells of changes   @returns the same list if there are none
 */
export function withoutForgotten(list: ShownList, followedSinceMs: number, nowMs: number): ShownList {
  const without = (isForgotten: (wish: Wish) => boolean): ShownList =>
    list.wishes.some(isForgotten) ? { ...list, wishes: list.wishes.filter((wish) => !isForgotten(wish)) } : list;
  const quiet = without(({ state, sinceMs }) => state === 'done' && nowMs - sinceMs >= EVENT_MS);
  if (quiet === list || filmsOf(quiet).join() === filmsOf(list).join()) return quiet;
  return without(({ state, sinceMs }) => state === 'done' && nowMs - Math.max(sinceMs, followedSinceMs) >= LIST_MS);
}

const keepOpen = (wishes: readonly Wish[]): readonly Wish[] => wishes.filter(({ state, isSeen }) => state !== 'done' || !isSeen);
