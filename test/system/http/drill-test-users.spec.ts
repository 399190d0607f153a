/** The removal of a drill's users, against a real gateway and against the responses of older or degraded deployments. */
import { expect, it, onTestFinished } from 'vitest';
import { clearTestUsers, newUserPrefix, type TestUsers } from '../../../apps/drill/src/target/test-users.js';
import { fakeGateway } from '../../../apps/drill/src/testing/fake-gateway.js';
import { testGateway } from '../../../apps/gateway/src/testing/test-gateway.js';

const PATIENT = { pauseMs: 1, retryForMs: Infinity };
const userPrefix = newUserPrefix();
const usersAt = (...urls: string[]): TestUsers => ({
  userPrefix,
  users: 2,
  gateways: urls.map((url) => [url]),
  access: {},
  hasOtherLists: false,
});
const FALLBACK = { 'consistency-achieved': 'quorum; replicas=2/3; fallback=yes' };

it('clears every list of the test users and of nobody else, without an erasure', async () => {
  const gateway = await testGateway();
  onTestFinished(() => gateway.close());
  const users = [`${userPrefix}1`, `${userPrefix}one-3`, `${userPrefix}plain-5`, 'ann'];
  for (const user of users) {
    await gateway.ask('PUT', `/v1/users/${user}/favorites/heat`);
    await gateway.ask('PUT', `/v1/users/${user}/ratings/heat`, { body: { stars: 4 } });
  }
  await clearTestUsers({ ...usersAt(await gateway.listen()), hasOtherLists: true }, PATIENT);
  const exports = await Promise.all(users.map((user) => gateway.ask('GET', `/v1/users/${user}/export`)));
  expect(exports.map(({ body }) => [body.favorites.length, body.ratings.length, body.erasedAt])).toEqual([
    [0, 0, null],
    [0, 0, null],
    [0, 0, null],
    [1, 1, null],
  ]);
});

it('removes the films one by one from a release without batches', async () => {
  const films = new Set(['alien', 'heat'].map((film) => `/v1/users/${userPrefix}0/favorites/${film}`));
  const url = await fakeGateway(({ method, url }) => {
    if (method === 'DELETE') films.delete(url!);
    const own = [...films].filter((film) => film.startsWith(url!.split('?')[0]!));
    return method === 'POST' ? { status: 404 } : { body: { items: own.map((film) => ({ filmId: film.split('/').at(-1) })) } };
  });
  await clearTestUsers(usersAt(url), PATIENT);
  expect(films).toEqual(new Set());
});

it('waits for a replica that returns with a write, and avoids a gateway that fails', async () => {
  const responses = [{ removed: 3 }, { removed: 0 }, { removed: 0 }].map((body) => ({ body, headers: FALLBACK }));
  const script = [...responses, { body: { removed: 1 } }, { body: { removed: 0 } }];
  const url = await fakeGateway(({ url }) => (url!.includes(`${userPrefix}0/`) ? script.shift()! : { body: { removed: 0 } }));
  await clearTestUsers(usersAt(await fakeGateway(() => ({ status: 503 })), url), PATIENT);
  expect(script).toEqual([]);
});

it.each([
  ['a replica is unreachable', { body: { removed: 0 }, headers: FALLBACK }, 500],
  ['401 UNAUTHENTICATED', { status: 401, body: { code: 'UNAUTHENTICATED' } }, Infinity],
])('gives up with the reason: %s', async (reason, response, retryForMs) => {
  const clearing = clearTestUsers(usersAt(await fakeGateway(() => response)), { pauseMs: 1, retryForMs });
  await expect(clearing).rejects.toThrow(`12 test users may still have data: ${reason}`);
});
