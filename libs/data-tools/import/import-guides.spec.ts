/** Imports the example files of the guides. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FilmBench } from './testing/film-bench.js';
import { importedFile } from './testing/imported.js';

const csvIn = (page: string): string =>
  /```csv\n([^]*?)```/.exec(readFileSync(new URL(`../../../${page}`, import.meta.url), 'utf8'))![1]!;

it('the file of docs/operate/import.md needs no options', async () => {
  const { lists } = await importedFile(csvIn('docs/operate/import.md'));
  expect(lists).toEqual({ ann: ['alien-1979 2024-01-05T13:04:00Z Living room TV', 'heat-1995 2024-01-06T20:15:00Z Phone'] });
});

it('the file of docs/operate/catalog.md has one custom field', async () => {
  const bench = new FilmBench();
  await bench.importCatalog(csvIn('docs/operate/catalog.md'), '--custom shelf');
  expect(await bench.films()).toMatchObject([
    {
      id: 'heat-1995',
      genres: ['Action', 'Crime'],
      runtimeMinutes: 170,
      externalIds: { imdb: 'tt0113277' },
      custom: { shelf: 'B12' },
    },
  ]);
});
