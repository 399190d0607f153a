import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { RowKey, TriptychError } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { dotText } from '../../core/causality/dot.js';
import { NOTHING_KNOWN } from '../../core/row/causal-map.js';
import type { Delta } from '../../core/row/delta.js';
import { INLINE_ROW_BYTES } from '../../core/row/inline-items.js';
import { decodeDifference, encodeDifference } from '../../core/row/row-difference.js';
import { RowHasher } from '../../core/row/row-header.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { openMemoryEngine, type OpenedMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { actorIdFrom } from '../../core/causality/dot.js';
import { keysOf } from './row-records.js';
import type { Settle } from './row-drafts.js';
import { RowStore } from './row-store.js';
import { StoredRow } from './stored-row.js';
import { LEAF_COUNT } from '../../core/merkle/merkle-tree.js';
import { tokenCursor } from '../walk/token-cursor.js';

const KEY: RowKey = { table: 'favorites', row: 'ann' };
const OTHER: RowKey = { table: 'favorites', row: 'bob' };
const clock = new SimClock();

/** The storage of one replica: a row store over its own simulated disk. */
class Held {
  readonly disk: SimDisk;
  readonly damaged: RowKey[] = [];
  readonly gains: [string, number][] = [];
  engine!: OpenedMemoryEngine;
  rows!: RowStore;

  /** @param inlineRowBytes 0 to split every row into records, each of which can rot by itself */
  constructor(
    seed = 1,
    readonly inlineRowBytes = INLINE_ROW_BYTES,
  ) {
    this.disk = new SimDisk(clock, new SeededRandom(seed));
    this.open();
  }

  open(): void {
    this.engine = openMemoryEngine({ disk: this.disk, clusterId: 'c', nodeId: 'n' });
    this.rows = new RowStore(
      this.engine.engine,
      new RowHasher(new Uint8Array(16)),
      () => 'latest',
      (key) => this.damaged.push(key),
      (_key, _before, _after, gains) =>
        this.gains.push(...('shown' in gains ? gains.shown('latest').map(({ item }): [string, number] => [item, 1]) : gains)),
      undefined,
      this.inlineRowBytes,
    );
  }

  /** Runs one write to completion. */
  settled(write: (settle: Settle) => void): Error | undefined {
    let outcome: { error: Error | undefined } | null = null;
    write((error) => (outcome = { error }));
    clock.runUntil(() => outcome !== null, 10_000);
    return outcome!.error;
  }

  apply(delta: Delta, key = KEY): void {
    expect(this.settled((settle) => this.rows.apply(key, delta, settle))).toBeUndefined();
  }

  names(): string[] {
    return this.rows.page(KEY, 500).items.map((item) => item.item);
  }

  context(): string[] {
    return [...this.rows.header(KEY).context.dots()].map(dotText).sort();
  }
}

const writer = (name = 9): MemoryRow => new MemoryRow(actorIdFrom(new Uint8Array(8).fill(name)));
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Counts the records read from an engine from now on. */
function countReads(engine: StorageEngine): { count: number } {
  const reads = { count: 0 };
  const { get, scan } = { get: engine.get.bind(engine), scan: engine.scan.bind(engine) };
  engine.get = (key) => {
    reads.count++;
    return get(key);
  };
  engine.scan = (range, visit) =>
    scan(range, (key, value) => {
      reads.count++;
      return visit(key, value);
    });
  return reads;
}

it('[F8] a damage mark that is not durable yet outlasts any number of other headers in the cache', () => {
  const held = new Held();
  held.rows.markDamaged(KEY);
  // Each row is read twice, so that the full cache admits it.
  for (let first = 0; first < 21_000; first += 300)
    for (let at = 0; at < 600; at++) held.rows.header({ table: 'favorites', row: `user-${first + (at % 300)}` });
  expect(held.rows.header(KEY).isDamaged).toBe(true);
});

