/** The calls that stored services make to the store. services-contract.spec.ts checks their replies. */
import { EMPTY, type Observable, of } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import type { CallContext, Operation } from '@app/contracts';
import type { ListStore, PendingWrite } from '@app/list-store';
import { encodeAddedFrom } from './favorite-value.js';
import { operationToSend, storedFavorites } from './stored-favorites.js';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { storedFilms } from './stored-films.js';
import { BOOKMARKS, decodeMark, encodeMark, RATINGS, storedBookmarks, storedRatings } from './stored-marks.js';

/** The store method and request of each call. */
let asked: [method: string, request: object, context: CallContext][];
const recording = (method: string) => (request: object, context: CallContext) => {
  asked.push([method, request, context]);
  return EMPTY;
};
const store = {
  write: recording('write'),
  writeAll: recording('writeAll'),
  clear: recording('clear'),
  addAll: recording('addAll'),
  list: recording('list'),
  get: recording('get'),
  count: recording('count'),
  watch: recording('watch'),
} as ListStore;
beforeEach(() => (asked = []));

const context: CallContext = { deadlineMs: 1_000, traceId: 't', priority: 'read', principal: { kind: 'device', name: 'ada' } };
const consistency = { level: 'SESSION', fallback: 'ONE', seen: Uint8Array.of(1) } as const;
const at = { user: 'ada', film: 'heat-1995' };
const value = encodeAddedFrom({ zone: 'zone-a', device: 'tv' }, 'action');
const pending: PendingWrite = {
  table: 'x',
  row: 'ada',
  item: 'heat-1995',
  operation: { kind: 'remove' },
  delta: Uint8Array.of(2),
  result: null,
};
const after = { position: 'm', item: 'ran-1985' };

const favorites = storedFavorites(store, { zone: 'zone-a', genreOf: () => of('action') });
const films = storedFilms(store);
const bookmarks = storedBookmarks(store);
const ratings = storedRatings(store);

describe('stored services pass on exactly what affects the answer', () => {
  const row = { table: 'favorites', row: 'ada' };
  const item = { ...row, item: 'heat-1995', ...consistency };
  const stampsRead: [string, object] = [
    'list',
    { table: 'catalog', row: 'film-stamps', level: 'SESSION', fallback: 'ONE', limit: 400 },
  ];
  const stars: Operation = { kind: 'add', value: Buffer.from('\u0001{"stars":5}') };
  it.each<[string, Observable<unknown>, [string, object]]>([
    [
      'favorites.page',
      favorites.page({ user: 'ada', limit: 5, after, ...consistency }, context),
      ['list', { ...row, ...consistency, limit: 5, after }],
    ],
    [
      'favorites.page by',
      favorites.page({ user: 'ada', limit: 5, device: 'tv', genre: 'Black Comedy' }, context),
      ['list', { ...row, limit: 5, where: { device: 'tv', genre: 'black-comedy' } }],
    ],
    [
      'favorites.lookup',
      favorites.lookup({ user: 'ada', films: ['heat-1995'], ...consistency }, context),
      ['get', { ...row, ...consistency, items: ['heat-1995'] }],
    ],
    [
      'favorites.add',
      favorites.add({ ...at, device: 'tv', ...consistency }, context),
      ['write', { ...item, operation: { kind: 'add', value } }],
    ],
    [
      'favorites.add at',
      favorites.add({ ...at, device: 'tv', position: 'first', ...consistency }, context),
      ['write', { ...item, operation: { kind: 'add', value, placement: 'first' } }],
    ],
    [
      'favorites.move',
      favorites.move({ ...at, position: { before: 'ran-1985' }, ...consistency }, context),
      ['write', { ...item, operation: { kind: 'move', placement: { before: 'ran-1985' } } }],
    ],
    [
      'favorites.remove',
      favorites.remove({ ...at, pending, ...consistency }, context),
      ['write', { ...item, operation: { kind: 'remove' }, pending }],
    ],
    ['favorites.count', favorites.count({ film: 'heat-1995' }, context), ['count', { table: 'favorites', item: 'heat-1995' }]],
    [
      'favorites.watch',
      favorites.watch({ user: 'ada', seen: consistency.seen, atLeast: Uint8Array.of(2) }, context),
      ['watch', { ...row, seen: consistency.seen, atLeast: Uint8Array.of(2) }],
    ],
    ['films.page', films.page({ limit: 5, genre: 'Black Comedy', ...consistency }, context), stampsRead],
    ['films.topRated', films.topRated({ limit: 5, after, ...consistency }, context), stampsRead],
    [
      'ratings.set',
      ratings.set({ ...at, value: 5, pending, ...consistency }, context),
      ['write', { ...item, table: 'ratings', operation: stars, pending }],
    ],
    [
      'ratings.remove',
      ratings.remove({ ...at, pending, ...consistency }, context),
      ['write', { ...item, table: 'ratings', operation: { kind: 'remove' }, pending }],
    ],
    [
      'ratings.lookup',
      ratings.lookup({ user: 'ada', films: ['heat-1995'], ...consistency }, context),
      ['get', { table: 'ratings', row: 'ada', ...consistency, items: ['heat-1995'] }],
    ],
    [
      'bookmarks.page',
      bookmarks.page({ user: 'ada', limit: 5, after, ...consistency }, context),
      ['list', { table: 'bookmarks', row: 'ada', ...consistency, limit: 5, after }],
    ],
  ])('%s', (_, call$, [method, request]) => {
    call$.subscribe();
    expect(asked).toEqual([[method, request, context]]);
  });
});

