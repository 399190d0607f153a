/** Counts that are updated on every change must equal counts that are rebuilt from the records. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeId, zoneId, type NodeId, type RingMember, type RowKey } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { actorIdFrom } from '../../core/causality/dot.js';
import { replicaSets } from '../../core/ring/replica-sets.js';
import { tokenOf } from '../../core/ring/token.js';
import { TokenRing } from '../../core/ring/token-ring.js';
import type { Delta } from '../../core/row/delta.js';
import { NOTHING_KNOWN } from '../../core/row/causal-map.js';
import { EMPTY_HEADER, RowHasher } from '../../core/row/row-header.js';
import { RowKeys } from '../../core/row/row-keys.js';
import { openMemoryEngine, type OpenedMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { summaryOf } from '../../testing/summary-of.js';
import { RowStore } from '../rows/row-store.js';
import { ITEMS_MAX } from './item-tally.js';
import type { RowSummary } from './row-summary.js';

const member = (node: string, zone: string): RingMember => ({
  node: nodeId(node),
  zone: zoneId(zone),
  region: 'r',
  host: node,
  port: 1,
  weight: 1,
});
const ringOf = (...names: string[]): TokenRing =>
  new TokenRing(
    names.map((name) => member(name, `zone-${name[0]}`)),
    3,
  );
const SIX = ringOf('a1', 'a2', 'b1', 'b2', 'c1', 'c2');
const user = (number: number): RowKey => ({ table: 'favorites', row: `user-${number}` });
const writer = (name = 9): MemoryRow => new MemoryRow(actorIdFrom(new Uint8Array(8).fill(name)));

class Counted {
  readonly clock = new SimClock();
  readonly disk = new SimDisk(this.clock, new SeededRandom(1));
  ring = SIX;
  isSure: (slots: Uint8Array) => boolean = () => true;
  engine!: OpenedMemoryEngine;
  rows!: RowStore;
  counts!: RowSummary;

  constructor(readonly self: NodeId = nodeId('a1')) {
    this.open();
    this.ready();
  }

  open(): void {
    this.engine = openMemoryEngine({ disk: this.disk, clusterId: 'c', nodeId: 'n' });
    this.rows = new RowStore(
      this.engine.engine,
      new RowHasher(new Uint8Array(16)),
      () => 'latest',
      (key) => this.counts.damaged(key),
      (...change) => this.counts.changed(...change),
    );
    this.counts = this.#made();
  }

  /** Counts computed from the current records. */
  recounted(): RowSummary {
    const counts = this.#made();
    expect(this.clock.runUntil(() => counts.stats().areCountsReady, 600_000)).toBe(true);
    return counts;
  }

  #made(): RowSummary {
    const hasVoteForAll = (slots: Uint8Array): boolean => this.isSure(slots);
    return summaryOf({
      engine: this.engine.engine,
      hasher: new RowHasher(new Uint8Array(16)),
      hashKey: new Uint8Array(16),
      rows: this.rows,
      clock: this.clock,
      self: this.self,
      ring: () => this.ring,
      hasVoteForAll,
    });
  }

  ready(): void {
    expect(this.clock.runUntil(() => this.counts.stats().areCountsReady, 600_000)).toBe(true);
  }

  apply(key: RowKey, ...deltas: Delta[]): void {
    this.rows.applyAll(key, deltas, () => {});
  }

  settle(): void {
    this.clock.advance(50);
  }

  total(item: string, counts = this.counts): number {
    return counts.count({ table: 'favorites', item }).sets.reduce((sum, { count }) => sum + count, 0);
  }
}

const isHeld = (ring: TokenRing, self: NodeId, { table, row }: RowKey): boolean => ring.isReplica(self, tokenOf(table, row));

