import { defer, NEVER, Observable, of, type Subscription } from 'rxjs';
import { expect, it } from 'vitest';
import { serviceContext, type TriptychError, PLATFORM_SYSTEM_ROWS } from '@app/contracts';
import { SimClock } from '@app/time';
import { systemRowsIn } from '../../core/row/system-rows.js';
import { ROW_WATCH_LIMITS } from '../../node/rows/row-watch.js';
import { testCluster } from '../../testing/test-cluster.js';
import type { CallKind } from './call-costs.js';
import { NAMES_MAX } from '../../node/summary/list-sizes.js';
import { Tenants } from './tenants.js';

const peerOf = (application: string) => ({ name: `${application}-0123456789`, rights: { read: [], write: ['wishes'] } });
const SHOP = peerOf('book-shop');

interface CallOptions {
  readonly row?: string;
  readonly peer?: Parameters<Tenants['admit']>[3];
  /** By default, one call fills the window of its row. */
  readonly cost?: number;
  readonly timeoutMs?: number;
  readonly reply$?: Observable<object>;
}

const { admission } = testCluster({ seed: 1 }).node('a1');

function scene() {
  const timers = new SimClock();
  const frozen = { forMs: 0 };
  const loop = { lagMs: 0 };
  const clock = {
    ...timers.at(() => 0),
    monotonicMs: () => timers.monotonicMs() + frozen.forMs,
    after: (delayMs: number, task: () => void) => timers.after(Math.max(delayMs, loop.lagMs), task),
  };
  const sizes = { bytes: new Map<string, number>(), emptyRows: new Map<string, number>(), isComplete: true };
  const tenants = new Tenants({ clock, admission, sizes, systemRowOf: systemRowsIn(PLATFORM_SYSTEM_ROWS), ringShare: () => 0.5 });
  const events: string[] = [];
  const messages = new Set<string>();
  const call = (step: CallKind<never>['step'], options: CallOptions = {}): Subscription => {
    const { row = 'ann:wishes', peer = SHOP, cost = 4_000, timeoutMs = 1_000, reply$ = NEVER } = options;
    const context = serviceContext('test', clock.monotonicMs() + timeoutMs, 'write');
    const begin = (): Observable<object> => (events.push(step), reply$);
    const kind = { step, cost: () => cost, addsData: () => true };
    return defer(() => tenants.admit(kind, { table: 'user-sets', row }, context, peer, begin)).subscribe({
      error: ({ code, message }: TriptychError) => (events.push(code), messages.add(message)),
    });
  };
  return { timers, frozen, loop, sizes, tenants, events, messages, call };
}

it('[F23] a waiting COMMIT never begins once it is cancelled or out of time, even if the node was frozen', () => {
  const { timers, frozen, events, call } = scene();
  call('prepare');
  call('commit').unsubscribe();
  call('commit', { timeoutMs: 40 });
  timers.advance(20);
  expect(events).toEqual(['prepare', 'TOO_MANY_REQUESTS']);
  call('commit');
  frozen.forMs = 1_000;
  timers.advance(2);
  expect(events).toEqual(['prepare', 'TOO_MANY_REQUESTS', 'TOO_MANY_REQUESTS']);
  expect(timers.pending).toBe(0);
});

it('a COMMIT takes the place of its PREPARE, and the two count as one call', () => {
  const { tenants, events, call } = scene();
  call('prepare', { reply$: of({ delta: new Uint8Array(1) }) });
  call('prepare');
  call('commit');
  call('commit');
  expect(events).toEqual(['prepare', 'commit']);
  expect(tenants.usage().calls).toMatchObject([{ application: 'book-shop', list: 'wishes', calls: 3, delayed: 2 }]);
});

it('the PREPARE of a conditional write, which may have no COMMIT, does not delay its row', () => {
  const { timers, events, call } = scene();
  call('prepare', { reply$: of({ delta: new Uint8Array(1), found: { item: null } }) });
  call('prepare');
  timers.advance(2);
  expect(events).toEqual(['prepare', 'prepare']);
});

it.each([1, 100])('%i conditional PREPAREs without a COMMIT do not keep the share of another write', (count) => {
  const { timers, events, call } = scene();
  const delta = new Uint8Array(1);
  call('prepare', { cost: 3_000, reply$: of({ delta }) });
  for (let left = count; left > 0; left--) call('prepare', { cost: 1, reply$: of({ delta, found: { item: null } }) });
  call('commit', { cost: 1, reply$: of({}) });
  timers.advance(2);
  events.length = 0;
  for (const cost of [500, 500, 1]) call('prepare', { cost });
  timers.advance(2);
  expect(events).toHaveLength(3);
});

it.each([
  ["; one owner's list is busy", 500, () => 'ann:wishes'],
  ['; the application is limited to 2 calls per second', 2, (count: number) => `user-${count}:wishes`],
  ['', 500, (count: number) => `user-${count}:wishes`],
])('a rejection names its cause: "%s"', (cause, callsPerSecond, rowOf) => {
  const { timers, tenants, messages, call } = scene();
  tenants.setLimits(new Map([['book-shop', { callsPerSecond }]]));
  call('read', { peer: peerOf('other') });
  for (let count = 0; count < 100; count++) call('commit', { row: rowOf(count), timeoutMs: 420 });
  timers.advance(210);
  expect([...messages]).toEqual([`too many calls to wishes are waiting in the store${cause}`]);
});

