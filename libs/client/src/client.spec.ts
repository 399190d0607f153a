import { ERRORS, ID_PATTERN as API_ID_PATTERN } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { ID_PATTERN } from './check.js';
import { verdictOn } from './core/index.js';
import { type Activity, ClientError, createClient, type FetchLike } from './index.js';
import { answer, problem, refused, ScriptedGateways } from './testing/scripted-gateways.js';

describe('the client agrees with the API about', () => {
  it('ids', () => {
    const characters = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code));
    const starts = ['', '.', '..', 'a', '.'.repeat(127), 'a'.repeat(127), 'a'.repeat(128)];
    const ids = starts.flatMap((start) => ['', ...characters].map((last) => start + last));
    expect(ids.filter((id) => ID_PATTERN.test(id) !== API_ID_PATTERN.test(id))).toEqual([]);
  });

  it('the errors that need more than a retry or a correction', () => {
    const codesWith = (advice: string) =>
      Object.keys(ERRORS).filter((code) => new ClientError(code as never, '').advice === advice);
    expect(['sign-in', 'reload', 'retry'].map((advice) => codesWith(advice).sort().join(' '))).toEqual([
      'ACCESS_DENIED AUTHENTICATION_REQUIRED',
      'CURSOR_INVALID ITEM_NOT_FOUND NEIGHBOUR_NOT_FOUND PRECONDITION_FAILED RETRY_TOKEN_INVALID WIRE_ANSWER_TOO_LARGE',
      'TOO_MANY_REQUESTS',
    ]);
  });

  it('the errors after which a write may have taken effect', () => {
    for (const [code, { applied }] of Object.entries(ERRORS)) {
      const { mayHaveApplied } = verdictOn({
        kind: 'answer',
        status: 503,
        headers: {},
        body: JSON.stringify({ type: `urn:triptych:error:${code}`, code }),
      });
      expect([code, mayHaveApplied]).toEqual([code, applied === 'unknown']);
    }
  });
});

