import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { codeOf } from '../../testing/code-of.js';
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
  it('survives encoding, and equal values have equal bytes', async () => {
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
    await fc.assert(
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

  it('[G3, G4] has format 2 only if it names a region or records adds', () => {
    const recent = [{ item: 'x', dot: dot(1) }];
    expect(encodeSeen({ ...NOTHING_SEEN, region: undefined, recent: undefined })).toEqual(encodeSeen(NOTHING_SEEN));
    for (const more of [{ region: 0 }, { region: 2 ** 32 - 1, recent }, { recent: [] }]) {
      const bytes = encodeSeen({ ...NOTHING_SEEN, ...more });
      expect([bytes[0], decodeSeen(bytes)]).toEqual([2, { ...NOTHING_SEEN, ...more }]);
    }
  });

  it('rejects arbitrary bytes of format 2 as corrupt, unless they are a valid encoding', async () => {
    const outcomes = new Set<string>();
    const tail = fc.array(fc.nat(4), { maxLength: 8 });
    await fc.assert(
      fc.property(tail, (bytes) => void outcomes.add(codeOf(() => decodeSeen(Uint8Array.of(2, 1, 0, 0, 0, ...bytes))))),
      { seed: 1, numRuns: 2_000 },
    );
    expect(outcomes).toEqual(new Set(['none', 'STORE_RECORD_CORRUPT']));
  });

  it('[G4] records the last four acknowledged adds once each, if it records adds at all', () => {
    const add = (n: number): Delta => ({
      ...delta(`x${n}`, dot(n)),
      version: { facet: 'cell', position: 'a', value: new Uint8Array() },
    });
    const writes = [add(1), add(2), delta('x2', dot(9)), add(3), add(4), add(5), add(4)];
    const after = (seen: SeenRow) => writes.reduce((sum, write) => seenAfterWrite(sum, write, true, 5), seen).recent;
    expect(after({ ...NOTHING_SEEN, recent: [] })?.map(({ item }) => item)).toEqual(['x2', 'x3', 'x4', 'x5']);
    expect(after(NOTHING_SEEN)).toBeUndefined();
  });

  it('[G3] combined from two regions names neither', () => {
    const regionOf = (region: number) => mergeSeen({ ...NOTHING_SEEN, region: 1 }, { ...NOTHING_SEEN, region }).region;
    expect([regionOf(1), regionOf(2)]).toEqual([1, undefined]);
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
