import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeAddedFrom, encodeAddedFrom, favoriteOf } from './favorite-value.js';

/** Bytes held by disks of earlier releases. Changing them requires a new format version. */
const GOLDEN = new URL('../../../../test/compatibility/golden/gateway/favorite-v1.hex', import.meta.url);
const item = { item: 'alien-1979', position: 'm', writtenAtMs: 1_700_000_000_123 };

describe('the stored value of a favorite', () => {
  it('keeps its format', () => {
    const bytes = encodeAddedFrom({ zone: 'zone-a', device: 'TV "é"' });
    expect(Buffer.from(bytes).toString('hex')).toBe(readFileSync(GOLDEN, 'utf8').trim());
    expect(Buffer.from(encodeAddedFrom({ zone: 'b', device: null })).toString()).toBe('\u0001{"zone":"b","device":null}');
    expect(Buffer.from(encodeAddedFrom({ zone: 'b', device: 'tv' }, 'horror')).toString()).toBe(
      '\u0001{"zone":"b","device":"tv","genre":"horror"}',
    );
  });

  it('decodes to what was encoded', () => {
    for (const device of [null, 'tv', '📺', '\u0000"\\']) {
      expect(decodeAddedFrom(encodeAddedFrom({ zone: 'zone-a', device }))).toEqual({ zone: 'zone-a', device });
    }
  });

  it('hides only the origin if it is damaged or of a later version', () => {
    const unreadable = [
      new Uint8Array(0),
      Uint8Array.of(1),
      Uint8Array.of(2, 0x7b, 0x7d),
      Buffer.from('\u0001null'),
      Buffer.from('\u0001{"zone":'),
    ];
    for (const value of unreadable) {
      expect(favoriteOf({ ...item, value })).toMatchObject({ film: 'alien-1979', addedFrom: { zone: null, device: null } });
    }
  });
});

describe('the view of a favorite', () => {
  it("has the store's date as ISO 8601 in UTC, even from a wrong clock", async () => {
    const at = (writtenAtMs: number): string =>
      favoriteOf({ ...item, writtenAtMs, value: encodeAddedFrom({ zone: 'a', device: null }) }).addedAt;
    expect(at(1_700_000_000_123)).toBe('2023-11-14T22:13:20.123Z');
    expect(at(-1)).toBe('1970-01-01T00:00:00.000Z');
    expect(at(Number.MAX_VALUE)).toBe('9999-12-31T23:59:59.999Z');
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 253_402_300_799_999 }), (ms) => {
        expect(at(ms)).toBe(new Date(ms).toISOString());
      }),
    );
  });
});
