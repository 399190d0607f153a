/** React Native 0.79 has a `URL` without most getters, and a `fetch` that resolves only once the whole body has arrived. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createClient, type FetchLike } from './index.js';
import { createOfflineClient } from './offline/index.js';
import { ModelCluster } from './testing/model-cluster.js';

const GATEWAYS = ['https://a.example', 'http://10.0.2.2:3000/', 'https://c.example/api'];
const { URL: StandardURL } = globalThis;

/** Like the class in Libraries/Blob/URL.js, it neither validates nor normalizes. */
function PartialURL(url: string): object {
  const fail = (name: string): never => {
    throw new Error(`URL.${name} is not implemented`);
  };
  const href = /[?#]|\/$/.test(url) ? url : `${url}/`;
  return new Proxy({}, { get: (_, name) => (name === 'href' ? href : fail(String(name))) });
}

/** @param body what a response has besides `text` */
function network(body: object = {}) {
  const cluster = new ModelCluster();
  cluster.respond({ method: 'PUT', path: '/v1/users/ann/favorites/heat', headers: {} });
  const streams: string[] = [];
  const fetch: FetchLike = async (url, { method, headers, body: sent }) => {
    if (url.endsWith('/events')) return new Promise(() => void streams.push(url));
    const response = cluster.respond({ method: method as 'GET', path: url.slice(url.indexOf('/v1')), headers, body: sent });
    return {
      ...body,
      status: response.status,
      headers: new Map(Object.entries(response.headers as {})),
      text: async () => response.body,
    };
  };
  return { cluster, streams, options: { gateways: GATEWAYS, user: 'ann', fetch } };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

it.each([
  ['React Native', PartialURL],
  ['the standard', StandardURL],
])('gateways are validated with the URL of %s', (_, URL) => {
  vi.stubGlobal('URL', URL);
  expect(() => createClient({ gateways: GATEWAYS, user: 'ann' })).not.toThrow();
  for (const gateway of ['a.example', 'ftp://a', 'https://', 'https://ann@a', 'https://:secret@a', 'https://a?b', 'https://a/#b'])
    expect(() => createClient({ gateways: [gateway], user: 'ann' })).toThrow('not a valid gateway URL');
});

it.each([
  ['`fetch` cannot stream', {}],
  ['a proxy buffers the stream', { body: { getReader() {} } }],
])('`follow` shows the list after a second if %s', async (_, body) => {
  const client = createClient(network(body).options);
  const listener = vi.fn<(update: unknown) => void>();
  client.favorites.follow(listener);
  await vi.advanceTimersByTimeAsync(1_100);
  expect(listener.mock.calls).toMatchObject([[{ items: [{ filmId: 'heat' }] }]]);
  client.close();
});

it('without streams, the client polls, and neither waits for a stream nor blames a gateway', async () => {
  const { cluster, streams, options } = network();
  const queueStorage = { getItem: () => null, setItem() {}, removeItem() {} };
  const client = createOfflineClient({ ...options, queueStorage, onConflict() {} });
  const [failures, shown] = [new Set<string>(), new Set<number>()];
  client.onStatus((_, activity) => activity?.type === 'failed' && failures.add(activity.request));
  client.favorites.follow(({ items }) => shown.add(items.length));
  await vi.advanceTimersByTimeAsync(1_100);
  cluster.respond({ method: 'PUT', path: '/v1/users/ann/favorites/alien', headers: {} });
  await vi.advanceTimersByTimeAsync(60_000);
  expect([[...shown], streams.length, [...failures], client.status.following]).toEqual([[1, 2], 1, [], 'polling']);
  client.close();
});
