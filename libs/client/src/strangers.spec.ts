/** Responses of servers that are not gateways, and of gateways whose errors have a custom format. */
import { describe, expect, it } from 'vitest';
import { answer, foreign, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const STRANGERS: [string, Reply][] = [
  ['200 with JSON', foreign(200, { login: true })],
  ['200 with a page', foreign(200, '<html>')],
  ['204', foreign(204, '')],
  ['403 with a code of its own', foreign(403, { code: 'LOGIN_REQUIRED' })],
  ['404 with one of our codes', foreign(404, { code: 'ITEM_NOT_FOUND' })],
  ['200 with a Served-By of its own', foreign(200, {}, { 'served-by': 'portal-1' })],
];

describe.each(STRANGERS)('a server that responds %s', (_, reply) => {
  it('is not a gateway, for any call', async () => {
    const gateways = new ScriptedGateways(() => reply);
    const { favorites, ratings } = gateways.client;
    const calls = [favorites.add('a'), favorites.remove('b'), favorites.has('a'), favorites.all(), ratings.get('a')];
    const outcomes = await gateways.settle(Promise.allSettled(calls));
    expect(outcomes).toMatchObject(calls.map(() => ({ reason: { code: 'NOT_A_GATEWAY' } })));
    expect(gateways.client.status.state).toBe('offline');
  });

  it('is skipped if another URL leads to a gateway', async () => {
    const gateways = new ScriptedGateways((_, gateway) => (gateway === 0 ? reply : answer(200, { filmId: 'a' })));
    expect(await gateways.settle(gateways.client.favorites.add('a'))).toEqual({ filmId: 'a' });
  });
});

describe.each<[string, Reply]>([
  ['201 without a body', answer(201, '')],
  ['200 with a text', answer(200, 'saved', { 'content-type': 'text/html' })],
  ['200 with JSON of its own', answer(200, { ok: true })],
  ['200 with another item', answer(200, { itemId: 'other' })],
  ['200 with the results of other items', answer(200, { results: [{ itemId: 'other', result: 'added' }] })],
])("an application's own route that responds %s", (_, reply) => {
  it('fails every write, with an unknown outcome', async () => {
    const gateways = new ScriptedGateways(() => reply);
    const cart = gateways.client.list('cart');
    const calls = [
      ...['a', 'b', 'c'].map((item) => cart.add(item)),
      cart.move('a', 'first'),
      cart.remove('a'),
      cart.batch({ remove: ['a'] }),
      cart.clear(),
      gateways.client.eraseUser(),
    ];
    const outcomes = await gateways.settle(Promise.allSettled(calls));
    expect(outcomes).toMatchObject(calls.map(() => ({ reason: { code: 'NOT_A_GATEWAY', applied: 'unknown' } })));
  });
});

it('an empty response is not the result of a read', async () => {
  const gateways = new ScriptedGateways(() => answer(200, ''));
  await expect(gateways.settle(gateways.client.ratings.get('a'))).rejects.toMatchObject({ code: 'NOT_A_GATEWAY' });
});

it('a login page is not an event stream', async () => {
  const gateways = new ScriptedGateways(() => 'never');
  gateways.client.favorites.follow(() => {});
  await gateways.advance(0);
  gateways.streams[0]!.opened({});
  gateways.streams[0]!.text('<html>\n');
  expect([gateways.client.status.state, gateways.streams.map(({ isCancelled }) => isCancelled)]).toEqual([
    'starting',
    [true, false],
  ]);
});

it("the round robin's errors count, although it is not a gateway", async () => {
  const code = 'WIRE_UNREACHABLE';
  const gateways = new ScriptedGateways(() => foreign(503, { type: `urn:triptych:error:${code}`, code }));
  await expect(gateways.settle(gateways.client.favorites.add('a'))).rejects.toMatchObject({ code, applied: 'no' });
});

describe('a gateway with a catch-all exception filter', () => {
  it.each([
    [400, {}, 'REQUEST_INVALID', 'correct', 'no'],
    [401, {}, 'AUTHENTICATION_REQUIRED', 'sign-in', 'no'],
    [403, {}, 'ACCESS_DENIED', 'sign-in', 'no'],
    [404, {}, 'ITEM_NOT_FOUND', 'reload', 'no'],
    [409, {}, 'REQUEST_CONFLICT', 'correct', 'no'],
    [409, { code: 'LIST_FULL' }, 'LIST_FULL', 'correct', 'no'],
    [504, {}, 'INTERNAL', 'retry', 'unknown'],
    [500, { code: 'OOPS' }, 'OOPS', 'retry', 'unknown'],
  ])('responds %d with %o, which is %s', async (status, body, code, advice, applied) => {
    const gateways = new ScriptedGateways(() => answer(status, { statusCode: status, ...body }));
    await expect(gateways.settle(gateways.client.ratings.set('a', 4))).rejects.toMatchObject({ code, advice, applied, status });
  });

  it.each([
    ['unit is unknown', 'unit is unknown'],
    [['unit is unknown', 'count must be positive'], 'unit is unknown; count must be positive'],
  ])("shows the message %j of Nest's default error body", async (message, shown) => {
    const gateways = new ScriptedGateways(() => answer(400, { statusCode: 400, error: 'Bad Request', message }));
    await expect(gateways.settle(gateways.client.list('cart').add('a'))).rejects.toThrow(`REQUEST_INVALID: ${shown}`);
  });

  it('reports a missing item as null, and stays online', async () => {
    const gateways = new ScriptedGateways(() => answer(404, { statusCode: 404, path: '/v1/users/ann/ratings/a' }));
    expect(await gateways.settle(gateways.client.ratings.get('a'))).toBeNull();
    expect([gateways.client.status.state, gateways.sent.length]).toEqual(['online', 1]);
  });
});