describe('[T1] readers see durable state only', () => {
  it('[F12] a write becomes visible in items, pages and digests when it is synced, not before', () => {
    const held = new Held();
    const before = hex(held.rows.digest(KEY));
    let isDurable = false;
    held.rows.apply(KEY, writer().add('x'), () => (isDurable = true));
    expect([held.names(), hex(held.rows.digest(KEY)), held.rows.item(KEY, 'x')]).toEqual([[], before, null]);
    expect(held.rows.latestItem(KEY, 'x')).not.toBeNull();
    clock.runUntil(() => isDurable, 1_000);
    expect(held.names()).toEqual(['x']);
    expect(hex(held.rows.digest(KEY))).not.toBe(before);
  });

  it('[F12] a duplicate is acknowledged when the first copy is durable', () => {
    const held = new Held();
    const delta = writer().add('x');
    const order: string[] = [];
    held.rows.apply(KEY, delta, () => order.push('first'));
    held.rows.apply(KEY, delta, () => order.push('duplicate'));
    expect(order).toEqual([]);
    clock.runUntil(() => order.length === 2, 1_000);
    expect(order).toEqual(['first', 'duplicate']);
    held.rows.apply(KEY, delta, () => order.push('later'));
    expect(order).toEqual(['first', 'duplicate', 'later']);
  });

  it('[F12] a power cut takes back nothing that was visible', () => {
    for (let seed = 1; seed <= 30; seed++) {
      const held = new Held(seed);
      const source = writer();
      const shown: string[] = [];
      for (let i = 0; i < 8; i++) held.rows.apply(KEY, source.add(`x${i}`), () => shown.push(`x${i}`));
      clock.advance(seed * 0.05);
      const seen = held.names();
      expect(seen.sort()).toEqual([...shown].sort());
      held.disk.powerLoss();
      held.open();
      expect(held.names()).toEqual(expect.arrayContaining(seen));
    }
  });
});

