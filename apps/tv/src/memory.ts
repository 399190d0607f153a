/** Caches the last screen in local storage, so that the TV has something to show before the first response arrives. */
import type { Favorite } from '@app/client';
import { page } from './browser.js';
import type { Row } from './rows.js';
import type { TvFilm } from './tv-film.js';
import type { TvModel } from './tv-model.js';

const VERSION = 1;
const LIST_MAX = 100;

interface Memory {
  readonly version: number;
  readonly films: readonly TvFilm[];
  readonly rows: readonly Row[];
  readonly list: readonly Favorite[] | null;
  readonly begun: readonly (readonly [string, number])[];
}

const keyOf = (user: string): string => `triptych.tv.${user}`;

export function load(user: string): Partial<TvModel> {
  try {
    const { version, films, rows, list, begun } = JSON.parse(page.localStorage.getItem(keyOf(user)) || '{}') as Memory;
    if (version !== VERSION) return {};
    return {
      films: new Map(films.map((film): [string, TvFilm] => [film.id, film])),
      home: { rows, isPartial: true },
      list: { items: list, edits: [] },
      begun: new Map(begun),
    };
  } catch {
    // Nothing is stored, or storage is disabled.
    return {};
  }
}

export function save(user: string, { films, home, list, begun }: TvModel): void {
  const items = list.items && list.items.slice(0, LIST_MAX);
  const shown = new Set([...(items || []).map(({ filmId }) => filmId), ...Array.from(begun.keys())]);
  home.rows.forEach((row) => row.films.forEach((film) => shown.add(film)));
  const memory: Memory = {
    version: VERSION,
    films: Array.from(films.values()).filter(({ id }) => shown.has(id)),
    rows: home.rows,
    list: items,
    begun: Array.from(begun),
  };
  try {
    page.localStorage.setItem(keyOf(user), JSON.stringify(memory));
  } catch {
    // Storage is full or disabled, so the next start shows an empty screen.
  }
}
