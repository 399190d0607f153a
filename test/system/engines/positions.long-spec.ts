/** Repeats placements that aim at one place, with each engine's own choice of positions. */
import { describe, expect, it } from 'vitest';
import { type Item, type Placement, serviceContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { positionFor } from '../../../libs/engines/cassandra-store/position.js';
import type { ActorId } from '../../../libs/store/src/core/causality/dot.js';
import { positionBetween } from '../../../libs/store/src/core/row/position.js';

const TIMES = 100_000;
const KEPT = 19;
const NOW_MS = 1_700_000_000_000;
const ACTORS = ['00000000a1b2c3d4', 'ffffffff00000001', '3c91d07e55aa55aa'] as ActorId[];
const MARKS = ['0001', 'zzzz', 'Kq7b'];

/** Returns a position between two others, where undefined is an end of the list. The clocks of the three writers disagree. */
type Engine = (low: string | undefined, high: string | undefined, step: number, writer: number) => string | null;

const ENGINES: Readonly<Record<string, Engine>> = {
  'the built-in engine': (low, high, step, writer) =>
    positionBetween(low ?? '', high ?? null, 256 * (NOW_MS + step - 5_000 * writer), {
      actor: ACTORS[writer]!,
      counter: step + 1,
    }),
  Cassandra: (low, high, step, writer) => {
    const places = [low, high].filter((position) => position !== undefined).map((position) => ({ item: position, position }));
    const placement = low === undefined ? (high === undefined ? 'last' : { before: high }) : { after: low };
    return positionFor('new', placement, places, 1_000 * (NOW_MS + step) + writer, MARKS[writer]!);
  },
};

/** Each step removes the item at `from`, and then inserts one at `to`. The engines treat a move and an add alike. */
type Pattern = (step: number, draw: (below: number) => number) => { readonly from: number; readonly to: number };

const LAST = KEPT - 1;
const PATTERNS: Readonly<Record<string, Pattern>> = {
  'adds directly after a pinned first item': () => ({ from: LAST, to: 1 }),
  'adds directly before a pinned last item': () => ({ from: 0, to: LAST - 1 }),
  'swaps of two neighbours, by moving the first down': () => ({ from: 5, to: 6 }),
  'swaps of two neighbours, by moving the second up': () => ({ from: 6, to: 5 }),
  'moves of any item to the place after a pinned one': (_, draw) => ({ from: 1 + draw(LAST), to: 1 }),
  'adds on alternating sides of a pinned item': (step) => (step % 2 === 0 ? { from: 0, to: 8 } : { from: LAST, to: 10 }),
  'adds between the last two adds': (step) => (step % 2 === 0 ? { from: 0, to: 8 } : { from: LAST, to: 9 }),
  'adds after a pinned item, among other moves': (_, draw) => ({ from: 1 + draw(LAST), to: draw(2) === 0 ? 1 : 1 + draw(3) }),
  'random moves between two pinned items': (_, draw) => ({ from: 1 + draw(LAST - 1), to: 1 + draw(LAST - 1) }),
};

function filled(engine: Engine): string[] {
  const list: string[] = [];
  while (list.length < KEPT) list.push(engine(list.at(-1), undefined, list.length, 0)!);
  return list;
}

/** Returns the length of the longest position. Avoids `expect` in the loop, which would take most of the time. */
function repeat(engine: Engine, pattern: Pattern, list = filled(engine)): number {
  const random = new SeededRandom(1);
  const draw = (below: number): number => Math.floor(below * random.fraction());
  let longest = 0;
  for (let step = 0; step < TIMES; step++) {
    const { from, to } = pattern(step, draw);
    list.splice(from, 1);
    const [low, high] = [list[to - 1], list[to]];
    const position = engine(low, high, 5_000 + step, step % ACTORS.length);
    if (position === null || position <= (low ?? '') || position >= (high ?? '~'))
      throw new Error(`step ${step}: expected ${low} < ${position} < ${high}`);
    list.splice(to, 0, position);
    longest = Math.max(longest, position.length);
  }
  return longest;
}

const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** How both engines of 0.4.0 choose the digits before the writer's. */
function releasedMidpoint(low: string, high: string): string {
  let digits = '';
  for (let at = 0, isBelow = false; ; at++) {
    const from: number = at < low.length ? DIGITS.indexOf(low[at]!) : 0;
    const to: number = isBelow || at >= high.length ? DIGITS.length : DIGITS.indexOf(high[at]!);
    if (to - from > 1) return digits + DIGITS[(from + to) >> 1];
    digits += DIGITS[from];
    isBelow ||= from < to;
  }
}

describe.each(Object.entries(ENGINES))('positions on %s', (_, engine) => {
  it.each(Object.entries(PATTERNS))('stay short through 100,000 %s', (_title, pattern) => {
    expect(repeat(engine, pattern)).toBeLessThan(64);
  });

  it.each([
    ['after', 1],
    ['before', -1],
  ])('stay short and distinct while three writers add %s one item at once', (_title, side) => {
    const [low, high] = filled(engine) as [string, string];
    let newest = side === 1 ? high : low;
    for (let step = 0; step < TIMES / 3; step++) {
      const [from, to] = side === 1 ? [low, newest] : [newest, high];
      const added = ACTORS.map((_actor, writer) => engine(from, to, step, writer)!).sort();
      if (![from, ...added].every((position, at) => position < (added[at] ?? to)))
        throw new Error(`step ${step}: ${added.join()}`);
      newest = added.at(side === 1 ? 0 : -1)!;
    }
    expect(newest.length).toBeLessThan(64);
  });

  it.each([
    ['adds after a pinned item', 1, LAST],
    ['swaps', 6, 5],
  ])('last 100,000 more %s, once 0.4.0 has used them up', (_title, to, from) => {
    const list = filled(engine);
    for (;;) {
      const rest = list.toSpliced(from, 1);
      const position = `${releasedMidpoint(rest[to - 1]!, rest[to]!)}Jk0abcde2`;
      if (position.length > 256) break;
      list.splice(0, KEPT, ...rest.toSpliced(to, 0, position));
    }
    expect(repeat(engine, () => ({ from, to }), list)).toBeLessThanOrEqual(256);
    // Once the fixed neighbour has been moved, new positions are short again.
    const first = engine(undefined, list[1], 2 * TIMES, 0)!;
    expect(engine(first, list[to], 2 * TIMES + 1, 0)!.length).toBeLessThan(40);
  });

  it('leave room for a writer of 0.4.0, and fit between its positions', () => {
    const mixed: Engine = (low, high, step, writer) =>
      writer === 2 && low !== undefined && high !== undefined
        ? `${releasedMidpoint(low, high)}${step}1`
        : engine(low, high, step, writer);
    expect(repeat(mixed, PATTERNS['random moves between two pinned items']!)).toBeLessThan(64);
  });
});

it.each(Object.entries(PATTERNS))('positions in the in-memory store stay short through %s', (_, pattern) => {
  const store = new MemoryListStore(new SimClock());
  const random = new SeededRandom(1);
  const key = { table: 'favorites', row: 'ann' };
  const context = serviceContext('test', Infinity);
  const add = (item: string, placement: Placement): void =>
    void store.write({ ...key, item, operation: { kind: 'add', value: new Uint8Array(0), placement } }, context).subscribe();
  const names = Array.from({ length: KEPT }, (_name, at) => `item-${at}`);
  for (const name of names) add(name, 'last');
  for (let step = 0; step < 1_500; step++) {
    const { from, to } = pattern(step, (below) => Math.floor(below * random.fraction()));
    const [name] = names.splice(from, 1) as [string];
    add(name, { after: names[to - 1]! });
    names.splice(to, 0, name);
  }
  let items: readonly Item[] = [];
  store.list({ ...key, limit: KEPT }, context).subscribe((page) => (items = page.items));
  expect(items.map(({ item }) => item)).toEqual(names);
  expect(Math.max(...items.map(({ position }) => position.length))).toBeLessThan(40);
});
