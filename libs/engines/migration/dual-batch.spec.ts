import { type Item, serviceContext } from '@app/contracts';
import { type ListStore, type PendingBatch, readList, type UncertainBatch } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { BehaviorSubject, type Observable } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { type MigrationPlan, NOT_MIGRATING } from './migration-plan.js';
import { ShadowCalls } from './shadow-calls.js';
import { markedStore } from './testing/marked-store.js';
import { TwoStores } from './two-stores.js';

const KEY = { table: 'favorites', row: 'ann' };

let clock: SimClock;
let stores: { readonly old: MemoryListStore; readonly new: MemoryListStore };
let plan: BehaviorSubject<MigrationPlan>;
let gateway: TwoStores;
function open({ aheadMs = 0, newMaxItems = 10_000 } = {}): void {
  clock = new SimClock();
  stores = { old: new MemoryListStore(clock.at(() => aheadMs)), new: new MemoryListStore(clock, { maxItems: newMaxItems }) };
  stores.old.delayMs = stores.new.delayMs = 5;
  plan = new BehaviorSubject<MigrationPlan>({ ...NOT_MIGRATING, writesBoth: true });
  const sides = { old: markedStore(stores.old, 'o'), new: markedStore(stores.new, 'n') };
  const ports = { sides, plan, clock, isIn: (share: number) => share === 1 };
  gateway = new TwoStores(ports, new ShadowCalls(ports));
}
beforeEach(() => open());

const context = () => serviceContext('test', clock.monotonicMs() + 2_000);
const change = (to: Partial<MigrationPlan>): void => plan.next({ ...plan.value, ...to });

function run<T>(call$: Observable<T>): { readonly reply?: T; readonly error?: UncertainBatch } {
  let ended: { reply?: T; error?: UncertainBatch } | undefined;
  call$.subscribe({ next: (reply) => (ended = { reply }), error: (error: UncertainBatch) => (ended = { error }) });
  clock.runUntil(() => ended !== undefined, 60_000);
  return ended!;
}

/** Items are single letters, unless an array names them. */
function batch(add: string | string[], remove = '', pending?: PendingBatch, store: ListStore = gateway) {
  const items = Array.from(add, (item) => ({ item, value: Uint8Array.of(store === gateway ? 1 : 2) }));
  return run(store.writeAll({ ...KEY, add: items, remove: Array.from(remove), pending }, context()));
}
const clear = (pending?: PendingBatch) => run(gateway.clear({ ...KEY, pending }, context()));
const lists = (): Item[][] => [stores.old, stores.new].map((store) => run(readList(store, KEY, context)).reply!);
const names = (): string[] => lists().map((items) => items.map(({ item }) => item).join(''));

describe.each<Partial<MigrationPlan>>([{ writesBoth: true }, { writesBoth: false, shadowWrites: 1 }])(
  'adds with onlyIfNew, under %o,',
  (to) => {
    function addIfNew(): void {
      change(to);
      run(
        gateway.addAll(
          { ...KEY, items: Array.from('ab', (item) => ({ item, value: Uint8Array.of(1) })), onlyIfNew: true },
          context(),
        ),
      );
      clock.advance(100);
    }

    it('reach neither store if the serving store has one of the items', () => {
      batch('a', '', undefined, stores.old);
      addIfNew();
      expect(names()).toEqual(['a', '']);
    });

    it('reach both stores if only the other store has one of the items', () => {
      batch('a', '', undefined, stores.new);
      addIfNew();
      expect(names()).toEqual(['ab', 'ab']);
    });
  },
);

describe('under dual writes', () => {
  it('a batch leaves the same order, values and dates in both stores', () => {
    batch('ab', '', undefined, stores.old);
    batch('bx', '', undefined, stores.new);
    batch('zycb', 'ax');
    const [old, next] = lists().map((items) => items.map((item) => ({ ...item, position: '' })));
    expect(old!.map(({ item }) => item).join('')).toBe('bzyc');
    expect(next).toEqual(expect.arrayContaining(old!));
    expect(names()[1]!.replace('b', '')).toBe('zyc');
  });

  it('a batch ends although the clocks of the stores are minutes apart', () => {
    open({ aheadMs: 120_000 });
    expect(batch('abc').error).toBeUndefined();
    expect(names()).toEqual(['abc', 'abc']);
  });

  it('only the serving store decides whether a list is full', () => {
    open({ newMaxItems: 1 });
    const value = Uint8Array.of(1);
    const add = (item: string) => run(gateway.write({ ...KEY, item, operation: { kind: 'add', value } }, context()));
    const addAll = (item: string) => run(gateway.addAll({ ...KEY, items: [{ item, value }] }, context()));
    expect([batch('ab').error, add('c').error, addAll('d').error]).toEqual([undefined, undefined, undefined]);
    change({ serving: 'new' });
    expect([batch('e').reply?.results[0], add('f').error, addAll('g').error]).toMatchObject([
      { error: { code: 'LIST_FULL' } },
      { code: 'LIST_FULL' },
      { code: 'LIST_FULL' },
    ]);
    expect(names()).toEqual(['abcd', 'abcd']);
  });

  it('a clear empties a long list in both stores, including what only the other store had', () => {
    batch(Array.from({ length: 500 }, (_, at) => `film-${at}`));
    batch('ab');
    batch('x', '', undefined, stores.new);
    expect(clear().reply).toMatchObject({ removed: 502 });
    expect(names()).toEqual(['', '']);
  });

  it('a half-done clear is completed, and keeps what was added since', () => {
    batch('abc');
    stores.new.loseNextReply(false);
    const { pending } = clear().error!;
    batch('xb');
    expect(clear(pending).reply).toMatchObject({ removed: 3 });
    expect(names()).toEqual(['xb', 'xb']);
  });
});

