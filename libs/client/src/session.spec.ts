import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ClientStorage } from './index.js';
import { openSession } from './session.js';
import { answer, problem, ScriptedGateways } from './testing/scripted-gateways.js';

const PAGE = { items: [], nextCursor: null };
const tokensOf = ({ sent }: ScriptedGateways) => sent.map(({ request }) => request.headers['session-token']);

describe('the session', () => {
  it('sends back the latest token, also after a restart', async () => {
    const gateways = new ScriptedGateways((_request, _gateway, attempt) => answer(200, PAGE, { 'session-token': `t${attempt}` }));
    await gateways.settle(gateways.client.favorites.list());
    await gateways.settle(gateways.client.home());
    gateways.client.favorites.follow(() => {});
    expect(gateways.streams[0]!.request.headers).toMatchObject({ 'session-token': 't2' });
    const again = new ScriptedGateways(
      () => answer(200, PAGE),
      {},
      { storage: { getItem: (key) => gateways.stored.get(key) ?? null, setItem() {}, removeItem() {} } },
    );
    await again.settle(again.client.favorites.list());
    expect([...tokensOf(gateways), ...tokensOf(again)]).toEqual([undefined, 't1', 't2']);
  });

  it('starts anew when its token is refused, as after a move to another cluster', async () => {
    const gateways = new ScriptedGateways(
      ({ headers }) =>
        headers['session-token'] === 'old'
          ? problem(400, 'SESSION_TOKEN_INVALID')
          : answer(200, PAGE, { 'session-token': 'new' }),
      {},
      { storage: { getItem: () => 'old', setItem() {}, removeItem() {} } },
    );
    await gateways.settle(gateways.client.favorites.list());
    expect(gateways.sent.map(({ gateway }) => gateway)).toEqual([0, 0]);
    expect(tokensOf(gateways)).toEqual(['old', undefined]);
    // Once: a gateway that refuses every token is broken.
    gateways.reply = () => problem(400, 'SESSION_TOKEN_INVALID');
    await expect(gateways.settle(gateways.client.favorites.list())).rejects.toMatchObject({ code: 'SESSION_TOKEN_INVALID' });
    expect(gateways.sent).toHaveLength(4);
  });

  it('ignores the token of a read that was sent before a write ended, because it does not know of the write', async () => {
    const gateways = new ScriptedGateways(({ method }) =>
      method === 'GET' ? answer(200, PAGE, { 'session-token': 'read' }, 100) : answer(204, '', { 'session-token': 'write' }),
    );
    const { favorites } = gateways.client;
    await gateways.settle(Promise.all([favorites.list(), favorites.remove('heat-1995')]));
    await gateways.settle(favorites.list());
    expect(tokensOf(gateways)).toEqual([undefined, undefined, 'write']);
  });
});

/**
 * Gateways whose tokens name the writes they know of. A read at `session` shows no more than its token demands, as a replica that is far
 * behind would; a quorum has all that was acknowledged. Whether `unsure` was added is never known.
 */
function tokensThatNameWrites(options: { readonly stored?: string } = {}) {
  const acknowledged: string[] = [];
  const namesIn = (token = ''): string[] => token.split('.').filter(Boolean);
  const gateways: ScriptedGateways = new ScriptedGateways(
    ({ method, path, headers, body }, _gateway, attempt) => {
      const known = new Set(namesIn(headers['session-token']));
      const [, , , , list, film] = path.split(/[/?]/);
      const afterMs = 5 + ((attempt * 7) % 11);
      if (method === 'GET') {
        const level = (headers['consistency'] ?? 'quorum').split(',')[0]!;
        if (level === 'quorum') acknowledged.forEach((name) => name.startsWith(`${list}~`) && known.add(name));
        const items = [...known].filter((name) => name.startsWith(`${list}~`)).map((name) => ({ filmId: name.split('~')[1] }));
        return answer(
          200,
          { items, nextCursor: null },
          { 'session-token': [...known].join('.'), 'consistency-achieved': `${level}; replicas=2/3` },
          afterMs,
        );
      }
      const names = (method === 'POST' ? (JSON.parse(body!).add as string[]) : [film]).map((each) => `${list}~${each}`);
      names.forEach((name) => known.add(name));
      const token = { 'session-token': [...known].join('.') };
      if (film === 'unsure' && method === 'PUT') return problem(504, 'STORE_WRITE_TIMEOUT', token);
      gateways.clock.after(afterMs - 1, () => void acknowledged.push(...names));
      return answer(200, {}, token, afterMs);
    },
    {},
    options.stored === undefined ? {} : { storage: { getItem: () => options.stored!, setItem() {}, removeItem() {} } },
  );
  return { gateways, client: gateways.client, namesIn };
}

