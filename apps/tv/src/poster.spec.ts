import { readFileSync } from 'node:fs';
import { parseFilms } from '@app/films';
import { describe, expect, it } from 'vitest';
import { PALETTES } from './palettes.js';
import { posterOf, titleSizeOf } from './poster.js';

/** Contrast of two colours, as WCAG 2 defines it. */
function contrast(...colours: [string, string]): number {
  const [light, dark] = colours
    .map((colour) => {
      const [r, g, b] = [1, 3, 5]
        .map((at) => parseInt(colour.slice(at, at + 2), 16) / 255)
        .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
      return 0.2126 * r! + 0.7152 * g! + 0.0722 * b!;
    })
    .sort((a, b) => b - a);
  return (light! + 0.05) / (dark! + 0.05);
}

describe('posters', () => {
  it('have titles that can be read on their ground', () => {
    for (const { ground, ink } of PALETTES) expect([ground, contrast(ground, ink) >= 4.5]).toEqual([ground, true]);
  });

  it('look the same each time, and tell the films of the catalog apart', () => {
    const films = parseFilms(readFileSync('data/movies.json', 'utf8')).filter((_, index) => index % 10 === 0);
    const drawn = films.map((film) => JSON.stringify(posterOf(film)));
    expect(drawn).toEqual(films.map((film) => JSON.stringify(posterOf(film))));
    expect(new Set(drawn).size).toBeGreaterThan(0.95 * films.length);
  });

  it('have the largest title that fits', () => {
    const titles = ['Heat', 'The Shawshank Redemption', 'Dr. Strangelove or How I Learned to Stop Worrying and Love the Bomb'];
    const sizes = titles.map(titleSizeOf);
    expect(sizes).toEqual([...sizes].sort((a, b) => b - a));
    expect(new Set(sizes).size).toBe(3);
  });
});
