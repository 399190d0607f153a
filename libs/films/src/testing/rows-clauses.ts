/** The part of the services contract specific to rows. */
import { ID_PATTERN } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import type { RunClause, ServicesDriver } from './services-driver.js';

const USER = 'ada';

export function rowsClauses(run: RunClause): void {
  describe('rows', () => {
    const rowsOf = (driver: ServicesDriver, limit: number) =>
      driver.answer(driver.services.rows.rows({ user: USER, limit }, driver.context()));
    const filmsOf = (driver: ServicesDriver, row: string, limit = 10) =>
      driver.answer(driver.services.rows.films({ user: USER, row, limit }, driver.context())).films;

    it(
      'are top rated, then "because you added", then the genres, up to the limit',
      run((driver) => {
        const genres = [
          { id: 'genre.action', title: 'Action' },
          { id: 'genre.romantic-comedy', title: 'Romantic Comedy' },
        ];
        const topRated = { id: 'top-rated', title: 'Top rated' };
        expect(rowsOf(driver, 50)).toEqual({ rows: [topRated, ...genres], missing: [] });
        for (const film of ['heat-1995', 'jaws-1975', 'in-no-catalog', 'emma-1996']) {
          driver.addFavorites(USER, film);
          driver.clock.advance(1_000);
        }
        driver.addFavorites(USER, 'ran-1985');
        // The last three favorites are a film that is missing from the catalog, a romantic comedy and an action film. A film
        // without a genre has no similar films.
        const because = [
          { id: 'because.ran-1985', title: 'Because you added Ran' },
          { id: 'because.emma-1996', title: 'Because you added Emma' },
        ];
        expect(rowsOf(driver, 50)).toEqual({ rows: [topRated, ...because, ...genres], missing: [] });
        expect(rowsOf(driver, 4).rows).toEqual([topRated, ...because, genres[0]]);
        for (const { id } of rowsOf(driver, 50).rows) expect(id).toMatch(ID_PATTERN);
      }),
    );

    it(
      'have films, up to the limit',
      run((driver) => {
        expect(filmsOf(driver, 'top-rated')).toEqual(['jaws-1975', 'ran-1985', 'heat-1995', 'collateral-2004']);
        expect(filmsOf(driver, 'top-rated', 1)).toEqual(['jaws-1975']);
        expect(filmsOf(driver, 'genre.action', 2)).toEqual(['heat-1995', 'ran-1985']);
      }),
    );

    it(
      '"because you added" have films of the same genre, the same director first, without the film itself',
      run((driver) => {
        expect(filmsOf(driver, 'because.heat-1995')).toEqual(['collateral-2004', 'ran-1985']);
        expect(filmsOf(driver, 'because.heat-1995', 1)).toEqual(['collateral-2004']);
        expect(filmsOf(driver, 'because.emma-1996')).toEqual([]);
        expect(filmsOf(driver, 'because.jaws-1975')).toEqual([]);
      }),
    );

    it(
      'that do not exist are not found',
      run((driver) => {
        for (const row of [
          'because.in-no-catalog',
          'because.',
          'because',
          'genre.',
          'genre',
          'genre.western',
          'new',
          'top-rated.x',
        ]) {
          expect([
            row,
            driver.settle(driver.services.rows.films({ user: USER, row, limit: 5 }, driver.context())).signals,
          ]).toEqual([row, ['ITEM_NOT_FOUND']]);
        }
      }),
    );
  });
}
