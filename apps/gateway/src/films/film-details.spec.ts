import { lastValueFrom } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { ALL_FILMS } from '@app/films';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { EventListener } from '../testing/event-listener.js';
import { askOverTime, testGateway, type TestGateway } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';

const film = (id: string) => ({ id, title: id.toUpperCase(), year: 1979, genre: null, director: null });

let gateway: TestGateway;
/** The films requested in each call to the catalog. */
let lookups: (readonly string[])[];
let isCatalogDown: boolean;
beforeEach(async () => {
  const plain = await testGateway();
  await plain.close();
  const { films } = plain.services;
  lookups = [];
  isCatalogDown = false;
  gateway = await testGateway({
    store: plain.store,
    services: {
      ...plain.services,
      films: {
        ...films,
        lookup: (request, context) => {
          lookups.push(request.films);
          if (isCatalogDown) throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
          return films.lookup(request, context);
        },
      },
    },
  });
  const context = {
    deadlineMs: 1000,
    traceId: 't',
    priority: 'background',
    principal: { kind: 'service', name: 'loader' },
  } as const;
  for (const id of ['alien', 'heat', 'ran']) {
    const operation = { kind: 'add', value: Buffer.from(JSON.stringify(film(id))) } as const;
    await lastValueFrom(gateway.store.write({ ...ALL_FILMS, item: id, operation, level: 'QUORUM' }, context));
  }
});
afterEach(() => gateway.close());

const ask = (url: string) => askOverTime(gateway, url);

describe.each([
  ['favorites', undefined],
  ['bookmarks', { secondsWatched: 90 }],
  ['ratings', { stars: 5 }],
])('GET %s with include=film', (list, body) => {
  const url = `/v1/users/ada/${list}`;
  beforeEach(async () => {
    for (const id of ['heat', 'in-no-catalog', 'alien'])
      expect((await gateway.ask('PUT', `${url}/${id}`, { body })).status).toBe(200);
  });

  it('adds the films, looked up in one call per page, and null for one that the catalog does not have', async () => {
    const plain = await ask(url);
    const { status, body: page, headers } = await ask(`${url}?include=film`);
    const films = [film('heat'), null, film('alien')];
    expect([status, page]).toEqual([
      200,
      {
        ...plain.body,
        items: plain.body.items.map((item: object, at: number) => ({ ...item, film: films[at] })),
        degraded: false,
      },
    ]);
    expect(lookups).toEqual([['heat', 'in-no-catalog', 'alien']]);
    expect(headers['session-token']).toBeDefined();
  });

  it('has the same page by page', async () => {
    const first = await ask(`${url}?include=film&limit=1`);
    const second = await ask(`${url}?include=film&limit=2&cursor=${first.body.nextCursor}`);
    expect([first, second].map(({ body: { items } }) => items.map((item: any) => item.film?.title))).toEqual([
      ['HEAT'],
      [undefined, 'ALIEN'],
    ]);
  });

  it('answers without the films, and says so, while the catalog fails', async () => {
    isCatalogDown = true;
    const { status, body: page } = await ask(`${url}?include=film`);
    expect([status, page.degraded, page.items.map((item: any) => [item.filmId, item.film])]).toEqual([
      200,
      true,
      [
        ['heat', null],
        ['in-no-catalog', null],
        ['alien', null],
      ],
    ]);
  });

  it('costs nothing and has no other fields without it', async () => {
    const { body: page } = await ask(url);
    expect([Object.keys(page), Object.keys(page.items[0]).includes('film'), lookups]).toEqual([
      ['items', 'nextCursor', 'total'],
      false,
      [],
    ]);
  });

  it('refuses anything else to include', async () => {
    const { status, body: problem } = await ask(`${url}?include=title`);
    expect([status, problem.code, problem.detail]).toEqual([400, 'REQUEST_INVALID', 'include: must be "film"']);
  });
});

describe('the events of a list with include=film', () => {
  let device: EventListener;
  afterEach(async () => {
    device.disconnect();
    await until(() => gateway.store.watchers === 0);
  });
  const change = (method: string, id: string, body?: unknown) => gateway.ask(method, `/v1/users/ada/favorites/${id}`, { body });
  /** Waits for events while advancing virtual time, because lookups wait for a batching window. */
  const events = (count: number) =>
    until(() => {
      gateway.clock.advance(1);
      return device.events.length === count;
    });
  async function listen(): Promise<void> {
    device = new EventListener(`${await gateway.listen()}/v1/users/ada/favorites/events?include=film`);
    await events(1);
  }
  const titles = () =>
    device.events.map(({ event, data }) => [event, ...(data.items ?? [data]).map((item: any) => item.film && item.film.title)]);

  it('have the films, of a long list too', async () => {
    for (let at = 0; at < 501; at++) await change('PUT', `film-${at}`);
    await change('PUT', 'heat');
    await listen();
    expect(lookups.map(({ length }) => length)).toEqual([200, 200, 102]);
    await change('PUT', 'alien');
    await change('PATCH', 'alien', { position: 'first' });
    await change('DELETE', 'heat');
    await events(4);
    expect(device.events[0]!.data.items.at(-1)).toMatchObject({ filmId: 'heat', film: film('heat') });
    expect(titles().slice(1)).toEqual([
      ['added', 'ALIEN'],
      ['moved', 'ALIEN'],
      ['removed', undefined],
    ]);
    expect(device.events[1]!.data).toMatchObject({ film: film('alien'), degraded: false });
  });

  it('come without them while the catalog fails; the stream then ends soon, and the next one has the films', async () => {
    await change('PUT', 'heat');
    isCatalogDown = true;
    await listen();
    expect([titles(), device.events[0]!.data.degraded]).toEqual([[['list', null]], true]);
    isCatalogDown = false;
    await change('PUT', 'alien');
    await events(2);
    expect(titles()[1]).toEqual(['added', 'ALIEN']);
    gateway.clock.advance(10_000);
    await until(() => device.ending !== null);
    // The client has only the placeholder id, so it will receive the whole list when it reconnects.
    expect([device.ending, device.lastId]).toEqual(['end', '0']);
  });
});
