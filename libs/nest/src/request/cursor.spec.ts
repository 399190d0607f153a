import * as fc from 'fast-check';
import { TriptychError } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { TITLE_KEY_LENGTH } from '../paging/list-order.js';
import { golden } from '../../../../apps/gateway/src/testing/golden.js';
import { openCursor, sealCursor } from './cursor.js';

const SECRETS = [{ id: 'k1', key: Buffer.alloc(32, 1) }];
const row = { table: 'favorites', row: 'ada' };
const end = { position: 'a0V', item: 'alien-1979' };
const code = (act: () => unknown): string => {
  try {
    act();
  } catch (error) {
    return (error as TriptychError).code;
  }
  return 'none';
};

describe('a cursor', () => {
  it('keeps its format, because devices hold cursors across releases', () => {
    expect(sealCursor(end, row, 'anonymous', SECRETS)).toBe(golden('cursor-v1.txt'));
  });

  it('returns the end of the page, with any known key', () => {
    const next = [{ id: 'k2', key: Buffer.alloc(32, 2) }, ...SECRETS];
    expect(openCursor(sealCursor(end, row, 'anonymous', SECRETS), row, 'anonymous', next)).toEqual(end);
  });

  it('is valid only for its order, and has a version that earlier releases reject unless the order is theirs', () => {
    const orders = (['position', 'added', 'title'] as const).flatMap((sort) =>
      (['asc', 'desc'] as const).map((order) => ({ sort, order })),
    );
    const key = { ...end, value: '\0\ud800'.repeat(TITLE_KEY_LENGTH / 2) };
    for (const [at, order] of orders.entries()) {
      const cursor = sealCursor(key, row, 'ada', SECRETS, order);
      expect(Buffer.from(cursor, 'base64url')[0]).toBe(at === 0 ? 1 : 2);
      expect(openCursor(cursor, row, 'ada', SECRETS, order)).toEqual(at === 0 ? end : key);
      expect(orders.filter((other) => code(() => openCursor(cursor, row, 'ada', SECRETS, other)) === 'none')).toEqual([order]);
      expect(code(() => openCursor(cursor, row, 'bob', SECRETS, order))).toBe('CURSOR_INVALID');
    }
  });

  it('is valid only for its row', () => {
    const cursor = sealCursor(end, row, 'anonymous', SECRETS);
    for (const other of [
      { table: 'favorites', row: 'bob' },
      { table: 'catalog', row: 'ada' },
    ]) {
      expect(code(() => openCursor(cursor, other, 'anonymous', SECRETS))).toBe('CURSOR_INVALID');
    }
  });

  it('is valid only for the caller who got it; those from before access control are valid for everyone who may read the row', () => {
    const cursor = sealCursor(end, row, 'ada', SECRETS);
    expect(openCursor(cursor, row, 'ada', SECRETS)).toEqual(end);
    for (const other of ['bob', 'anonymous', 'ad', ''])
      expect(code(() => openCursor(cursor, row, other, SECRETS))).toBe('CURSOR_INVALID');
    expect(openCursor(golden('cursor-v1.txt'), row, 'ada', SECRETS)).toEqual(end);
  });

  it('is refused if any character is changed or the text is made up', async () => {
    const cursor = sealCursor(end, row, 'anonymous', SECRETS);
    for (let at = 0; at < cursor.length; at++) {
      const changed = cursor.slice(0, at) + (cursor[at] === 'A' ? 'B' : 'A') + cursor.slice(at + 1);
      expect(code(() => openCursor(changed, row, 'anonymous', SECRETS))).toBe('CURSOR_INVALID');
    }
    await fc.assert(
      fc.property(fc.string(), (text) => code(() => openCursor(text, row, 'anonymous', SECRETS)) === 'CURSOR_INVALID'),
    );
  });
});