describe('[N1] the counts of a node', () => {
  it('equal those made from the records after any adds, removes, moves, merges, damage and restarts, at any point of a rebuild', async () => {
    await fc.assert(
      fc.property(
        fc.array(
          fc.tuple(
            fc.nat(29),
            fc.constantFrom('x', 'y', 'z'),
            fc.constantFrom('add', 'remove', 'move', 'merge', 'wait', 'rot', 'restart'),
          ),
          { maxLength: 60 },
        ),
        (acts) => {
          const counted = new Counted();
          const rows = Array.from({ length: 30 }, (_, number) => writer(number + 1));
          const foreign = writer(99);
          for (const [number, item, act] of acts) {
            const row = rows[number]!;
            if (act === 'add') counted.apply(user(number), row.add(item));
            else if (act === 'remove') counted.apply(user(number), row.remove(item));
            else if (act === 'move') counted.apply(user(number), row.move(item, 'm'));
            else if (act === 'wait') counted.clock.advance(3);
            else if (act === 'restart') {
              counted.settle();
              counted.disk.crash();
              counted.counts.stop();
              counted.open();
            } else if (act === 'merge') {
              counted.settle();
              const other = new MemoryRow(actorIdFrom(new Uint8Array(8).fill(77)));
              other.apply(foreign.add(item));
              counted.rows.applyDifference(
                user(number),
                { kind: 'snapshot', snapshot: other.snapshotFor(NOTHING_KNOWN) },
                () => {},
              );
            } else {
              counted.settle();
              const key = new RowKeys('favorites', user(number).row).item(item);
              if (counted.engine.engine.get(key) === undefined) continue;
              counted.engine.tables.live!.rot(key);
              expect(() => counted.rows.item(user(number), item)).toThrow('damaged');
              counted.settle();
              counted.rows.clearDamage(user(number), () => {});
            }
          }
          counted.clock.advance(130_000);
          counted.ready();
          const fresh = counted.recounted();
          const held = [...Array(30).keys()].map(user).filter((key) => isHeld(SIX, counted.self, key));
          for (const item of ['x', 'y', 'z']) {
            expect(counted.total(item)).toBe(counted.total(item, fresh));
            expect(counted.total(item)).toBe(held.filter((key) => counted.rows.itemNames(key).includes(item)).length);
          }
        },
      ),
      { numRuns: 30 },
    );
  });

  it('cover durable state, in the tables and slots to be counted only', () => {
    const counted = new Counted();
    const [ours, theirs] = [true, false].map((held) =>
      [...Array(50).keys()].map(user).find((key) => isHeld(SIX, counted.self, key) === held)!,
    );
    counted.apply(ours!, writer().add('x'));
    expect(counted.total('x')).toBe(0);
    counted.apply(theirs!, writer().add('x'));
    counted.apply({ table: 'catalog', row: ours!.row }, writer().add('x'));
    counted.settle();
    expect(counted.total('x')).toBe(1);
    expect(() => counted.counts.count({ table: 'catalog', item: 'x' })).toThrow('not counted');
  });

  it('are returned for each set of replicas, if the node has a vote for all of it', () => {
    const counted = new Counted();
    for (let number = 0; number < 200; number++) counted.apply(user(number), writer().add('x'));
    counted.settle();
    const { ring, sets } = counted.counts.count({ table: 'favorites', item: 'x' });
    const cut = replicaSets(SIX);
    expect(ring).toBe(cut.name);
    expect(sets).toHaveLength(4);
    for (const { nodes, slots, count } of sets) {
      const set = cut.sets.findIndex((each) => each.nodes.join() === nodes.join());
      expect(cut.sets[set]!.slots).toBe(slots);
      expect(count).toBe(
        [...Array(200).keys()].map(user).filter(
          ({ table, row }) =>
            SIX.replicas(tokenOf(table, row))
              .map(({ node }) => node)
              .sort()
              .join() === nodes.join(),
        ).length,
      );
    }
    const first = cut.setOfSlot.findIndex((set) => cut.sets[set]!.nodes.includes(counted.self));
    counted.isSure = (slots) => slots[first] !== 1;
    expect(counted.counts.count({ table: 'favorites', item: 'x' }).sets).toHaveLength(3);
  });

  it('are rebuilt when the replica sets change, while the old ones still answer', () => {
    const counted = new Counted();
    for (let number = 0; number < 600; number++) counted.apply(user(number), writer().add('x'));
    counted.settle();
    const before = counted.counts.count({ table: 'favorites', item: 'x' });
    counted.ring = ringOf('a1', 'b1', 'b2', 'c1', 'c2');
    counted.counts.ringChanged();
    counted.counts.ringChanged();
    expect(counted.counts.stats().areCountsReady).toBe(false);
    expect(counted.counts.count({ table: 'favorites', item: 'x' })).toEqual(before);
    counted.apply(user(700), writer().add('x'));
    counted.ready();
    counted.settle();
    const after = counted.counts.count({ table: 'favorites', item: 'x' });
    expect(after.ring).toBe(replicaSets(counted.ring).name);
    expect(counted.total('x')).toBe(601);
  });

  it('are not returned while they are built for the first time', () => {
    const counted = new Counted();
    for (let number = 0; number < 300; number++) counted.apply(user(number), writer().add('x'));
    counted.settle();
    counted.disk.crash();
    counted.counts.stop();
    counted.open();
    expect(counted.counts.count({ table: 'favorites', item: 'x' })).toEqual({ ring: '', sets: [] });
    counted.ready();
    expect(counted.total('x')).toBeGreaterThan(100);
  });

  it('are bounded: beyond the limit they stay right for counted items, and the node says that it does not know the others', () => {
    const counted = new Counted();
    const key = [...Array(50).keys()].map(user).find((each) => isHeld(SIX, counted.self, each))!;
    const gain = (gains: Map<string, number>): void => counted.counts.changed(key, EMPTY_HEADER, EMPTY_HEADER, gains);
    gain(new Map(Array.from({ length: ITEMS_MAX }, (_, number) => [`film-${number}`, 1])));
    expect(counted.total('film-7')).toBe(1);
    expect(counted.counts.count({ table: 'favorites', item: 'other' }).sets).not.toEqual([]);
    gain(new Map([['other', 1]]));
    expect(counted.counts.count({ table: 'favorites', item: 'other' }).sets).toEqual([]);
    gain(
      new Map([
        ['film-7', -1],
        ['other', -1],
      ]),
    );
    gain(new Map([['film-7', 1]]));
    expect(counted.counts.count({ table: 'favorites', item: 'other' }).sets).toEqual([]);
    expect(counted.total('film-7')).toBe(1);
    expect(counted.total('film-8')).toBe(1);
  });
});
