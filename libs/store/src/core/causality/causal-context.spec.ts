import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { CausalContext } from './causal-context.js';
import { actorIdFrom, dotText, type Dot } from './dot.js';

const ACTORS = Array.from({ length: 40 }, (_, at) => actorIdFrom(Uint8Array.of(at % 3 ? 200 : 7, 0, 0, 0, 6 * at, 0, 0, at)));
const dotsOf = (actorCount: number, counter: fc.Arbitrary<number>, minLength = 0) =>
  fc.array(fc.record({ actor: fc.constantFrom(...ACTORS.slice(0, actorCount)), counter }), { minLength, maxLength: 60 });
/** Contexts with more than 16 actors are packed. */
const dots = fc.oneof(
  dotsOf(3, fc.integer({ min: 1, max: 30 })),
  dotsOf(18, fc.constantFrom(1, 2), 45),
  dotsOf(40, fc.constantFrom(1, 2, 3, 128, 129, 130), 30),
);
const names = (context: CausalContext): string[] => [...context.dots()].map(dotText);
const sorted = (set: Iterable<Dot>): string[] => [...new Set([...set].map(dotText))].sort();

function encoded(context: CausalContext): Uint8Array {
  const writer = new ByteWriter();
  context.encode(writer);
  return writer.finish();
}

describe('[C1] a context is a set of dots', () => {
  it('equals a plain set after any additions, removals, unions and differences', async () => {
    await fc.assert(
      fc.property(dots, dots, dots, (first, second, removed) => {
        const gone = new Set(removed.map(dotText));
        let grown = CausalContext.EMPTY;
        for (const dot of first) grown = grown.with(dot);
        expect(grown.equals(CausalContext.of(first))).toBe(true);
        expect(names(grown).sort()).toEqual(sorted(first));
        expect(names(grown.union(CausalContext.of(second))).sort()).toEqual(sorted([...first, ...second]));
        const less = grown.minus(CausalContext.of(removed));
        expect(names(less).sort()).toEqual(sorted(first).filter((name) => !gone.has(name)));
        let without = grown;
        for (const dot of removed) without = without.without(dot);
        expect(without.equals(less)).toBe(true);
        for (const other of [less, less.union(CausalContext.of(second.slice(0, 2)))]) {
          const theirs = names(other);
          expect(names(grown.minus(other)).sort()).toEqual(sorted(first).filter((name) => !theirs.includes(name)));
          expect(other.union(grown).equals(CausalContext.of([...first, ...other.dots()]))).toBe(true);
          expect(other.hash === grown.hash).toBe(other.equals(grown));
        }
        expect(less.dotCount).toBe(names(less).length);
        expect(grown.dotCount).toBe(sorted(first).length);
        const held = new Set(first.map(dotText));
        expect([...first, ...second].filter((dot) => grown.has(dot) !== held.has(dotText(dot)))).toEqual([]);
        expect(ACTORS.map((actor) => grown.highest(actor))).toEqual(
          ACTORS.map((actor) => Math.max(0, ...first.filter((dot) => dot.actor === actor).map((dot) => dot.counter))),
        );
        expect(grown.covers(CausalContext.of(second))).toBe(sorted(second).every((name) => held.has(name)));
      }),
    );
  });

  it('has one encoding, whatever the order of additions, and decodes to the same set', async () => {
    await fc.assert(
      fc.property(dots, (some) => {
        const context = CausalContext.of(some);
        expect(encoded(CausalContext.of([...some].reverse()))).toEqual(encoded(context));
        const reader = new ByteReader(encoded(context));
        expect(CausalContext.decode(reader).equals(context)).toBe(true);
        reader.end();
      }),
    );
  });

  it.each([3, 40])('rejects an encoding of %i actors that is cut or out of order', (actorCount) => {
    const bytes = encoded(CausalContext.of(ACTORS.slice(0, actorCount).map((actor) => ({ actor, counter: 1 }))));
    expect(() => CausalContext.decode(new ByteReader(bytes.subarray(0, -1)))).toThrow(TriptychError);
    expect(() => CausalContext.decode(new ByteReader(bytes.with(1, 255)))).toThrow('out-of-order');
  });

  it('[C2] pays for a gap once, not for each dot after it', () => {
    const [actor] = ACTORS;
    const whole = CausalContext.of(Array.from({ length: 100_000 }, (_, i) => ({ actor: actor!, counter: i + 1 })));
    const holed = whole.without({ actor: actor!, counter: 2 });
    expect(encoded(whole).length).toBeLessThanOrEqual(14);
    expect(encoded(holed).length - encoded(whole).length).toBeLessThanOrEqual(4);
  });
});
