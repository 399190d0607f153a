import { type Film, readFilms } from '@app/films';
import { storedFilms } from '@app/services';
import { catalogWrites, loadFilms, memoryServices, type MemoryServices } from '@app/services/testing';
import { TestCluster } from '@app/store/testing';
import { causalSessionMemory } from '@app/store-client';
import { clientOf } from '@app/store-client/testing';
import { SimClock } from '@app/time';
import type { Subscription } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FILM_TABLES, TriptychError } from '@app/contracts';
import { CatalogReader } from './catalog-reader.js';

const FILMS = readFilms().slice(0, 250);

let clock: SimClock;
let services: MemoryServices;
let reader: CatalogReader;
let following: Subscription;
let pages: number;
beforeEach(() => {
  clock = new SimClock();
  services = memoryServices(clock, FILMS);
  pages = 0;
  const page: MemoryServices['films']['page'] = (request, context) => {
    pages++;
    return services.films.page(request, context);
  };
  reader = new CatalogReader({ page }, clock);
  following = reader.following$.subscribe();
});
afterEach(() => following.unsubscribe());

function isRead(): boolean {
  let read = false;
  reader.whenRead(clock.monotonicMs() + 1).subscribe({ next: () => (read = true), error: () => {} });
  clock.advance(1);
  return read;
}

describe('the reader of the catalog', () => {
  it('reads it in pages, between which others have their turn', () => {
    expect([isRead(), reader.index.size]).toEqual([false, 100]);
    clock.advance(20);
    expect([isRead(), reader.index.size, pages]).toEqual([true, 250, 4]);
  });

  it('refuses a genre as unknown only once it has read all', () => {
    expect([isRead(), reader.index.genres().some(({ id }) => id === 'documentary')]).toEqual([false, false]);
    expect(['Documentary', 'Opera'].map((genre) => reader.genreIdOf(genre))).toEqual(['documentary', 'opera']);
    clock.advance(20);
    expect(isRead()).toBe(true);
    expect(() => reader.genreIdOf('Opera')).toThrow('genre: unknown; known: ');
  });

  it('notices changes within half a minute, and asks little while there are none', () => {
    clock.advance(600_000);
    const before = pages;
    clock.advance(600_000);
    expect(pages - before).toBe(20);
    loadFilms(services.store, [{ ...FILMS[0]!, id: 'new', title: 'Something New' } satisfies Film]);
    clock.advance(30_100);
    expect(reader.index.search('something new', 5)[0]).toBe('new');
  });

  it('asks as little of a replicated store whose other rows keep changing', () => {
    const cluster = new TestCluster({ seed: 3, nodesPerZone: 1, settings: { tables: FILM_TABLES } });
    const { store } = clientOf(cluster);
    const load = (films: readonly Film[]) =>
      catalogWrites(films).forEach((write) => cluster.run(store.write(write, cluster.context(2_000))));
    load(FILMS.slice(0, 5));
    const limits: number[] = [];
    const page: MemoryServices['films']['page'] = (request, context) => {
      limits.push(request.limit);
      return storedFilms(store).page(request, context);
    };
    const overCluster = new CatalogReader({ page }, cluster.clock, causalSessionMemory);
    following.add(overCluster.following$.subscribe());
    for (let second = 0; second < 40; second++) {
      cluster.add('ann', `film-${second}`);
      cluster.advance(1_000);
    }
    expect(limits).toEqual([1, 100, 1, 1, 1, 1, 1]);
    load([FILMS[5]!]);
    cluster.advance(30_100);
    expect(overCluster.index.size).toBe(6);
  });

  it('tries again when the catalog fails, and keeps what it knows', () => {
    clock.advance(100);
    for (let time = 0; time < 3; time++) {
      services.store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
      clock.advance(2_000);
    }
    expect([isRead(), reader.index.size]).toEqual([true, 250]);
  });

  it('stops when it is unsubscribed', () => {
    following.unsubscribe();
    clock.advance(60_000);
    expect(pages).toBe(2);
  });
});
