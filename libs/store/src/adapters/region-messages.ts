/** The wire encoding of the messages between regions. A message without a binary form is sent as a msgpack object. */
import { TriptychError } from '@app/contracts';
import type { RegionReply, RegionRequest } from '../ports/region-transport.js';

export function encodeRegionRequest(request: RegionRequest): Uint8Array | RegionRequest {
  return request;
}

/** @throws TriptychError REQUEST_INVALID if the payload is not a region request */
export function decodeRegionRequest(payload: unknown): RegionRequest {
  if (hasKind(payload)) return payload as RegionRequest;
  throw new TriptychError('REQUEST_INVALID', 'invalid region request');
}

export function encodeRegionReply(reply: RegionReply): Uint8Array | RegionReply {
  return reply;
}

/** @throws TriptychError WIRE_PROTOCOL if the payload is not a region reply */
export function decodeRegionReply(payload: unknown): RegionReply {
  if (hasKind(payload)) return payload as RegionReply;
  throw new TriptychError('WIRE_PROTOCOL', 'invalid region reply');
}

const hasKind = (payload: unknown): boolean => typeof (payload as { kind?: unknown } | null)?.kind === 'string';