describe('[T2] a small row is one record, and a larger one is split', () => {
  it('equals the same row in memory after any operations, in items, context and counts', async () => {
    const step = fc.record({
      kind: fc.constantFrom('add', 'remove', 'move', 'deliver'),
      item: fc.constantFrom('x', 'y', 'z'),
      which: fc.nat(20),
    });
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 25 }),
        fc.nat(),
        fc.constantFrom(INLINE_ROW_BYTES, 180, 0),
        (steps, seed, inlineRowBytes) => {
          const held = new Held(seed, inlineRowBytes);
          const mirror = writer(1);
          const elsewhere = writer(2);
          const deltas: Delta[] = [];
          let places = 0;
          for (const { kind, item, which } of steps) {
            if (kind === 'add') deltas.push(elsewhere.add(item, `p${places++}`));
            else if (kind === 'remove') deltas.push(elsewhere.remove(item));
            else if (kind === 'move') deltas.push(elsewhere.move(item, `p${places++}`));
            const delta = deltas[which % Math.max(1, deltas.length)];
            if (delta === undefined) continue;
            mirror.apply(delta);
            held.rows.apply(KEY, delta, () => {});
          }
          expect(held.settled((settle) => held.rows.applyAll(KEY, deltas.slice(0, 1), settle))).toBeUndefined();
          for (const delta of deltas.slice(0, 1)) mirror.apply(delta);
          expect(held.context()).toEqual(mirror.context());
          const live = [...new Set(['x', 'y', 'z'])]
            .flatMap((item) => held.rows.latestVersions(KEY, item).map((version) => dotText(version.dot)))
            .sort();
          expect(live).toEqual(mirror.live());
          expect(held.rows.header(KEY).itemCount).toBe(held.names().length);
          expect(held.rows.itemNames(KEY)).toEqual(held.names());
          // The hash updated by XOR must equal the hash of the versions present.
          const rebuilt = new Held();
          rebuilt.settled((settle) => rebuilt.rows.merge(KEY, mirror.snapshotFor(NOTHING_KNOWN), settle));
          expect(hex(rebuilt.rows.digest(KEY))).toBe(hex(held.rows.digest(KEY)));
          expect(rebuilt.names()).toEqual(held.names());
        },
      ),
      { numRuns: 180 },
    );
  });

  it('pages through the order index, which holds every item once', () => {
    const held = new Held();
    const source = writer();
    for (let i = 0; i < 25; i++) held.apply(source.add(`x${i}`, `p${String(99 - i)}`));
    const seen: string[] = [];
    let after: { position: string; item: string } | undefined;
    for (;;) {
      const page = held.rows.page(KEY, 10, after);
      seen.push(...page.items.map((item) => item.item));
      after = page.items.at(-1);
      if (!page.more) break;
    }
    expect(seen).toEqual(Array.from({ length: 25 }, (_, i) => `x${24 - i}`));
  });

  it.each([
    ['small', INLINE_ROW_BYTES],
    ['split', 0],
  ])('returns the last items of a %s row, the last one first', (_, inlineRowBytes) => {
    const held = new Held(1, inlineRowBytes);
    const source = writer();
    expect(held.rows.lastPage(KEY, 2)).toEqual({ items: [], more: false, fromEnd: true });
    for (const name of ['b', 'a', 'c']) held.apply(source.add(name, `p${name}`));
    const { items, more, fromEnd } = held.rows.lastPage(KEY, 2);
    expect([items.map(({ item }) => item), more, fromEnd]).toEqual([['c', 'b'], true, true]);
    expect(held.rows.lastPage(KEY, 3)).toEqual({ items: held.rows.page(KEY, 3).items.toReversed(), more: false, fromEnd: true });
  });

  it('reads the page and not the list: 51 records for 50 of 3,000 items, wherever the page starts', () => {
    const held = new Held();
    const source = writer();
    const deltas = Array.from({ length: 3_000 }, (_, i) => source.add(`x${i}`, `p${String(i).padStart(4, '0')}`));
    expect(held.settled((settle) => held.rows.applyAll(KEY, deltas, settle))).toBeUndefined();
    held.rows.header(KEY);
    const reads = countReads(held.engine.engine);
    for (const after of [undefined, { position: 'p1500', item: 'x1500' }]) {
      reads.count = 0;
      expect(held.rows.page(KEY, 50, after).items).toHaveLength(50);
      expect(reads.count).toBe(51);
    }
    reads.count = 0;
    expect(held.rows.lastPage(KEY, 50).items).toHaveLength(50);
    expect(reads.count).toBe(51);
    reads.count = 0;
    held.apply(source.add('y', 'p0001x'));
    expect(reads.count).toBeLessThanOrEqual(3);
  });

  it('reads a first page once, and again after a write or a repair of the order index', () => {
    const held = new Held(1, 0);
    const made = writer();
    held.apply(made.add('a'));
    held.apply(made.add('b'));
    const reads = countReads(held.engine.engine);
    expect([held.names(), reads.count]).toEqual([['a', 'b'], 2]);
    expect([held.names(), reads.count]).toEqual([['a', 'b'], 2]);
    held.apply(made.add('c'));
    expect(held.names()).toEqual(['a', 'b', 'c']);
    const { position, item } = held.rows.page(KEY, 500).items[0]!;
    held.settled((settle) => held.engine.engine.write([{ key: keysOf(KEY).order(position, item), value: null }], settle));
    held.settled((settle) => held.rows.rewriteIndexes(KEY, settle));
    reads.count = 0;
    expect([held.names(), reads.count]).toEqual([['a', 'b', 'c'], 3]);
  });

  it('returns large values, which are not in the order index', () => {
    const held = new Held();
    const value = new Uint8Array(60_000).fill(5);
    const { dot } = writer().add('x');
    held.apply({ item: 'x', dot, hlc: 0, supersedes: [], version: { facet: 'cell', position: 'p', value } });
    expect(new Uint8Array(held.rows.page(KEY, 1).items[0]!.value)).toEqual(value);
  });

  it('[C8] changes nothing if the concurrent versions of an item do not fit in one record', () => {
    const held = new Held();
    const add = (counter: number, item: string): Delta => {
      const value = new Uint8Array(64 * 1024).fill(counter);
      return {
        item,
        dot: { actor: actorIdFrom(new Uint8Array(8).fill(9)), counter },
        hlc: counter,
        supersedes: [],
        version: { facet: 'cell', position: `m${counter}`, value },
      };
    };
    const siblings = Array.from({ length: 15 }, (_, index) => add(index + 1, 'heat'));
    for (const delta of siblings) held.apply(delta);
    const before = held.context();
    expect(held.settled((settle) => held.rows.apply(KEY, add(16, 'heat'), settle))).toMatchObject({
      code: 'STORE_REQUEST_FAILED',
    });
    expect(held.context()).toEqual(before);
    held.apply(siblings[0]!); // again
    held.apply(add(17, 'ran'));
    expect(held.rows.header(KEY).context.has({ ...siblings[0]!.dot, counter: 16 })).toBe(false);
    expect(held.names()).toEqual(['heat', 'ran']);
  });

  it('refuses writes while 8,192 wait for a disk that hangs, and accepts them again afterwards', () => {
    const held = new Held();
    held.disk.slow(1_000);
    const maker = writer();
    const outcomes: (string | undefined)[] = [];
    for (let row = 0; row < 8_200; row++)
      held.rows.apply({ table: 'favorites', row: `user-${row}` }, maker.add('heat', `m${row}`), (error) =>
        outcomes.push((error as TriptychError | undefined)?.code),
      );
    expect(outcomes).toEqual(Array.from({ length: 8 }, () => 'STORE_READ_ONLY'));
    clock.advance(60_000);
    expect(outcomes).toHaveLength(8_200);
    held.apply(maker.add('ran', 'n'));
  });

  it('keeps rows with a common name prefix apart', () => {
    const held = new Held();
    held.apply(writer().add('x'), { table: 'favorites', row: 'an' });
    held.apply(writer().add('y'), { table: 'favorites', row: 'ann-2' });
    expect(held.names()).toEqual([]);
  });
});

