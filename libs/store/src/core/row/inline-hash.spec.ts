import { SeededRandom } from '@app/time';
import { expect, it } from 'vitest';
import { actorIdFrom, type Dot } from '../causality/dot.js';
import { isCell, type LiveDelta } from './delta.js';
import { InlineItems } from './inline-items.js';
import { lastPosition } from './position.js';
import { digestKeyOf, RowHasher, xorInto } from './row-header.js';

const hasher = new RowHasher(digestKeyOf('cluster'));
const KEY = { table: 'favorites', row: 'zoë' };

function anyItems(random: SeededRandom): InlineItems {
  const anyDot = (): Dot => ({ actor: actorIdFrom(random.bytes(8)), counter: 1 + random.below(2 ** random.below(31)) });
  const anyDots = (): Dot[] => Array.from({ length: random.below(3) }, anyDot);
  const anyVersion = (item: string): LiveDelta => {
    const [dot, hlc] = [anyDot(), random.below(2 ** 30) * random.below(2 ** 22)];
    const position = random.pick([lastPosition(hlc, dot), 'H1', 'M'.repeat(200)]);
    const delta = { item, dot, hlc, supersedes: anyDots() };
    const field = { name: 'größe', json: random.pick([null, '12']), dot, hlc, bases: [anyDot(), ...anyDots()] };
    if (random.below(4) === 0) return { ...delta, version: { facet: 'update', fields: [field, field] } };
    if (random.below(4) === 0) return { ...delta, version: { facet: 'place', position, bases: anyDots() } };
    const created = random.below(4) === 0 && { creation: { fields: [field], follows: anyDots() } };
    return {
      ...delta,
      version: { facet: 'cell', position, ...created, value: random.bytes(random.pick([0, 0, 5, 127, 128, 300])) },
    };
  };
  let items = InlineItems.NONE;
  for (let count = random.below(8); count > 0; count--) {
    const item = random.pick(['a', 'b', 'c', 'x'.repeat(200)]);
    items = items.with(new Map([[item, Array.from({ length: random.below(4) }, () => anyVersion(item))]]), Infinity)!;
  }
  return items;
}

function decodedHash(bytes: Uint8Array) {
  const items = [...new InlineItems(bytes).all().values()];
  const versionsHash = new Uint8Array(16);
  for (const version of items.flat()) xorInto(versionsHash, hasher.hashVersion(KEY.table, KEY.row, version));
  return { versionsHash, itemCount: items.filter((versions) => versions.some(isCell)).length };
}

it('[C9] hashes stored items as their decoded versions are hashed', () => {
  const random = new SeededRandom(1);
  for (let run = 0; run < 300; run++) {
    const { bytes } = anyItems(random);
    expect(hasher.hashItems(KEY.table, KEY.row, bytes)).toEqual(decodedHash(bytes));
  }
});

it('gives changed bytes the hash of their decoded versions, or reports them as corrupt', () => {
  const random = new SeededRandom(2);
  const outcomeOf = (hash: () => unknown): unknown => {
    try {
      return hash();
    } catch (error) {
      return (error as { code?: string }).code ?? error;
    }
  };
  for (let run = 0; run < 1_000; run++) {
    const bytes = Uint8Array.from(anyItems(random).bytes);
    bytes[random.below(bytes.length)] = random.below(256);
    expect(outcomeOf(() => hasher.hashItems(KEY.table, KEY.row, bytes))).toEqual(outcomeOf(() => decodedHash(bytes)));
  }
});
