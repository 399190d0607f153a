import { Controller, Headers, Put } from '@nestjs/common';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { concatMap, from, throwError } from 'rxjs';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

const USER = '/v1/users/ann';
const RATING = `${USER}/ratings/heat-1995`;

@Controller('notes')
class NotesController {
  @Put()
  save(@Headers('if-match') version: string): object {
    return { version };
  }
}

let gateway: TestGateway;
beforeEach(async () => {
  gateway = await testGateway({ ...knownCallers(), controllers: [NotesController] });
});
afterEach(() => gateway.close());

const ask = (method: string, url: string, headers = {}, body?: unknown): Promise<Reply> =>
  gateway.ask(method, url, { headers: { authorization: 'ann', ...headers }, body });
const tagOf = async (url: string): Promise<string> => (await ask('GET', url)).headers['etag']!;

describe.each([
  ['a rating', RATING, { stars: 4 }],
  ['a bookmark', `${USER}/bookmarks/heat-1995`, { secondsWatched: 60 }],
  ['a favorite', `${USER}/favorites/heat-1995`, {}],
])('a conditional write of %s', (_, url, body) => {
  it('is rejected if its condition is false, and changes nothing', async () => {
    for (const value of ['*', '"other"']) expect((await ask('PUT', url, { 'if-match': value }, body)).status).toBe(412);
    expect((await ask('GET', url)).status).toBe(404);
    await ask('PUT', url, {}, body);
    const tag = await tagOf(url);
    gateway.clock.advance(1_000);
    for (const headers of [{ 'if-match': '"other"' }, { 'if-none-match': '*' }, { 'if-match': tag, 'if-none-match': tag }]) {
      expect((await ask('PUT', url, headers, body)).body).toMatchObject({ status: 412, code: 'PRECONDITION_FAILED' });
      expect((await ask('DELETE', url, headers)).status).toBe(412);
    }
    expect(await tagOf(url)).toBe(tag);
  });

  it('runs if its condition is true', async () => {
    expect((await ask('PUT', url, { 'if-none-match': '*' }, body)).status).toBe(200);
    expect((await ask('PUT', url, { 'if-match': '*', 'if-none-match': '"other"' }, body)).status).toBe(200);
    expect((await ask('DELETE', url, { 'if-match': `"other", ${await tagOf(url)}` })).status).toBe(204);
    expect((await ask('DELETE', url, { 'if-match': '' })).status).toBe(204);
  });
});

describe('another write between the read of the tag and a conditional write', () => {
  /** Returns the status of a write of 5 stars, and the rating afterwards. */
  async function overtaken(headers: object, method = 'PUT'): Promise<unknown[]> {
    const { store } = gateway;
    const write = store.write.bind(store);
    store.write = (...call) => {
      store.write = write;
      return from(ask('PUT', RATING, {}, { stars: 2 })).pipe(concatMap(() => write(...call)));
    };
    const { status } = await ask(method, RATING, headers, method === 'PUT' ? { stars: 5 } : undefined);
    return [status, (await ask('GET', RATING)).body.stars];
  }

  it('makes If-None-Match: * false', async () => expect(await overtaken({ 'if-none-match': '*' })).toEqual([412, 2]));

  it.each([
    ['makes the tag in If-Match false', (tag: string) => ({ 'if-match': tag }), 'PUT', [412, 2]],
    ['makes it false for a removal', (tag: string) => ({ 'if-match': tag }), 'DELETE', [412, 2]],
    ['makes a list of tags false', (tag: string) => ({ 'if-match': `"other", ${tag}` }), 'PUT', [412, 2]],
    ['leaves If-Match: * true', () => ({ 'if-match': '*' }), 'PUT', [200, 5]],
    ['leaves another tag in If-None-Match true', () => ({ 'if-none-match': '"other"' }), 'PUT', [200, 5]],
  ])('%s', async (_, headersFor, method, outcome) => {
    await ask('PUT', RATING, {}, { stars: 1 });
    expect(await overtaken(headersFor(await tagOf(RATING)), method)).toEqual(outcome);
  });
});

