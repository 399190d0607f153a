/** Rows with long lists and with dependencies that do not answer. rows-clauses.ts has the contract. */
import { TriptychError } from '@app/contracts';
import { beforeEach, describe, expect, it } from 'vitest';
import type { RowsService } from './rows-service.js';
import { aFilm } from '../testing/catalog-writes.js';
import { FakeServices } from '../testing/fake-services.js';
import { BECAUSE_ROWS_MAX, FAVORITES_LOOKED_AT, storedRows } from './stored-rows.js';

let fakes: FakeServices;
let rows: RowsService;
beforeEach(() => {
  fakes = new FakeServices();
  fakes.catalog(aFilm('heat-1995', { title: 'Heat' }), aFilm('ran-1985', { title: 'Ran' })).favorite('ada', 'heat-1995');
  rows = storedRows({ ...fakes.services, clock: fakes.clock });
});

const rowsOf = (user = 'ada', limit = 50) => fakes.outcome(rows.rows({ user, limit }, fakes.context(300)));
const idsOf = ({ value }: ReturnType<typeof rowsOf>) => value!.rows.map(({ id }) => id);

describe('rows', () => {
  it('leave out rows that need favorites if these are unavailable, and report them as missing', () => {
    fakes.failing('favorites');
    expect(rowsOf()).toMatchObject({ value: { missing: ['because'] }, tookMs: 0 });
    expect(idsOf(rowsOf())).toEqual(['top-rated', ...idsOf(rowsOf('nobody')).slice(1)]);
    expect(idsOf(rowsOf()).filter((id) => id.startsWith('because'))).toEqual([]);
  });

  it('wait for favorites at most half of the time left', () => {
    fakes.hanging('favorites');
    expect(rowsOf()).toMatchObject({ value: { missing: ['because'] }, tookMs: 150 });
    fakes.healed().hanging('films');
    rows = storedRows({ ...fakes.services, clock: fakes.clock });
    expect(rowsOf()).toMatchObject({ tookMs: 150 });
  });

  it('leave out rows of unavailable films, and report them as missing', () => {
    fakes.failing('films');
    expect(rowsOf().value).toMatchObject({ missing: ['because.heat-1995', 'genre'] });
    expect(idsOf(rowsOf())[0]).toBe('top-rated');
  });

  it('fail after the deadline, even if no call is needed', () => {
    const action = { user: 'ada', row: 'genre.action', limit: 3 };
    fakes.outcome(rows.films(action, fakes.context()));
    expect(fakes.outcome(rows.films(action, fakes.context(-50))).error?.code).toBe('DEADLINE_EXCEEDED');
    expect(fakes.outcome(rows.rows({ user: 'ada', limit: 3 }, fakes.context(-50))).error?.code).toBe('DEADLINE_EXCEEDED');
  });

  it('do not hide bugs', () => {
    fakes.failing('favorites', { error: new TriptychError('ACCESS_DENIED', 'not yours') });
    expect(rowsOf().error?.code).toBe('ACCESS_DENIED');
  });

  it('use the films added last, wherever they are in the first part of a long list', () => {
    const long = Array.from({ length: FAVORITES_LOOKED_AT + 5 }, (_, at) => `film-${at}`);
    fakes.catalog(...long.map((id) => aFilm(id))).favorite('bob', ...long);
    fakes.clock.advance(1_000);
    fakes.outcome(
      fakes.services.favorites.add({ user: 'bob', film: 'heat-1995', position: { after: 'film-50' } }, fakes.context()),
    );
    const because = idsOf(rowsOf('bob')).filter((id) => id.startsWith('because'));
    expect(because).toHaveLength(BECAUSE_ROWS_MAX);
    expect(because[0]).toBe('because.heat-1995');
    expect(fakes.calls('favorites.page').requests.at(-1)).toMatchObject({ limit: FAVORITES_LOOKED_AT });
  });

  it('use the films added last, however long the list is', () => {
    const long = Array.from({ length: 1_000 }, (_, at) => `film-${at}`);
    fakes.catalog(...long.map((id) => aFilm(id))).favorite('bob', ...long);
    fakes.clock.advance(1_000);
    fakes.favorite('bob', 'ran-1985');
    fakes.clock.advance(1_000);
    fakes.outcome(fakes.services.favorites.add({ user: 'bob', film: 'heat-1995', position: 'first' }, fakes.context()));
    expect(idsOf(rowsOf('bob')).slice(1, 3)).toEqual(['because.heat-1995', 'because.ran-1985']);
  });

  it('are the same for equal favorites', () => {
    fakes.favorite('ada', 'ran-1985', 'in-no-catalog');
    const first = rowsOf();
    fakes.clock.advance(60_000);
    expect(rowsOf()).toEqual(first);
  });

  it('take one call to favorites, and none to the catalog once it has been read', () => {
    rowsOf();
    const catalogCalls = fakes.calls('films').made;
    rowsOf('nobody');
    expect([fakes.calls('favorites').made, fakes.calls('films').made]).toEqual([2, catalogCalls]);
  });

  it('take their films from a catalog that is checked for changes every two seconds', () => {
    const filmsOf = (row: string) => fakes.outcome(rows.films({ user: 'ada', row, limit: 5 }, fakes.context()));
    for (let page = 0; page < 10; page++)
      for (const row of ['top-rated', 'genre.drama', 'because.heat-1995', 'because.ran-1985']) filmsOf(row);
    expect([fakes.calls('films.page').made, fakes.calls('films.topRated').made]).toEqual([2, 1]);
    expect(filmsOf('because.heat-1995').value?.films).toEqual(['ran-1985']);
    fakes.catalog(aFilm('emma-1996'));
    expect(filmsOf('genre.drama').value?.films).toEqual(['heat-1995', 'ran-1985']);
    fakes.clock.advance(2_000);
    expect(filmsOf('genre.drama').value?.films).toEqual(['heat-1995', 'ran-1985', 'emma-1996']);
  });

  it('include genres longer than a page', () => {
    const byMann = { director: 'Michael Mann' };
    fakes.catalog(
      aFilm('ali-2001', byMann),
      ...Array.from({ length: 600 }, (_, at) => aFilm(`film-${at}`)),
      aFilm('thief-1981', byMann),
    );
    expect(fakes.outcome(rows.films({ user: 'ada', row: 'because.ali-2001', limit: 2 }, fakes.context())).value?.films).toEqual([
      'thief-1981',
      'heat-1995',
    ]);
  });

  it('do not cache a failed or empty catalog', () => {
    fakes = new FakeServices().failing('films');
    rows = storedRows({ ...fakes.services, clock: fakes.clock });
    const topRated = () => fakes.outcome(rows.films({ user: 'ada', row: 'top-rated', limit: 5 }, fakes.context()));
    expect(topRated().error?.code).toBe('STORE_QUORUM_UNAVAILABLE');
    fakes.healed();
    expect(topRated().value?.films).toEqual([]);
    fakes.catalog(aFilm('annie-hall-1977'));
    expect(topRated().value?.films).toEqual(['annie-hall-1977']);
  });
});
