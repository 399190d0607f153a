import { describe, expect, it } from 'vitest';
import { SeededRandom } from '@app/time';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { ITEMS_MAX, ItemTally } from './item-tally.js';

function add(tally: ItemTally, item: string, gain: number, table = 0, counter = 0): void {
  const bytes = Buffer.from(`<${item}>`);
  tally.add(table, bytes, 1, bytes.length - 1, counter, gain);
}

describe('[N1] a tally of items', () => {
  it('equals a Map after any gains and losses, across resizes', () => {
    const random = new SeededRandom(1);
    const tally = new ItemTally(2, 7);
    const model = new Map<string, number>();
    for (let step = 0; step < 20_000; step++) {
      // The names change over time, so that entries drop to zero and are removed by compaction.
      const number = random.below(200) + Math.floor(step / 10);
      const item = `${'é'.repeat(number % 7)}${number}`;
      const [table, counter, gain] = [random.below(2), random.below(2), random.pick([1, -1, -2])];
      add(tally, item, gain, table, counter);
      const key = `${table} ${counter} ${item}`;
      model.set(key, Math.max(0, (model.get(key) ?? 0) + gain));
    }
    const found = [...model.keys()].map((key) => {
      const [table, counter, item] = key.split(' ');
      return tally.get(Number(table), Buffer.from(item!))?.[Number(counter)] ?? 0;
    });
    expect(found).toEqual([...model.values()]);
  });

  it('counts the items that differ, are missing or are extra in another tally', () => {
    const [ours, theirs] = [new ItemTally(1, 7), new ItemTally(1, 7)];
    for (const item of ['same', 'differs', 'missing', 'gone']) add(ours, item, 1);
    add(ours, 'gone', -1);
    for (const item of ['same', 'differs', 'differs', 'extra']) add(theirs, item, 1);
    expect([ours.differences(theirs), theirs.differences(ours)]).toEqual([3, 3]);
  });

  it('is not filled by items that came and went, and remains full when it is stored', () => {
    const tally = new ItemTally(1, 7);
    for (let number = 0; number <= ITEMS_MAX; number++) {
      add(tally, `gone-${number}`, 1);
      add(tally, `gone-${number}`, -1);
    }
    expect(tally.isFull).toBe(false);
    tally.isFull = true;
    const [writer, loaded] = [new ByteWriter(), new ItemTally(1, 7)];
    tally.encode(writer);
    loaded.decode(new ByteReader(writer.finish()), 1);
    expect(loaded.isFull).toBe(true);
  });
});
