/**
 * One row under random schedules: operations and merges in flight together, power cuts, rotten and missing records, rewritten
 * indexes, dropped rows, and small rows that outgrow their single record. In the end the row must claim exactly what its records
 * hold, and after repair by the other replicas it must equal the result of all operations.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { TriptychError, type RowKey } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { actorIdFrom, dotText } from '../../core/causality/dot.js';
import { NOTHING_KNOWN } from '../../core/row/causal-map.js';
import type { Delta } from '../../core/row/delta.js';
import { INLINE_ROW_BYTES } from '../../core/row/inline-items.js';
import { RowHasher } from '../../core/row/row-header.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import { openMemoryEngine, type OpenedMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { RowCheck, type RowFinding } from '../repair/row-check.js';
import { keysOf } from './row-records.js';
import { RowStore } from './row-store.js';

const KEY: RowKey = { table: 'favorites', row: 'ann' };
const ITEMS = ['x', 'y', 'z', 'u', 'v', 'w'];
const FORMS = [INLINE_ROW_BYTES, 250, 160, 0];
const hasher = new RowHasher(new Uint8Array(16));

class Scheduled {
  readonly clock = new SimClock();
  /** The merged state of all replicas. */
  readonly everywhere = new MemoryRow(actorIdFrom(new Uint8Array(8).fill(2)));
  readonly #deltas: Delta[] = [];
  readonly #disk: SimDisk;
  #places = 0;
  opened!: OpenedMemoryEngine;
  rows!: RowStore;

  constructor(seed: number, inlineRowBytes: number) {
    this.#disk = new SimDisk(this.clock, new SeededRandom(seed));
    this.open(inlineRowBytes);
  }

  open(inlineRowBytes: number): void {
    this.opened = openMemoryEngine({ disk: this.#disk, clusterId: 'c', nodeId: 'n' });
    this.rows = new RowStore(
      this.opened.engine,
      hasher,
      () => 'latest',
      () => {},
      undefined,
      undefined,
      inlineRowBytes,
    );
  }

  write(kind: 'add' | 'remove' | 'move', item: string, number: number): void {
    const made = kind === 'remove' ? this.everywhere.remove(item) : this.everywhere[kind](item, `p${this.#places++}`);
    const value = new Uint8Array((number * 13) % 60).fill(number);
    const delta = made.version?.facet === 'cell' ? { ...made, version: { ...made.version, value } } : made;
    this.#deltas.push(delta);
    // Some arrive late, or with a merge.
    if (number % 3 > 0) this.rows.apply(KEY, delta, () => {});
  }

  do(kind: (typeof EVENTS)[number], item: string, number: number): void {
    const { rows, clock } = this;
    const key = this.keys()[number % Math.max(1, this.keys().length)];
    const table = this.opened.tables.live!;
    const delta = this.#deltas[number % Math.max(1, this.#deltas.length)];
    if (kind === 'again' && delta !== undefined) rows.applyAll(KEY, [delta, this.#deltas[0]!], () => {});
    else if (kind === 'time') clock.advance(number * 0.01);
    else if (kind === 'quiet') clock.advance(100);
    else if (kind === 'read') rows.item(KEY, item);
    else if (kind === 'page') this.page();
    else if (kind === 'rot' && key !== undefined) table.rot(key, number);
    else if (kind === 'gone' && key !== undefined) table.apply([{ key, value: null }]);
    else if (kind === 'indexes') rows.rewriteIndexes(KEY, () => {});
    else if (kind === 'merge') this.merge();
    else if (kind === 'drop') rows.drop(KEY, () => {});
    else if (kind === 'power') {
      this.#disk.powerLoss();
      this.open(FORMS[number % FORMS.length]!);
    }
  }

  page(): void {
    const { items } = this.rows.page(KEY, 100);
    const { isInline, itemCount } = this.rows.header(KEY);
    // In larger rows, only the scrubber can detect an item that vanished without a trace.
    if (isInline) expect(items).toHaveLength(itemCount);
  }

  merge(): void {
    this.rows.merge(KEY, this.everywhere.snapshotFor(NOTHING_KNOWN), () => {});
  }

  keys(): Uint8Array[] {
    const keys: Uint8Array[] = [];
    this.opened.engine.scan(keysOf(KEY).all(), (key) => void keys.push(new Uint8Array(key)));
    return keys;
  }

  /** Repairs the way the scrubber does. */
  scrubbed(): RowFinding['kind'] {
    for (let round = 0; round < 3; round++) {
      const isGone = this.keys().length === 0 && this.opened.engine.get(tokenIndexKey(KEY)) !== undefined;
      const { kind } = isGone
        ? ({ kind: 'damaged' } as const)
        : new RowCheck({ engine: this.opened.engine, hasher, siblingRuleOf: () => 'latest' }, KEY, {
            records: 0,
            bytes: 0,
            failingRecords: 0,
          }).step(Infinity)!;
      if (kind === 'intact') return kind;
      if (kind === 'damaged') this.rows.markDamaged(KEY);
      else this.rows.rewriteIndexes(KEY, () => {});
      this.clock.advance(100);
    }
    return 'damaged';
  }
}

const EVENTS = ['again', 'time', 'quiet', 'read', 'page', 'rot', 'gone', 'indexes', 'merge', 'drop', 'power'] as const;

it('[T2] [F8] a row claims what its records hold, and equals the result of all operations once it is repaired', async () => {
  const event = (kinds: readonly string[]) =>
    fc.record({ kind: fc.constantFrom(...kinds), item: fc.constantFrom(...ITEMS), number: fc.nat(60) });
  const step = fc.oneof(
    { weight: 2, arbitrary: event(['add', 'add', 'remove', 'move']) },
    { weight: 1, arbitrary: event(EVENTS) },
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.nat(), fc.constantFrom(...FORMS), (steps, seed, inlineRowBytes) => {
      const at = new Scheduled(seed, inlineRowBytes);
      for (const { kind, item, number } of steps) {
        try {
          if (kind === 'add' || kind === 'remove' || kind === 'move') at.write(kind, item, number);
          else at.do(kind as (typeof EVENTS)[number], item, number);
        } catch (error) {
          if (!(error instanceof TriptychError) || error.code !== 'STORE_ROW_DAMAGED') throw error;
        }
      }
      at.clock.advance(200);
      expect(at.scrubbed()).toBe('intact');
      const claimed = at.rows.header(KEY);
      const { isInline, itemCount, isDamaged } = new RowStore(
        at.opened.engine,
        hasher,
        () => 'latest',
        () => {},
      ).header(KEY);
      expect([claimed.isInline, claimed.itemCount, claimed.isDamaged]).toEqual([isInline, itemCount, isDamaged]);
      at.merge();
      if (isDamaged) at.rows.clearDamage(KEY, () => {});
      at.clock.advance(200);
      expect(at.scrubbed()).toBe('intact');
      const live = ITEMS.flatMap((item) => at.rows.versions(KEY, item).map(({ dot }) => dotText(dot)));
      expect(live.sort()).toEqual(at.everywhere.live());
      const names = at.rows.page(KEY, 100).items.map((shown) => shown.item);
      expect([at.rows.itemNames(KEY), at.rows.header(KEY).itemCount]).toEqual([names, names.length]);
    }),
    { numRuns: 1_000 },
  );
});
