import type { Item } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import {
  claimOf,
  completeVersion,
  decodeChange,
  encodeChange,
  forgettable,
  inForce,
  inOrder,
  itemFor,
  type StoredChange,
} from './settings-history.js';

const change = (
  version: number,
  set: StoredChange['set'],
  atMs = 1_000 * version,
  item = itemFor(version, 0.5),
): StoredChange => ({ item, version, after: version - 1, atMs, by: 'ann', set });
const texts = (changes: readonly StoredChange[], untilMs?: number) =>
  Object.fromEntries([...inForce(inOrder(changes), untilMs)].map(([name, { text }]) => [name, text]));

describe('a change', () => {
  const stored = (made: StoredChange, value = encodeChange(made)): Item => ({
    item: made.item,
    value,
    position: 'a',
    writtenAtMs: 77,
  });

  it('is read as it was written, whatever was typed', () => {
    const made = { ...change(7, { 'read-level': 'one', 'user-limit': null }), by: 'Zoë "root" \u{1f600}', reason: 'a\\b\nc' };
    expect(decodeChange(stored(made))).toEqual(made);
  });

  it('of a later release counts as one that says nothing; anything else in the row is no change', () => {
    const made = change(7, {});
    for (const text of [
      '',
      '{}',
      '[1]',
      'null',
      '{"after":6,"atMs":1e99,"by":"ann","set":{}}',
      '{"after":6,"atMs":1,"by":"ann","set":{"a":1}}',
    ]) {
      expect(decodeChange(stored(made, Buffer.from(text)))).toMatchObject({ version: 7, atMs: 77, set: {} });
    }
    expect(['heat-1995', claimOf(made.item)].map((item) => decodeChange({ ...stored(made), item }))).toEqual([null, null]);
  });
});

describe('what is in force', () => {
  it('is the last change of each setting, by version and not by clock', () => {
    const anHourAhead = change(1, { 'read-level': 'one', 'user-limit': '5' }, 3_600_000);
    expect(texts([change(2, { 'read-level': 'all' }), anHourAhead])).toEqual({ 'read-level': 'all', 'user-limit': '5' });
    expect(texts([anHourAhead, change(2, { 'read-level': null })])).toEqual({ 'user-limit': '5' });
  });

  it('at an earlier time leaves out later changes', () => {
    const changes = [change(1, { 'user-limit': '5' }), change(2, { 'user-limit': '6' }), change(3, { 'user-limit': null })];
    expect([999, 1_000, 2_500, 3_000].map((atMs) => texts(changes, atMs)['user-limit'])).toEqual([
      undefined,
      '5',
      '6',
      undefined,
    ]);
  });

  it('is the same wherever two changes of the same moment are read', () => {
    const [one, other] = [
      change(4, { 'user-limit': '5' }, 9, itemFor(4, 0.1)),
      change(4, { 'user-limit': '6', 'read-level': 'one' }, 9, itemFor(4, 0.9)),
    ];
    expect(texts([one, other])).toEqual({ 'user-limit': '6', 'read-level': 'one' });
    expect(texts([other, one])).toEqual(texts([one, other]));
  });
});

it('a version is complete only if no earlier change is missing', () => {
  const all = [1, 2, 3, 4].map((version) => change(version, {}));
  expect(completeVersion(all)).toBe(4);
  expect(completeVersion(all.filter(({ version }) => version !== 3))).toBe(2);
  expect(completeVersion([])).toBe(0);
  // Version 3 was claimed but never used.
  expect(completeVersion([...all.slice(0, 2), { ...change(4, {}), after: 2 }])).toBe(4);
  const late = Array.from({ length: 900 }, (_, at) => change(5_000 + at, {}));
  expect(completeVersion([change(12, {}), ...late])).toBe(5_899);
});

it('forgetting old changes never alters what is in force, even if it stops half-way', () => {
  const random = new SeededRandom(11);
  const names = ['read-level', 'user-limit', 'experiment.a', 'experiment.b'];
  let forgotten = 0;
  for (let round = 0; round < 100; round++) {
    let changes: StoredChange[] = [];
    for (let step = 0; step < 40; step++) {
      const set = Object.fromEntries(
        names
          .filter(() => random.fraction() < 0.4)
          .map((name) => [name, random.fraction() < 0.4 ? null : String(random.below(9))]),
      );
      changes = inOrder([...changes, change((changes.at(-1)?.version ?? 0) + 1, set)]);
      const before = texts(changes);
      const old = forgettable(changes, 5);
      const gone = new Set(old.slice(0, random.below(old.length + 1)));
      forgotten += gone.size;
      changes = changes.filter((each) => !gone.has(each));
      expect(texts(changes)).toEqual(before);
    }
    // Only the latest changes remain, plus the last change to each setting.
    while (forgettable(changes, 5).length > 0) changes = changes.filter((each) => !forgettable(changes, 5).includes(each));
    expect(changes.length).toBeLessThanOrEqual(5 + names.length);
  }
  expect(forgotten).toBeGreaterThan(300);
});
