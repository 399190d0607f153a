/**
 * The wire encoding of the messages between regions. Shipments and their replies are most of the traffic, so they are binary. All
 * other messages are msgpack objects, so the payload's type identifies the encoding.
 *
 *     request: the shipment (core/regions/shipment.ts)
 *     reply:   epoch varint, and the list of failed indexes
 */
import { TriptychError } from '@app/contracts';
import { ByteWriter } from '../core/codec/byte-writer.js';
import { readMessage } from '../core/codec/client-messages.js';
import type { RegionReply, RegionRequest } from '../ports/region-transport.js';

export function encodeRegionRequest(request: RegionRequest): Uint8Array | RegionRequest {
  return request.kind === 'ship' ? request.shipment : request;
}

/** @throws TriptychError REQUEST_INVALID if the payload is not a region request */
export function decodeRegionRequest(payload: unknown): RegionRequest {
  if (payload instanceof Uint8Array) return { kind: 'ship', shipment: payload };
  if (hasKind(payload)) return payload as RegionRequest;
  throw new TriptychError('REQUEST_INVALID', 'invalid region request');
}

export function encodeRegionReply(reply: RegionReply): Uint8Array | RegionReply {
  if (reply.kind !== 'shipped') return reply;
  const writer = new ByteWriter(16);
  writer.varint(reply.epoch);
  writer.list(reply.failed, (index) => writer.varint(index));
  return writer.finish();
}

/** @throws TriptychError WIRE_PROTOCOL if the payload is not a region reply */
export function decodeRegionReply(payload: unknown): RegionReply {
  if (hasKind(payload)) return payload as RegionReply;
  return readMessage<RegionReply>(payload, 'WIRE_PROTOCOL', (reader) => ({
    kind: 'shipped',
    epoch: reader.varint(),
    failed: reader.list(() => reader.varint()),
  }));
}

const hasKind = (payload: unknown): boolean => typeof (payload as { kind?: unknown } | null)?.kind === 'string';
