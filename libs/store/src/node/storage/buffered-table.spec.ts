import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Mutation } from '../../core/codec/log-record.js';
import type { Disk } from '../../ports/disk.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import type { KeyRange } from '../../ports/storage-engine.js';
import { MemoryTable } from '../../testing/memory-table.js';
import { BufferedTable } from './buffered-table.js';

const FULL = new Error('no space left on device');

/** A table that counts its transactions, and refuses them while its disk is full. */
class CountedTable extends MemoryTable {
  transactions = 0;
  isFull = false;
  closedAt: number | null | undefined;

  constructor() {
    super({} as Disk);
  }

  override apply(mutations: readonly Mutation[]): void {
    if (this.isFull) throw FULL;
    this.transactions++;
    super.apply(mutations);
  }

  override close(lsn: number | null, settled: () => void): void {
    this.closedAt = lsn;
    settled();
  }
}

const hex = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString('hex');
const put = (key: number, value: number): Mutation => ({ key: Uint8Array.of(key), value: Uint8Array.of(value) });
const ALL = { start: Uint8Array.of(0), end: Uint8Array.of(255, 255, 255) };

function scanned(table: OrderedTable, range: KeyRange, limit = Infinity): string[] {
  const records: string[] = [];
  table.scan(range, (key, value) => records.push(`${hex(key)}=${hex(value)}`) < limit);
  return records;
}

const anyKey = fc.array(fc.constantFrom(0, 1, 128, 255), { minLength: 1, maxLength: 2 }).map((bytes) => Uint8Array.from(bytes));
const anyStep = fc.record({
  mutations: fc.array(fc.record({ key: anyKey, value: fc.option(fc.uint8Array({ maxLength: 12 }), { freq: 3 }) }), {
    maxLength: 5,
  }),
  isFull: fc.constantFrom(false, false, false, true),
  key: anyKey,
  range: fc.record({ start: anyKey, end: anyKey, reverse: fc.boolean() }),
  limit: fc.integer({ min: 1, max: 8 }),
});

it('a buffered table shows exactly what was applied, also while the table refuses to take it', async () => {
  let refusals = 0;
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 16 }),
      fc.integer({ min: 0, max: 200 }),
      fc.array(anyStep, { maxLength: 40, size: 'max' }),
      (count, bytes, steps) => {
        const [inner, expected] = [new CountedTable(), new CountedTable()];
        const table = new BufferedTable(inner, { mutations: count, bytes });
        for (const { mutations, isFull, key, range, limit } of steps) {
          inner.isFull = isFull;
          const lent = structuredClone(mutations);
          try {
            table.apply(lent);
            expected.apply(mutations);
          } catch (error) {
            expect(error).toBe(FULL);
            refusals++;
          }
          for (const mutation of lent) for (const part of [mutation.key, mutation.value]) part?.fill(7);
          expect(hex(table.get(key))).toBe(hex(expected.get(key)));
          expect(scanned(table, range, limit)).toEqual(scanned(expected, range, limit));
          expect(scanned(table, { ...ALL, reverse: range.reverse })).toEqual(
            scanned(expected, { ...ALL, reverse: range.reverse }),
          );
        }
        inner.isFull = false;
        table.close(9, () => {});
        expect([inner.closedAt, scanned(inner, ALL)]).toEqual([9, scanned(expected, ALL)]);
      },
    ),
    { seed: 1, numRuns: 200 },
  );
  expect(refusals).toBeGreaterThan(50);
});

it('many small groups become one transaction', () => {
  const inner = new CountedTable();
  const table = new BufferedTable(inner);
  for (let key = 0; key < 200; key++) table.apply([put(key, 1)]);
  expect(inner.transactions).toBe(1);
});

it('a table that cannot take the buffer when it is closed is not marked as complete', () => {
  const inner = new CountedTable();
  const table = new BufferedTable(inner);
  table.apply([put(1, 1)]);
  inner.isFull = true;
  const outcomes: unknown[] = [];
  table.close(1, (error) => outcomes.push(error));
  expect([inner.closedAt, outcomes]).toEqual([null, [FULL]]);
});