describe('[R1] the difference between two replicas', () => {
  const through = (from: Held, to: Held): void => {
    const difference = from.rows.difference(KEY, to.rows.header(KEY));
    if (difference !== null)
      expect(
        to.settled((settle) => to.rows.applyDifference(KEY, decodeDifference(encodeDifference(difference)), settle)),
      ).toBeUndefined();
  };

  it('consists of whole operations, removals included, while those are remembered', () => {
    const [a, b] = [new Held(), new Held()];
    const source = writer();
    for (const delta of [source.add('x'), source.add('y')]) {
      a.apply(delta);
      b.apply(delta);
    }
    a.apply(source.remove('x'));
    const difference = a.rows.difference(KEY, b.rows.header(KEY));
    expect(difference).toMatchObject({ kind: 'deltas', deltas: [{ item: 'x', version: null }] });
    through(a, b);
    expect(b.names()).toEqual(['y']);
    expect(hex(b.rows.digest(KEY))).toBe(hex(a.rows.digest(KEY)));
    expect(a.rows.difference(KEY, b.rows.header(KEY))).toBeNull();
  });

  it('is a snapshot once they are forgotten, with the same result', () => {
    const [a, b] = [new Held(), new Held()];
    const source = writer();
    const common = [source.add('x'), source.add('y')];
    for (const delta of common) {
      a.apply(delta);
      b.apply(delta);
    }
    a.apply(source.remove('x'));
    a.apply(source.add('z'));
    a.disk.crash();
    a.open();
    expect(a.rows.difference(KEY, b.rows.header(KEY))?.kind).toBe('snapshot');
    through(a, b);
    expect(b.names()).toEqual(['y', 'z']);
    expect(hex(b.rows.digest(KEY))).toBe(hex(a.rows.digest(KEY)));
  });

  it('takes several rounds if it does not fit in one message, and leaves both equal', () => {
    const [a, b] = [new Held(), new Held()];
    const value = new Uint8Array(60_000);
    const source = writer();
    for (let i = 0; i < 40; i++) {
      const { dot } = source.add(`x${i}`);
      a.apply({ item: `x${i}`, dot, hlc: 0, supersedes: [], version: { facet: 'cell', position: `p${i}`, value } });
    }
    a.disk.crash();
    a.open();
    expect(a.rows.difference(KEY, b.rows.header(KEY))).toMatchObject({ kind: 'deltas', isPartial: true });
    for (let round = 0; round < 5; round++) through(a, b);
    expect(hex(b.rows.digest(KEY))).toBe(hex(a.rows.digest(KEY)));
  });

  it('[F6] [F8] is refused as a snapshot by a row that has lost part of its base', () => {
    const [a, b] = [new Held(), new Held(1, 0)];
    const source = writer();
    const delta = source.add('x');
    a.apply(delta);
    b.apply(delta);
    a.apply(source.add('y'));
    a.disk.crash();
    a.open();
    const difference = a.rows.difference(KEY, b.rows.header(KEY))!;
    b.engine.tables.live!.rot(Buffer.from('favorites\0ann\0ix', 'latin1'));
    expect(() => b.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    const error = b.settled((settle) => b.rows.applyDifference(KEY, difference, settle));
    expect((error as TriptychError).code).toBe('STORE_ROW_DAMAGED');
    expect(b.rows.latestHeader(KEY).context.dotCount).toBe(0);
  });
});

describe('[F8] a damaged record', () => {
  const damagedRow = (): Held => {
    const held = new Held(1, 0);
    const source = writer();
    for (const item of ['x', 'y', 'z']) held.apply(source.add(item));
    held.apply(source.remove('z'));
    held.engine.tables.live!.rot(Buffer.from('favorites\0ann\0ix', 'latin1'));
    return held;
  };

  it('marks its row when it is read, and the row serves nothing', () => {
    const held = damagedRow();
    expect(() => held.rows.item(KEY, 'x')).toThrow(expect.objectContaining({ code: 'STORE_ROW_DAMAGED' }));
    expect(held.damaged).toEqual([KEY]);
    expect(held.rows.header(KEY).isDamaged).toBe(true);
    // The row's context covers only what its intact versions prove, which excludes both the lost add and the removal.
    expect(held.context()).toHaveLength(1);
    for (const read of [
      () => held.rows.page(KEY, 10),
      () => held.rows.item(KEY, 'y'),
      () => held.rows.difference(KEY, NOTHING_KNOWN),
    ]) {
      expect(read).toThrow(expect.objectContaining({ code: 'STORE_ROW_DAMAGED' }));
    }
  });

  it('keeps its row marked over a restart, until the damage is cleared', () => {
    const held = damagedRow();
    expect(() => held.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    clock.advance(100);
    held.disk.powerLoss();
    held.open();
    expect(held.rows.header(KEY).isDamaged).toBe(true);
    expect(held.damaged).toHaveLength(2);
    held.settled((settle) => held.rows.clearDamage(KEY, settle));
    expect(held.names()).toEqual(['y']);
  });

  it('counts just as much in the order index or the header', () => {
    for (const record of ['favorites\0ann\0h', 'favorites\0ann\0oy\0y']) {
      const held = new Held(1, 0);
      const source = writer();
      for (const item of ['x', 'y']) held.apply(source.add(item));
      held.disk.crash();
      held.open();
      held.engine.tables.live!.rot(Buffer.from(record, 'latin1'));
      expect(() => held.rows.page(KEY, 10)).toThrow(expect.objectContaining({ code: 'STORE_ROW_DAMAGED' }));
      expect(held.context()).toHaveLength(2);
      held.settled((settle) => held.rows.clearDamage(KEY, settle));
      expect(held.names()).toEqual(['x', 'y']);
    }
  });

  it('fails the writes in flight when it is found, but not later ones', () => {
    const held = damagedRow();
    const source = writer(3);
    let outcome: Error | undefined | 'waiting' = 'waiting';
    held.rows.apply(KEY, source.add('w'), (error) => (outcome = error));
    expect(() => held.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    clock.advance(100);
    expect(outcome).toMatchObject({ code: 'STORE_ROW_DAMAGED' });
    held.apply(source.add('v'));
    expect(held.rows.latestItem(KEY, 'v')).not.toBeNull();
    expect(held.rows.latestItem(KEY, 'w')).not.toBeNull();
  });

  const smallRow = (): Held => {
    const held = new Held();
    const source = writer();
    for (const item of ['x', 'y']) held.apply(source.add(item));
    return held;
  };
  const rots = (held: Held): void => held.engine.tables.live!.rot(keysOf(KEY).header());
  const isGone = (held: Held): void => held.engine.tables.live!.apply([{ key: keysOf(KEY).header(), value: null }]);
  /** Writes a record that has a valid checksum, but whose item claims to be longer than the record. */
  const isNoneOfOurs = (held: Held): void => {
    const value = new Uint8Array(held.engine.engine.get(keysOf(KEY).header())!);
    value[5] = 0x7f;
    held.settled((settle) => held.engine.engine.write([{ key: keysOf(KEY).header(), value }], settle));
  };

  it.each([
    ['rots', rots],
    ['is gone', isGone],
    ['is none of ours', isNoneOfOurs],
  ])('of a small row, whose only record %s, takes all of it, whoever meets it first', (_, harm) => {
    const meetings: ((held: Held) => void)[] = [
      (held) => void held.names(),
      (held) => void held.rows.item(KEY, 'x'),
      (held) => void held.rows.difference(KEY, NOTHING_KNOWN),
      (held) => void (held.rows.header(KEY), held.rows.itemNames(KEY)),
      (held) => held.rows.apply(KEY, writer(3).add('x'), () => {}),
      (held) => held.rows.apply(KEY, writer(3).add('w'), () => {}),
      (held) => held.rows.merge(KEY, new MemoryRow(writer(3).actor).snapshotFor(NOTHING_KNOWN), () => {}),
    ];
    for (const meet of meetings) {
      for (const isKnown of [true, false]) {
        const held = smallRow();
        held.disk.crash();
        held.open();
        if (isKnown) held.rows.item(KEY, 'x');
        harm(held);
        try {
          meet(held);
        } catch (error) {
          expect(error).toMatchObject({ code: 'STORE_ROW_DAMAGED' });
        }
        clock.advance(100);
        expect({ [meet.toString()]: held.damaged }).toEqual({ [meet.toString()]: [KEY] });
        expect(held.rows.header(KEY).isDamaged).toBe(true);
        expect(held.context().filter((dot) => dot.startsWith(writer().actor))).toEqual([]);
      }
    }
  });

  it('that rots between the reads of its header and of its items is served intact once, and is then found damaged', () => {
    const held = smallRow();
    const intact = held.rows.item(KEY, 'x');
    held.disk.crash();
    held.open();
    held.rows.header(KEY);
    rots(held);
    expect(intact).not.toBeNull();
    expect(held.rows.item(KEY, 'x')).toEqual(intact);
    expect(() => held.rows.item(KEY, 'x')).toThrow(/is damaged/);
  });

  it('that was the whole of a small row, or is missing, leaves only what is written afterwards', () => {
    for (const harm of [rots, isGone]) {
      const held = smallRow();
      const source = writer(3);
      held.disk.crash();
      held.open();
      harm(held);
      expect(() => held.rows.page(KEY, 10)).toThrow(expect.objectContaining({ code: 'STORE_ROW_DAMAGED' }));
      expect([held.damaged, held.context()]).toEqual([[KEY], []]);
      held.apply(source.add('z'));
      expect(held.rows.header(KEY).isDamaged).toBe(true);
      held.settled((settle) => held.rows.clearDamage(KEY, settle));
      expect(held.names()).toEqual(['z']);
    }
  });

  it('that a write in flight replaces is found by that write, which restores all that is not lost', () => {
    const held = new Held();
    const source = writer();
    held.apply(source.add('x'));
    const outcomes: unknown[] = [];
    held.rows.apply(KEY, source.add('y'), (error) => outcomes.push(error));
    held.engine.tables.live!.rot(Buffer.from('favorites\0ann\0h', 'latin1'));
    expect(() => held.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    clock.advance(100);
    expect(outcomes).toEqual([expect.objectContaining({ code: 'STORE_ROW_DAMAGED' })]);
    expect(held.context()).toHaveLength(2);
    held.settled((settle) => held.rows.clearDamage(KEY, settle));
    expect(held.names()).toEqual(['x', 'y']);
  });

  it('of a short row with split records leaves none behind that is on its way to disk', () => {
    const held = new Held(1, 120);
    const source = writer();
    for (const item of ['x', 'y', 'z', 'w', 'v']) held.apply(source.add(item));
    for (const item of ['z', 'w', 'v']) held.apply(source.remove(item));
    const records = (): string[] => {
      const keys: string[] = [];
      held.engine.engine.scan(
        keysOf(KEY).all(),
        (key) => void keys.push(Buffer.from(key).toString('latin1').slice('favorites\0ann\0'.length)),
      );
      return keys;
    };
    expect(records()).toEqual(['h', 'ix', 'iy', 'oy\0y', 'ox\0x'].sort());
    held.rows.apply(KEY, source.add('new'), () => {});
    held.engine.tables.live!.rot(Buffer.from('favorites\0ann\0ix', 'latin1'));
    expect(() => held.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    clock.advance(100);
    expect(records()).toEqual(['h', 'inew', 'iy', 'onew\0new', 'oy\0y']);
  });

  it('found while its row is dropped is rewritten first, and the next attempt drops everything', () => {
    const held = new Held(1, 0);
    const source = writer();
    for (const item of ['x', 'y']) held.apply(source.add(item));
    held.settled((settle) => held.engine.engine.write([{ key: keysOf(KEY).order('y', 'y'), value: null }], settle));
    held.engine.tables.live!.rot(keysOf(KEY).item('x'));
    expect(held.settled((settle) => held.rows.drop(KEY, settle))).toMatchObject({ code: 'STORE_FAILED' });
    clock.advance(100);
    expect(held.settled((settle) => held.rows.drop(KEY, settle))).toBeUndefined();
    held.disk.crash();
    held.open();
    expect([held.names(), held.rows.header(KEY).isDamaged]).toEqual([[], false]);
  });

  it('does not affect other rows', () => {
    const held = damagedRow();
    held.apply(writer(4).add('x'), OTHER);
    expect(() => held.rows.item(KEY, 'x')).toThrow('is damaged on this node');
    expect(held.rows.item(OTHER, 'x')).not.toBeNull();
  });
});

describe.each([
  ['one record', INLINE_ROW_BYTES],
  ['split records', 0],
])('[W13] a whole row in %s', (_, inlineRowBytes) => {
  const held = (...deltas: Delta[]): Held => {
    const replica = new Held(1, inlineRowBytes);
    for (const delta of deltas) replica.apply(delta);
    return replica;
  };
  const storedAt = (replica: Held): StoredRow => replica.rows.storedRow(KEY, Infinity)!;
  const take = (to: Held, from: Held): Error | undefined => to.settled((settle) => to.rows.takeStored([storedAt(from)], settle));

  it('is written unchanged by a replica that lacks it, and reported as a change', () => {
    const source = writer();
    const from = held(source.add('x'), source.add('y'), source.add('z'), source.move('y', 'a'), source.remove('z'));
    const to = held();
    expect(to.names()).toEqual([]);
    expect(take(to, from)).toBeUndefined();
    expect([to.names(), to.gains.map(String).sort().join(' ')]).toEqual([['y', 'x'], 'x,1 y,1']);
    to.disk.powerLoss();
    to.open();
    expect(storedAt(to).records).toEqual(storedAt(from).records);
    expect([...tokenCursor(to.engine.engine, { ranges: [{ start: 0, end: LEAF_COUNT }] })]).toMatchObject([KEY]);
  });

  it('is merged with what the replica has, whether that is durable, in flight or written meanwhile', () => {
    for (const when of ['durable', 'in flight', 'meanwhile']) {
      const source = writer();
      const from = held(source.add('x'), source.add('gone'));
      const local = [source.remove('gone'), writer(4).add('y')];
      const to = held(...(when === 'durable' ? local : []));
      if (when === 'in flight') to.rows.applyAll(KEY, local, () => {});
      to.rows.takeStored([storedAt(from)], () => {});
      if (when === 'meanwhile') to.rows.applyAll(KEY, local, () => {});
      clock.advance(100);
      for (const delta of local) from.apply(delta);
      expect([when, to.names(), hex(to.rows.digest(KEY))]).toEqual([when, ['x', 'y'], hex(from.rows.digest(KEY))]);
    }
  });

  it('writes nothing if the replica has it, but waits until that copy is durable', () => {
    const add = writer().add('x');
    const [from, to] = [held(add), held()];
    to.rows.apply(KEY, add, () => {});
    expect(take(to, from)).toBeUndefined();
    expect([to.names(), to.engine.engine.stats().batches]).toEqual([['x'], 1]);
  });

  it('is not handed out once it is damaged', () => {
    const rotten = held(writer().add('x'));
    rotten.engine.tables.live!.rot(storedAt(rotten).records.at(-1)!.key);
    expect(rotten.rows.storedRow(KEY, Infinity)).toBeNull();
    const marked = held(writer().add('x'));
    marked.rows.markDamaged(KEY);
    expect(marked.rows.storedRow(KEY, Infinity)).toBeNull();
    clock.advance(100);
    marked.disk.crash();
    marked.open();
    expect(marked.rows.storedRow(KEY, Infinity)).toBeNull();
  });

  it('is rejected if a record is missing, repeated or belongs to another row', () => {
    const source = writer();
    const { key, records } = storedAt(held(source.add('x'), source.add('y')));
    const foreign = { key: keysOf(OTHER).order('x', 'x'), value: new Uint8Array(0) };
    for (const [index, record] of records.entries())
      for (const wrong of [records.toSpliced(index, 1), records.toSpliced(index, 0, record), records.with(index, foreign)])
        expect(() => new StoredRow(key, wrong)).toThrow(/^the row has/);
  });
});
