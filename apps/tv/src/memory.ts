/** Caches the last screen in local storage, so that the TV has something to show before the first response arrives. */
import type { ClientStorage } from '@app/client';
import { page } from './browser.js';
import type { Row } from './rows.js';
import type { TvFilm } from './tv-film.js';
import { filmsOf, type TvModel } from './tv-model.js';

const VERSION = 2;
/** The details of this many films of the list are cached. The client itself stores the list. */
const LIST_MAX = 100;

interface Memory {
  readonly version: number;
  readonly films: readonly TvFilm[];
  readonly rows: readonly Row[];
  readonly begun: readonly (readonly [string, number])[];
  readonly catalogVersion: string | null;
}

/** Local storage, or a substitute in memory if the user has disabled it. */
export const storage: ClientStorage = (() => {
  try {
    page.localStorage.getItem('');
    return page.localStorage;
  } catch {
    const items = new Map<string, string>();
    return {
      getItem: (key) => items.get(key) || null,
      setItem: (key, value) => items.set(key, value),
      removeItem: (key) => items.delete(key),
    };
  }
})();

const keyOf = (user: string): string => `triptych.tv.${user}`;

export function load(user: string): Partial<TvModel> {
  try {
    const { version, films, rows, begun, catalogVersion } = JSON.parse(storage.getItem(keyOf(user)) || '{}') as Memory;
    if (version !== VERSION) return {};
    return {
      films: new Map(films.map((film): [string, TvFilm] => [film.id, film])),
      home: { rows, isPartial: true },
      begun: new Map(begun),
      catalogVersion: catalogVersion || '',
    };
  } catch {
    // The stored value is damaged.
    return {};
  }
}

export function save(user: string, { films, home, list, begun, catalogVersion }: TvModel): void {
  const shown = new Set([...filmsOf(list).slice(0, LIST_MAX), ...Array.from(begun.keys())]);
  home.rows.forEach((row) => row.films.forEach((film) => shown.add(film)));
  const memory: Memory = {
    version: VERSION,
    films: Array.from(films.values()).filter(({ id }) => shown.has(id)),
    rows: home.rows,
    begun: Array.from(begun),
    catalogVersion,
  };
  try {
    storage.setItem(keyOf(user), JSON.stringify(memory));
  } catch {
    // Storage is full, so the next start shows an empty screen.
  }
}
