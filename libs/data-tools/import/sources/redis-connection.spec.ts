/** With a real Redis server: the URL is followed exactly, or rejected. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createServer } from 'node:tls';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../../../test/support/capability.js';
import { HAS_OPENSSL, namedCertificate } from '../../../../test/support/named-certificates.js';
import { imported } from '../testing/imported.js';
import { NO_REDIS, type RedisServer, startRedis } from '../testing/redis-server.js';
import { connectRedis } from './redis-connection.js';

const KEY = '--key-pattern f:{user}';
const UNDATED = `${KEY} --undated 2020-01-01`;
const COMMANDS = ['+info', '+scan', '+type', '+lrange', '+zrange', '+smembers', '+hgetall'];

describe.skipIf(lacks('redis', NO_REDIS))('an import from Redis', () => {
  let server: RedisServer;
  let redis: Redis;
  let at: string;
  beforeAll(async () => {
    server = await startRedis();
    at = `127.0.0.1:${server.port}`;
    redis = new Redis(server.port, '127.0.0.1');
  });
  afterAll(async () => {
    redis.disconnect();
    await server.stop();
  });
  beforeEach(async () => {
    await redis.flushall();
    await redis.multi().select(2).rpush('f:two', 'a').select(0).exec();
    await redis.call('acl', 'setuser', 'reader', 'reset', 'on', '>secret', '~*', ...COMMANDS);
  });
  const listsOf = async (url: string, options = UNDATED) => (await imported(url, options)).lists;

  it('stops if the database cannot be selected', async () => {
    await redis.rpush('f:zero', 'a');
    await expect(listsOf(`redis://reader:secret@${at}/2`)).rejects.toThrow(/cannot select the database 2: NOPERM/);
    await expect(listsOf(`redis://${at}/16`)).rejects.toThrow(/cannot select the database 16: ERR DB index is out of range/);
    expect(Object.keys(await listsOf(`redis://reader:secret@${at}/0`))).toEqual(['zero']);
    await redis.call('acl', 'setuser', 'reader', '+select');
    expect(Object.keys(await listsOf(`redis://reader:secret@${at}/2`))).toEqual(['two']);
    expect(Object.keys(await listsOf(`redis://${at}?db=2&family=4&username=reader&password=secret`))).toEqual(['two']);
  });

  it('does not fall back to database 0 when it reconnects', async () => {
    await redis.call('acl', 'setuser', 'reader', '+select');
    const { promise: said, resolve: print } = Promise.withResolvers<string>();
    const reader = await connectRedis(`redis://reader:secret@${at}/2`, print);
    onTestFinished(() => reader.disconnect());
    await redis.call('acl', 'setuser', 'reader', '-select');
    await redis.call('client', 'kill', 'user', 'reader');
    expect(await said).toMatch(/cannot select the database 2: NOPERM/);
    await expect(reader.type('f:two')).rejects.toThrow(/max retries/);
    await redis.call('acl', 'setuser', 'reader', '+select');
    await expect.poll(() => reader.type('f:two').catch(() => 'failed'), { timeout: 20_000 }).toBe('list');
  });

  it.each([
    ['/2?ssl=true', /unknown parameter "ssl"/],
    ['/2?keyPrefix=x', /unknown parameter "keyPrefix"/],
    ['/2?tls=false', /unknown parameter "tls".*rediss:/],
    ['/2?db=3', /names the database twice/],
    ['?db=two', /the Redis database must be a number/],
    ['/2?family=5', /family: expected 0, 4 or 6/],
    ['/2?servername=x', /servername needs TLS/],
    ['/2#3', /invalid Redis URL/],
  ])('rejects a URL that ends in %s', async (end, message) => expect(listsOf(`redis://${at}${end}`)).rejects.toThrow(message));

  it.skipIf(!HAS_OPENSSL)('sends the name of the server and a client certificate', async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-tls-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const [own, client] = [
      namedCertificate(directory, 'DNS:localhost,DNS:cache.test'),
      namedCertificate(directory, 'DNS:client.test'),
    ];
    const names: unknown[] = [];
    const tls = { cert: readFileSync(own.cert), key: readFileSync(own.key), ca: readFileSync(client.cert), requestCert: true };
    const proxy = createServer(tls, (socket) => {
      names.push(socket.servername);
      socket
        .on('error', () => {})
        .pipe(connect(server.port, '127.0.0.1').on('error', () => {}))
        .pipe(socket);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void proxy.close());
    await once(proxy, 'listening');
    const rest = `${(proxy.address() as AddressInfo).port}/2?ca=${own.cert}&cert=${client.cert}&key=${client.key}`;
    expect(Object.keys(await listsOf(`REDISS://localhost:${rest}`))).toEqual(['two']);
    expect(Object.keys(await listsOf(`rediss://127.0.0.1:${rest}&servername=cache.test`))).toEqual(['two']);
    expect(names).toEqual(['localhost', 'cache.test']);
    await expect(listsOf(`rediss://127.0.0.1:${rest}&servername=other.test`)).rejects.toThrow(/does not match/);
  });

  it('takes scores before 2001 for dates, and fractions of a score for fractions', async () => {
    await redis.zadd('f:u', 820_454_400, 'a');
    expect(await listsOf(`redis://${at}`)).toEqual({ u: ['a 1996-01-01'] });
    await redis.zadd('f:u', 12.125, 'a');
    expect(await listsOf(`redis://${at}`, `${UNDATED} --table bookmarks --decimal comma`)).toEqual({ u: ['a 2020-01-01 12'] });
  });

  it('finds a named key loosely, also if only a late list has it', async () => {
    await Promise.all(Array.from({ length: 300 }, (_, user) => redis.rpush(`f:${user}`, '{"film":"a"}')));
    await redis.hset('f:u', '__proto__', '{"kept_since":"2023-02-07"}');
    expect((await listsOf(`redis://${at}`, `${UNDATED} --column date=keptSince`))['u']).toEqual(['__proto__ 2023-02-07']);
  });

  it('says which keys it skips', async () => {
    await redis.multi().rpush('f:u', 'a').set('f:u:count', 1).exec();
    const said: string[] = [];
    await imported(`redis://${at}`, `${UNDATED} --skip-other-keys`, { print: (line) => void said.push(line) });
    expect(said).toEqual(['skipped 1 key whose user is not a valid id, such as "f:u:count"']);
  });

  it.each<[string, (string | Buffer)[], RegExp, string?]>([
    ['a date with two meanings', ['{"film":"a","date":"1/2/2023"}'], /--dates day-first or --dates month-first/],
    ['ratings without --table', ['{"film":"a","stars":1}'], /choose with --table ratings or --table favorites/],
    ['a padded id', ['a '], /the film "a " is not a valid id/],
    ['a key that no entry has', ['{"film":"a"}'], /no entry .* has the key "nope" of --column date/, '--column date=nope'],
    ['a column for the user', ['a'], /--column user does not apply to Redis/, '--column user=x'],
    ['text that is not UTF-8', [Buffer.from('{"film":"a","device":"Büro"}', 'latin1')], /is not UTF-8/],
    ['a deep entry', [`{"film":"a","x":${'['.repeat(40)}${']'.repeat(40)}}`], /nested more than 32 levels/],
    ['a large entry', [`{"film":"a","x":"${'x'.repeat(2 ** 20)}"}`], /larger than 1 MiB/],
    ['too many entries', Array<string>(20_001).fill('a'), /more than 20000 entries/],
  ])('rejects %s', async (_, entries, message, options = '') => {
    await redis.rpush('f:u', ...entries);
    await expect(listsOf(`redis://${at}`, `${UNDATED} ${options}`)).rejects.toThrow(message);
  });

  it('rejects --column film for a hash, whose fields are the films', async () => {
    await redis.hset('f:u', '17', '{"movie_key":"heat-1995"}');
    await expect(listsOf(`redis://${at}`, `${UNDATED} --column film=movie_key`)).rejects.toThrow(
      /no entry .* has the key "movie_key" of --column film/,
    );
  });
});
