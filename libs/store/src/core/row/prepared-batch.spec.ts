import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { actorIdFrom } from '../causality/dot.js';
import { asItem, showItem } from './causal-map.js';
import type { CellDelta } from './delta.js';
import { lastPosition } from './position.js';
import { decodeBatch, encodeBatch, type PreparedItem } from './prepared-batch.js';

const item = 'heat-1995';
const dot = fc.record({ actor: fc.uint8Array({ minLength: 8, maxLength: 8 }).map(actorIdFrom), counter: fc.integer({ min: 1 }) });
const head = fc.record({ item: fc.constant(item), dot, hlc: fc.nat(), supersedes: fc.array(dot, { maxLength: 3 }) });
const value = fc.uint8Array({ maxLength: 20 });
const found = fc.record({ item: fc.constant(item), position: fc.string(), value, writtenAtMs: fc.nat() });
const removal = head.map((delta) => ({ ...delta, version: null }));
const prepared: fc.Arbitrary<PreparedItem> = fc.oneof(
  fc.tuple(head, value, fc.option(fc.string()), fc.constantFrom('added', 'present')).map(([delta, bytes, given, result]) => {
    const position = given ?? lastPosition(delta.hlc, delta.dot);
    const cell: CellDelta = { ...delta, version: { facet: 'cell', position, value: bytes } };
    return { outcome: { result, item: asItem(showItem([cell], 'latest')!) }, delta: cell };
  }),
  found.map((present): PreparedItem => ({ outcome: { result: 'present', item: present }, delta: null })),
  fc.tuple(found, removal).map(([gone, delta]): PreparedItem => ({ outcome: { result: 'removed', item: gone }, delta })),
  fc.option(removal).map((delta): PreparedItem => ({ outcome: { result: 'absent' }, delta })),
  fc.constant<PreparedItem>({
    outcome: { result: 'rejected', error: new TriptychError('LIST_FULL', 'full', { max: 2 }) },
    delta: null,
  }),
);
const batch = fc.array(prepared, { maxLength: 6 });
const decoded = (bytes: Uint8Array, { length }: readonly unknown[]): PreparedItem[] =>
  decodeBatch(Uint8Array.from(bytes), Array<string>(length).fill(item));
/** Decoded bytes may be Buffers, which differ from equal Uint8Arrays. */
const plain = (items: readonly PreparedItem[]): unknown =>
  JSON.parse(JSON.stringify(items, (key, field) => (key === 'value' ? Object.values(field.data ?? field) : field)));

it('a prepared batch survives its encoding', async () => {
  await fc.assert(
    fc.property(batch, (items) => {
      expect(plain(decoded(encodeBatch(items), items))).toEqual(plain(items));
    }),
  );
});

it('a damaged batch either decodes or fails as a corrupt record', async () => {
  await fc.assert(
    fc.property(batch, fc.nat(), fc.nat(255), fc.boolean(), (items, at, byte, isCut) => {
      const bytes = Uint8Array.from(encodeBatch(items));
      bytes[at % bytes.length] = byte;
      try {
        decoded(isCut ? bytes.subarray(0, at % bytes.length) : bytes, items);
      } catch (error) {
        expect(error).toMatchObject({ code: 'STORE_RECORD_CORRUPT' });
      }
    }),
    { numRuns: 500 },
  );
});
