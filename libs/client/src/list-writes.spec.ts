import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ClientError } from './client-error.js';
import type { HttpRequest } from './core/index.js';
import { ModelCluster } from './testing/model-cluster.js';
import { answer, lost, problem, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const FIFTY = Array.from({ length: 50 }, (_, at) => `film-${at}`);
const errorOf = (promise: Promise<unknown>): Promise<ClientError> =>
  promise.then(
    () => expect.unreachable('it succeeded'),
    (error: ClientError) => error,
  );

/** @param fault returns the response to a request, or `uncertain` to apply it and fail with a retry token */
function setUp(fault: (request: HttpRequest, gateway: number) => Reply | 'uncertain' | undefined = () => undefined) {
  const cluster = new ModelCluster();
  const gateways = new ScriptedGateways(
    (request, gateway) => {
      const reply = fault(request, gateway);
      return reply && reply !== 'uncertain' ? reply : { afterMs: 100, result: cluster.respond(request, '', !!reply) };
    },
    { device: 'TV' },
  );
  const requests = () =>
    gateways.sent.map(({ request: { method, path, body } }) => `${method} ${method === 'POST' ? body : path.split('/').at(-1)}`);
  return { cluster, gateways, favorites: gateways.client.favorites, requests };
}

describe('fifty calls at once in a browser', () => {
  /** Six connections per gateway, 100 ms per round trip, and a preflight for each URL. */
  function browser() {
    const cluster = new ModelCluster();
    const freeAtMs = [0, 1, 2].map(() => [0, 0, 0, 0, 0, 0]);
    const gateways: ScriptedGateways = new ScriptedGateways((request, gateway) => {
      const connections = freeAtMs[gateway]!.sort((a, b) => a - b);
      connections[0] = Math.max(connections[0]!, gateways.clock.monotonicMs()) + 200;
      return { afterMs: connections[0] - gateways.clock.monotonicMs(), result: cluster.respond(request) };
    });
    return { cluster, gateways };
  }

  it.each<[string, (client: ScriptedGateways['client'], film: string) => Promise<unknown>]>([
    ['adds', ({ favorites }, film) => favorites.add(film)],
    ['positioned adds', ({ favorites }, film) => favorites.add(film, { position: 'last', deadlineMs: 20_000 })],
    ['reads', ({ favorites }, film) => favorites.has(film)],
    ['ratings', ({ ratings }, film) => ratings.set(film, 3)],
    ['bookmarks', ({ bookmarks }, film) => bookmarks.set(film, 3)],
  ])('mark no healthy gateway as failed: %s', async (kind, call) => {
    const { cluster, gateways } = browser();
    await gateways.settle(Promise.all(FIFTY.map((film) => call(gateways.client, film))));
    expect(gateways.sent.filter(({ gateway }) => gateway !== 0)).toEqual([]);
    expect(gateways.client.status.gateways.map(({ state }) => state)).toEqual(['well', 'unknown', 'unknown']);
    if (kind.endsWith('adds')) expect(cluster.films).toEqual(FIFTY);
    expect(gateways.clock.pending).toBe(0);
  });

  it('move to another gateway together if theirs is silent', async () => {
    const gateways = new ScriptedGateways((_request, gateway) => (gateway === 0 ? 'never' : answer(200)));
    await gateways.settle(Promise.all(FIFTY.map((film) => gateways.client.ratings.set(film, 3))));
    expect(gateways.sent.filter(({ gateway }) => gateway === 0)).toHaveLength(4);
  });

  it('do not hold up other calls if every gateway fails them', async () => {
    const gateways = new ScriptedGateways(({ path }) => (path.includes('similar') ? problem(503, 'CIRCUIT_OPEN') : answer(200)));
    for (const film of FIFTY) gateways.client.films.similar(film).catch(() => {});
    expect(await gateways.settle(gateways.client.home(), 500)).toBeDefined();
    gateways.client.close();
  });
});

describe('adds and removals', () => {
  it('are sent at once if alone, and otherwise combined, each with its own result', async () => {
    const { cluster, gateways, favorites, requests } = setUp();
    cluster.capacity = 3;
    const calls = [
      favorites.add('a'),
      favorites.add('b'),
      favorites.remove('x'),
      favorites.add('c'),
      errorOf(favorites.add('d')),
    ];
    expect(requests()).toEqual(['PUT a']);
    expect(await gateways.settle(Promise.all(calls))).toMatchObject([
      { filmId: 'a' },
      { filmId: 'b', addedFrom: { device: 'TV' } },
      undefined,
      { filmId: 'c' },
      { code: 'LIST_FULL', applied: 'no', status: 409 },
    ]);
    expect(requests()).toEqual(['PUT a', 'POST {"add":["b","c","d"],"remove":["x"],"device":"TV"}']);
  });

  it('share a batch only at the same consistency level, and up to 100 at a time', async () => {
    const { cluster, gateways, favorites } = setUp();
    const films = Array.from({ length: 153 }, (_, at) => `film-${at}`);
    await gateways.settle(Promise.all(films.map((film, at) => favorites.add(film, at > 150 ? { consistency: 'all' } : {}))));
    const sent = gateways.sent.map(({ request }) => [JSON.parse(request.body!).add?.length, request.headers['consistency']]);
    expect(sent.slice(1)).toEqual([
      [100, undefined],
      [50, undefined],
      [2, 'all'],
    ]);
    expect(cluster.films).toEqual(films);
  });

  it('can be cancelled or time out one by one', async () => {
    const { cluster, gateways, favorites } = setUp();
    const [early, late] = [new AbortController(), new AbortController()];
    const calls = Promise.all([
      favorites.add('a'),
      errorOf(favorites.add('queued', { signal: early.signal })),
      errorOf(favorites.add('expired', { deadlineMs: 50 })),
      errorOf(favorites.add('sent', { signal: late.signal })),
      errorOf(favorites.add('hurried', { deadlineMs: 170 })),
      favorites.add('b'),
    ]);
    early.abort();
    await gateways.advance(150);
    late.abort();
    expect(await gateways.settle(calls)).toMatchObject([
      {},
      { code: 'ABORTED', applied: 'no' },
      { code: 'UNREACHABLE', applied: 'no' },
      { code: 'ABORTED', applied: 'unknown' },
      { code: 'UNREACHABLE', applied: 'unknown' },
      { filmId: 'b' },
    ]);
    expect([cluster.films, gateways.clock.pending]).toEqual([['a', 'sent', 'hurried', 'b'], 0]);
  });

  it('are not made uncertain by the cancellation of another call in their batch', async () => {
    const { gateways, favorites } = setUp(({ method }) => (method === 'POST' ? problem(403, 'ACCESS_DENIED') : undefined));
    const controller = new AbortController();
    const first = favorites.add('a');
    const calls = Promise.all([errorOf(favorites.add('b', { signal: controller.signal })), errorOf(favorites.add('c'))]);
    await gateways.settle(first);
    controller.abort();
    expect(await gateways.settle(calls)).toMatchObject([{ applied: 'unknown' }, { code: 'ACCESS_DENIED', applied: 'no' }]);
  });

  it('are sent alone, with the session token of an unknown write that they supersede', async () => {
    const { gateways, favorites, requests } = setUp(({ method, path }) =>
      path.includes('ratings')
        ? answer(200, {}, { 'session-token': 'other' }, 50)
        : method === 'PUT' && path.endsWith('/x')
          ? problem(503, 'STORE_WRITE_UNCERTAIN', { 'session-token': 'covers-x', 'retry-after': '60' })
          : undefined,
    );
    await gateways.settle(Promise.all([errorOf(favorites.add('x')), gateways.client.ratings.set('x', 1)]));
    await gateways.settle(Promise.all([favorites.add('a'), favorites.add('b'), favorites.remove('x')]));
    expect([requests().at(-1), gateways.sent.at(-1)!.request.headers['session-token']]).toEqual(['DELETE x', 'covers-x']);
  });
});

describe('after a batch with an unknown outcome', () => {
  async function afterUnknownBatch() {
    const state = { isFailing: true };
    const setup = setUp(({ method }) => (method === 'POST' && state.isFailing ? 'uncertain' : undefined));
    const { gateways, favorites } = setup;
    const [, ...errors] = await gateways.settle(
      Promise.all([favorites.add('a'), errorOf(favorites.add('b')), errorOf(favorites.add('c'))]),
    );
    expect(errors).toMatchObject([1, 2].map(() => ({ code: 'STORE_WRITE_UNCERTAIN', applied: 'unknown' })));
    gateways.sent.length = 0;
    return { ...setup, state, errors };
  }
  const RESUMED = 'POST {"add":["b","c"],"remove":[],"device":"TV","retryToken":"retry-0"}';

  it('each call can resume it, and gets its own result', async () => {
    const { gateways, state, errors, requests } = await afterUnknownBatch();
    const again = await gateways.settle(errorOf(errors[1].resume!()));
    state.isFailing = false;
    expect(await gateways.settle(Promise.all([errors[0].resume!(), again.resume!()]))).toMatchObject([
      { filmId: 'b' },
      { filmId: 'c' },
    ]);
    expect(new Set(requests())).toEqual(new Set([RESUMED]));
  });

  it('a later write is sent only once the batch has completed', async () => {
    const { cluster, gateways, favorites, state, requests } = await afterUnknownBatch();
    expect(await gateways.settle(errorOf(favorites.remove('b')))).toMatchObject({ applied: 'no', advice: 'retry', resume: null });
    const cancelled = errorOf(favorites.remove('b'));
    gateways.client.close();
    expect([(await cancelled).applied, gateways.clock.pending, new Set(requests())]).toEqual(['no', 0, new Set([RESUMED])]);
    state.isFailing = false;
    gateways.sent.length = 0;
    await gateways.settle(favorites.remove('b'));
    await gateways.settle(favorites.remove('a'));
    expect([requests(), cluster.films]).toEqual([[RESUMED, 'DELETE b', 'DELETE a'], ['c']]);
  });

  it.each([problem(500, 'INTERNAL'), problem(405, 'METHOD_NOT_ALLOWED'), answer(413, 'too large')])(
    'the list is not blocked for ever: %#',
    async (reply) => {
      const { gateways, favorites } = await afterUnknownBatch();
      const remove = () => gateways.settle(favorites.remove('b').catch(({ applied }: ClientError) => applied));
      gateways.reply = () => lost;
      expect([await remove(), await remove(), await remove()]).toEqual(['no', 'no', 'no']);
      gateways.reply = ({ method }) => (method === 'POST' ? reply : answer(204, ''));
      expect([await remove(), await remove(), await remove(), await remove()]).toEqual(['no', 'no', 'no', undefined]);
    },
  );

  it('a token that is no longer valid blocks nothing', async () => {
    const { gateways, favorites, requests } = await afterUnknownBatch();
    gateways.reply = ({ method }) => (method === 'POST' ? problem(400, 'RETRY_TOKEN_INVALID') : answer(204, ''));
    await gateways.settle(favorites.remove('b'));
    expect(requests()).toEqual([RESUMED, 'DELETE b']);
  });
});

it('writes made at once have the results that they have one after another, whatever fails', async () => {
  const film = fc.constantFrom('a', 'b', 'c', 'd', 'e');
  const position = fc.oneof(fc.constantFrom('first' as const, 'last' as const), fc.record({ before: film }));
  const type = fc.constantFrom('add', 'add', 'add', 'remove', 'remove', 'move', 'place', 'clear');
  const steps = fc.array(fc.record({ type, film, position, waitMs: fc.constantFrom(0, 0, 0, 120) }), { maxLength: 25 });
  const faults = fc.array(fc.constantFrom<Reply | 'uncertain' | undefined>(undefined, 'uncertain', lost), { maxLength: 8 });
  await fc.assert(
    fc.property(steps, faults, async (script, failures) => {
      const run = async (isAtOnce: boolean) => {
        const left = isAtOnce ? [...failures] : [];
        const { cluster, gateways, favorites } = setUp(() => left.shift());
        const results: Promise<unknown>[] = [];
        for (const { type, film, position, waitMs } of script) {
          const options = { deadlineMs: 50_000 };
          const call =
            type === 'clear'
              ? favorites.clear(options)
              : type === 'remove'
                ? favorites.remove(film, options)
                : type === 'move'
                  ? favorites.move(film, position, options)
                  : favorites.add(film, type === 'add' ? options : { ...options, position });
          results.push(call.then((value) => (value as any)?.filmId ?? value).catch(({ code }: ClientError) => code));
          if (!isAtOnce) await gateways.settle(results.at(-1)!);
          else if (waitMs > 0) await gateways.advance(waitMs);
        }
        return [await gateways.settle(Promise.all(results)), cluster.films];
      };
      expect(await run(true)).toEqual(await run(false));
    }),
    { seed: 7, numRuns: 150 },
  );
});
