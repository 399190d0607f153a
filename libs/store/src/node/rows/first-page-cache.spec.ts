import { describe, expect, it } from 'vitest';
import { EMPTY_HEADER, type RowHeader } from '../../core/row/row-header.js';
import { FirstPageCache } from './first-page-cache.js';
import type { Page } from './row-records.js';

const header = (): RowHeader => ({ ...EMPTY_HEADER });
const VALUE = Uint8Array.of(1);
const pageOf = (count: number, value: Uint8Array): Page => ({
  items: Array.from({ length: count }, (_, index) => ({ item: `film-${index}`, position: 'p', value, writtenAtMs: 1 })),
  more: false,
});

/** A page of one such value takes a little under a fortieth of the cache. */
const LARGE = new Uint8Array(155_000);

/** A cache, and how many pages were read from the row. */
class Counted {
  readonly pages = new FirstPageCache();
  taken = 0;

  first(id: string, under: RowHeader, limit = 20, count = 3, value: Uint8Array = VALUE): Page {
    return this.pages.get(id, under, limit, () => {
      this.taken++;
      return pageOf(count, value);
    });
  }
}

describe('the cache of first pages', () => {
  it('reads a page once while the row stays the same, and again after any change', () => {
    const counted = new Counted();
    const before = header();
    const page = counted.first('ann', before);
    expect(counted.first('ann', before)).toBe(page);
    expect(counted.taken).toBe(1);
    expect(counted.first('ann', header())).not.toBe(page);
    expect(counted.taken).toBe(2);
  });

  it('keeps pages of different lengths apart', () => {
    const counted = new Counted();
    const under = header();
    counted.pages.get('ann', under, 20, () => ({ ...pageOf(20, VALUE), more: true }));
    expect(counted.first('ann', under, 50, 30).items).toHaveLength(30);
    expect(counted.first('ann', under, 29, 29).items).toHaveLength(29);
  });

  it('uses a whole list for every limit that it fits', () => {
    const counted = new Counted();
    const under = header();
    for (const limit of [200, 50, 3]) counted.first('ann', under, limit);
    expect(counted.taken).toBe(1);
  });

  it('reads again after the records changed under the same header', () => {
    const counted = new Counted();
    const under = header();
    counted.first('ann', under);
    counted.pages.forget('ann');
    counted.pages.forget('bob');
    counted.first('ann', under);
    expect(counted.taken).toBe(2);
  });

  it('holds up to 12 MiB, and evicts the least recently used', () => {
    const counted = new Counted();
    const under = header();
    for (let read = 0; read < 80; read++) counted.first(`row-${read >> 1}`, under, 20, 1, LARGE);
    counted.taken = 0;
    counted.first('row-0', under, 20, 1, LARGE);
    expect(counted.taken).toBe(0);
    counted.first('row-40', under, 20, 1, LARGE);
    counted.first('row-40', under, 20, 1, LARGE); // evicts row-1
    counted.first('row-40', under, 20, 1, LARGE);
    counted.first('row-0', under, 20, 1, LARGE);
    expect(counted.taken).toBe(2);
    counted.first('row-1', under, 20, 1, LARGE);
    expect(counted.taken).toBe(3);
  });

  it('keeps its pages while many other rows are read once each', () => {
    const counted = new Counted();
    const under = header();
    const readAll = (name: string, rows: number) => {
      for (let row = 0; row < rows; row++) counted.first(`${name}-${row}`, under, 20, 19);
    };
    readAll('often', 1_000);
    readAll('once', 5_000);
    readAll('often', 1_000);
    expect(counted.taken).toBe(6_000);
  });

  it('replaces the page of a changed row at once, even when it is full', () => {
    const counted = new Counted();
    for (let row = 0; row < 40; row++) counted.first(`row-${row}`, header(), 20, 1, LARGE);
    const changed = header();
    expect(counted.first('row-7', changed, 20, 1, LARGE)).toBe(counted.first('row-7', changed, 20, 1, LARGE));
  });

  it('is bounded for empty rows too', () => {
    const counted = new Counted();
    const under = header();
    for (let read = 0; read <= 20_001; read++) counted.first(`row-${read >> 1}`, under, 20, 0);
    counted.taken = 0;
    counted.first('row-10000', under, 20, 0);
    counted.first('row-0', under, 20, 0);
    expect(counted.taken).toBe(1);
  });
});
