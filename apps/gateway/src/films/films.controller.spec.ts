import { ALL_FILMS, genreRow } from '@app/films';
import { lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CatalogReader } from '@app/films/services';
import { askOverTime, testGateway, type TestGateway } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';

const film = (id: string, genre: string) => ({ id, title: id.toUpperCase(), year: 1979, genre, director: null });
const FILMS = [
  film('alien-1979', 'Horror'),
  film('emma-1996', 'Romantic Comedy'),
  film('heat-1995', 'Action'),
  film('ran-1985', 'Action'),
];

let gateway: TestGateway;
beforeEach(async () => {
  gateway = await testGateway();
  const context = {
    deadlineMs: 1000,
    traceId: 't',
    priority: 'background',
    principal: { kind: 'service', name: 'loader' },
  } as const;
  for (const record of FILMS) {
    const operation = { kind: 'add', value: Buffer.from(JSON.stringify(record)) } as const;
    for (const row of [ALL_FILMS, genreRow(record.genre)]) {
      await lastValueFrom(gateway.store.write({ ...row, item: record.id, operation, level: 'QUORUM' }, context));
    }
  }
});
afterEach(() => gateway.close());

describe('the catalog', () => {
  it('returns a film by id, 404 if there is none, 400 for an invalid id', async () => {
    const found = await gateway.ask('GET', '/v1/films/alien-1979');
    expect([found.status, found.body]).toEqual([200, FILMS[0]]);
    expect(found.headers['consistency-achieved']).toBe(
      'quorum; replicas=1/1; zones=zone-a; versions=1; repaired=no; hedged=no; fallback=no; token-ahead=no; sloppy=no',
    );
    const missing = await gateway.ask('GET', '/v1/films/no-such-film');
    expect([missing.status, missing.body.code]).toEqual([404, 'ITEM_NOT_FOUND']);
    expect((await gateway.ask('GET', '/v1/films/no%20such')).status).toBe(400);
  });

  it('returns all films page by page', async () => {
    const first = await gateway.ask('GET', '/v1/films?limit=3');
    expect(first.body.items).toEqual(FILMS.slice(0, 3));
    const second = await gateway.ask('GET', `/v1/films?limit=3&cursor=${first.body.nextCursor}`);
    expect(second.body).toEqual({ items: FILMS.slice(3), nextCursor: null, total: 4 });
  });

  it('returns a genre page by page, by its name or its slug', async () => {
    for (const genre of ['Action', 'action', 'ACTION']) {
      expect((await gateway.ask('GET', `/v1/films?genre=${genre}`)).body.items).toEqual(FILMS.slice(2));
    }
    for (const genre of ['Romantic%20Comedy', 'romantic-comedy', 'Romantic+comedy']) {
      expect((await gateway.ask('GET', `/v1/films?genre=${genre}`)).body.items).toEqual([FILMS[1]]);
    }
    expect((await gateway.ask('GET', '/v1/films?genre=Opera')).body).toEqual({ items: [], nextCursor: null, total: 0 });
    expect((await gateway.ask('GET', '/v1/films?genre=%2F%2F')).status).toBe(400);
  });

  it('refuses the cursor of another genre', async () => {
    const { nextCursor } = (await gateway.ask('GET', '/v1/films?genre=Action&limit=1')).body;
    const { status, body } = await gateway.ask('GET', `/v1/films?genre=Horror&cursor=${nextCursor}`);
    expect([status, body.code]).toEqual([400, 'CURSOR_INVALID']);
  });

  describe('once the gateway has read it', () => {
    beforeEach(() => {
      gateway.app.get(CatalogReader).following$.subscribe();
      gateway.clock.advance(100);
    });
    const ask = (url: string) => askOverTime(gateway, url);
    const ids = ({ body }: { body: any }) => body.items.map(({ id }: { id: string }) => id);

    it('returns films by their ids, in the order asked, without unknown ones', async () => {
      const { status, body, headers } = await ask('/v1/films?ids=ran-1985,no-such-film,%20alien-1979,&limit=1');
      expect([status, body]).toEqual([200, { items: [FILMS[3], FILMS[0]], nextCursor: null, total: 2 }]);
      expect(headers['session-token']).toBeDefined();
      for (const [query, detail] of [
        [`ids=${Array.from({ length: 501 }, (_, at) => `f${at}`).join()}`, 'ids: must be at most 500 ids'],
        ['ids=a%20b', 'ids.0: must be 1 to 128 characters'],
        ['ids=a&genre=Action', 'ids cannot be combined with genre, search or cursor'],
        ['search=a&cursor=b', 'search cannot be combined with cursor, because a search returns a single page'],
      ])
        expect([query, (await ask(`/v1/films?${query}`)).body]).toMatchObject([
          query,
          { status: 400, detail: expect.stringContaining(detail!) },
        ]);
    });

    it('returns films by title, also of one genre', async () => {
      expect(ids(await ask('/v1/films?search=alein'))).toEqual(['alien-1979']);
      expect(ids(await ask('/v1/films?search=heat&genre=actions'))).toEqual(['heat-1995']);
      expect(ids(await ask('/v1/films?search=heat&genre=horror'))).toEqual([]);
    });

    it('returns its genres, and refuses others with the names of these', async () => {
      expect((await ask('/v1/genres')).body).toEqual({
        items: [
          { id: 'action', name: 'Action', count: 2 },
          { id: 'horror', name: 'Horror', count: 1 },
          { id: 'romantic-comedy', name: 'Romantic Comedy', count: 1 },
        ],
        version: expect.any(String),
      });
      expect(ids(await ask('/v1/films?genre=romcom'))).toEqual(['emma-1996']);
      for (const list of ['/v1/films', '/v1/users/ada/favorites']) {
        const { status, body } = await ask(`${list}?genre=Sci-Fi`);
        expect([status, body.code, body.detail]).toEqual([
          400,
          'REQUEST_INVALID',
          'genre: unknown; known: Action, Horror, Romantic Comedy',
        ]);
      }
    });
  });

  it('answers searches when it has been read, or says that it takes too long', async () => {
    const waiting = gateway.ask('GET', '/v1/films?search=heat');
    await until(() => {
      gateway.clock.advance(100);
      return gateway.clock.monotonicMs() > 2_500;
    });
    expect((await waiting).body.code).toBe('DEADLINE_EXCEEDED');
  });

  it('returns how many lists contain a film, marked as eventual; 0 if none', async () => {
    for (const user of ['ada', 'bob'])
      expect((await gateway.ask('PUT', `/v1/users/${user}/favorites/heat-1995`)).status).toBe(200);
    const found = await gateway.ask('GET', '/v1/films/heat-1995/favorites-count');
    expect([found.status, found.body]).toEqual([
      200,
      { filmId: 'heat-1995', count: 2, eventual: true, coverage: 1, missing: [] },
    ]);
    expect(found.headers['served-by']).toBe('zone=zone-a; gateway=gateway-a');
    expect((await gateway.ask('GET', '/v1/films/alien-1979/favorites-count')).body.count).toBe(0);
    expect((await gateway.ask('GET', '/v1/films/no%20such/favorites-count')).status).toBe(400);
  });
});
