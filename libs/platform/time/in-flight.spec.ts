import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { type InFlightEntry, InFlightList, InFlightMap } from './in-flight.js';
import { SeededRandom } from './seeded-random.js';

it('an InFlightList holds what an array holds, whichever entries are removed, and however often', () => {
  const random = new SeededRandom(1);
  const list = new InFlightList<number>();
  const entries: InFlightEntry<number>[] = [];
  let expected: number[] = [];
  for (let value = 0; value < 2_000; value++) {
    if (entries.length === 0 || random.fraction() < 0.3) {
      entries.push(list.add(value));
      expected.push(value);
    } else {
      const entry = entries.at(-1 - Math.floor(random.fraction() * Math.min(entries.length, 6)))!;
      expect(list.remove(entry)).toBe(expected.includes(entry.value));
      expected = expected.filter((other) => other !== entry.value);
    }
    expect([list.values(), list.oldest]).toEqual([expected, expected[0]]);
  }
});

it('an InFlightMap holds what a Map holds, in the same order', () => {
  const random = new SeededRandom(2);
  const [map, expected] = [new InFlightMap<number, number>(), new Map<number, number>()];
  for (let value = 0; value < 5_000; value++) {
    const key = Math.floor(random.fraction() * 20);
    const isSet = random.fraction() < 0.5;
    for (const each of [map, expected]) {
      if (isSet) each.set(key, value);
      else each.delete(key);
    }
    expect([map.size, map.has(key), map.get(key), map.values()]).toEqual([
      expected.size,
      expected.has(key),
      expected.get(key),
      [...expected.values()],
    ]);
  }
});

it('requests that have ended die young in an InFlightMap, and grow old in a Map', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const oldBytes = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')!.space_used_size;
  /** 8,000 requests of at least 2,000 bytes each, eight at a time. */
  const promotedBytes = (map: Pick<InFlightMap<number, unknown>, 'set' | 'delete'>) => {
    collect();
    collect();
    let promoted = 0;
    for (let id = 0; id < 8_000; id++) {
      map.set(id, new Array(500).fill(id));
      map.delete(id - 8);
      if (id % 1_000 < 999) continue;
      const before = oldBytes();
      collect({ type: 'minor' });
      promoted += Math.max(0, oldBytes() - before);
    }
    return promoted;
  };
  expect(promotedBytes(new InFlightMap())).toBeLessThan(2_000_000);
  // If this fails, V8 has changed, and plain Maps may do again.
  expect(promotedBytes(new Map())).toBeGreaterThan(4_000_000);
});
