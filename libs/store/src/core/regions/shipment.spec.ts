import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { codeOf } from '../../testing/code-of.js';
import type { ActorId } from '../causality/dot.js';
import { encodeDelta, type Delta } from '../row/delta.js';
import { lastPosition } from '../row/position.js';
import { decodeShipment, encodeShipment, encodeWrite, type ShippedWrite } from './shipment.js';

const name = fc.stringMatching(/^[a-z0-9-]{1,20}$/);
const dot = fc.record({
  actor: fc.stringMatching(/^[0-9a-f]{16}$/).map((digits) => digits as ActorId),
  counter: fc.integer({ min: 1, max: 2 ** 31 }),
});
const dots = fc.array(dot, { maxLength: 3 });
const version = fc.oneof(
  fc.constant(null),
  fc.record({ facet: fc.constant('cell' as const), position: name, value: fc.uint8Array({ maxLength: 40 }) }),
  fc.record({ facet: fc.constant('place' as const), position: name, bases: dots }),
);
const delta = fc
  .tuple(fc.record({ item: name, dot, hlc: fc.maxSafeNat(), supersedes: dots, version }), fc.boolean())
  .map(([each, isAppended]): Delta =>
    isAppended && each.version ? { ...each, version: { ...each.version, position: lastPosition(each.hlc, each.dot) } } : each,
  );
const writes = fc.array(fc.record({ key: fc.record({ table: name, row: name }), deltas: fc.array(delta, { maxLength: 3 }) }), {
  maxLength: 4,
});

const shipmentOf = (all: readonly ShippedWrite[]): Uint8Array => encodeShipment(all.map(encodeWrite));
const exactly = ({ key, deltas }: ShippedWrite) => [key.table, key.row, ...deltas.map((each) => [...encodeDelta(each)])];

it('a shipment delivers exactly the deltas that were committed', async () => {
  await fc.assert(
    fc.property(writes, (all) => {
      expect(decodeShipment(shipmentOf(all)).map(exactly)).toEqual(all.map(exactly));
    }),
  );
});

it('a damaged shipment decodes, or fails with STORE_RECORD_CORRUPT', async () => {
  await fc.assert(
    fc.property(writes, fc.nat(), fc.nat(255), fc.nat(), (all, at, byte, cut) => {
      const bytes = shipmentOf(all);
      bytes[at % bytes.length] = byte;
      for (const damaged of [bytes, bytes.subarray(0, cut % bytes.length)])
        expect(['none', 'STORE_RECORD_CORRUPT']).toContain(codeOf(() => decodeShipment(damaged)));
    }),
  );
});
