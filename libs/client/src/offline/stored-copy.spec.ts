import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Listed } from '../core/followed-list.js';
import { StoredCopy } from './stored-copy.js';

const KEY = 'triptych.known.ann';

function storageOf() {
  const stored = new Map<string, string>();
  const state = { writesLeft: Infinity, writtenBytes: 0, isFull: false };
  const storage = {
    getItem: (key: string) => stored.get(key),
    setItem(key: string, text: string) {
      state.writtenBytes += text.length;
      if (state.isFull && stored.size > 3) throw new Error('QuotaExceededError');
      if (state.writesLeft-- > 0) stored.set(key, text);
    },
    removeItem: (key: string) => state.writesLeft-- > 0 && stored.delete(key),
  };
  return { stored, state, open: () => new StoredCopy(storage, KEY) };
}

let count = 0;
const itemsOf = (length: number): Listed[] => Array.from({ length }, () => ({ itemId: `item-${count++}`, writtenAt: '1' }));
const copyOf = (items: readonly Listed[]) => ({ favorites: { items, version: 'v' }, glimpsed: [], onlineMs: 1 });

it('a copy is read as it was saved, and after a crash in a save, has only entries that the device saw and can be deleted', async () => {
  const edit = fc.record({
    at: fc.nat(200),
    removed: fc.constantFrom(0, 1, 100),
    added: fc.constantFrom(0, 1, 100),
    to: fc.nat(200),
  });
  const step = fc.record({ edit, crashAt: fc.option(fc.nat(5), { freq: 2 }) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 10 }), async (steps) => {
      const { stored, state, open } = storageOf();
      const items = itemsOf(70);
      const seen = new Set(items.map(({ itemId }) => itemId));
      let copy = open();
      for (const { edit: each, crashAt } of steps) {
        items.splice(each.at, each.removed, ...itemsOf(each.added));
        items.splice(each.to, 0, ...items.splice(each.at % 50, 1));
        for (const { itemId } of items) seen.add(itemId);
        state.writesLeft = crashAt ?? Infinity;
        await copy.save(copyOf(items));
        state.writesLeft = Infinity;
        if (crashAt !== null) copy = open();
        const loaded = (await (crashAt === null ? open() : copy).load())?.favorites;
        if (crashAt === null) expect(JSON.stringify(loaded?.items)).toBe(JSON.stringify(items));
        else expect(loaded?.items.filter(({ itemId }) => !seen.has(itemId)) ?? []).toEqual([]);
      }
      await open().remove();
      expect(stored.size).toBe(0);
    }),
    { numRuns: 50 },
  );
});

it('a copy that does not fit leaves nothing behind, and is not written again for every change', async () => {
  const { stored, state, open } = storageOf();
  const [copy, items] = [open(), itemsOf(2_000)];
  state.isFull = true;
  await expect(copy.save(copyOf(items))).rejects.toThrow('Quota');
  state.writtenBytes = 0;
  for (let saves = 0; saves < 50; saves++) await copy.save(copyOf(items)).catch(() => {});
  expect([stored.size, state.writtenBytes]).toEqual([0, 0]);
  state.isFull = false;
  for (let saves = 0; saves < 50; saves++) await copy.save(copyOf(items)).catch(() => {});
  expect((await open().load())!.favorites!.items).toHaveLength(2_000);
});