describe('writes at the same moment', () => {
  it('are all seen by the next read at `session`, and then it needs one replica again', async () => {
    const { gateways, client } = tokensThatNameWrites();
    const films = async () =>
      (await gateways.settle(client.ratings.list({ consistency: 'session' }))).items.map(({ filmId }) => filmId).sort();
    await gateways.settle(Promise.all([client.ratings.set('x', 5), client.favorites.add('y'), client.ratings.set('z', 5)]));
    expect([await films(), await films()]).toEqual([
      ['x', 'z'],
      ['x', 'z'],
    ]);
    const levels = gateways.sent.slice(3).map(({ request }) => request.headers['consistency']);
    expect(levels).toEqual(['quorum, session', 'session']);
  });

  it('are seen whatever else happens', async () => {
    const steps = fc.array(
      fc.record({
        list: fc.constantFrom('favorites', 'bookmarks'),
        isRead: fc.boolean(),
        waitMs: fc.constantFrom(0, 0, 3, 8, 30),
      }),
      { maxLength: 20 },
    );
    await fc.assert(
      fc.property(steps, async (script) => {
        const { gateways, client } = tokensThatNameWrites();
        const acknowledged: Record<string, string[]> = { favorites: [], bookmarks: [] };
        const reads: Promise<void>[] = [];
        for (const [at, { list, isRead, waitMs }] of script.entries()) {
          const film = `film-${at}`;
          if (isRead) {
            const before = [...acknowledged[list]!];
            const read: Promise<{ items: readonly { filmId: string }[] }> = client[list as 'favorites'].list({
              consistency: 'session',
            });
            reads.push(
              read.then(({ items }) => expect(items.map(({ filmId }) => filmId)).toEqual(expect.arrayContaining(before))),
            );
          } else {
            const write: Promise<unknown> = list === 'favorites' ? client.favorites.add(film) : client.bookmarks.set(film, 5);
            void write.then(() => acknowledged[list]!.push(film));
          }
          await gateways.advance(waitMs);
        }
        await gateways.settle(Promise.all(reads));
      }),
      { seed: 7, numRuns: 1_000 },
    );
  });

  it('do not lose the mark of one with an unknown outcome, which the next write to that film overrides', async () => {
    const { gateways, client, namesIn } = tokensThatNameWrites();
    const failed = client.favorites.add('unsure', { deadlineMs: 8 }).catch(() => {});
    await gateways.settle(Promise.all([failed, client.bookmarks.set('y', 5), client.favorites.add('z')]));
    await gateways.settle(client.favorites.list());
    await gateways.settle(client.favorites.remove('unsure'));
    expect(namesIn(gateways.sent.at(-1)!.request.headers['session-token'])).toContain('favorites~unsure');
  });

  it('may have been made by another window, so a restored session starts with a quorum', async () => {
    const { gateways, client } = tokensThatNameWrites({ stored: 'favorites~a' });
    await gateways.settle(client.favorites.list({ consistency: 'session, one' }));
    await gateways.settle(client.home({ consistency: 'one' }));
    await gateways.settle(client.films.genres({ consistency: 'one' }));
    await gateways.settle(client.favorites.list({ consistency: 'session, one' }));
    expect(gateways.sent.map(({ request }) => request.headers['consistency'])).toEqual([
      'quorum, one',
      'quorum, one',
      'one',
      'session, one',
    ]);
  });
});

describe('storage', () => {
  const failing = (): never => {
    throw new Error('QuotaExceededError');
  };
  it.each<[string, ClientStorage | null]>([
    ['missing', null],
    ['full or forbidden', { getItem: failing, setItem: failing, removeItem: failing }],
    ['damaged', { getItem: () => 'a\nb: injected', setItem() {}, removeItem() {} }],
    ['of another kind', { getItem: () => Promise.resolve('t') as never, setItem() {}, removeItem() {} }],
  ])('that is %s does no harm', (_, storage) => {
    const session = openSession(storage, 'key');
    expect(session.token).toBeNull();
    session.keep({ method: 'PUT', path: '/v1/users/ann/favorites/f' }, session.forRequest({ method: 'PUT', path: '' }), {
      token: 't1',
    });
    expect(session.token).toBe('t1');
    session.drop('t0');
    expect(session.token).toBe('t1');
    session.drop('t1');
    expect(session.token).toBeNull();
  });
});
