import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { zstdCompressor } from '../../adapters/zstd-compressor.js';
import { encodeFrame, GroupWriter } from '../../core/codec/log-record.js';
import { decodeRanges, differingRanges } from '../../core/merkle/leaf-ranges.js';
import { nodeKey } from '../../core/row/row-keys.js';
import { favorites } from '../../testing/operations.js';
import { testCluster } from '../../testing/test-cluster.js';
import { unlessCorrupt } from '../rows/row-records.js';
import type { StoredRecord } from '../rows/stored-row.js';
import { decodePage, encodePage } from './stream-page.js';

const cluster = testCluster({ settings: { inlineRowBytes: 150 } });
cluster.add('small', 'x');
for (let i = 0; i < 8; i++) cluster.add('split', `film-${i}`);
cluster.move('split', 'film-3', { before: 'film-0' });
cluster.advance(100);
const ROWS = ['small', 'split'].map((user) => cluster.node('a1').rows.storedRow(favorites(user), Infinity)!);
const RECORDS = ROWS.flatMap(({ records }) => records);
const PAGE = encodePage(ROWS, zstdCompressor);

const decode = (bytes: Uint8Array) => decodePage(bytes, zstdCompressor);
const isRejected = (bytes: Uint8Array): boolean => unlessCorrupt(() => decode(bytes), null) === null;
const hexOf = (records: readonly StoredRecord[]): string[] =>
  records.map(({ key, value }) => Buffer.concat([key, value]).toString('hex'));

/** Returns a page whose frame and group have correct checksums, whatever `fill` adds. */
function pageOf(fill: (group: GroupWriter) => void): Uint8Array {
  const group = new GroupWriter();
  group.open(0, 0);
  fill(group);
  const bytes = group.finish();
  return encodeFrame(bytes.length, zstdCompressor.compress(bytes));
}

describe('[W14] a page of a stream', () => {
  it('carries rows of both layouts unchanged', () => {
    const rows = decode(PAGE);
    expect(rows.map(({ key, inline }) => [key.row, inline !== null])).toEqual([
      ['small', true],
      ['split', false],
    ]);
    expect(hexOf(rows.flatMap(({ records }) => records))).toEqual(hexOf(RECORDS));
    expect(decode(encodePage([], zstdCompressor))).toEqual([]);
  });

  it('is rejected if it is cut short, extended, or changed in any byte', () => {
    expect(isRejected(Buffer.concat([PAGE, Buffer.of(0)]))).toBe(true);
    for (let at = 0; at < PAGE.length; at++)
      expect([at, isRejected(PAGE.subarray(0, at)), isRejected(PAGE.with(at, PAGE[at]! ^ 16))]).toEqual([at, true, true]);
  });

  it('is rejected if a record fails its own checksum, is a deletion, or is not part of a row', () => {
    const { key, value } = RECORDS[0]!;
    expect(isRejected(pageOf((group) => group.add([{ key, value }])))).toBe(false);
    expect(isRejected(pageOf((group) => group.addSealed(key, Buffer.concat([value, Buffer.alloc(4)]))))).toBe(true);
    expect(isRejected(pageOf((group) => group.add([{ key, value: null }])))).toBe(true);
    expect(isRejected(pageOf((group) => group.add([{ key: nodeKey('n\0unsynced'), value }])))).toBe(true);
  });

  it('is rejected without being expanded if it claims to be huge', () => {
    const compressor = { ...zstdCompressor, expand: () => expect.unreachable() };
    expect(() => decodePage(encodeFrame(2 ** 30, Uint8Array.of(1)), compressor)).toThrow('damaged frame');
  });

  it('fails only as corruption, whatever its records contain under correct checksums', async () => {
    const edit = fc.record({
      index: fc.nat(RECORDS.length - 1),
      part: fc.constantFrom('key', 'value', 'value'),
      at: fc.nat(),
      removed: fc.nat(3),
      inserted: fc.uint8Array({ maxLength: 3 }),
    });
    await fc.assert(
      fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), (edits) => {
        const records = [...RECORDS];
        for (const { index, part, at, removed, inserted } of edits) {
          const bytes = [...records[index]![part]];
          bytes.splice(at % (bytes.length + 1), removed, ...inserted);
          records[index] = { ...records[index]!, [part]: Uint8Array.from(bytes) };
        }
        const page = pageOf((group) => group.add(records));
        unlessCorrupt(() => decode(page).map((row) => row.snapshot()), null);
      }),
      { seed: 1, numRuns: 1_000 },
    );
  });

  it('fails only as corruption on arbitrary bytes, and so do leaf hashes and leaf ranges', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        expect(isRejected(bytes)).toBe(true);
        expect(isRejected(encodeFrame(bytes.length, zstdCompressor.compress(bytes)))).toBe(true);
        for (const { start, end } of unlessCorrupt(() => decodeRanges(bytes), [])) expect(start).toBeLessThan(end);
        for (const { start, end } of unlessCorrupt(() => differingRanges([1, 2], bytes, null), []))
          expect(start >= 16 && end <= 48).toBe(true);
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});
