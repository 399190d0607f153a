import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as nextTimers } from 'node:timers/promises';
import { SeededRandom } from '@app/time';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Mutation } from '../core/codec/log-record.js';
import type { OrderedTable } from '../ports/ordered-table.js';
import { LmdbTables } from './lmdb-table.js';

const EVERYTHING = { start: new Uint8Array(0), end: Buffer.alloc(600, 0xff) };

describe('the LMDB table', () => {
  let directory: string;
  let tables: LmdbTables;
  beforeAll(() => {
    directory = fs.mkdtempSync(join(tmpdir(), 'triptych-table-'));
    tables = new LmdbTables(directory);
  });
  afterAll(() => fs.rmSync(directory, { recursive: true }));

  const close = (table: OrderedTable, lsn: number | null) =>
    new Promise<void>((resolve, reject) => table.close(lsn, (error) => (error === undefined ? resolve() : reject(error))));
  function contentOf(table: OrderedTable): string[] {
    const content: string[] = [];
    table.scan(EVERYTHING, (key, value) => void content.push(`${Buffer.from(key).toString('hex')}=${fingerprint(value)}`));
    return content;
  }
  const fingerprint = (value: Uint8Array) => `${value.length}:${Buffer.from(value.subarray(0, 8)).toString('hex')}`;

  it('equals a map after thousands of random transactions, with large values and clean restarts', async () => {
    const random = new SeededRandom(42);
    const model = new Map<string, string>();
    let table = tables.create();
    for (let lsn = 1; lsn <= 3000; lsn++) {
      const mutations: Mutation[] = [];
      for (let count = random.below(12); count >= 0; count--) {
        const key = Buffer.alloc(1 + random.below(60), random.below(256));
        key.writeUInt8(random.below(256), random.below(key.length));
        // Some values are large enough to need their own pages, so that every kind of page is freed and reused.
        const size = random.fraction() < 0.02 ? random.below(100_000) : random.below(300);
        const value = random.fraction() < 0.35 ? null : Buffer.alloc(size, random.bytes(8));
        mutations.push({ key, value });
        if (value === null) model.delete(key.toString('hex'));
        else model.set(key.toString('hex'), fingerprint(value));
      }
      table.apply(mutations);
      for (const { key } of mutations) {
        const value = table.get(key);
        expect(value && fingerprint(value)).toBe(model.get(Buffer.from(key).toString('hex')));
      }
      if (lsn % 500 === 0) {
        expect(contentOf(table)).toEqual(
          [...model]
            .sort(([a], [b]) => Buffer.compare(Buffer.from(a, 'hex'), Buffer.from(b, 'hex')))
            .map(([key, value]) => `${key}=${value}`),
        );
        await close(table, lsn);
        table = tables.openLive(lsn);
      }
    }
    await close(table, null);
  });

  it('shows the last write to lookups and scans in any order, whenever lmdb ends its own read transaction', async () => {
    const random = new SeededRandom(7);
    const model = new Map<number, number>();
    const table = tables.create();
    for (let step = 0; step < Number(process.env.TRIPTYCH_STEPS ?? 10_000); step++) {
      const [draw, key, value] = [random.fraction(), 1 + random.below(8), random.below(256)];
      if (draw < 0.25) {
        table.apply([{ key: Uint8Array.of(key), value: Buffer.alloc(1_000, value) }]);
        model.set(key, value);
      } else if (draw < 0.7) expect(table.get(Uint8Array.of(key))?.[0]).toBe(model.get(key));
      else if (draw < 0.95) {
        let found: number | undefined;
        table.scan({ start: Uint8Array.of(key), end: Uint8Array.of(key + 1) }, (_, bytes) => (found = bytes[0]!) % 2 === 0);
        expect(found).toBe(model.get(key));
      } else await nextTimers(0);
    }
    await close(table, null);
    // A read transaction that outlived a write would prevent old pages from being reused, and the file would grow.
    expect(fs.statSync(join(directory, 'live.table')).size).toBeLessThan(200_000);
  });

  it('sets no timer for lookups between two writes', async () => {
    const table = tables.create();
    table.get(Buffer.from('a'));
    await nextTimers(2);
    const timers = vi.spyOn(globalThis, 'setTimeout');
    table.get(Buffer.from('b'));
    expect(timers).not.toHaveBeenCalled();
    timers.mockRestore();
    await close(table, null);
  });

  it('opens only at the LSN of its clean stop', async () => {
    let table = tables.create();
    table.apply([{ key: Buffer.from('a'), value: Buffer.from('1') }]);
    await close(table, 7);
    expect(() => tables.openLive(8)).toThrow('is at batch 7, expected 8');
    table = tables.openLive(7);
    expect(contentOf(table)).toHaveLength(1);
    await close(table, null);
    table = tables.create();
    expect(contentOf(table)).toEqual([]);
    await close(table, null);
    expect(() => tables.openLive(7)).toThrow('is at batch 0, expected 7');
    fs.rmSync(join(directory, 'live.table'));
    expect(() => tables.openLive(7)).toThrow('does not exist');
  });

  it('applies a whole transaction or nothing', async () => {
    const table = tables.create();
    table.apply([{ key: Buffer.from('a'), value: Buffer.from('1') }]);
    const tooLong = { key: Buffer.alloc(5000, 1), value: Buffer.from('2') };
    expect(() => table.apply([{ key: Buffer.from('a'), value: Buffer.from('2') }, tooLong])).toThrow(Error);
    expect(Buffer.from(table.get(Buffer.from('a'))!).toString()).toBe('1');
    table.apply([{ key: Buffer.from('b'), value: Buffer.from('3') }]);
    expect(contentOf(table)).toHaveLength(2);
    await close(table, null);
  });

  it('returns views that the next read overwrites', async () => {
    const table = tables.create();
    table.apply([
      { key: Buffer.from('a'), value: Buffer.from('first') },
      { key: Buffer.from('b'), value: Buffer.from('other') },
    ]);
    const kept = table.get(Buffer.from('a'))!;
    expect(Buffer.from(kept).toString()).toBe('first');
    table.get(Buffer.from('b'));
    expect(Buffer.from(kept).toString()).toBe('other');
    await close(table, null);
  });
});
