/** Loads the rows of the home page and the details of films, and reloads them when the catalog changes. */
import type { Client } from '@app/client';
import { page } from './browser.js';
import { Memory } from './memory.js';
import { filmsIn, MY_LIST, NO_HOME, withHome, withNewCatalog } from './rows.js';
import { filmFromId, type TvFilm } from './tv-film.js';
import { filmsOf } from './tv-model.js';
import type { TvState } from './tv-state.js';

/** The home page has a 300 ms deadline, so the visible part is requested first to make sure that it is complete. */
const VISIBLE_HOME = { rows: 3, columns: 12 };
const WHOLE_HOME = { rows: 12, columns: 25 };
const HOME_AGAIN_MS = [300, 700, 1_500, 3_000, 6_000] as const;
const POLL_MS = 2_000;
/** A change to the catalog can reach the home page a little later than its version, so the screen is reloaded twice. */
const RELOADS = 2;
const LOOK_UP_AGAIN_MS = 2_000;
/** The details are loaded for this many of the latest positions. */
const POSITIONS_MAX = 100;

export class Catalog {
  private readonly memory: Memory;
  private version: string | null;
  private reloadsDue = 0;
  /** Number of times that the catalog has been reloaded. Responses to earlier requests are ignored. */
  private reloads = 0;
  /** Ids of the films already requested from this version of the catalog, so that each is requested only once. */
  private readonly asked = new Set<string>();

  constructor(
    private readonly client: Client,
    private readonly state: TvState,
    user: string,
    private readonly onReload: () => void,
  ) {
    this.memory = new Memory(state, user);
    this.version = this.memory.catalogVersion;
    state.onChange(() => this.lookUp());
    this.poll();
    this.readHome(VISIBLE_HOME);
    // This finds started films that are older than the latest positions.
    client.continueWatching({ limit: 20 }).then(
      ({ items }) => items.forEach(({ film }) => film && this.learn([film])),
      () => {},
    );
  }

  learn(found: readonly TvFilm[]): void {
    const films = new Map(this.state.model.films);
    for (const film of found) {
      this.asked.add(film.id);
      // Keep unchanged objects, because posters are cached by object identity.
      if (JSON.stringify(films.get(film.id)) !== JSON.stringify(film)) films.set(film.id, film);
    }
    this.state.update({ films });
  }

  /** Polls the catalog's version, which a gateway serves from memory. */
  private poll(): void {
    const again = (): void => void setTimeout(() => this.poll(), POLL_MS);
    if (page.document.hidden) return again();
    this.client.request<{ readonly version?: string }>('GET', '/v1/genres').then(({ version = '' }) => {
      if (this.version !== null && this.version !== version) this.reloadsDue = RELOADS;
      this.version = version;
      again();
      if (this.reloadsDue === 0) return;
      this.reloadsDue--;
      this.reloads++;
      this.asked.clear();
      this.readHome(WHOLE_HOME);
      this.onReload();
    }, again);
  }

  /** @param tries number of failed or incomplete responses so far */
  private readHome(size: typeof WHOLE_HOME, tries = 0): void {
    const { reloads } = this;
    const again = (): void =>
      void setTimeout(
        () => reloads === this.reloads && this.readHome(size, tries + 1),
        HOME_AGAIN_MS[Math.min(tries, HOME_AGAIN_MS.length - 1)],
      );
    this.client.home(size).then((response) => {
      if (reloads !== this.reloads) return;
      const home = (reloads > 0 ? withNewCatalog : withHome)(this.state.model.home, response);
      this.learn(filmsIn(response));
      this.state.update({ home });
      if (size === VISIBLE_HOME) this.readHome(WHOLE_HOME);
      else if (home.isPartial) again();
      // Cache only the new page, without the old rows that were kept to stop the screen from shifting.
      else this.memory.keep(withHome(NO_HOME, response).rows, this.version);
    }, again);
  }

  /** The list and the positions contain only ids. Fetches the details for the positions, and for the list near the viewport. */
  private lookUp(): void {
    const { list, positions, scrolled, columns } = this.state.model;
    const from = Math.max(0, (scrolled[MY_LIST] || 0) - columns);
    const shown = [...filmsOf(list).slice(from, from + 3 * columns), ...Array.from(positions.keys()).slice(0, POSITIONS_MAX)];
    const wanted = Array.from(new Set(shown)).filter((film) => !this.asked.has(film));
    if (wanted.length === 0) return;
    wanted.forEach((film) => this.asked.add(film));
    this.client.films.getMany(wanted).then(
      (found) => {
        const missing = wanted.filter((film) => !found.some(({ id }) => id === film));
        // A film that is not in the catalog keeps the title derived from its id.
        this.learn([...found, ...missing.map((film) => ({ ...filmFromId(film), isGuess: false }))]);
      },
      () => setTimeout(() => wanted.forEach((film) => this.asked.delete(film)), LOOK_UP_AGAIN_MS),
    );
  }
}
