/**
 * Caches the rows and the details of their films in local storage, so that the TV has something to show before the first response
 * arrives. The client itself stores the list and the positions.
 */
import type { ClientStorage } from '@app/client';
import { page } from './browser.js';
import type { Row } from './rows.js';
import type { TvFilm } from './tv-film.js';
import { filmsOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

const VERSION = 2;
/** The details of this many films of the list are cached. */
const LIST_MAX = 100;

interface Stored {
  readonly version: number;
  readonly films: readonly TvFilm[];
  readonly rows: readonly Row[];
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

export class Memory {
  /** The version of the catalog that the cached rows are from, or null if there are none. */
  catalogVersion: string | null = null;
  private rows: readonly Row[] = [];
  private readonly key: string;

  /** Puts the cached screen into the model. */
  constructor(
    private readonly state: TvState,
    user: string,
  ) {
    this.key = `triptych.tv.${user}`;
    page.document.addEventListener('visibilitychange', () => this.save());
    try {
      const { version, films, rows, catalogVersion } = JSON.parse(storage.getItem(this.key) || '{}') as Stored;
      if (version !== VERSION) return;
      state.update({ films: new Map(films.map((film) => [film.id, film])), home: { rows, isPartial: true } });
      [this.rows, this.catalogVersion] = [rows, catalogVersion || ''];
    } catch {
      // The stored value is damaged.
    }
  }

  keep(rows: readonly Row[], catalogVersion: string | null): void {
    [this.rows, this.catalogVersion] = [rows, catalogVersion];
    this.save();
  }

  private save(): void {
    const { rows, catalogVersion } = this;
    const { films, list, positions } = this.state.model;
    const shown = new Set([...filmsOf(list).slice(0, LIST_MAX), ...Array.from(positions.keys())]);
    rows.forEach((row) => row.films.forEach((film) => shown.add(film)));
    const details = Array.from(films.values()).filter(({ id }) => shown.has(id));
    try {
      storage.setItem(this.key, JSON.stringify({ version: VERSION, films: details, rows, catalogVersion } satisfies Stored));
    } catch {
      // Storage is full, so the next start shows an empty screen.
    }
  }
}
