import { afterEach, expect, it, vi } from 'vitest';
import { createClient, type FetchLike } from './index.js';
import { createOfflineClient } from './offline/index.js';

const OPTIONS = { gateways: ['http://a'], user: 'ann', storage: null };

afterEach(() => void vi.unstubAllGlobals());

it.each([
  ['a browser', { href: 'http://page/' }, 4],
  ['Node', undefined, 50],
])('calls in flight are limited only in a browser: %s', async (_, location, count) => {
  vi.stubGlobal('location', location);
  const fetch = vi.fn<FetchLike>(() => new Promise(() => {}));
  const client = createClient({ ...OPTIONS, fetch });
  for (let film = 0; film < 50; film++) client.films.get(`film-${film}`).catch(() => {});
  await new Promise(setImmediate);
  client.close();
  expect(fetch).toHaveBeenCalledTimes(count);
});

it('both clients write and poll without AbortController or streams', async () => {
  vi.stubGlobal('AbortController', undefined);
  const favorite = { filmId: 'a', addedAt: '', addedFrom: { zone: null, device: null } };
  const fetch: FetchLike = async (_url, { method }) => ({
    status: 200,
    headers: new Map([['served-by', 'zone=zone-a']]),
    text: async () => JSON.stringify(method === 'GET' ? { items: [favorite], nextCursor: null } : favorite),
  });
  const queueStorage = { getItem: () => null, setItem() {}, removeItem() {} };
  for (const client of [
    createClient({ ...OPTIONS, fetch }),
    createOfflineClient({ ...OPTIONS, fetch, queueStorage, onConflict() {} }),
  ]) {
    expect(await new Promise((resolve) => client.favorites.follow(resolve))).toMatchObject({ items: [favorite] });
    expect(await client.favorites.add('a')).toEqual(favorite);
    client.close();
  }
});
