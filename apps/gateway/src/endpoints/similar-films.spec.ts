import { aFilm, FakeServices } from '@app/films/testing';
import { beforeEach, describe, expect, it } from 'vitest';
import type { ServiceLayer } from '../services/service-layer.js';
import { requestServices, serviceLayerOver } from '../testing/request-services.js';
import { similarFilms } from './similar-films.js';

let fakes: FakeServices;
let layer: ServiceLayer;
beforeEach(() => {
  fakes = new FakeServices();
  layer = serviceLayerOver(fakes);
  fakes.catalog(
    aFilm('heat', { genre: 'Action', director: 'Michael Mann', year: 1995 }),
    aFilm('speed', { genre: 'Action', director: 'Jan de Bont', year: 1994 }),
    aFilm('collateral', { genre: 'Action', director: 'Michael Mann', year: 2004 }),
    aFilm('taken', { genre: 'Action', year: 2008 }),
    aFilm('emma', { genre: 'Romantic Comedy', year: 1996 }),
    aFilm('home-video', { genre: null }),
    aFilm('stalker', { genre: 'Драма' }),
  );
});

function ask(filmId: string, limit = 10) {
  const { value, error, tookMs } = fakes.outcome(
    similarFilms.respond(requestServices(fakes, layer), { path: { filmId }, query: { limit } }),
  );
  const answer = value && similarFilms.output!.parse(value);
  return { films: answer?.items.map(({ id }) => id), degraded: answer?.degraded, error: error?.code, tookMs };
}

describe('similar films', () => {
  it('are of the same genre, the same director first, then by year, without the film itself', () => {
    expect(ask('heat')).toMatchObject({ films: ['collateral', 'speed', 'taken'], degraded: false });
    expect(ask('heat', 1).films).toEqual(['collateral']);
    expect(ask('taken').films).toEqual(['collateral', 'heat', 'speed']);
  });

  it('are found in genres longer than a page', () => {
    fakes.catalog(
      ...Array.from({ length: 600 }, (_, at) => aFilm(`action-${at}`, { genre: 'Action', year: 1950 })),
      aFilm('ali', { genre: 'Action', director: 'Michael Mann', year: 2001 }),
    );
    expect(ask('heat', 2).films).toEqual(['ali', 'collateral']);
  });

  describe.each([70, 700])('in a genre of %i films that the gateway has in memory', (count) => {
    beforeEach(() => {
      const custom = { plot: 'x'.repeat(7_000) };
      fakes.catalog(...Array.from({ length: count }, (_, at) => aFilm(`action-${at}`, { genre: 'Action', year: 1950, custom })));
      const following = layer.catalog.following$.subscribe();
      fakes.clock.advance(1_000);
      ask('heat', 1);
      return () => following.unsubscribe();
    });

    it('are found without reading the other films again', () => {
      let readCount = 0;
      for (const film of layer.catalog.fresh!.films('action').filter(({ year }) => year === 1950))
        Object.defineProperty(film, 'title', { get: () => String(++readCount) });
      expect([ask('heat', 1).films, readCount]).toEqual([['collateral'], 0]);
    });

    it('are still found for an hour after the catalog went down, marked as degraded', () => {
      fakes.failing('films');
      fakes.clock.advance(61_000);
      expect(ask('heat', 1)).toMatchObject({ films: ['collateral'], degraded: true });
      fakes.clock.advance(3_600_000);
      expect(ask('heat', 1).films).toBeUndefined();
    });
  });

  it('are none for a film without genre or with one that has no id, and 404 for an unknown film', () => {
    for (const film of ['home-video', 'stalker']) expect(ask(film)).toMatchObject({ films: [], degraded: false });
    expect(ask('no-such-film').error).toBe('ITEM_NOT_FOUND');
  });

  it('come from an earlier answer, marked as degraded, while the catalog is down; without one the request fails', () => {
    fakes.failing('films');
    expect(ask('heat').error).toBe('STORE_QUORUM_UNAVAILABLE');
    fakes.healed();
    ask('heat');
    fakes.hanging('films');
    const { films, degraded, tookMs } = ask('heat');
    expect([films, degraded]).toEqual([['collateral', 'speed', 'taken'], true]);
    expect(tookMs).toBeLessThanOrEqual(280);
  });
});