describe('a condition', () => {
  it('lets the retry of a write that has taken effect succeed', async () => {
    gateway.store.loseNextReply(true);
    const { headers } = await ask('PUT', RATING, { 'if-none-match': '*' }, { stars: 4 });
    const retry = { 'if-none-match': '*', 'retry-token': headers['retry-token'] };
    expect((await ask('PUT', RATING, retry, { stars: 4 })).status).toBe(200);
    expect((await ask('PUT', RATING, retry, { stars: 5 })).status).toBe(412);
  });

  it('protects a list from a clear, and a user from an erasure', async () => {
    const list = `${USER}/favorites`;
    const stale = await tagOf(list);
    await ask('PUT', `${list}/heat-1995`);
    expect((await ask('POST', list, { 'if-match': stale }, { clear: true })).status).toBe(412);
    expect((await ask('POST', `${USER}/erase`, { 'if-match': stale })).status).toBe(412);
    expect((await ask('POST', list, { 'if-match': await tagOf(list) }, { clear: true })).body).toEqual({ removed: 1 });
  });

  it('is rejected on a list of several pages, whose tag covers only the first', async () => {
    const list = `${USER}/favorites`;
    await ask('POST', list, {}, { add: Array.from({ length: 51 }, (_, index) => `film-${index}`) });
    const { status, body } = await ask('POST', list, { 'if-match': await tagOf(list) }, { clear: true });
    expect([status, body.detail]).toEqual([400, expect.stringContaining('only its first page')]);
    expect((await ask('POST', list, { 'if-match': '*' }, { clear: true })).body).toEqual({ removed: 51 });
  });

  it("is read at the request's level but at least at a quorum, and the write fails if that read does", async () => {
    const levels: unknown[] = [];
    gateway.store.get = ({ level }) => {
      levels.push(level);
      return throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
    };
    for (const level of [{ consistency: 'all' }, {}, { consistency: 'one' }]) {
      const { status, body } = await ask('PUT', RATING, { 'if-none-match': '*', ...level }, { stars: 4 });
      expect([status, body.code]).toEqual([503, 'STORE_QUORUM_UNAVAILABLE']);
    }
    expect(levels).toEqual(['ALL', 'QUORUM', 'QUORUM']);
    expect((await ask('GET', `${USER}/ratings`)).body.items).toEqual([]);
  });

  it("uses up the write's time while it is read", async () => {
    gateway.store.delayMs = 100;
    const reply = ask('PUT', RATING, { 'if-none-match': '*', 'write-expires': `${gateway.clock.wallMs() + 50}` }, { stars: 4 });
    await until(() => gateway.clock.pending > 0);
    gateway.clock.advance(100);
    expect((await reply).body.code).toBe('WRITE_EXPIRED');
  });

  it('is not evaluated again for a retry, whose first attempt may have made it false', async () => {
    await ask('PUT', RATING, {}, { stars: 4 });
    const { body } = await ask('PUT', RATING, { 'if-none-match': '*', 'retry-token': 'forged' }, { stars: 5 });
    expect(body.code).toBe('RETRY_TOKEN_INVALID');
  });

  it("reveals nothing about another user's data", async () => {
    expect((await ask('PUT', '/v1/users/bob/ratings/heat-1995', { 'if-match': '*' }, { stars: 4 })).status).toBe(403);
  });

  it('is rejected for a film whose path is the event stream', async () => {
    expect((await ask('PUT', `${USER}/favorites/events`, { 'if-match': '*' })).body.code).toBe('REQUEST_INVALID');
  });

  it("is left to a team's route that has no tags of the gateway", async () => {
    expect((await ask('PUT', '/notes', { 'if-match': '"7"' })).body).toEqual({ version: '"7"' });
  });

  it('applies to a read too', async () => {
    await ask('PUT', RATING, {}, { stars: 4 });
    expect((await ask('GET', RATING, { 'if-match': await tagOf(RATING) })).status).toBe(200);
    const { status, headers } = await ask('GET', RATING, { 'if-match': '"other"' });
    expect([status, headers['cache-control']]).toEqual([412, 'no-store']);
  });
});

it.each(['-gzip"', '-br"', '--gzip"', '-gzip-br"', '"-gzip'])(
  'a tag to which a proxy has appended %s still matches',
  async (end) => {
    await ask('PUT', RATING, {}, { stars: 4 });
    const tag = (await tagOf(RATING)).slice(0, -1) + end;
    expect((await ask('GET', RATING, { 'if-none-match': tag })).status).toBe(304);
    expect((await ask('PUT', RATING, { 'if-match': tag }, { stars: 5 })).status).toBe(200);
    expect((await ask('GET', RATING, { 'if-none-match': tag })).status).toBe(200);
  },
);
