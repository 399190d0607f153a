/** Generates a poster deterministically: the year selects the colours, the genre the motif, and the title everything else. */
import { MOTIFS, type Motif, type Shape } from './motifs.js';
import { type Palette, PALETTES, UNKNOWN } from './palettes.js';
import type { TvFilm } from './tv-film.js';

export interface Poster {
  readonly palette: Palette;
  readonly shapes: readonly Shape[];
  /** Position of the title. The drawing takes the remaining space. */
  readonly titleAt: 'top' | 'bottom';
  /** Size of the title, in 200ths of the poster's width. */
  readonly titleSize: number;
}

/** Number of adjacent palettes that the films of one decade share. */
const PALETTES_OF_DECADE = 8;

const ANY: readonly Motif[] = ['sun', 'halves', 'tiles', 'rings', 'waves'];
const OF_GENRE: Readonly<Record<string, readonly Motif[]>> = {
  Drama: ['sun', 'halves', 'doorway', 'steps', 'waves', 'moon'],
  Comedy: ['dots', 'tiles', 'halves', 'lovers', 'bars'],
  Action: ['rays', 'chevrons', 'rings', 'steps'],
  Adventure: ['peaks', 'sun', 'waves', 'rays'],
  'Thriller/Suspense': ['rings', 'doorway', 'steps', 'moon'],
  Horror: ['teeth', 'moon', 'doorway'],
  'Romantic Comedy': ['lovers', 'waves', 'dots', 'halves'],
  Musical: ['bars', 'tiles', 'waves'],
  Documentary: ['tiles', 'dots', 'chevrons'],
  'Black Comedy': ['halves', 'teeth', 'dots'],
  Western: ['sun', 'peaks', 'rays'],
  'Concert/Performance': ['bars', 'rings'],
};

export function posterOf({ title, year, genre, isGuess }: Pick<TvFilm, 'title' | 'year' | 'genre' | 'isGuess'>): Poster {
  if (isGuess) return { palette: UNKNOWN, shapes: [], titleAt: 'top', titleSize: titleSizeOf(title) };
  const draw = drawsFrom(`${title} ${year}`);
  const decade = Math.max(0, Math.min(8, Math.floor(((year || 1990) - 1930) / 10)));
  const palette = PALETTES[(decade + Math.floor(draw() * PALETTES_OF_DECADE)) % PALETTES.length]!;
  const motifs = OF_GENRE[genre || ''] || ANY;
  const motif = motifs[Math.floor(draw() * motifs.length)]!;
  const titleAt = draw() < 0.62 ? 'top' : 'bottom';
  return { palette, shapes: MOTIFS[motif](draw, palette), titleAt, titleSize: titleSizeOf(title) };
}

/** Returns a generator of numbers in [0, 1): xorshift, seeded with the FNV-1a hash of `text`. */
export function drawsFrom(text: string): () => number {
  let state = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) state = Math.imul(state ^ text.charCodeAt(at), 0x01000193);
  state = state >>> 0 || 1;
  const next = (): number => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    state >>>= 0;
    return state / 2 ** 32;
  };
  // Skip the first numbers, which are similar for similar texts.
  for (let skipped = 0; skipped < 4; skipped++) next();
  return next;
}

const SIZES = [60, 52, 44, 38, 33, 29, 25, 22, 19, 16];
/** In 200ths of the poster's width. */
const TEXT_WIDTH = 170;
const TEXT_HEIGHT = 90;
/** Average letter width, as a fraction of the font size. */
const LETTER_WIDTH = 0.46;

/** Returns the largest size at which the title fits without breaking a word. */
export function titleSizeOf(title: string): number {
  // A line may also break after a hyphen.
  const words = title.replace(/-/g, '- ').split(/\s+/);
  const fits = (size: number): boolean => {
    const lettersMax = TEXT_WIDTH / (size * LETTER_WIDTH);
    let [lines, used] = [1, 0];
    for (const { length } of words) {
      if (length > lettersMax) return false;
      if (used > 0 && used + 1 + length > lettersMax) [lines, used] = [lines + 1, length];
      else used += (used > 0 ? 1 : 0) + length;
    }
    return lines * size <= TEXT_HEIGHT;
  };
  return SIZES.find(fits) || SIZES[SIZES.length - 1]!;
}
