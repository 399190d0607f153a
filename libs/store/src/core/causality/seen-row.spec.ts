import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Delta } from '../row/delta.js';
import { CausalContext } from './causal-context.js';
import { actorIdFrom, type Dot } from './dot.js';
import {
  decodeSeen,
  encodeSeen,
  NOTHING_SEEN,
  seenAfterPrepare,
  seenAfterRead,
  seenAfterWrite,
  mergeSeen,
  type SeenRow,
} from './seen-row.js';

const actor = (n: number) => actorIdFrom(Buffer.alloc(8, n));
const dot = (n: number, counter = 1): Dot => ({ actor: actor(n), counter });
const delta = (item: string, own: Dot, supersedes: readonly Dot[] = []): Delta => ({
  item,
  dot: own,
  hlc: 900,
  supersedes,
  version: null,
});
const row = (applied: readonly Dot[], voided: readonly Dot[] = []) => ({
  context: CausalContext.of(applied),
  voided: CausalContext.of(voided),
});

describe('what a session has seen of a row', () => {
  it('survives encoding, and equal values have equal bytes', () => {
    const dots = fc
      .record({ n: fc.integer({ min: 0, max: 5 }), counter: fc.integer({ min: 1, max: 9 }) })
      .map(({ n, counter }) => dot(n, counter));
    const seenRow: fc.Arbitrary<SeenRow> = fc.record({
      context: fc.array(dots).map((each) => CausalContext.of(each)),
      isOnQuorum: fc.boolean(),
      hlc: fc.nat({ max: 2 ** 52 }),
      pending: fc.array(fc.record({ item: fc.string({ unit: 'grapheme', maxLength: 12 }), dot: dots }), { maxLength: 4 }),
      forgotten: fc.constantFrom('nothing', 'on-quorum', 'anywhere'),
    });
    fc.assert(
      fc.property(seenRow, (seen) => {
        const bytes = encodeSeen(seen);
        const back = decodeSeen(bytes);
        expect({ ...back, context: null }).toEqual({ ...seen, context: null });
        expect(back.context.equals(seen.context)).toBe(true);
        expect(encodeSeen(back)).toEqual(bytes);
      }),
    );
    expect(() => decodeSeen(Uint8Array.of(9, 0, 0, 0, 0))).toThrow('format 9');
    expect(() => decodeSeen(Uint8Array.of(1, 6, 0, 0, 0))).toThrow('flags');
  });

  it('after a read is what the answer was based on, and on a quorum if a quorum voted or nothing is new', () => {
    const seen = seenAfterRead(NOTHING_SEEN, row([dot(1)]), false, 5);
    expect([seen.context.has(dot(1)), seen.isOnQuorum, seen.hlc]).toEqual([true, false, 5]);
    const onQuorum = seenAfterRead(seen, row([dot(1), dot(2)]), true, 6);
    expect(onQuorum.isOnQuorum).toBe(true);
    expect(seenAfterRead(onQuorum, row([dot(2), dot(1)]), false, 7).isOnQuorum).toBe(true);
    expect(seenAfterRead(onQuorum, row([dot(1), dot(2), dot(3)]), false, 7).isOnQuorum).toBe(false);
  });

  it('[F14] lists a prepared write as pending until it is acknowledged, superseded or seen', () => {
    const prepared = seenAfterPrepare(NOTHING_SEEN, delta('x', dot(1)));
    expect(prepared.pending).toEqual([{ item: 'x', dot: dot(1) }]);
    expect(seenAfterPrepare(prepared, delta('x', dot(1))).pending).toHaveLength(1);
    expect(seenAfterWrite(prepared, delta('x', dot(1)), true, 5).pending).toEqual([]);
    expect(seenAfterWrite(prepared, delta('x', dot(2), [dot(1)]), true, 5).pending).toEqual([]);
    expect(seenAfterWrite(prepared, delta('y', dot(2)), true, 5).pending).toHaveLength(1);
    expect(seenAfterWrite(prepared, delta('y', dot(2), [dot(1)]), true, 5).pending).toHaveLength(1);
    expect(seenAfterRead(prepared, row([dot(1)]), true, 5).pending).toEqual([]);
    expect(seenAfterRead(prepared, row([dot(2)], [dot(1)]), true, 5).pending).toEqual([]);
    expect(seenAfterRead(prepared, row([dot(2)]), true, 5).pending).toHaveLength(1);
  });

  it('[F14] keeps what a pending add supersedes until a quorum has it, or the add itself is seen', () => {
    const add: Delta = { ...delta('x', dot(2), [dot(1)]), version: { facet: 'cell', position: 'a', value: new Uint8Array() } };
    const dotsOf = ({ pending }: SeenRow) => pending.map((each) => each.dot);
    const prepared = seenAfterPrepare(NOTHING_SEEN, add);
    expect(dotsOf(prepared)).toEqual([dot(1), dot(2)]);
    expect(dotsOf(seenAfterRead(prepared, row([dot(1)]), false, 5))).toEqual([dot(1), dot(2)]);
    expect(dotsOf(seenAfterRead(prepared, row([dot(1)]), true, 5))).toEqual([dot(2)]);
    expect(dotsOf(seenAfterRead(prepared, row([dot(2)], [dot(1)]), false, 5))).toEqual([]);
    expect(dotsOf(seenAfterPrepare(seenAfterRead(NOTHING_SEEN, row([dot(1)]), true, 5), add))).toEqual([dot(2)]);
  });

  it('combined from two replies has what either has shown, and pending what neither has settled', () => {
    const before = seenAfterPrepare(seenAfterPrepare(NOTHING_SEEN, delta('x', dot(1))), delta('y', dot(2)));
    const [newer, older] = [
      seenAfterRead(before, row([dot(1), dot(3)]), true, 7),
      seenAfterRead(before, row([dot(4)]), false, 5),
    ];
    for (const both of [mergeSeen(newer, older), mergeSeen(older, newer)]) {
      expect([...both.context.dots()]).toEqual([dot(1), dot(3), dot(4)]);
      expect(both).toMatchObject({ isOnQuorum: false, hlc: 7, pending: [{ item: 'y', dot: dot(2) }], forgotten: 'nothing' });
    }
  });

  it('after a write includes its dot, and stays on a quorum only after a quorum write', () => {
    const seen = seenAfterWrite(NOTHING_SEEN, delta('x', dot(1)), false, 5);
    expect([seen.context.has(dot(1)), seen.isOnQuorum]).toEqual([true, false]);
    expect(seenAfterWrite(seen, delta('x', dot(2)), true, 5).isOnQuorum).toBe(false);
    expect(seenAfterWrite(NOTHING_SEEN, delta('x', dot(2)), true, 5).isOnQuorum).toBe(true);
  });
});