describe.each([
  ['under the same plan', {}],
  ['after a cutover', { serving: 'new' }],
] as const)('a batch that is retried %s', (_, next) => {
  it.each([
    ['the serving store applied it', 'old', true],
    ['the serving store lost it', 'old', false],
    ['the other store lost it', 'new', false],
  ] as const)('takes effect in both stores, with its first results, if %s', (_what, side, isApplied) => {
    batch('ab');
    stores[side].loseNextReply(isApplied);
    const { pending } = batch('zyb', 'a').error!;
    change(next);
    expect(batch('zyb', 'a', pending).reply!.results.map(({ result }) => result)).toEqual([
      'added',
      'added',
      'present',
      'removed',
    ]);
    expect(names()).toEqual(['bzy', 'bzy']);
  });

  it.each(['old', 'new'] as const)('undoes nothing that was done since (the %s store lost its reply)', (side) => {
    batch('a');
    stores[side].loseNextReply(true);
    const { pending } = batch('zy', 'a').error!;
    batch('a', 'z');
    change(next);
    expect(batch('zy', 'a', pending).error).toBeUndefined();
    expect(names().map((list) => Array.from(list).sort())).toEqual([
      ['a', 'y'],
      ['a', 'y'],
    ]);
  });
});

describe('across a change of plan', () => {
  it('a batch that fails again after the cutover can still be resumed', () => {
    stores.new.loseNextReply(false);
    const first = batch('ab').error!;
    change({ serving: 'new' });
    stores.new.loseNextReply(false);
    const second = batch('ab', '', first.pending).error!;
    expect(batch('ab', '', second.pending).error).toBeUndefined();
    expect(names()).toEqual(['ab', 'ab']);
  });

  it('a half-done batch is complete once the dual writes are abandoned', () => {
    stores.new.loseNextReply(false);
    const { pending } = batch('ab').error!;
    change({ writesBoth: false });
    expect(batch('ab', '', pending).reply).toMatchObject({ results: [{ result: 'added' }, { result: 'added' }] });
  });

  it('a batch from the old store is rejected once only the new store has the writes', () => {
    stores.old.loseNextReply(true);
    const { pending } = batch('ab').error!;
    change({ serving: 'new', writesBoth: false });
    expect(batch('ab', '', pending).error).toMatchObject({ code: 'RETRY_TOKEN_INVALID' });
  });

  it('a clear from before the cutover is rejected, and removes nothing', () => {
    batch('a');
    stores.old.loseNextReply(false);
    const { pending } = clear().error!;
    change({ serving: 'new' });
    expect(clear(pending).error).toMatchObject({ code: 'RETRY_TOKEN_INVALID' });
    expect(names()).toEqual(['a', 'a']);
  });

  it('batches and clears wait while writes are held', () => {
    change({ holdsWrites: true });
    expect([batch('a').error?.code, clear().error?.code]).toEqual(['STORE_QUORUM_UNAVAILABLE', 'STORE_QUORUM_UNAVAILABLE']);
    expect(names()).toEqual(['', '']);
  });
});

it('shadow writes repeat batches and clears in order, and the next step waits for them', () => {
  change({ writesBoth: false, shadowWrites: 1 });
  stores.new.delayMs = 200;
  stores.new.loseNextReply(false);
  batch('ab');
  clear();
  batch('zy');
  expect(gateway.isSettled).toBe(true);
  clock.advance(10_000);
  expect(names()).toEqual(['zy', 'zy']);
  clear();
  change({ writesBoth: true });
  expect(gateway.isSettled).toBe(false);
});
