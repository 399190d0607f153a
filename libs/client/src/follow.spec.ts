import { describe, expect, it } from 'vitest';
import type { ClientError, ListUpdate } from './index.js';
import { answer, lost, type OpenedStream, OURS, problem, refused, ScriptedGateways } from './testing/scripted-gateways.js';

const favorite = (filmId: string, position?: string) => ({
  filmId,
  addedAt: '2026-12-20T17:47:45.084Z',
  addedFrom: { zone: null, device: null },
  ...(position && { position }),
});
const event = (name: string, data: unknown, id?: string) =>
  `${id === undefined ? '' : `id: ${id}\n`}event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
const LIST = event('list', { items: [favorite('b', 'M'), favorite('a', 'C')] }, 'id1');

function following(gateways = new ScriptedGateways(() => refused)) {
  const updates: ListUpdate[] = [];
  const errors: ClientError[] = [];
  const stop = gateways.client.favorites.follow((update) => void updates.push(update), {
    onError: (error) => void errors.push(error),
  });
  const stream = () => gateways.streams.at(-1)!;
  const films = () => updates.map(({ items }) => items.map(({ filmId }) => filmId).join(''));
  const open = (text = `retry: 700\n\n${LIST}`) => {
    stream().opened({ 'served-by': 'zone=zone-a; gateway=gateway-a' });
    stream().text(text);
  };
  return { gateways, client: gateways.client, updates, errors, stop, stream, films, open };
}

describe('a followed list', () => {
  it('is given as a whole and in order, at first and after each change', () => {
    const { client, updates, films, stream, open } = following();
    expect(stream().request).toMatchObject({
      method: 'GET',
      path: '/v1/users/ann/favorites/events',
      headers: { accept: 'text/event-stream' },
    });
    expect(client.status.following).toBe('connecting');
    open();
    expect(client.status).toMatchObject({ following: 'live', zone: 'zone-a' });
    expect(updates).toEqual([{ items: [favorite('a'), favorite('b')], changes: null }]);
    stream().text(event('added', favorite('c', 'G'), 'id2'));
    stream().text(event('moved', favorite('a', 'Z'), 'id3') + event('removed', { filmId: 'b' }, 'id4'));
    expect(films()).toEqual(['ab', 'acb', 'ca']);
    expect(updates.slice(1).map(({ changes }) => changes)).toEqual([
      [{ type: 'added', filmId: 'c' }],
      [
        { type: 'moved', filmId: 'a' },
        { type: 'removed', filmId: 'b' },
      ],
    ]);
  });

  it('has the films as soon as one listener wants them', async () => {
    const { gateways, client, updates, stream, open, stop } = following();
    open();
    const film = { id: 'a', title: 'A' };
    const more: ListUpdate[] = [];
    const stopMore = client.favorites.follow((update) => void more.push(update), { include: 'film' });
    expect(gateways.streams[0]!.isCancelled).toBe(true);
    expect(stream().request).toMatchObject({
      path: '/v1/users/ann/favorites/events?include=film',
      headers: { accept: 'text/event-stream' },
    });
    expect(stream().request.headers).not.toHaveProperty('last-event-id');
    open(
      `retry: 700\n\n${event(
        'list',
        {
          items: [
            { ...favorite('b', 'M'), film: null },
            { ...favorite('a', 'C'), film },
          ],
          degraded: false,
        },
        'id2',
      )}`,
    );
    expect(more).toEqual([
      {
        items: [
          { ...favorite('a'), film },
          { ...favorite('b'), film: null },
        ],
        changes: null,
      },
    ]);
    expect(updates.at(-1)).toEqual(more[0]);
    // Without a stream the list is read, also with the films. Those that were missing are news.
    gateways.reply = () =>
      answer(200, {
        items: [
          { ...favorite('a'), film },
          { ...favorite('b'), film },
        ],
        nextCursor: null,
      });
    for (let cut = 0; gateways.sent.length === 0 && cut < 9; cut++) {
      stream().ended({ kind: 'not-sent' });
      await gateways.advance(700);
    }
    expect(gateways.sent.at(-1)!.request.path).toBe('/v1/users/ann/favorites?limit=500&include=film');
    expect(more.at(-1)!.items[1]).toEqual({ ...favorite('b'), film });
    stop();
    stopMore();
    client.favorites.follow(() => {});
    expect(stream().request.path).toBe('/v1/users/ann/favorites/events');
  });

  it('is given after each step, which can take several events and arrive in pieces', async () => {
    const { gateways, films, stream, open } = following();
    open();
    const step =
      event('added', favorite('c', 'G'), '0') + event('added', favorite('d', 'H')) + event('removed', { filmId: 'a' }, 'id2');
    for (const piece of step.match(/[^]{1,50}/g)!) stream().text(piece);
    expect(films()).toEqual(['ab', 'cdb']);
    // A step without an id to resume from is complete when nothing follows.
    stream().text(event('removed', { filmId: 'c' }, '0'));
    expect(films()).toHaveLength(2);
    await gateways.advance(200);
    expect(films()).toEqual(['ab', 'cdb', 'db']);
  });

  it('goes on from the last event after a cut, when the server says so, at a gateway that is well', async () => {
    const { gateways, client, films, stream, open } = following();
    open();
    stream().ended(null);
    expect(client.status.following).toBe('connecting');
    await gateways.advance(699);
    expect(gateways.streams).toHaveLength(1);
    await gateways.advance(1);
    expect(stream()).toMatchObject({ gateway: 1, request: { headers: { 'last-event-id': 'id1' } } });
    open(`retry: 700\n\n${event('added', favorite('c', 'Z'), 'id2')}`);
    expect(films()).toEqual(['ab', 'abc']);
    // In the middle of a step: the whole list is needed.
    stream().text(event('added', favorite('d', 'Zz'), '0'));
    stream().ended({ kind: 'lost' });
    await gateways.advance(700);
    expect(stream().request.headers).not.toHaveProperty('last-event-id');
  });

  it('turns to another gateway when nothing has come for 25 seconds, though the server sends something every 15', async () => {
    const { gateways, stream, open } = following();
    open();
    for (let beat = 0; beat < 4; beat++) {
      await gateways.advance(15_000);
      stream().text(':\n\n');
    }
    expect(gateways.streams).toHaveLength(1);
    await gateways.advance(26_000);
    expect(gateways.streams).toMatchObject([
      { gateway: 0, isCancelled: true },
      { gateway: 1, isCancelled: false },
    ]);
  });

  it('leaves a gateway that fails other requests, though the stream is still open', async () => {
    const { gateways, client, stream, open } = following(
      new ScriptedGateways((_request, gateway) => (gateway === 0 ? 'never' : answer(200))),
    );
    open();
    await gateways.settle(client.favorites.add('c'));
    expect(gateways.streams).toMatchObject([
      { gateway: 0, isCancelled: true },
      { gateway: 1, atMs: 1_005, request: { headers: { 'last-event-id': 'id1' } } },
    ]);
    // It stays when another gateway fails.
    open(':\n\n');
    gateways.reply = () => refused;
    await gateways.settle(client.home({ deadlineMs: 3 }).catch(() => {}));
    expect(stream()).toMatchObject({ gateway: 1, isCancelled: false });
  });

  it('leaves a stream that does not show within 3 seconds what another gateway has stored', async () => {
    const { gateways, client, stream, open } = following(new ScriptedGateways(() => answer(200)));
    open();
    // Shown in time, or nothing to show.
    await gateways.settle(client.favorites.add('c'));
    stream().text(event('added', favorite('c', 'Z'), 'id2'));
    await gateways.settle(client.favorites.add('a'));
    await gateways.settle(client.favorites.remove('x'));
    await gateways.advance(10_000);
    expect(gateways.streams).toHaveLength(1);
    for (const write of [
      async () => {
        await client.favorites.add('d');
      },
      () => client.favorites.remove('a'),
    ]) {
      const { gateway } = stream();
      await gateways.settle(write());
      await gateways.advance(2_990);
      expect(stream().isCancelled).toBe(false);
      await gateways.advance(10);
      expect(gateways.streams.at(-2)).toMatchObject({ gateway, isCancelled: true });
      expect(stream()).toMatchObject({ isCancelled: false, request: { headers: { 'last-event-id': 'id2' } } });
      expect(stream().gateway).not.toBe(gateway);
      open(':\n\n');
    }
    const { length } = gateways.streams;
    await gateways.settle(client.favorites.add('e'));
    client.close();
    await gateways.advance(10_000);
    expect(gateways.streams).toHaveLength(length);
  });

  it('gives a long list on a slow line its time, though films are added meanwhile', async () => {
    const { gateways, client, films, stream } = following(new ScriptedGateways(() => answer(200)));
    stream().opened(OURS);
    stream().text('retry: 700\n\n');
    // First the list, and then one that is sent again as a whole.
    for (const count of [1, 2]) {
      const pieces = event('list', { items: [favorite('b', 'M'), favorite('a', 'C')] }, `id${count}`).match(/[^]{1,20}/g)!;
      await gateways.settle(client.favorites.add('c'));
      expect(pieces.length).toBeGreaterThan(9);
      for (const piece of pieces) {
        await gateways.advance(1_000);
        expect(gateways.streams).toHaveLength(1);
        stream().text(piece);
      }
    }
    expect(films()).toEqual(['ab']);
    // Once the line is idle, the film has to show.
    await gateways.advance(3_000);
    expect(gateways.streams).toHaveLength(2);
  });

  it('watches each write of several, until the stream has shown it or what came after', async () => {
    const { gateways, client, stream, open } = following(new ScriptedGateways(() => answer(200)));
    open();
    // The second one is not shown.
    await gateways.settle(client.favorites.add('c'));
    await gateways.advance(1_000);
    await gateways.settle(client.favorites.add('d'));
    stream().text(event('added', favorite('c', 'Z'), 'id2'));
    await gateways.advance(2_990);
    expect(gateways.streams).toHaveLength(1);
    await gateways.advance(10);
    expect(gateways.streams).toHaveLength(2);
    open(event('added', favorite('d', 'Zz'), 'id3'));
    // Another device was faster.
    await gateways.settle(client.favorites.add('e'));
    stream().text(event('added', favorite('e', 'Zzz'), '0') + event('removed', { filmId: 'e' }, 'id4'));
    // So was this one.
    await gateways.settle(client.favorites.add('f'));
    await gateways.settle(client.favorites.remove('f'));
    await gateways.advance(10_000);
    expect(gateways.streams).toHaveLength(2);
  });

  it('asks the next gateway at once when one refuses, and reads the list when all do', async () => {
    const page = { items: [favorite('x'), favorite('y')], nextCursor: null };
    const { gateways, client, updates, films, stream, open } = following(new ScriptedGateways(() => answer(200, page)));
    stream().ended({ kind: 'answer', status: 502, headers: {}, body: '<html>' });
    stream().ended({ kind: 'not-sent' });
    open(event('unavailable', { code: 'WATCH_LIMIT' }));
    await gateways.advance(10);
    expect(gateways.streams.map(({ gateway, atMs }) => [gateway, atMs])).toEqual([
      [0, 0],
      [1, 0],
      [2, 0],
    ]);
    expect(client.status.following).toBe('polling');
    expect(updates).toEqual([{ items: page.items, changes: null }]);
    // Between two readings it tries one gateway, and an unchanged list is no news.
    await gateways.advance(1_000);
    stream().ended({ kind: 'lost' });
    await gateways.advance(10);
    expect([gateways.streams.length, gateways.sent.length, updates.length]).toEqual([4, 2, 1]);
    await gateways.advance(2_000);
    open();
    expect(client.status.following).toBe('live');
    expect(films()).toEqual(['xy', 'ab']);
  });

  it.each([
    ['reports an error', (stream: OpenedStream) => stream.text(event('unavailable', { code: 'WATCH_LIMIT' }))],
    ['is cut in the middle of the list', (stream: OpenedStream) => (stream.text(LIST.slice(0, 60)), stream.ended(null))],
  ])('counts a stream as failed that opens, and then %s', async (_, fail) => {
    const page = { items: [favorite('x')], nextCursor: null };
    const { gateways, client, films, stream, open } = following(new ScriptedGateways(() => answer(200, page)));
    for (let second = 0, failed = 0; second < 120; second++) {
      for (; failed < gateways.streams.length; failed++) {
        open('retry: 700\n\n');
        expect(client.status.following).not.toBe('live');
        fail(stream());
      }
      await gateways.advance(1_000);
    }
    expect([films(), client.status.following]).toEqual([['x'], 'polling']);
    expect(gateways.streams.length).toBeLessThan(20);
    expect(gateways.streams.filter(({ request }) => 'last-event-id' in request.headers)).toEqual([]);
  });

  it('keeps its place while the gateway has no memory for the first list, though it writes meanwhile', async () => {
    const { gateways, client, stream, open } = following(new ScriptedGateways(() => answer(200)));
    open('retry: 700\n\n');
    await gateways.settle(client.favorites.add('a'));
    await gateways.advance(20_000);
    stream().text(LIST);
    expect([gateways.streams.length, client.status.following]).toEqual([1, 'live']);
  });

  it.each([':\n\n', LIST])('is not live while a resumed stream waits, and keeps its place though it writes (%#)', async (end) => {
    const { gateways, client, stream, open } = following(new ScriptedGateways(() => answer(200)));
    open();
    stream().ended(null);
    await gateways.advance(700);
    open('retry: 700\n\n:waiting\n\n');
    await gateways.settle(client.favorites.add('c'));
    await gateways.advance(10_000);
    expect([gateways.streams.length, client.status.following]).toEqual([2, 'connecting']);
    stream().text(end);
    expect(client.status.following).toBe('live');
  });

  it.each(['new', 'resumed'])('is read every 15 seconds while a %s stream waits, but not once its list arrives', async (kind) => {
    const page = { items: [favorite('x')], nextCursor: null };
    const { gateways, films, stream, open } = following(new ScriptedGateways(() => answer(200, page)));
    if (kind === 'resumed') {
      open();
      stream().ended(null);
      await gateways.advance(700);
    }
    const wait = async (text: string): Promise<number> => {
      stream().text(text);
      await gateways.advance(14_000);
      return gateways.sent.length;
    };
    open('retry: 700\n\n:waiting\n\n');
    expect([await wait(':waiting\n\n'), await wait(':waiting\n\n'), await wait(':waiting\n\n')]).toEqual([0, 1, 2]);
    expect(films().at(-1)).toBe('x');
    const rest = kind === 'new' ? [LIST.slice(0, 60), LIST.slice(60, 70), LIST.slice(70)] : [':\n\n'];
    for (const text of [...rest, ':\n\n']) expect(await wait(text)).toBe(2);
    expect(films().at(-1)).toBe('ab');
  });

  it('polls for as long as a gateway asks it to stay away', async () => {
    const page = { items: [favorite('x')], nextCursor: null };
    const { gateways, client, films, open } = following(new ScriptedGateways(() => answer(200, page)));
    open(`retry: 700\n\nretry: 30000\n\n${event('unavailable', { code: 'WATCH_LIMIT' })}`);
    await gateways.advance(29_000);
    expect([gateways.streams.length, films(), client.status.following]).toEqual([1, ['x'], 'polling']);
    await gateways.advance(11_000);
    expect(gateways.streams).toHaveLength(2);
  });

  it('is read every ten seconds in browsers that cannot read streams', async () => {
    const gateways = new ScriptedGateways((_request, _gateway, attempt) =>
      answer(200, { items: [favorite(`film-${attempt}`)], nextCursor: null }),
    );
    const { films, stream } = following(gateways);
    stream().ended('unreadable');
    await gateways.advance(60_000);
    expect(gateways.streams).toHaveLength(1);
    expect(films().length).toBeGreaterThanOrEqual(7);
  });

  it('never goes back behind an own write, though it was being read meanwhile', async () => {
    let stored = 'ab';
    const gateways = new ScriptedGateways(({ method, path }) => {
      const items = stored.split('').map((film) => favorite(film));
      if (method === 'GET') return answer(200, { items, nextCursor: null }, {}, 100);
      stored = method === 'PATCH' ? 'cab' : `${stored}${path.slice(-1)}`;
      return answer(200, favorite('c'), {}, 20);
    });
    const { client, films, stream } = following(gateways);
    stream().ended('unreadable');
    await gateways.settle(client.favorites.add('c'));
    await gateways.advance(1_200);
    expect(films()).toEqual(['abc']);
    while (gateways.sent.at(-1)!.atMs < gateways.clock.monotonicMs()) await gateways.advance(10);
    await gateways.settle(client.favorites.move('c', 'first'));
    await gateways.advance(1_200);
    expect(films()).toEqual(['abc', 'cab']);
  });

  it('leaves no request behind when nobody follows any more', async () => {
    const { gateways, stop, stream } = following(new ScriptedGateways(() => 'never'));
    for (let turn = 0; turn < 3; turn++) stream().ended({ kind: 'lost' });
    await gateways.advance(10);
    expect(gateways.sent).toMatchObject([{ isCancelled: false }]);
    stop();
    expect(gateways.sent).toMatchObject([{ isCancelled: true }]);
    expect(gateways.clock.pending).toBe(0);
  });

  it('comes back at once with the network', async () => {
    const { gateways, errors, stream } = following();
    for (let turn = 0; turn < 3; turn++) stream().ended({ kind: 'lost' });
    await gateways.advance(12_000);
    const before = gateways.streams.length;
    gateways.networkIsBack();
    expect(gateways.streams).toHaveLength(before + 1);
    expect(errors).toEqual([]);
  });

  it('takes no connection while the page is hidden, and goes on from the last event when it is shown', async () => {
    const { gateways, client, films, stream, open, stop } = following();
    open();
    gateways.hidePage(true);
    expect([stream().isCancelled, client.status.following]).toEqual([true, 'off']);
    gateways.networkIsBack();
    await gateways.advance(60_000);
    expect([gateways.streams.length, gateways.sent.length, gateways.clock.pending]).toEqual([1, 0, 0]);
    gateways.hidePage(false);
    expect(client.status.following).toBe('connecting');
    expect(gateways.streams).toMatchObject([{}, { isCancelled: false, request: { headers: { 'last-event-id': 'id1' } } }]);
    open(event('added', favorite('c', 'Z'), 'id2'));
    expect(films()).toEqual(['ab', 'abc']);
    // A page that is opened in the background waits, too.
    stop();
    gateways.hidePage(true);
    client.favorites.follow(() => {});
    expect(gateways.streams).toHaveLength(2);
    gateways.hidePage(false);
    expect(stream()).toMatchObject({ isCancelled: false });
    expect(gateways.streams).toHaveLength(3);
  });

  it('reports what time does not cure, and keeps trying', async () => {
    const denied = problem(403, 'ACCESS_DENIED');
    const { gateways, errors, stream, films, open } = following(new ScriptedGateways(() => denied));
    for (let turn = 0; turn < 3; turn++) stream().ended((denied as Exclude<typeof denied, 'never'>).result);
    await gateways.advance(10);
    expect(errors).toMatchObject([{ code: 'ACCESS_DENIED', advice: 'sign-in' }]);
    await gateways.advance(1_000);
    open();
    expect(films()).toEqual(['ab']);
  });

  it('has one stream for all listeners, which ends with the last of them', async () => {
    const { gateways, client, stop, films, open } = following();
    open();
    const controller = new AbortController();
    const others: (readonly string[])[] = [];
    client.favorites.follow(({ items }) => void others.push(items.map(({ filmId }) => filmId)), { signal: controller.signal });
    await gateways.advance(1);
    expect([others, films()]).toEqual([[['a', 'b']], ['ab']]);
    stop();
    expect(gateways.streams).toMatchObject([{ isCancelled: false }]);
    controller.abort();
    expect(gateways.streams).toMatchObject([{ isCancelled: true }]);
    expect(client.status.following).toBe('off');
    expect(gateways.clock.pending).toBe(0);
    client.favorites.follow(() => {});
    client.close();
    expect(gateways.streams).toMatchObject([{}, { isCancelled: true, request: { headers: { accept: 'text/event-stream' } } }]);
    expect(gateways.clock.pending).toBe(0);
    expect(() => client.favorites.follow(undefined as never)).toThrow('the listener must be a function');
  });

  it('does not stop because a listener throws', async () => {
    const { gateways, client, films, stream, open } = following(new ScriptedGateways(() => lost));
    client.favorites.follow(() => {
      throw new Error('a mistake in the page');
    });
    open();
    // As an uncaught error of the page.
    await expect(gateways.advance(1)).rejects.toThrow('a mistake in the page');
    stream().text(event('removed', { filmId: 'a' }, 'id2'));
    expect(films()).toEqual(['ab', 'b']);
  });

  it.each<[string, (gateways: ScriptedGateways, end: () => void) => void]>([
    [
      'the list, when it is read',
      (gateways, end) => {
        gateways.reply = () => answer(200, { items: [favorite('a')], nextCursor: null });
        gateways.client.favorites.follow(end);
      },
    ],
    ['the list, when it is streamed', (gateways, end) => void gateways.client.favorites.follow(end)],
    [
      'an error',
      (gateways, end) => {
        gateways.reply = () => problem(403, 'ACCESS_DENIED');
        gateways.client.favorites.follow(() => {}, { onError: end });
      },
    ],
    ...(['connecting', 'live', 'polling'] as const).map(
      (state): [string, (gateways: ScriptedGateways, end: () => void) => void] => [
        `the status ${state}`,
        (gateways, end) => {
          gateways.reply = () => answer(200, { items: [favorite('a')], nextCursor: null });
          gateways.client.onStatus(({ following: now }) => now === state && end());
          gateways.client.favorites.follow(() => {});
        },
      ],
    ),
    [
      'a failed stream',
      (gateways, end) => {
        gateways.client.onStatus((_, activity) => activity?.type === 'failed' && end());
        gateways.client.favorites.follow(() => {});
      },
    ],
    [
      'an open stream',
      (gateways, end) => {
        gateways.client.onStatus((_, activity) => activity?.type === 'following' && end());
        gateways.client.favorites.follow(() => {});
      },
    ],
  ])('ends for good when close() is called by a listener to %s, and can be followed again', async (what, follow) => {
    const gateways = new ScriptedGateways(() => refused);
    let closed = 0;
    follow(gateways, () => {
      if (++closed === 1) gateways.client.close();
    });
    const { streams, client } = gateways;
    if (/stream|live/.test(what) && !/failed/.test(what)) {
      streams[0]!.opened(OURS);
      streams[0]!.text(`retry: 700\n\n${LIST}`);
    } else for (let turn = 0; turn < 3 && streams[turn]?.isCancelled === false; turn++) streams[turn]!.ended({ kind: 'lost' });
    await gateways.advance(10);
    const before = [streams.length, gateways.sent.length];
    await gateways.advance(60_000);
    expect([closed > 0, streams.length, gateways.sent.length, gateways.clock.pending]).toEqual([true, ...before, 0]);
    expect(client.status.following).toBe('off');
    // Nothing is left of the list either: the next listener gets all of it.
    const updates: ListUpdate[] = [];
    client.favorites.follow((update) => void updates.push(update));
    expect(streams.at(-1)!.request.headers).not.toHaveProperty('last-event-id');
    streams.at(-1)!.opened(OURS);
    streams.at(-1)!.text(`retry: 700\n\n${LIST}`);
    expect(updates).toEqual([{ items: [favorite('a'), favorite('b')], changes: null }]);
  });

  it('can be followed anew by its own listener', async () => {
    const { gateways, client, open } = following();
    let heard = 0;
    const again = (): void => {
      if (++heard > 5) return;
      stop();
      stop = client.favorites.follow(again);
    };
    let stop = client.favorites.follow(again);
    open();
    expect(heard).toBe(1);
    await gateways.advance(10);
    expect(heard).toBe(6);
  });
});