describe('a resumed add', () => {
  const add = (zone: string, device: string | null, placement?: 'first'): Operation => ({
    kind: 'add',
    value: encodeAddedFrom({ zone, device }),
    ...(placement && { placement }),
  });
  it('is the same operation at another gateway, whose zone does not matter', () => {
    const first = add('zone-a', 'tv');
    expect(operationToSend(add('zone-b', 'tv'), first)).toBe(first);
    for (const other of [add('zone-a', 'phone'), add('zone-a', 'tv', 'first'), { kind: 'remove' } as const])
      expect(operationToSend(other, first)).toBe(other);
  });
});

describe('a film', () => {
  it('with invalid JSON counts as missing and does not affect others', () => {
    const clock = new SimClock();
    const memory = new MemoryListStore(clock);
    const texts = ['{"id":"heat-1995"}', '{"id":', '', '{"id":"ran-1985"}'];
    const items = texts.map((text, n) => ({ item: `film-${n}`, value: Buffer.from(text) }));
    memory.addAll({ table: 'catalog', row: 'films', items }, context).subscribe();
    const damaged = storedFilms(memory, clock);
    const shown: unknown[] = [];
    const lookup$ = damaged.lookup({ films: items.map(({ item }) => item) }, context);
    lookup$.subscribe(({ found }) => shown.push(found));
    damaged.page({ limit: 5 }, context).subscribe(({ items: listed }) => shown.push(listed));
    lookup$.subscribe(({ found }) => shown.push(found));
    const found = [{ id: 'heat-1995' }, null, null, { id: 'ran-1985' }];
    expect(shown).toEqual([found, found.filter(Boolean), found]);
  });
});

describe('the stored value of a mark', () => {
  it('keeps its format, and is read as earlier releases wrote it', () => {
    expect(Buffer.from(encodeMark(BOOKMARKS, 3_600)).toString()).toBe('\u0001{"secondsWatched":3600,"last":1}');
    expect(decodeMark(BOOKMARKS, Buffer.from('\u0001{"secondsWatched":3600}'))).toBe(3_600);
    expect(Buffer.from(encodeMark(RATINGS, 4)).toString()).toBe('\u0001{"stars":4}');
    expect(decodeMark(RATINGS, encodeMark(RATINGS, 4))).toBe(4);
  });

  it('is ignored if it is damaged, of another kind or of a later version; others are shown', () => {
    const unreadable = [
      new Uint8Array(0),
      Uint8Array.of(1),
      Buffer.from('\u0002{"stars":4}'),
      Buffer.from('\u0001{"stars":"4"}'),
      Buffer.from('\u0001null'),
      encodeMark(BOOKMARKS, 4),
    ];
    for (const bytes of unreadable) expect(decodeMark(RATINGS, bytes)).toBeNull();
    const reply = {
      achieved: {},
      seen: new Uint8Array(0),
      more: false,
      items: [...unreadable, encodeMark(RATINGS, 4)].map((bytes, n) => ({
        item: `film-${n}`,
        position: `${n}`,
        value: bytes,
        writtenAtMs: 0,
      })),
    };
    let shown: unknown;
    const damaged = storedRatings({
      ...store,
      list: () => of(reply) as Observable<never>,
      get: () => of(reply) as Observable<never>,
    });
    damaged.page({ user: 'ada', limit: 5 }, context).subscribe(({ items }) => (shown = items));
    expect(shown).toEqual([{ film: 'film-6', stars: 4, at: '1970-01-01T00:00:00.000Z' }]);
    damaged.lookup({ user: 'ada', films: [] }, context).subscribe(({ found }) => (shown = found));
    expect(shown).toEqual([null, null, null, null, null, null, { film: 'film-6', stars: 4, at: '1970-01-01T00:00:00.000Z' }]);
  });
});