describe('each call', () => {
  it('has its route', async () => {
    const gateways = new ScriptedGateways(() => answer(200));
    const { favorites, bookmarks, ratings, films, ...client } = gateways.client;
    const calls: [() => Promise<unknown>, string, object?][] = [
      [() => favorites.add('f', { position: { before: 'g' } }), 'PUT /v1/users/ann/favorites/f', { position: { before: 'g' } }],
      [() => favorites.remove('f'), 'DELETE /v1/users/ann/favorites/f'],
      [() => favorites.move('f', 'first'), 'PATCH /v1/users/ann/favorites/f', { position: 'first' }],
      [
        () => favorites.list({ limit: 5, cursor: 'c/+', genre: 'Film Noir', device: 'TV' }),
        'GET /v1/users/ann/favorites?limit=5&cursor=c%2F%2B&genre=Film%20Noir&device=TV',
      ],
      [() => favorites.list({ sort: 'title', order: 'desc' }), 'GET /v1/users/ann/favorites?sort=title&order=desc'],
      [() => favorites.has('f'), 'GET /v1/users/ann/favorites?ids=f'],
      [() => favorites.get('events', { include: 'film' }), 'GET /v1/users/ann/favorites?ids=events&include=film'],
      [() => favorites.getMany(['f', 'g']), 'GET /v1/users/ann/favorites?ids=f%2Cg'],
      [() => favorites.batch({ add: ['f'] }), 'POST /v1/users/ann/favorites', { add: ['f'], remove: [] }],
      [() => favorites.clear(), 'POST /v1/users/ann/favorites', { clear: true }],
      [() => client.exportUser(), 'GET /v1/users/ann/export'],
      [() => client.eraseUser(), 'POST /v1/users/ann/erase'],
      [() => ratings.getMany(['f', 'g']), 'GET /v1/users/ann/ratings?ids=f%2Cg'],
      [() => ratings.list({ sort: 'added' }), 'GET /v1/users/ann/ratings?sort=added'],
      [() => bookmarks.set('f', 90), 'PUT /v1/users/ann/bookmarks/f', { secondsWatched: 90 }],
      [() => bookmarks.list({ cursor: null }), 'GET /v1/users/ann/bookmarks'],
      [() => ratings.list({ include: 'film' }), 'GET /v1/users/ann/ratings?include=film'],
      [() => favorites.list({ include: 'film' }), 'GET /v1/users/ann/favorites?include=film'],
      [() => favorites.all({ include: 'film' }).catch(() => {}), 'GET /v1/users/ann/favorites?limit=500&include=film'],
      [() => ratings.set('f', 5), 'PUT /v1/users/ann/ratings/f', { stars: 5 }],
      [() => ratings.get('f'), 'GET /v1/users/ann/ratings/f'],
      [() => ratings.remove('f'), 'DELETE /v1/users/ann/ratings/f'],
      [() => films.get('f'), 'GET /v1/films/f'],
      [() => films.list({ genre: 'Drama', limit: 3 }), 'GET /v1/films?limit=3&genre=Drama'],
      [() => films.getMany(['f', 'g']).catch(() => {}), 'GET /v1/films?ids=f%2Cg'],
      [
        () => films.search('Amélie & co', { limit: 3, genre: 'Drama' }),
        'GET /v1/films?search=Am%C3%A9lie%20%26%20co&limit=3&genre=Drama',
      ],
      [() => films.genres(), 'GET /v1/genres'],
      [() => films.similar('f', { limit: 3 }), 'GET /v1/films/f/similar?limit=3'],
      [() => films.favoritesCount('f'), 'GET /v1/films/f/favorites-count'],
      [() => client.home({ rows: 2, columns: 3 }), 'GET /v1/users/ann/home?rows=2&columns=3'],
      [() => client.continueWatching({ limit: 3 }), 'GET /v1/users/ann/continue-watching?limit=3'],
    ];
    for (const [call, line, body] of calls) {
      await gateways.settle(call());
      const { request } = gateways.sent.at(-1)!;
      expect([`${request.method} ${request.path}`, request.body && JSON.parse(request.body)]).toEqual([line, body]);
    }
  });

  it('gives null for a film that has no bookmark, and all pages of a long list', async () => {
    const none = new ScriptedGateways(() => problem(404, 'ITEM_NOT_FOUND'));
    expect(await none.settle(none.client.bookmarks.get('f'))).toBeNull();
    const long = new ScriptedGateways(({ path }) =>
      answer(
        200,
        /cursor=2/.test(path)
          ? { items: [{ filmId: 'c' }], nextCursor: null }
          : { items: [{ filmId: 'a' }, { filmId: 'b' }], nextCursor: '2' },
      ),
    );
    expect(await long.settle(long.client.favorites.all())).toEqual([{ filmId: 'a' }, { filmId: 'b' }, { filmId: 'c' }]);
  });

  it('gives each film of a long list once, though others are moved between two pages', async () => {
    let list = 'abcdef';
    const moves = ['fabcde', 'fbcdea'];
    const gateways = new ScriptedGateways(({ path }) => {
      const [, after = ''] = /cursor=(\w)/.exec(path) || [];
      const rest = list.slice(list.indexOf(after) + after.length);
      if (after === '') list = moves.shift() ?? list;
      return answer(200, {
        items: rest
          .slice(0, 3)
          .split('')
          .map((filmId) => ({ filmId })),
        nextCursor: rest.length > 3 ? rest[2] : null,
      });
    });
    const films = async () => (await gateways.settle(gateways.client.favorites.all())).map(({ filmId }) => filmId).join('');
    expect(await films()).toBe('fbcdea');
    // Somebody moves films all the time: it ends, and shows none twice.
    moves.push(...Array.from({ length: 99 }, (_, turn) => (turn % 2 === 0 ? 'bcdefa' : 'abcdef')));
    const shown = await films();
    expect([new Set(shown).size, moves.length > 80]).toEqual([shown.length, true]);
  });
});

it('asks for many films in URLs of a usual length, and for none without a request', async () => {
  const gateways = new ScriptedGateways(({ path }) =>
    answer(200, {
      items: decodeURIComponent(path)
        .split('=')[1]!
        .split(',')
        .map((id) => ({ id })),
    }),
  );
  const { films } = gateways.client;
  const ids = Array.from({ length: 120 }, (_, at) => `film-${at}`);
  expect(await gateways.settle(films.getMany(ids))).toEqual(ids.map((id) => ({ id })));
  expect(gateways.sent).toHaveLength(3);
  expect([await gateways.settle(films.getMany([])), await gateways.settle(films.search('')), gateways.sent.length]).toEqual([
    [],
    [],
    3,
  ]);
});

