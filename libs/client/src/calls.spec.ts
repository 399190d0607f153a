import { describe, expect, it } from 'vitest';
import type { ClientError } from './client-error.js';
import { answer, foreign, lost, problem, refused, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const FAVORITE = { filmId: 'heat-1995', addedAt: '2026-12-20T17:47:45.084Z', addedFrom: { zone: 'zone-a', device: 'TV' } };
const PAGE = { items: [FAVORITE], nextCursor: null };
const errorOf = (promise: Promise<unknown>): Promise<ClientError> =>
  promise.then(
    () => expect.unreachable('it succeeded'),
    (error: ClientError) => error,
  );
/** Answers in turn, the last one for good. */
const inTurn = (...replies: Reply[]) =>
  new ScriptedGateways((_request, _gateway, attempt) => replies[Math.min(attempt, replies.length) - 1]!);
const gatewaysOf = ({ sent }: ScriptedGateways) => sent.map(({ gateway }) => gateway);

describe('a call', () => {
  it('sends the name of the device, and stays with a gateway that is well', async () => {
    const gateways = new ScriptedGateways(({ method }) => (method === 'PUT' ? answer(200, FAVORITE) : answer(204, '')), {
      device: 'TV',
    });
    expect(await gateways.settle(gateways.client.favorites.add('heat-1995'))).toEqual(FAVORITE);
    await gateways.settle(gateways.client.favorites.remove('heat-1995'));
    expect(gateways.sent).toMatchObject([
      { gateway: 0, request: { method: 'PUT', path: '/v1/users/ann/favorites/heat-1995', body: '{"device":"TV"}' } },
      { gateway: 0, request: { method: 'DELETE', path: '/v1/users/ann/favorites/heat-1995', body: undefined } },
    ]);
    expect(gateways.clock.pending).toBe(0);
  });

  it.each([
    ['refuses the connection', refused],
    ['breaks the connection', lost],
    ['is overloaded', problem(503, 'GATEWAY_OVERLOADED', { 'retry-after': '2' })],
    ['has no quorum', problem(503, 'STORE_QUORUM_UNAVAILABLE')],
    ['is behind a balancer that answers 502 with a page', foreign(502, '<html>Bad Gateway</html>')],
    ['is replaced by a login page', foreign(200, '<html>Welcome to our hotel</html>')],
  ])('turns to the next gateway at once when one %s, and avoids it for a while', async (_, reply) => {
    const gateways = new ScriptedGateways((_request, gateway) => (gateway === 0 ? reply : answer(200, PAGE)));
    expect(await gateways.settle(gateways.client.favorites.list())).toEqual(PAGE);
    expect(gateways.clock.monotonicMs()).toBeLessThan(50);
    await gateways.settle(gateways.client.favorites.list());
    expect(gatewaysOf(gateways)).toEqual([0, 1, 1]);
    // It comes back, and stays away longer when that fails.
    await gateways.advance(6_000);
    await gateways.settle(gateways.client.favorites.list());
    await gateways.advance(6_000);
    await gateways.settle(gateways.client.favorites.list());
    expect(gatewaysOf(gateways).slice(3)).toEqual([0, 1, 1]);
  });

  it('sends a late read to a second gateway as well, and takes the first answer', async () => {
    const gateways = new ScriptedGateways((_request, gateway) => (gateway === 0 ? answer(200, PAGE, {}, 700) : 'never'));
    await gateways.settle(gateways.client.favorites.list());
    expect(gateways.sent).toMatchObject([
      { gateway: 0, atMs: 0, isCancelled: false },
      { gateway: 1, atMs: 500, isCancelled: true },
    ]);
    expect(gateways.clock.monotonicMs()).toBe(700);
  });

  it('never has more than two reads on their way, so that slow gateways are not flooded', async () => {
    const gateways = new ScriptedGateways(() => 'never');
    const failed = errorOf(gateways.client.favorites.list());
    for (let second = 0; second < 10; second++) {
      await gateways.advance(999);
      expect(gateways.sent.filter(({ isCancelled }) => !isCancelled).length).toBeLessThanOrEqual(2);
    }
    expect(await gateways.settle(failed)).toMatchObject({ code: 'UNREACHABLE', applied: 'no', advice: 'retry', resume: null });
    expect(gateways.clock.monotonicMs()).toBe(10_000);
    expect(gateways.sent.length).toBeGreaterThan(5);
    expect(gateways.sent.every(({ isCancelled }) => isCancelled)).toBe(true);
  });

  it('succeeds on a network so slow that each gateway is late at first', async () => {
    for (const call of [
      (at: ScriptedGateways): Promise<unknown> => at.client.favorites.list(),
      (at: ScriptedGateways) => at.client.favorites.add('heat-1995'),
    ]) {
      const gateways = new ScriptedGateways(() => answer(200, {}, {}, 1_800));
      await expect(gateways.settle(call(gateways))).resolves.toBeDefined();
    }
  });

  it('ends with its deadline, also one that the call brings itself', async () => {
    const gateways = new ScriptedGateways(() => refused, { deadlineMs: 3_000 });
    const { message } = await gateways.settle(errorOf(gateways.client.home()));
    expect(message).toBe('no gateway responded to GET /v1/users/ann/home: ECONNREFUSED');
    expect(gateways.clock.monotonicMs()).toBe(3_000);
    // With growing pauses.
    expect(gateways.sent.length).toBeLessThan(20);
    await gateways.settle(errorOf(gateways.client.home({ deadlineMs: 100 })));
    expect(gateways.clock.monotonicMs()).toBe(3_100);
    expect(gateways.clock.pending).toBe(0);
  });

  it('waits as long as all gateways ask for, and fails at once if that is too long', async () => {
    const busy = problem(503, 'GATEWAY_OVERLOADED', { 'retry-after': '2' });
    const gateways = new ScriptedGateways((_request, _gateway, attempt) => (attempt <= 3 ? busy : answer(200, PAGE)));
    await gateways.settle(gateways.client.favorites.list());
    expect(gateways.sent.map(({ atMs }) => atMs)).toEqual([0, 5, 10, 2_005]);
    const hurried = new ScriptedGateways(() => busy, { deadlineMs: 1_000 });
    expect(await hurried.settle(errorOf(hurried.client.favorites.list()))).toMatchObject({
      code: 'GATEWAY_OVERLOADED',
      advice: 'retry',
    });
    expect(hurried.clock.monotonicMs()).toBe(15);
  });

  it('a call that came too often is right, and can be repeated later', async () => {
    const gateways = new ScriptedGateways(() => problem(429, 'TOO_MANY_REQUESTS'));
    expect(await gateways.settle(errorOf(gateways.client.favorites.list()))).toMatchObject({
      code: 'TOO_MANY_REQUESTS',
      advice: 'retry',
    });
  });

  it('fails at once when any gateway would say the same', async () => {
    for (const [reply, code, advice] of [
      [problem(409, 'LIST_FULL'), 'LIST_FULL', 'correct'],
      [problem(404, 'ITEM_NOT_FOUND'), 'ITEM_NOT_FOUND', 'reload'],
      [problem(403, 'ACCESS_DENIED'), 'ACCESS_DENIED', 'sign-in'],
      [problem(500, 'WIRE_ANSWER_TOO_LARGE'), 'WIRE_ANSWER_TOO_LARGE', 'reload'],
    ] as const) {
      const gateways = new ScriptedGateways(() => reply);
      expect(await gateways.settle(errorOf(gateways.client.favorites.list()))).toMatchObject({
        name: 'ClientError',
        code,
        advice,
        message: `${code}: because`,
      });
      expect(gateways.sent).toHaveLength(1);
    }
  });

  it('says that the URLs are wrong when no gateway is behind any of them', async () => {
    const gateways = new ScriptedGateways(() => foreign(404, 'not found'));
    expect(await gateways.settle(errorOf(gateways.client.favorites.list()))).toMatchObject({
      code: 'NOT_A_GATEWAY',
      status: 404,
      advice: 'correct',
    });
    expect(gateways.sent).toHaveLength(3);
    const balancer = new ScriptedGateways(() => foreign(502, '{"message":"no upstream"}'));
    expect(await balancer.settle(errorOf(balancer.client.favorites.list()))).toMatchObject({
      code: 'UNREACHABLE',
      status: 502,
      advice: 'retry',
    });
  });

  it('can be cancelled, before and after it was sent', async () => {
    const gateways = new ScriptedGateways(() => 'never');
    const controller = new AbortController();
    const { signal } = controller;
    const [read, write] = [
      errorOf(gateways.client.home({ signal })),
      errorOf(gateways.client.favorites.add('heat-1995', { signal })),
    ];
    await gateways.advance(10);
    controller.abort();
    expect(await gateways.settle(read)).toMatchObject({ name: 'AbortError', code: 'ABORTED', applied: 'no' });
    expect(await gateways.settle(write)).toMatchObject({ code: 'ABORTED', applied: 'unknown' });
    expect(await errorOf(gateways.client.home({ signal }))).toMatchObject({ code: 'ABORTED' });
    expect(gateways.sent.map(({ isCancelled }) => isCancelled)).toEqual([true, true]);
    expect(gateways.clock.pending).toBe(0);
  });

  it('ends with close()', async () => {
    const gateways = new ScriptedGateways(() => 'never');
    const ended = Promise.all([
      errorOf(gateways.client.home()),
      errorOf(gateways.client.favorites.add('heat-1995')),
      errorOf(gateways.client.favorites.add('heat-1995')),
    ]);
    await gateways.advance(10);
    gateways.client.close();
    expect((await gateways.settle(ended)).map(({ code, applied }) => [code, applied])).toEqual([
      ['ABORTED', 'no'],
      ['ABORTED', 'unknown'],
      ['ABORTED', 'no'],
    ]);
    expect(gateways.clock.pending).toBe(0);
  });
});

describe('a write', () => {
  it('of unknown outcome is repeated with its Retry-Token, at another gateway', async () => {
    const gateways = inTurn(
      problem(504, 'STORE_WRITE_TIMEOUT', { 'retry-token': 'r1', 'session-token': 's1' }),
      answer(200, FAVORITE),
    );
    await gateways.settle(gateways.client.favorites.add('heat-1995'));
    expect(
      gateways.sent.map(({ gateway, request }) => [gateway, request.headers['retry-token'], request.headers['session-token']]),
    ).toEqual([
      [0, undefined, undefined],
      [1, 'r1', 's1'],
    ]);
  });

  it('is never sent twice at once: a late one is cancelled first', async () => {
    const gateways = new ScriptedGateways((_request, gateway) => (gateway === 0 ? 'never' : answer(200, FAVORITE)));
    await gateways.settle(gateways.client.favorites.add('heat-1995'));
    expect(gateways.sent).toMatchObject([
      { gateway: 0, atMs: 0, isCancelled: true },
      { gateway: 1, atMs: 1_000, isCancelled: false },
    ]);
  });

  it('that failed can be continued as the same operation, as late as one likes', async () => {
    const gateways = new ScriptedGateways(() => problem(503, 'STORE_WRITE_UNCERTAIN', { 'retry-token': 'r1' }));
    const error = await gateways.settle(errorOf(gateways.client.favorites.add('heat-1995')));
    expect(error).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN', applied: 'unknown', advice: 'retry' });
    await gateways.advance(600_000);
    gateways.reply = () => answer(200, FAVORITE);
    expect(await gateways.settle(error.resume!())).toEqual(FAVORITE);
    expect(gateways.sent.at(-1)!.request).toMatchObject({ method: 'PUT', headers: { 'retry-token': 'r1' }, body: '{}' });
  });

  it('that was certainly not applied says so, and one that is refused after a lost attempt does not', async () => {
    const full = inTurn(problem(503, 'STORE_QUORUM_UNAVAILABLE'), problem(409, 'LIST_FULL'));
    expect(await full.settle(errorOf(full.client.favorites.add('heat-1995')))).toMatchObject({ applied: 'no', resume: null });
    const unknown = inTurn(lost, problem(409, 'LIST_FULL'));
    expect(await unknown.settle(errorOf(unknown.client.favorites.add('heat-1995')))).toMatchObject({
      applied: 'unknown',
      resume: null,
    });
  });

  it('waits for earlier writes to the same film, so that the last one wins', async () => {
    const gateways = new ScriptedGateways(({ method }, gateway) => (method === 'PUT' && gateway === 0 ? 'never' : answer(200)));
    const { ratings } = gateways.client;
    await gateways.settle(Promise.all([ratings.set('heat-1995', 1), ratings.remove('heat-1995'), ratings.set('alien-1979', 1)]));
    const order = gateways.sent.map(({ atMs, request }) => `${atMs} ${request.method} ${request.path.split('/').at(-1)}`);
    expect(order).toEqual([
      '0 PUT heat-1995',
      '0 PUT alien-1979',
      '1000 PUT heat-1995',
      '1000 PUT alien-1979',
      '1005 DELETE heat-1995',
    ]);
  });

  it('that is cancelled or too late while it waits is not sent, and lets no later one overtake', async () => {
    const gateways = new ScriptedGateways(() => answer(200, FAVORITE, {}, 100));
    const { favorites } = gateways.client;
    const controller = new AbortController();
    const first = favorites.add('heat-1995');
    const [cancelled, late] = [
      errorOf(favorites.remove('heat-1995', { signal: controller.signal })),
      errorOf(favorites.remove('heat-1995', { deadlineMs: 50 })),
    ];
    const last = favorites.move('heat-1995', 'first');
    await gateways.advance(10);
    controller.abort();
    await gateways.settle(Promise.all([first, last]));
    expect(gateways.sent.map(({ request, atMs }) => [request.method, atMs])).toEqual([
      ['PUT', 0],
      ['PATCH', 100],
    ]);
    expect(await cancelled).toMatchObject({ code: 'ABORTED', applied: 'no' });
    expect(await late).toMatchObject({ code: 'UNREACHABLE', applied: 'no' });
  });

  it('ends once, though a status listener cancels it or closes the client meanwhile', async () => {
    const gateways = new ScriptedGateways(({ method }) => (method === 'PUT' ? 'never' : answer(204, '', {}, 100)));
    const { client } = gateways;
    const controller = new AbortController();
    client.onStatus(({ state }) => state === 'offline' && controller.abort());
    const cancelled = errorOf(client.favorites.add('heat-1995', { deadlineMs: 300, signal: controller.signal }));
    const waiting = Promise.all([client.favorites.remove('heat-1995'), client.favorites.remove('heat-1995')]);
    await gateways.settle(waiting);
    expect(await cancelled).toMatchObject({ applied: 'unknown' });
    expect(gateways.sent.map(({ request, atMs }) => [request.method, atMs])).toEqual([
      ['PUT', 0],
      ['DELETE', 300],
      ['DELETE', 400],
    ]);
    let heard = 0;
    client.onStatus((_, activity) => {
      if (activity?.type !== 'gave-up') return;
      heard++;
      client.close();
    });
    await gateways.settle(errorOf(client.favorites.add('heat-1995', { deadlineMs: 300 })));
    expect(heard).toBe(1);
  });
});
