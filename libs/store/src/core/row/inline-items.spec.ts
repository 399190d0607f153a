import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ActorId } from '../causality/dot.js';
import type { LiveDelta } from './delta.js';
import { InlineItems, type RowItems } from './inline-items.js';
import { lastPosition } from './position.js';

const A = '0011223344556677' as ActorId;
const value = (text: string): Uint8Array => new TextEncoder().encode(text);
const cell = (item: string, counter: number, text: string): LiveDelta => {
  const dot = { actor: A, counter };
  return {
    item,
    dot,
    hlc: counter * 1_000,
    supersedes: [],
    version: { facet: 'cell', position: lastPosition(counter * 1_000, dot), value: value(text) },
  };
};
const place = (item: string, counter: number): LiveDelta => ({
  item,
  dot: { actor: A, counter },
  hlc: counter,
  supersedes: [],
  version: { facet: 'place', position: 'H2', bases: [] },
});
const only = (versions: readonly LiveDelta[]): RowItems => new Map([[versions[0]!.item, versions]]);

describe('[T2] the items of a small row', () => {
  it('match a plain map through any changes', async () => {
    const names = ['film-1', 'film-2', 'film-12', 'm', 'film-3'];
    const change = fc.record({
      item: fc.constantFrom(...names),
      texts: fc.array(fc.constantFrom('', 'tv', 'phone', 'tablet'), { maxLength: 2 }),
      isMoved: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { maxLength: 12 }), (rounds) => {
        const model = new Map<string, readonly LiveDelta[]>();
        let inline = InlineItems.NONE;
        let counter = 0;
        for (const round of rounds) {
          const changes = new Map(
            round.map(({ item, texts, isMoved }) => [
              item,
              [...texts.map((text) => cell(item, ++counter, text)), ...(isMoved ? [place(item, ++counter)] : [])],
            ]),
          );
          for (const [item, versions] of changes) {
            if (versions.length === 0) model.delete(item);
            else model.set(item, versions);
          }
          inline = new InlineItems(Uint8Array.from(inline.with(changes, 10_000)!.bytes));
          expect(inline.all()).toEqual(model);
          for (const name of names) expect(inline.versions(name)).toEqual(model.get(name) ?? []);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('store equal values once, and reuse the index of a value that no item has any more', () => {
    const long = 'a device in the kitchen with a long name';
    const one = InlineItems.NONE.with(only([cell('a', 1, long)]), 1_000)!;
    const two = one.with(only([cell('b', 2, long)]), 1_000)!;
    expect(two.bytes.length - one.bytes.length).toBeLessThan(long.length);
    const other = two.with(
      new Map([
        ['a', [cell('a', 3, 'x')]],
        ['b', []],
      ]),
      1_000,
    )!;
    expect(Buffer.from(other.bytes).includes(long)).toBe(false);
    expect(other.all()).toEqual(only([cell('a', 3, 'x')]));
  });

  it('return values that keep nothing else in memory', () => {
    const items = InlineItems.NONE.with(only([cell('a', 1, 'tv')]), 1_000)!;
    const kept = items.versions('a').map(({ version }) => (version.facet === 'cell' ? version.value.buffer.byteLength : null));
    expect(kept).toEqual([2]);
  });

  it('are refused at once if they exceed the limit, however many there are', () => {
    const many = new Map(
      Array.from({ length: 200_000 }, (_, number) => [`film-${number}`, [cell(`film-${number}`, number + 1, `value ${number}`)]]),
    );
    const { bytes } = InlineItems.NONE.with(only([cell('a', 1, 'v')]), 1_000)!;
    expect(InlineItems.NONE.with(many, 1_900)).toBeNull();
    expect(InlineItems.NONE.with(only([cell('a', 1, 'v')]), bytes.length)).not.toBeNull();
    expect(InlineItems.NONE.with(only([cell('a', 1, 'v')]), bytes.length - 1)).toBeNull();
    expect(InlineItems.NONE.with(only([cell('a', 1, 'v'.repeat(2_000))]), 1_900)).toBeNull();
  });

  it('are refused with one error, or decode to other items, if damage got past the checksum', async () => {
    const whole = InlineItems.NONE.with(
      new Map([
        ['a', [cell('a', 1, 'tv'), cell('a', 2, 'phone')]],
        ['b', [place('b', 3)]],
      ]),
      1_000,
    )!;
    await fc.assert(
      fc.property(fc.nat(whole.bytes.length - 1), fc.nat(255), fc.boolean(), (at, byte, isCut) => {
        const bytes = isCut ? whole.bytes.slice(0, at) : Uint8Array.from(whole.bytes);
        if (!isCut) bytes[at] = byte;
        for (const read of [
          () => new InlineItems(bytes).all(),
          () => new InlineItems(bytes).versions('b'),
          () => new InlineItems(bytes).with(only([cell('c', 4, 'tv')]), 1_000),
        ]) {
          try {
            read();
          } catch (error) {
            expect(error).toMatchObject({ code: 'STORE_RECORD_CORRUPT' });
          }
        }
      }),
      { numRuns: 1_000 },
    );
  });
});