describe('a mistake in the program', () => {
  const options = { gateways: ['http://a'], user: 'ann' };

  it.each([
    [{ ...options, gateways: undefined }, '`gateways` must be a list of URLs'],
    [{ ...options, gateways: 'http://a' }, '`gateways` must be a list of URLs'],
    [{ ...options, gateways: ['a.example.com'] }, '"a.example.com" is not a valid gateway URL: expected http:// or https://'],
    [{ ...options, gateways: ['https://ann:secret@a'] }, 'is not a valid gateway URL'],
    [{ gateways: ['http://a'] }, 'undefined is not a valid user id'],
    [{ ...options, token: 'eyJhbGciOi' }, '`token` must be a function that returns the bearer token'],
    [
      { ...options, user: 'ann@example.com' },
      '"ann@example.com" is not a valid user id: expected 1 to 128 characters from A-Z a-z 0-9 . _ ~ -',
    ],
  ])('in the options %j is found when the client is made', (wrong, message) => {
    expect(() => createClient(wrong as never)).toThrow(message);
  });

  it('in a call fails at once, without a request', async () => {
    const gateways = new ScriptedGateways(() => refused);
    const { favorites, bookmarks, ratings, films, ...client } = gateways.client;
    for (const [call, message] of [
      [() => favorites.add('Heat (1995)'), '"Heat (1995)" is not a valid film id'],
      [() => favorites.add(undefined as never), 'undefined is not a valid film id'],
      [
        () => favorites.add('f', { position: 'top' as never }),
        "position must be 'first', 'last', { before: film } or { after: film }, not \"top\"",
      ],
      [() => favorites.move('f', { before: 'g', after: 'h' } as never), 'position must be'],
      [() => favorites.move('f', { before: 'Heat (1995)' }), 'is not a valid film id'],
      [() => bookmarks.set('f', 1.5), 'secondsWatched must be a whole number from 0 to 86400, not 1.5'],
      [() => ratings.set('f', '5' as never), 'stars must be a whole number from 1 to 5, not "5"'],
      [() => films.get('..'), '".." is not a valid film id'],
      [() => films.getMany(['a', 'b,c']), '"b,c" is not a valid film id'],
      [() => client.home({ deadlineMs: Number.NaN }), 'deadlineMs must be a positive number of milliseconds, not NaN'],
    ] as [() => Promise<unknown>, string][]) {
      const error = await call().then(
        () => null,
        (thrown: ClientError) => thrown,
      );
      expect(error).toBeInstanceOf(ClientError);
      expect(error).toMatchObject({
        code: 'REQUEST_INVALID',
        applied: 'no',
        advice: 'correct',
        message: expect.stringContaining(message),
      });
    }
    expect(gateways.sent).toEqual([]);
  });
});

describe('the status', () => {
  it('says which zone answered what, and which gateway is in use', async () => {
    const served = { 'served-by': 'zone=zone-b; gateway=gateway-b; node=b1', 'consistency-achieved': 'quorum; replicas=2/3' };
    const gateways = new ScriptedGateways((_request, gateway) =>
      gateway === 0 ? problem(503, 'STORE_DRAINING') : answer(200, {}, served),
    );
    const { client } = gateways;
    const heard: (Activity | null)[] = [];
    const stop = client.onStatus((status, activity) => {
      expect(status).toEqual(client.status);
      heard.push(activity);
    });
    expect(client.status).toMatchObject({ state: 'starting', gateway: 'http://a', zone: null, following: 'off' });
    await gateways.settle(client.favorites.add('f'));
    const attempt = { request: 'PUT /v1/users/ann/favorites/f', call: 1, tookMs: 5 };
    expect(heard).toEqual([
      null,
      {
        ...attempt,
        type: 'failed',
        attempt: 1,
        gateway: 'http://a',
        zone: 'zone-a',
        node: null,
        status: 503,
        code: 'STORE_DRAINING',
        consistency: null,
      },
      {
        ...attempt,
        type: 'answered',
        attempt: 2,
        gateway: 'http://b',
        zone: 'zone-b',
        node: 'b1',
        status: 200,
        code: null,
        consistency: 'quorum; replicas=2/3',
      },
    ]);
    expect(client.status).toMatchObject({
      state: 'online',
      gateway: 'http://b',
      zone: 'zone-b',
      gateways: [
        { url: 'http://a', state: 'avoided' },
        { url: 'http://b', zone: 'zone-b', state: 'well', tookMs: 5 },
        { url: 'http://c', state: 'unknown' },
      ],
    });
    stop();
    gateways.reply = () => refused;
    await gateways.settle(client.home({ deadlineMs: 500 }).catch(() => {}));
    expect([client.status.state, heard.length]).toEqual(['offline', 3]);
  });
});

it('the fetch of browsers and of Node fits the types', () => {
  const own: FetchLike = fetch;
  expect(createClient({ gateways: ['http://a/'], user: 'ann', fetch: own, storage: null }).status.gateway).toBe('http://a');
});
