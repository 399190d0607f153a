/** With a real Redis server. */
import { encodeId } from '@app/nest/access/user-ids';
import { Redis } from 'ioredis';
import { firstValueFrom } from 'rxjs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../../../test/support/capability.js';
import { copiedLists, type Lists, NOW_MS } from '../testing/copied-lists.js';
import { imported } from '../testing/imported.js';
import { NO_REDIS, type RedisServer, startRedis, startRedisAt } from '../testing/redis-server.js';
import type { LiveSource } from './live-source.js';
import { type RedisOptions, redisSource } from './redis-source.js';

const PASSWORD = 'p@ss/word#1?%';
const UNDATED_MS = Date.parse('2020-01-01T00:00:00Z');
const DEFAULTS: RedisOptions = { keyPattern: 'favorites:{user}', table: 'favorites', nowMs: NOW_MS };
/** Formats a favorite without a device, as the services would store it. */
const plain = (film: string, date: string): string => `${film} ${date}T00:00:00Z {"zone":null,"device":null}`;
const seconds = (date: string): number => Date.parse(`${date}T00:00:00Z`) / 1_000;

describe.skipIf(lacks('redis', NO_REDIS))('a copy from Redis', () => {
  let server: RedisServer;
  let redis: Redis;
  let url: string;
  let sources: LiveSource[];
  beforeAll(async () => {
    server = await startRedis('--requirepass', PASSWORD);
    url = `redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${server.port}/3`;
    redis = new Redis(url);
  });
  afterAll(async () => {
    redis.disconnect();
    await server.stop();
  });
  beforeEach(() => void (sources = []));
  afterEach(async () => {
    for (const source of sources) source.close();
    await redis.flushdb();
  });

  const open = async (options: Partial<RedisOptions> = {}): Promise<LiveSource> => {
    const source = await redisSource(url, { ...DEFAULTS, ...options });
    sources.push(source);
    return source;
  };
  const refusal = async (options?: Partial<RedisOptions>): Promise<string> =>
    (
      await open(options).then(
        () => expect.unreachable('it was read'),
        (error: Error) => error,
      )
    ).message;

  it('needs a choice for the entries that are marked as deleted', async () => {
    await redis.hset('favorites:ann', { a: '{"date":"2022-01-01"}', b: '{"date":"2022-01-01","deleted":true}' });
    expect(await refusal()).toContain('--deleted skip');
    expect((await imported(url, '--key-pattern favorites:{user} --deleted skip')).lists).toEqual({ ann: ['a 2022-01-01'] });
    const skipped = new Map<string, number>();
    (
      await redisSource(url, { keyPattern: 'favorites:{user}', table: 'favorites', nowMs: Date.now(), deleted: 'skip', skipped })
    ).close();
    expect([...skipped]).toEqual([['ann', 1]]);
  });

  it('has lists, sets, sorted sets and hashes, with their order and dates', async () => {
    await redis.rpush('favorites:list', 'ran-1985', 'alien-1979', 'ran-1985', 'heat-1995');
    await redis.sadd('favorites:set', 'b', 'a');
    await redis.zadd('favorites:dates', seconds('2022-03-01'), 'ran-1985', seconds('2022-01-01') * 1_000, 'alien-1979');
    await redis.zadd('favorites:newest-first', -seconds('2022-03-01'), 'ran-1985', -seconds('2022-04-01'), 'alien-1979');
    await redis.zadd('favorites:places', 2.5, 'ran-1985', -1, 'alien-1979');
    await redis.hset('favorites:hash', {
      'ran-1985': seconds('2022-03-01'),
      'alien-1979': '2022-02-01',
      'heat-1995': '{"addedAt":"2022-01-01T00:00:00.000Z","addedFrom":{"zone":"zone-a","device":"TV"}}',
    });
    await redis.rpush(
      'favorites:json',
      '{"movie":"ran-1985","at":"2022-03-01"}',
      '{"movie":"alien-1979","at":"2022-02-01","device":"Küche"}',
    );
    await redis.set('favorites', 'something else');
    const lists: Lists = {
      list: ['ran-1985', 'alien-1979', 'heat-1995'].map((film) => plain(film, '2020-01-01')),
      set: ['a', 'b'].map((film) => plain(film, '2020-01-01')),
      dates: [plain('ran-1985', '2022-03-01'), plain('alien-1979', '2022-01-01')],
      'newest-first': [plain('alien-1979', '2022-04-01'), plain('ran-1985', '2022-03-01')],
      places: ['alien-1979', 'ran-1985'].map((film) => plain(film, '2020-01-01')),
      hash: [
        'heat-1995 2022-01-01T00:00:00Z {"zone":null,"device":"TV"}',
        plain('alien-1979', '2022-02-01'),
        plain('ran-1985', '2022-03-01'),
      ],
      json: [plain('ran-1985', '2022-03-01'), 'alien-1979 2022-02-01T00:00:00Z {"zone":null,"device":"Küche"}'],
    };
    expect(await copiedLists(await open({ undatedMs: UNDATED_MS }))).toEqual(lists);
  });

  it('has bookmarks and ratings', async () => {
    await redis.hset('marks:[ann]:watched', { b: '75.5', a: '{"seconds":10,"at":"2022-02-01"}' });
    await redis.zadd('marks:[ann]:stars', 5, 'b', 3, 'a');
    const marks = { undatedMs: UNDATED_MS };
    expect(
      await copiedLists(await open({ ...marks, table: 'bookmarks', keyPattern: 'marks:[{user}]:watched' }), 'bookmarks'),
    ).toEqual({
      ann: ['b 2020-01-01T00:00:00Z {"secondsWatched":75,"last":1}', 'a 2022-02-01T00:00:00Z {"secondsWatched":10,"last":1}'],
    });
    expect(await copiedLists(await open({ ...marks, table: 'ratings', keyPattern: 'marks:[{user}]:stars' }), 'ratings')).toEqual({
      ann: ['a 2020-01-01T00:00:00Z {"stars":3}', 'b 2020-01-01T00:00:00Z {"stars":5}'],
    });
  });

  it('finds every list once in its part, and sees which have changed, also those that lost their last film', async () => {
    const users = Array.from({ length: 2_500 }, (_, at) => `user-${at}`);
    await Promise.all(users.map((user) => redis.zadd(`favorites:${user}`, seconds('2022-01-01'), 'alien-1979')));
    const source = await open();
    const scan = async (): Promise<Map<string, string>> => {
      const found: [string, string][] = [];
      for (let part = 0; part < 3; part++) {
        let after: string | null | undefined;
        do {
          const { rows, next } = await firstValueFrom(
            source.scan({ table: 'favorites', part, parts: 3, ...(after && { after }) }, undefined as never),
          );
          found.push(...rows.map(({ row, version }): [string, string] => [row, version]));
          after = next;
        } while (after !== null);
      }
      expect(found).toHaveLength(new Map(found).size);
      return new Map(found);
    };
    const before = await scan();
    expect([...before.keys()].sort()).toEqual(users.toSorted());
    await redis.zadd('favorites:user-7', seconds('2022-01-01'), 'ran-1985');
    await redis.del('favorites:user-8');
    await redis.zadd('favorites:zoe', seconds('2022-01-01'), 'ran-1985');
    const after = await scan();
    expect(
      [...after]
        .filter(([user, version]) => before.get(user) !== version)
        .map(([user]) => user)
        .sort(),
    ).toEqual(['user-7', 'user-8', 'zoe']);
    expect(await firstValueFrom(source.list({ table: 'favorites', row: 'user-8', limit: 5 }, undefined as never))).toMatchObject({
      items: [],
      more: false,
    });
  });

  it.each<[string, (redis: Redis) => Promise<unknown>, RegExp, Partial<RedisOptions>?]>([
    ['no lists', async () => {}, /^there are no lists in this database under keys like "favorites:\{user\}"$/],
    [
      'films without dates',
      (to) => to.rpush('favorites:ann', 'a'),
      /^the key "favorites:ann": the film "a" has no date: .* --undated 2024-12-31$/,
    ],
    ['a key that is no list', (to) => to.set('favorites:ann', 'a'), /^the key "favorites:ann": it is a string: expected a list/],
    [
      'a film that is not a valid id',
      (to) => to.rpush('favorites:ann', 'The Thing'),
      /^the key "favorites:ann": the film "The Thing" is not a valid id/,
    ],
    [
      'a user that is not a valid id',
      (to) => to.rpush('favorites:ann:old', 'a'),
      /^the key "favorites:ann:old" has "ann:old" as its user.* --skip-other-keys\. .* --encode-ids$/,
    ],
    ['a key without a user', async () => {}, /--key-pattern must contain \{user\} exactly once/, { keyPattern: 'favorites' }],
  ])('rejects %s', async (_, fill, message, options) => {
    await fill(redis);
    expect(await refusal(options)).toMatch(message);
  });

  it('encodes the ids of users and films if asked to', async () => {
    await redis.zadd('favorites:oidc|5521', seconds('2022-01-01'), 'imdb:1');
    expect(await copiedLists(await open({ encodeIds: true }))).toEqual({
      [encodeId('oidc|5521')]: [plain(encodeId('imdb:1'), '2022-01-01')],
    });
  });

  it('skips other keys if asked to', async () => {
    await redis.zadd('favorites:ann', seconds('2022-01-01'), 'a');
    await redis.set('favorites:ann:count', '1');
    expect(await copiedLists(await open({ skipOtherKeys: true }))).toEqual({ ann: [plain('a', '2022-01-01')] });
  });

  it('fails while the server is gone, and continues when it is back', async () => {
    let other = await startRedis();
    onTestFinished(() => other.stop());
    const client = new Redis(other.port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => client.disconnect());
    const add = () => client.zadd('favorites:ann', seconds('2022-01-01'), 'a');
    await add();
    const source = await redisSource(`redis://127.0.0.1:${other.port}`, DEFAULTS);
    sources.push(source);
    const scan = () => firstValueFrom(source.scan({ table: 'favorites', part: 0, parts: 1 }, undefined as never));
    const before = await scan();
    await other.stop();
    await expect(scan()).rejects.toMatchObject({ code: 'STORE_QUORUM_UNAVAILABLE' });
    other = await startRedisAt(other.port);
    const problem = (): Promise<string> =>
      scan().then(
        () => 'none',
        ({ message }: Error) => message,
      );
    await expect
      .poll(problem, { timeout: 20_000 })
      .toMatch(/^only 0 of 1 lists remain in this database under keys like "favorites:\{user\}"/);
    await add();
    expect(await scan()).toEqual(before);
  });

  it('shows no password when it fails', async () => {
    await redis.zadd('favorites:ann', seconds('2022-01-01'), 'a');
    const failures: [string, RegExp][] = [
      [url.replace('%23', 'wrong'), /^Redis at 127\.0\.0\.1:\d+ cannot be used: WRONGPASS/],
      [`redis://127.0.0.1:${server.port}`, /cannot be used: NOAUTH/],
      [`redis://:${PASSWORD}@127.0.0.1:${server.port}`, /^invalid Redis URL: .* write \/ as %2F/],
      [`redis://:secret#1@127.0.0.1:${server.port}`, /^invalid Redis URL/],
      [`http://:secret@127.0.0.1:${server.port}`, /^invalid Redis URL/],
      [url.replace(/3$/, 'favorites'), /^the Redis database must be a number/],
    ];
    for (const [wrong, message] of failures) {
      const { message: said } = await redisSource(wrong, DEFAULTS).then(
        () => expect.unreachable(wrong),
        (error: Error) => error,
      );
      expect(said).toMatch(message);
      expect(said).not.toMatch(/p%40ss|p@ss|secret/);
    }
  });
});
