import { expect, it } from 'vitest';
import { context, SimulatedMigration } from '../../engines/migration/testing/simulated-migration.js';
import { type CatalogEdit, editCatalog, readCatalog } from './catalog-editor.js';
import { ALL_FILMS } from './catalog-rows.js';
import { readFilms } from './film-catalog.js';
import { StoredCatalog } from './stored-catalog.js';

it('a catalog that is edited in every phase of a migration arrives whole and in order', () => {
  const films = readFilms().slice(0, 12);
  const migration = new SimulatedMigration(1);
  const { clock, gateways, sides } = migration;
  const [editor, reader] = gateways.map(({ migrating }) => migrating.store);
  const followed = new StoredCatalog(reader!, { clock });
  const edit = (wanted: CatalogEdit) => {
    migration.run(editCatalog(editor!, wanted, context));
    clock.advance(1_000);
    return migration.run(followed.refresh())!.films();
  };
  const items = films.slice(0, 4).map((film) => ({ item: film.id, value: Buffer.from(JSON.stringify(film)) }));
  migration.run(editor!.addAll({ ...ALL_FILMS, items }, context()));
  expect(edit({ put: films.slice(4, 8) })).toEqual(films.slice(0, 8));

  migration.run(migration.steps().apply({ writesBoth: true }));
  migration.copy('old');
  const changed = { ...films[1]!, genre: 'Opera' };
  expect(edit({ put: [changed, ...films.slice(8, 10)], remove: [films[0]!.id] })).toEqual([changed, ...films.slice(2, 10)]);

  migration.serve('new');
  const expected = [changed, ...films.slice(2).filter((film) => film !== films[5])];
  expect(edit({ put: films.slice(10), remove: [films[5]!.id] })).toEqual(expected);
  expect(migration.run(readCatalog(sides.new.store, context))).toEqual(expected);
});
