/** Histories that keep the promises, and at least one for each way to break them. */
import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { checkHistory } from './checkers.js';
import { checkConvergence } from './convergence.js';
import type { Operation } from './history.js';
import { findNonLinearizable } from './linearizability.js';
import { each, read, write } from './testing/histories.js';

const rules = (...history: Operation[]): string[] => [...new Set(checkHistory(history).map(({ rule }) => rule))];

describe('an acknowledged add is never lost', () => {
  it('in a later read', () => expect(rules(write('add', 0, 1), read(2, 3, []))).toEqual(['add-lost']));
  it('but a read that began before the acknowledgement may miss it', () =>
    expect(rules(write('add', 0, 3), read(2, 4, []))).toEqual([]));
  it('unless a remove explains it: acknowledged, of unknown outcome, or concurrent', () => {
    expect(rules(write('add', 0, 1), write('remove', 2, 3), read(4, 5, []))).toEqual([]);
    expect(rules(write('add', 0, 1), write('remove', 2, 3, { outcome: 'unknown', endMs: null }), read(4, 5, []))).toEqual([]);
    expect(rules(write('add', 1, 3), write('remove', 0, 2), read(4, 5, []))).toEqual([]);
    expect(rules(write('add', 0, 1), write('remove', 4, 9), read(3, 5, []))).toEqual([]);
  });
  it('but not a remove that was refused, ended before the add, began after the read, or named another film', () => {
    expect(rules(write('add', 0, 1), write('remove', 2, 3, { outcome: 'refused' }), read(4, 5, []))).toEqual(['add-lost']);
    expect(rules(write('remove', 0, 1), write('add', 2, 3), read(4, 5, []))).toEqual(['add-lost']);
    expect(rules(write('add', 0, 1), read(2, 3, []), write('remove', 4, 5))).toEqual(['add-lost']);
    expect(rules(write('add', 0, 1), write('remove', 2, 3, { film: 'y' }), read(4, 5, []))).toEqual(['add-lost']);
  });
  it('a remove acknowledged by one replica may reach a quorum at any time', () => {
    expect(rules(write('remove', 0, 1, { level: 'ONE' }), write('add', 2, 3), read(4, 5, []))).toEqual([]);
  });
  it('only quorum reads count, and only adds that a quorum acknowledged', () => {
    for (const more of [{ outcome: 'unknown' as const }, { outcome: 'refused' as const }, { level: 'ONE' as const }])
      expect(rules(write('add', 0, 1, more), read(2, 3, []))).toEqual([]);
    expect(rules(write('add', 0, 1), read(2, 3, [], { level: 'ONE' }))).toEqual([]);
  });
});

describe('a removed film never comes back', () => {
  it('in a later read', () =>
    expect(rules(write('add', 0, 1), write('remove', 2, 3), read(4, 5, ['x']))).toEqual(['removed-came-back']));
  it('unless a later, concurrent or unknown add explains it', () => {
    expect(rules(write('add', 0, 1), write('remove', 2, 3), write('add', 4, 5), read(6, 7, ['x']))).toEqual([]);
    expect(rules(write('add', 2, 4), write('remove', 3, 5), read(6, 7, ['x']))).toEqual([]);
    expect(rules(write('add', 0, 1, { outcome: 'unknown' }), write('remove', 2, 3), read(4, 5, ['x']))).toEqual([]);
  });
  it('a move is no excuse', () =>
    expect(rules(write('add', 0, 1), write('remove', 2, 3), write('move', 4, 5), read(6, 7, ['x']))).toEqual([
      'removed-came-back',
    ]));
});

describe('quorum reads never go back', () => {
  it('by losing a film whose add had an unknown outcome', () => {
    expect(rules(write('add', 0, 1, { outcome: 'unknown' }), read(2, 3, ['x']), read(4, 5, []))).toEqual(['read-went-back']);
  });
  it('by showing a film again that was not added between', () => {
    expect(rules(write('add', 0, 1), write('remove', 1.5, 1.7), read(2, 3, []), read(4, 5, ['x']))).toContain('read-went-back');
    expect(rules(write('add', 0, 9, { outcome: 'acknowledged' }), read(2, 3, []), read(4, 5, ['x']))).toEqual([]);
  });
  it('concurrent reads may differ', () => {
    expect(rules(write('add', 0, 9), read(2, 5, ['x']), read(4, 6, []))).toEqual([]);
  });
});

