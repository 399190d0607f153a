/**
 * Binary encoding of the messages that replicas exchange for every request: `apply`, `digest` and their replies. All other peer
 * messages are msgpack objects, so the payload's type identifies the encoding.
 *
 *     request: kind u8, hlc varint, epoch varint, table, row, and for `apply` the delta
 *     reply:   kind u8, hlc varint, and for `digest` the vote u8 and the digest
 */
import { TriptychError } from '@app/contracts';
import { ByteReader } from '../core/codec/byte-reader.js';
import { ByteWriter } from '../core/codec/byte-writer.js';
import { readMessage } from '../core/codec/client-messages.js';
import { OptionalFields } from '../core/codec/optional-fields.js';
import type { PeerReply, PeerRequest, WriteTracking } from '../ports/transport.js';

type Request<Kind> = Extract<PeerRequest, { kind: Kind }>;
type Reply<Kind> = Extract<PeerReply, { kind: Kind }>;

/** Add new fields of these messages here, as described in core/codec/optional-fields.ts. */
export const LATER_FIELDS = {
  apply: new OptionalFields<Request<'apply'>>().add(1, 'tracking', writeTracking, readTracking),
  applied: new OptionalFields<Reply<'applied'>>(),
  digest: new OptionalFields<Request<'digest'>>(),
  digestReply: new OptionalFields<Reply<'digest'>>(),
};

const APPLY = 1;
const DIGEST = 2;
const HEAD_BYTES = 96;

/** Returns bytes, or the request itself if it is sent as msgpack. */
export function encodePeerRequest(request: PeerRequest): Uint8Array | PeerRequest {
  if (request.kind !== 'apply' && request.kind !== 'digest') return request;
  const isApply = request.kind === 'apply';
  const writer = new ByteWriter(HEAD_BYTES + (isApply ? request.delta.length : 0));
  writer.u8(isApply ? APPLY : DIGEST);
  writer.varint(request.hlc);
  writer.varint(request.epoch);
  writer.string(request.table);
  writer.string(request.row);
  if (isApply) {
    writer.bytes(request.delta);
    LATER_FIELDS.apply.write(writer, request);
  } else LATER_FIELDS.digest.write(writer, request);
  return writer.finish();
}

/** @throws TriptychError REQUEST_INVALID when the payload is not a peer request */
export function decodePeerRequest(payload: unknown): PeerRequest {
  return isObject(payload) ? (payload as PeerRequest) : readMessage(payload, 'REQUEST_INVALID', readRequest);
}

function readRequest(reader: ByteReader): PeerRequest {
  const kind = reader.u8();
  const hlc = reader.varint();
  const epoch = reader.varint();
  const table = reader.name();
  const row = reader.string();
  if (kind === APPLY)
    return LATER_FIELDS.apply.read(reader, { hlc, epoch, table, row, kind: 'apply', delta: reader.bytes(), tracking: undefined });
  if (kind === DIGEST) return LATER_FIELDS.digest.read(reader, { hlc, epoch, table, row, kind: 'digest' });
  throw unknown(kind);
}

/** Layout: the serial number, and then the confirmed ones, all as varints. */
function writeTracking(writer: ByteWriter, { serial, confirmed }: WriteTracking): void {
  writer.varint(serial);
  for (const earlier of confirmed) writer.varint(earlier);
}

function readTracking(reader: ByteReader): WriteTracking {
  const serial = reader.varint();
  const confirmed: number[] = [];
  while (reader.remaining > 0) confirmed.push(reader.varint());
  return { serial, confirmed };
}

export function encodePeerReply(reply: PeerReply): Uint8Array | PeerReply {
  if (reply.kind !== 'applied' && reply.kind !== 'digest') return reply;
  const writer = new ByteWriter(32);
  writer.u8(reply.kind === 'applied' ? APPLY : DIGEST);
  writer.varint(reply.hlc);
  if (reply.kind === 'digest') {
    writer.u8(reply.vote ? 1 : 0);
    writer.bytes(reply.digest);
    LATER_FIELDS.digestReply.write(writer, reply);
  } else LATER_FIELDS.applied.write(writer, reply);
  return writer.finish();
}

/** @throws TriptychError WIRE_PROTOCOL when the payload is not a peer reply */
export function decodePeerReply(payload: unknown): PeerReply {
  return isObject(payload) ? (payload as PeerReply) : readMessage(payload, 'WIRE_PROTOCOL', readReply);
}

function readReply(reader: ByteReader): PeerReply {
  const kind = reader.u8();
  const hlc = reader.varint();
  if (kind === APPLY) return LATER_FIELDS.applied.read(reader, { hlc, kind: 'applied' });
  if (kind !== DIGEST) throw unknown(kind);
  const vote = reader.u8();
  if (vote > 1) throw unknown(vote);
  return LATER_FIELDS.digestReply.read(reader, { hlc, kind: 'digest', vote: vote === 1, digest: reader.bytes() });
}

const isObject = (payload: unknown): boolean =>
  typeof payload === 'object' && payload !== null && !(payload instanceof Uint8Array);

const unknown = (kind: number): TriptychError =>
  new TriptychError('STORE_RECORD_CORRUPT', `unknown kind of peer message: ${kind}`);