it('a write that never ends delays its row for 100 ms of idle time, and neither reads nor other applications', () => {
  const { timers, events, call } = scene();
  call('commit');
  call('prepare');
  call('read');
  call('commit', { peer: peerOf('other') });
  timers.advance(100);
  expect(events).toEqual(['commit', 'read', 'commit', 'prepare']);
});

it('reads that end at once leave the event loop to others, sooner if their values are large', () => {
  const { timers, events, call } = scene();
  const reply$ = of({ items: [{ value: new Uint8Array(400_000) }] });
  for (let count = 0; count < 10; count++) call('read', { cost: 100, reply$ });
  expect(events).toHaveLength(2);
  timers.advance(8);
  expect(events).toHaveLength(10);
});

it('a hot row rests only while other rows are in use', () => {
  const { timers, events, call } = scene();
  for (let count = 0; count < 300; count++) call('read', { reply$: of({}) });
  timers.advance(100);
  expect(events.splice(0)).toHaveLength(101);
  call('read', { row: 'bob:wishes' });
  timers.advance(100);
  expect(events).toHaveLength(1 + 10);
});

it('a hot row rests much longer if some of its calls outlast the rest', () => {
  const { timers, events, call } = scene();
  const replyAfter = (delayMs: number) => new Observable<object>((caller) => timers.after(delayMs, () => caller.next({})));
  for (let count = 0; count < 300; count++) call('read', { cost: 2_000, reply$: replyAfter(count % 2 === 0 ? 8 : 12) });
  call('read', { row: 'bob:wishes' });
  timers.advance(100);
  events.length = 0;
  timers.advance(200);
  expect(events).toHaveLength((2 * 200) / 40);
});

it.each([
  ['one row', () => 'ann:wishes', 1],
  ['many rows', (count: number) => `user-${count}:wishes`, 2],
])('writes to %s that are slow because the node is busy expire later, but do expire', (_, rowOf, inWindow) => {
  const { timers, loop, events, call } = scene();
  call('read', { peer: peerOf('other') });
  for (let count = 0; count < 30; count++) call('commit', { row: rowOf(count) });
  loop.lagMs = 10;
  timers.advance(150);
  expect(events.splice(0)).toHaveLength(1 + inWindow);
  timers.advance(300);
  expect(events).toContain('commit');
});

it('a hot row rests longer while the node is busy', () => {
  const { timers, loop, events, call } = scene();
  for (let count = 0; count < 300; count++) call('read', { reply$: of({}) });
  call('read', { row: 'bob:wishes' });
  timers.advance(100);
  loop.lagMs = 10;
  timers.advance(50);
  events.length = 0;
  timers.advance(320);
  expect(events).toHaveLength(320 / 40);
});

it('a hot row rests longest if its calls outlast the rest on a busy node', () => {
  const { timers, loop, events, call } = scene();
  const reply$ = new Observable<object>((caller) => timers.after(45, () => caller.next({})));
  for (let count = 0; count < 300; count++) call('read', { reply$ });
  call('read', { row: 'bob:wishes' });
  timers.advance(100);
  loop.lagMs = 10;
  timers.advance(50);
  events.length = 0;
  timers.advance(300);
  expect(events).toHaveLength(300 / 150);
});

it('large writes cannot fill the memory while they wait', () => {
  const { events, call } = scene();
  for (let count = 0; count < 4; count++) call('prepare', { cost: 1_000_000 });
  expect(events).toEqual(['prepare', 'TOO_MANY_REQUESTS']);
});

it("one application cannot take all of a node's watches", () => {
  const { events, call } = scene();
  const watches = Array.from({ length: 0.8 * ROW_WATCH_LIMITS.watchesPerNode + 1 }, () => call('watch', { cost: 0 }));
  watches[0]!.unsubscribe();
  call('watch', { cost: 0 });
  call('watch', { peer: peerOf('other') });
  expect(events.slice(-4)).toEqual(['watch', 'WATCH_LIMIT', 'watch', 'watch']);
});

it('a node that holds half of the rows enforces half of a storage limit', () => {
  const { sizes, tenants, events, call } = scene();
  tenants.setLimits(new Map([['book-shop', { maxBytes: 1_000 }]]));
  sizes.bytes.set('wishes', 499).set('notes', 5_000);
  call('prepare');
  sizes.bytes.set('wishes', 500);
  call('prepare');
  expect(events).toEqual(['prepare', 'LIST_FULL']);
});

it('reports a limited number of lists, and forgets old calls in the rate', () => {
  const { timers, tenants, call } = scene();
  for (let list = 0; list < NAMES_MAX + 50; list++) call('read', { row: `ann:list-${list}`, peer: { name: 'gateway' }, cost: 1 });
  expect(tenants.usage().calls.slice(NAMES_MAX)).toMatchObject([{ application: null, list: '(other)', callsPerSecond: 10 }]);
  timers.advance(10_000);
  expect(tenants.usage().calls.at(-1)).toMatchObject({ calls: 50, callsPerSecond: 0 });
});
