/**
 * Generates a large catalog that resembles the sample films. Titles have the same lengths and common words. Three in ten of their
 * other words are invented, because a larger catalog also has a larger vocabulary.
 */
import type { Film } from '@app/films';
import { SeededRandom } from '@app/time';

const INVENTED_SHARE = 0.3;
const FILMS_PER_DIRECTOR = 4;

export function generatedFilms(samples: readonly Film[], count: number): Film[] {
  const random = new SeededRandom(count);
  const anyOf = <T>(all: readonly T[]): T => all[random.below(all.length)]!;
  const isLong = (word: string): boolean => word.length > 3;
  const words = samples.flatMap(({ title }) => title.match(/[A-Za-z]+/g) ?? []).filter(isLong);
  const invented = (): string =>
    anyOf(words).slice(0, 2 + random.below(3)) +
    anyOf(words)
      .slice(-2 - random.below(3))
      .toLowerCase();
  const replaced = (word: string): string =>
    !isLong(word) ? word : random.fraction() < INVENTED_SHARE ? invented() : anyOf(words);
  const directors = Array.from({ length: Math.ceil(count / FILMS_PER_DIRECTOR) }, () => `${invented()} ${invented()}`);
  return Array.from({ length: count }, (_, at) => ({
    ...anyOf(samples),
    id: `tt${String(at).padStart(7, '0')}`,
    title: anyOf(samples).title.replaceAll(/[A-Za-z]+/g, replaced),
    year: 1920 + random.below(106),
    director: anyOf(directors),
  }));
}