describe('every change needs a write of its own', () => {
  const unknown = { outcome: 'unknown', endMs: null } as const;
  it('a remove of unknown outcome explains only one loss', () => {
    const lost = [write('remove', 0, 0, unknown), write('add', 1, 2), read(3, 4, []), write('add', 5, 6)];
    expect(rules(...lost)).toEqual([]);
    expect(rules(...lost, read(7, 8, []))).toEqual(['add-lost']);
    expect(rules(...lost, read(7, 8, []), write('remove', 0, 0, { ...unknown, id: 'another' }))).toEqual([]);
  });
  it('an add of unknown outcome brings a film back only once', () => {
    const back = [write('add', 0, 0, unknown), read(1, 2, ['x']), write('remove', 3, 4)];
    expect(rules(...back, read(5, 6, []))).toEqual([]);
    expect(rules(...back, read(5, 6, ['x']))).toEqual(['removed-came-back']);
  });
  it('two disappearances need two removes, whatever their level', () => {
    const [add, again, remove] = [
      write('add', 0, 1),
      write('add', 0, 0, { ...unknown, id: 'again' }),
      write('remove', 0, 1, { level: 'ONE' }),
    ];
    const reads = [read(2, 3, ['x']), read(4, 5, []), read(6, 7, ['x']), read(8, 9, [])];
    expect(rules(add, again, remove, ...reads.slice(0, 3))).toEqual([]);
    expect(rules(add, again, remove, ...reads)).toEqual(['read-went-back']);
    expect(rules(add, again, remove, ...reads, write('remove', 8, 9))).toEqual([]);
  });
  it('overlapping answers prove no order', () => {
    const [add, remove] = [write('add', 0, 1), write('remove', 0, 0, unknown)];
    expect(rules(add, remove, read(2, 5, ['x']), read(4, 7, []), read(6, 9, ['x']), write('add', 3, 8, { id: 'again' }))).toEqual(
      [],
    );
  });

  /**
   * The history of a single set, in which each operation takes effect at one moment; with unknown outcome that may be any time after
   * its start. The set loses the share `forgets` of all adds.
   */
  function historyOf(random: SeededRandom, forgets: number): Operation[] {
    const operations = Array.from({ length: 60 }, (_, at) => {
      const [startMs, lastsMs, id] = [100 * random.fraction(), 0.01 + 10 * random.fraction() ** 2, `${at}`];
      if (random.fraction() < 0.5)
        return { operation: read(startMs, startMs + lastsMs, [], { id }), momentMs: startMs + lastsMs * random.fraction() };
      const isUnknown = random.fraction() < 0.1;
      const operation = write(random.pick(['add', 'remove']), startMs, startMs + lastsMs, { id, ...(isUnknown && unknown) });
      return { operation, momentMs: startMs + (isUnknown ? 100 : lastsMs) * random.fraction() };
    });
    let isThere = false;
    for (const { operation } of operations.sort((a, b) => a.momentMs - b.momentMs)) {
      if (operation.kind === 'read') operation.films = isThere ? ['x'] : [];
      else if (operation.outcome === 'acknowledged' || random.fraction() < 0.5)
        isThere = operation.kind === 'add' && random.fraction() >= forgets;
    }
    return operations.map(({ operation }) => operation);
  }
  it('accepts every history of a correct set, and finds over 95% of the incorrect ones', () => {
    const seen = { good: 0, bad: 0, found: 0 };
    for (let seed = 1; seed <= 500; seed++) {
      const random = new SeededRandom(seed);
      const history = historyOf(random, random.pick([0, 1]));
      const isGood = findNonLinearizable(history) === null;
      const broken = rules(...history);
      if (isGood) expect([seed, broken]).toEqual([seed, []]);
      seen[isGood ? 'good' : 'bad']++;
      seen.found += Number(broken.length > 0);
    }
    expect(Math.min(seen.good, seen.bad)).toBeGreaterThan(100);
    expect(seen.found).toBeGreaterThan(0.95 * seen.bad);
  });
});

describe('at every level', () => {
  it('a film that was never added is not shown', () => {
    expect(rules(read(2, 3, ['x'], { level: 'ONE' }))).toEqual(['from-nowhere']);
    expect(rules(write('add', 4, 5), read(2, 3, ['x'], { level: 'ONE' }))).toEqual(['from-nowhere']);
    expect(rules(write('move', 0, 1), read(2, 3, ['x'], { level: 'ONE' }))).toEqual(['from-nowhere']);
  });
  it('nor one whose adds were all refused', () =>
    expect(rules(write('add', 0, 1, { outcome: 'refused' }), read(2, 3, ['x'], { level: 'ANY' }))).toEqual(['from-nowhere']));
  it('a film may be shown while its add is unknown or in flight', () => {
    expect(rules(write('add', 0, 1, { outcome: 'unknown' }), read(2, 3, ['x'], { level: 'ONE' }))).toEqual([]);
    expect(rules(write('add', 0, 0, { outcome: 'unknown', endMs: null }), read(2, 3, ['x'], { level: 'ONE' }))).toEqual([]);
  });
});

describe('a list that is only used at LINEARIZABLE', () => {
  const history = [write('add', 0, 9), write('add', 0, 9, { id: 'y', film: 'y' }), read(1, 4, ['x']), read(5, 8, ['y'])];
  it('behaves like a single set', () => {
    expect(rules(...each({ level: 'LINEARIZABLE' }, ...history))).toContain('not-linearizable');
    expect(rules(...each({ level: 'LINEARIZABLE' }, ...history.slice(0, 3)))).toEqual([]);
  });
  it('is ignored if other levels are used', () =>
    expect(rules(...each({ level: 'LINEARIZABLE' }, ...history), read(10, 11, ['x', 'y']))).not.toContain('not-linearizable'));
});

describe('other rules', () => {
  it('a list shows a film once', () => expect(rules(write('add', 0, 1), read(2, 3, ['x', 'x']))).toEqual(['shown-twice']));
  it('users are judged separately', () => expect(rules(write('add', 0, 1), { ...read(2, 3, []), user: 'bob' })).toEqual([]));
  it('recovered replicas hold the same row in the same order', () => {
    const of = (a: object, b: object) =>
      new Map([
        [
          'ann',
          new Map([
            ['a1', a],
            ['b1', b],
          ]),
        ],
      ]) as never;
    expect(checkConvergence(of({ digest: '1', films: ['x', 'y'] }, { digest: '1', films: ['x', 'y'] }))).toEqual([]);
    expect(checkConvergence(of({ digest: '1', films: ['x', 'y'] }, { digest: '2', films: ['y', 'x'] }))).toMatchObject([
      { rule: 'order-differs' },
    ]);
    expect(checkConvergence(of({ digest: '1', films: ['x'] }, { digest: '2', films: ['x'] }))).toMatchObject([
      { rule: 'replicas-differ' },
    ]);
  });
});
