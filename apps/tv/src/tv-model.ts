/** The TV's state as one immutable value, and what follows from it. focus.ts has the transitions that key presses cause. */
import type { QueuedChange } from '@app/client/offline';
import { type Playing, positionAhead, resumeAt } from './playback.js';
import { CONTINUE, FOUND, type HomeRows, MY_LIST, NO_HOME, type Row } from './rows.js';
import { filmFromId, type TvFilm } from './tv-film.js';

/** The part of the screen that has the focus. `buttons` are the buttons of the selected film. */
export type Area = 'films' | 'buttons' | 'search' | 'zones' | 'player';
export const STARS = ['star1', 'star2', 'star3', 'star4', 'star5'] as const;
export type FilmButton = 'list' | 'play' | 'earlier' | 'later';
export type PlayerButton = 'rewind' | 'pause' | 'forward' | 'ahead' | 'stop';
export type Button = FilmButton | (typeof STARS)[number] | PlayerButton;

export interface TvModel {
  readonly films: ReadonlyMap<string, TvFilm>;
  readonly home: HomeRows;
  /** The films of the user's list, including queued changes. Null until the list has loaded. */
  readonly list: readonly string[] | null;
  /** Whether a gateway is streaming the list. Otherwise, it may be outdated or incomplete. */
  readonly isListLive: boolean;
  /** The changes that are waiting for a gateway. */
  readonly unsaved: readonly QueuedChange[];
  /** The known positions in seconds, most recent first. */
  readonly positions: ReadonlyMap<string, number>;
  /** The film whose position could not be read when it was last selected. */
  readonly unknownPosition: string | null;
  /** The last rating that was looked up. See `starsOf`. */
  readonly rating: { readonly film: string; readonly stars: number | null } | null;
  /** The search text, or empty. */
  readonly search: string;
  /** The results for exactly that text. */
  readonly found: readonly string[] | 'waiting' | 'failed';
  readonly area: Area;
  /** The selected film and its row. While the focus is elsewhere, the film stays selected even if it leaves the row. */
  readonly row: string | null;
  readonly film: string | null;
  /** Whether the user has made a selection. Until then, the first film on the screen is selected. */
  readonly isByHand: boolean;
  /** Index of the selected film in its row. */
  readonly column: number;
  readonly button: Button;
  readonly zone: number;
  readonly zoneCount: number;
  /** Index of the leftmost film of each row. */
  readonly scrolled: Readonly<Record<string, number>>;
  /** Number of films that fit side by side. */
  readonly columns: number;
  readonly playing: Playing | null;
  /** See messages.ts. */
  readonly note: string;
  readonly alerts: readonly string[];
}

export const START: TvModel = {
  films: new Map(),
  home: NO_HOME,
  list: null,
  isListLive: false,
  unsaved: [],
  positions: new Map(),
  unknownPosition: null,
  rating: null,
  search: '',
  found: 'waiting',
  area: 'films',
  row: null,
  film: null,
  isByHand: false,
  column: 0,
  button: 'list',
  zone: 0,
  zoneCount: 0,
  scrolled: {},
  columns: 7,
  playing: null,
  note: '',
  alerts: [],
};

const NO_FILMS: readonly string[] = [];

export const filmsOf = (list: TvModel['list']): readonly string[] => list || NO_FILMS;
export const filmOf = ({ films }: Pick<TvModel, 'films'>, id: string): TvFilm => films.get(id) || filmFromId(id);
export const isInList = ({ list }: TvModel, film: string): boolean => filmsOf(list).indexOf(film) >= 0;

export const foundOf = ({ found }: TvModel): readonly string[] => (typeof found === 'string' ? NO_FILMS : found);

/** Returns the stars of the selected film, 0 if it has none, null if its lookup has failed, and undefined until then. */
export const starsOf = ({ rating, film }: TvModel): number | null | undefined =>
  rating && rating.film === film ? rating.stars : undefined;

export const aheadOf = ({ playing, films, positions }: TvModel): number | null =>
  playing && positionAhead(playing, filmOf({ films }, playing.film), positions.get(playing.film));

/** Returns the film of the list with which the selected film would change places. */
export function neighbourOf({ list, film }: TvModel, to: 'earlier' | 'later'): string | undefined {
  const at = filmsOf(list).indexOf(film!);
  return at < 0 ? undefined : list![at + (to === 'earlier' ? -1 : 1)];
}

export function searchTitleOf({ search, found }: TvModel): string {
  const text = `“${search.trim()}”`;
  if (found === 'waiting') return `Searching for ${text} …`;
  return found === 'failed'
    ? `Cannot search for ${text} right now`
    : found.length === 0
      ? `No films match ${text}`
      : `Results for ${text}`;
}

export function rowsOf(model: TvModel): readonly Row[] {
  const { list, positions, films, home, search } = model;
  // Without its details, a film may be finished.
  const started = Array.from(positions.keys()).filter((id) => films.has(id) && resumeAt(films.get(id)!, positions.get(id)) > 0);
  return [
    ...(search === '' ? [] : [{ id: FOUND, title: searchTitleOf(model), films: foundOf(model) }]),
    { id: MY_LIST, title: 'My list', films: filmsOf(list) },
    ...(started.length === 0 ? [] : [{ id: CONTINUE, title: 'Continue watching', films: started }]),
    ...home.rows,
  ];
}

/** Returns the buttons of the player, or of the selected film. */
export function buttonsOf(model: TvModel): readonly Button[] {
  if (model.playing !== null)
    return ['rewind', 'pause', 'forward', ...(aheadOf(model) === null ? [] : ['ahead' as const]), 'stop'];
  if (model.film === null) return [];
  // A button that has the focus stays, disabled. Otherwise, another device could put a different button under the viewer's thumb.
  const hasFocus = model.area === 'buttons' && (model.button === 'earlier' || model.button === 'later');
  const canMove = isInList(model, model.film) && model.list!.length > 1;
  return ['list', 'play', ...(canMove || hasFocus ? (['earlier', 'later'] as const) : []), ...STARS];
}
