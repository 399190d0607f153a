/**
 * Binary encoding of LIST, PREPARE and COMMIT, the messages on the hot path. With msgpack, they took a tenth of a store node's
 * CPU time per add. All other messages use msgpack, where a new field is just a new key.
 *
 * Fields are encoded in the order in which they appear here. An optional field is preceded by a presence byte, except that a
 * missing level is encoded as the empty string.
 */
import {
  PATTERNS,
  TriptychError,
  type Achieved,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type ErrorCode,
  type Item,
  type ListReply,
  type ListRequest,
  type NodeId,
  type Operation,
  type Placement,
  type PrepareReply,
  type PrepareRequest,
  type RowReply,
  type RowRequest,
  type ZoneId,
} from '@app/contracts';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { OptionalFields, type AllFields } from './optional-fields.js';
import { packItems, unpackItems } from './packed-list.js';
import type { Dot } from '../causality/dot.js';
import { decodeChanges, decodeDot, encodeChanges, encodeDot } from '../row/delta.js';

const DECREES = ['take', 'close'] as const;

/** Add new fields of these messages here, as described in optional-fields.ts. */
export const LATER_FIELDS = {
  prepareRequest: new OptionalFields<PrepareRequest>()
    .add(
      1,
      'writtenAtMs',
      (writer, dateMs) => writer.varint(dateMs),
      (reader) => reader.varint(),
    )
    .add(
      2,
      'writtenBeforeMs',
      (writer, dateMs) => writer.varint(dateMs),
      (reader) => reader.varint(),
    )
    .add(
      4,
      'refreshAtMs',
      (writer, dateMs) => writer.varint(dateMs),
      (reader) => reader.varint(),
    )
    .add(5, 'condition', writeCondition, readCondition)
    .add(6, 'isCopy', writeTrue, readTrue),
  prepareReply: new OptionalFields<PrepareReply>()
    .add(1, 'isLimited', writeTrue, readTrue)
    .add(2, 'knowsLimits', writeTrue, readTrue)
    .add(
      3,
      'found',
      (writer, { item }) => writeItem(writer, item),
      (reader) => ({ item: readItem(reader) }),
    ),
  commitRequest: new OptionalFields<CommitRequest>().add(
    1,
    'decree',
    (writer, decree) => writer.u8(DECREES.indexOf(decree)),
    (reader) => reader.oneOf(DECREES),
  ),
  commitReply: new OptionalFields<CommitReply>().add(1, 'isLost', writeTrue, readTrue),
  listRequest: new OptionalFields<ListRequest>()
    .add(1, 'fromEnd', writeTrue, readTrue)
    .add(2, 'before', writePlace, (reader) => readPlace(reader)!)
    .add(3, 'everyRegion', writeTrue, readTrue)
    .add(4, 'forLimits', writeTrue, readTrue)
    .add(5, 'withHidden', writeTrue, readTrue)
    .add(
      6,
      'since',
      (writer, seen) => writer.bytes(seen),
      (reader) => reader.bytes(),
    ),
  listReply: new OptionalFields<ListReply>()
    .add(1, 'fromEnd', writeTrue, readTrue)
    .add(
      2,
      'total',
      (writer, count) => writer.varint(count),
      (reader) => reader.varint(),
    )
    .add(3, 'knowsLimits', writeTrue, readTrue)
    .add(
      4,
      'hidden',
      (writer, items) => writer.string(items.join(' ')),
      (reader) => reader.string().split(' '),
    )
    .add(5, 'changed', writeNames, (reader) => reader.list(() => reader.string())),
};

/** Decoded byte arrays are views of the payload. */
export interface MessageCodec<Request, Reply> {
  /** @throws TriptychError REQUEST_INVALID on an unpaired surrogate, or a limit that is not a non-negative integer */
  readonly encodeRequest: (request: Request) => Uint8Array;
  /** @throws TriptychError REQUEST_INVALID if the payload is malformed */
  readonly decodeRequest: (payload: unknown) => Request;
  readonly encodeReply: (reply: Reply) => Uint8Array;
  /** @throws TriptychError WIRE_PROTOCOL if the payload is malformed */
  readonly decodeReply: (payload: unknown) => Reply;
}

export const PREPARE: MessageCodec<PrepareRequest, PrepareReply> = {
  encodeRequest: (request) => {
    const writer = new ByteWriter();
    writeRowRequest(writer, request);
    writer.string(request.item);
    writeOperation(writer, request.operation);
    writeOptionalBytes(writer, request.pending);
    LATER_FIELDS.prepareRequest.write(writer, request);
    return writer.finish();
  },
  decodeRequest: (payload) =>
    readMessage(payload, 'REQUEST_INVALID', (reader) =>
      LATER_FIELDS.prepareRequest.read(reader, {
        table: reader.name(),
        row: reader.string(),
        level: readLevel(reader),
        seen: readOptionalBytes(reader),
        item: reader.string(),
        operation: readOperation(reader),
        pending: readOptionalBytes(reader),
        writtenAtMs: undefined,
        writtenBeforeMs: undefined,
        refreshAtMs: undefined,
        condition: undefined,
        isCopy: undefined,
      }),
    ),
  encodeReply: (reply) => {
    const writer = new ByteWriter(256);
    writeRowReply(writer, reply);
    writeOptionalBytes(writer, reply.delta ?? undefined);
    writeItem(writer, reply.item);
    LATER_FIELDS.prepareReply.write(writer, reply);
    return writer.finish();
  },
  decodeReply: (payload) =>
    readMessage(payload, 'WIRE_PROTOCOL', (reader) =>
      LATER_FIELDS.prepareReply.read(reader, {
        achieved: readAchieved(reader),
        seen: reader.bytes(),
        delta: readOptionalBytes(reader) ?? null,
        item: readItem(reader),
        isLimited: undefined,
        found: undefined,
        knowsLimits: undefined,
      }),
    ),
};

export const COMMIT: MessageCodec<CommitRequest, CommitReply> = {
  encodeRequest: (request) => {
    const writer = new ByteWriter(256);
    writeRowRequest(writer, request);
    writer.bytes(request.delta);
    LATER_FIELDS.commitRequest.write(writer, request);
    return writer.finish();
  },
  decodeRequest: (payload) =>
    readMessage(payload, 'REQUEST_INVALID', (reader) =>
      LATER_FIELDS.commitRequest.read(reader, {
        table: reader.name(),
        row: reader.string(),
        level: readLevel(reader),
        seen: readOptionalBytes(reader),
        delta: reader.bytes(),
        decree: undefined,
      }),
    ),
  encodeReply: (reply) => {
    const writer = new ByteWriter();
    writeRowReply(writer, reply);
    LATER_FIELDS.commitReply.write(writer, reply);
    return writer.finish();
  },
  decodeReply: (payload) =>
    readMessage(payload, 'WIRE_PROTOCOL', (reader) =>
      LATER_FIELDS.commitReply.read(reader, { achieved: readAchieved(reader), seen: reader.bytes(), isLost: undefined }),
    ),
};

export const LIST: MessageCodec<ListRequest, ListReply> = {
  encodeRequest: (request) => {
    const writer = new ByteWriter();
    writeRowRequest(writer, request);
    if (!Number.isSafeInteger(request.limit) || request.limit < 0)
      throw new TriptychError('REQUEST_INVALID', 'the limit must be a non-negative integer');
    writer.varint(request.limit);
    writePlace(writer, request.after);
    const wanted = request.where === undefined ? null : Object.entries(request.where);
    writer.varint(wanted === null ? 0 : 1 + wanted.length);
    for (const [attribute, text] of wanted ?? []) {
      writer.string(attribute);
      writer.string(text);
    }
    LATER_FIELDS.listRequest.write(writer, request);
    return writer.finish();
  },
  decodeRequest: (payload) =>
    readMessage(payload, 'REQUEST_INVALID', (reader) =>
      LATER_FIELDS.listRequest.read(reader, {
        table: reader.name(),
        row: reader.string(),
        level: readLevel(reader),
        seen: readOptionalBytes(reader),
        limit: reader.varint(),
        after: readPlace(reader),
        where: readWhere(reader),
        before: undefined,
        whole: undefined,
        anchor: undefined,
        withTotal: undefined,
        fromEnd: undefined,
        everyRegion: undefined,
        forLimits: undefined,
        withHidden: undefined,
        since: undefined,
      }),
    ),
  encodeReply: (reply) => {
    const items = packItems(reply.items);
    const writer = new ByteWriter(256 + items.length);
    writeRowReply(writer, reply);
    writer.u8(reply.more ? 1 : 0);
    writePlace(writer, reply.lookedTo);
    writer.bytes(items);
    LATER_FIELDS.listReply.write(writer, reply);
    return writer.finish();
  },
  decodeReply: (payload) =>
    readMessage(payload, 'WIRE_PROTOCOL', (reader) =>
      LATER_FIELDS.listReply.read(reader, {
        achieved: readAchieved(reader),
        seen: reader.bytes(),
        more: isNext(reader),
        lookedTo: readPlace(reader),
        items: unpackItems(reader.bytes()),
        translated: undefined,
        fromEnd: undefined,
        total: undefined,
        knowsLimits: undefined,
        hidden: undefined,
        changed: undefined,
      }),
    ),
};

const CODECS: Readonly<Record<string, Pick<MessageCodec<never, unknown>, 'encodeRequest' | 'decodeReply'>>> = {
  [PATTERNS.prepare]: PREPARE,
  [PATTERNS.commit]: COMMIT,
  [PATTERNS.list]: LIST,
};

/**
 * Encodes the three patterns above; other requests go as msgpack.
 * @throws TriptychError REQUEST_INVALID
 */
export function encodeClientRequest(pattern: string, request: unknown): unknown {
  try {
    return CODECS[pattern]?.encodeRequest(request as never) ?? request;
  } catch (cause) {
    if (cause instanceof TriptychError) throw cause;
    throw new TriptychError('REQUEST_INVALID', 'a field of the request has the wrong type, or is out of range', {}, { cause });
  }
}

/** @throws TriptychError WIRE_PROTOCOL */
export function decodeClientReply(pattern: string, payload: unknown): unknown {
  const codec = CODECS[pattern];
  return codec === undefined ? payload : codec.decodeReply(payload);
}

/** Decodes a whole message. Throws a TriptychError with `code` if the payload is malformed. */
export function readMessage<Message>(
  payload: unknown,
  code: Extract<ErrorCode, 'REQUEST_INVALID' | 'WIRE_PROTOCOL'>,
  fields: (reader: ByteReader) => Message,
): Message {
  if (!(payload instanceof Uint8Array)) throw new TriptychError(code, 'expected a binary message');
  try {
    return ByteReader.decode(payload, fields);
  } catch (cause) {
    if (!(cause instanceof TriptychError)) throw cause;
    throw new TriptychError(code, 'malformed message', {}, { cause });
  }
}

function writeRowRequest(writer: ByteWriter, { table, row, level, seen }: RowRequest): void {
  writer.string(table);
  writer.string(row);
  writer.string(level ?? '');
  writeOptionalBytes(writer, seen);
}

/** Accepts any string. The coordinator validates the level. */
const readLevel = (reader: ByteReader): ConsistencyLevel | undefined =>
  (reader.name() || undefined) as ConsistencyLevel | undefined;

const REPAIRED = 1;
const HEDGED = 2;
const FALLBACK = 4;
const TOKEN_AHEAD = 8;
const SLOPPY = 16;

function writeRowReply(writer: ByteWriter, { achieved, seen }: RowReply): void {
  const { level, node, zone, replicas, zones, replicationFactor, repaired, hedged, versions, fallback, tokenAhead, sloppy } =
    achieved;
  writer.string(level);
  writer.string(node);
  writer.string(zone);
  writeNames(writer, replicas);
  writeNames(writer, zones);
  writer.varint(replicationFactor);
  writer.varint(versions);
  writer.u8(
    (repaired ? REPAIRED : 0) |
      (hedged ? HEDGED : 0) |
      (fallback ? FALLBACK : 0) |
      (tokenAhead ? TOKEN_AHEAD : 0) |
      (sloppy ? SLOPPY : 0),
  );
  writer.bytes(seen);
}

function readAchieved(reader: ByteReader): Achieved {
  const level = reader.name() as ConsistencyLevel;
  const node = reader.name() as NodeId;
  const zone = reader.name() as ZoneId;
  const replicas = readNames(reader) as NodeId[];
  const zones = readNames(reader) as ZoneId[];
  const replicationFactor = reader.varint();
  const versions = reader.varint();
  const flags = reader.u8();
  return {
    level,
    node,
    zone,
    replicas,
    zones,
    replicationFactor,
    repaired: (flags & REPAIRED) !== 0,
    hedged: (flags & HEDGED) !== 0,
    versions,
    fallback: (flags & FALLBACK) !== 0,
    tokenAhead: (flags & TOKEN_AHEAD) !== 0,
    sloppy: (flags & SLOPPY) !== 0,
  } satisfies AllFields<Achieved>;
}

function writeNames(writer: ByteWriter, names: readonly string[]): void {
  writer.varint(names.length);
  for (const name of names) writer.string(name);
}

function readNames(reader: ByteReader): string[] {
  const names: string[] = [];
  for (let left = reader.varint(); left > 0; left--) names.push(reader.name());
  return names;
}

const ADD = 0;
const REMOVE = 1;
const MOVE = 2;
const UPDATE = 3;
/** A kind of its own, so that an older node rejects it instead of ignoring the defaults. */
const UPSERT = 4;

function writeOperation(writer: ByteWriter, operation: Operation): void {
  switch (operation.kind) {
    case 'add':
      writer.u8(ADD);
      writer.bytes(operation.value);
      return writePlacement(writer, operation.placement);
    case 'remove':
      return writer.u8(REMOVE);
    case 'move':
      writer.u8(MOVE);
      return writePlacement(writer, operation.placement);
    case 'update':
      writer.u8(operation.defaults === undefined ? UPDATE : UPSERT);
      if (operation.defaults !== undefined) writer.bytes(operation.defaults);
      return encodeChanges(operation.fields, writer);
    default:
      throw new TriptychError('REQUEST_INVALID', `unknown operation ${String((operation satisfies never as Operation).kind)}`);
  }
}

function readOperation(reader: ByteReader): Operation {
  const kind = reader.u8();
  if (kind === ADD)
    return { kind: 'add', value: reader.bytes(), placement: readPlacement(reader) } satisfies AllFields<
      Extract<Operation, { kind: 'add' }>
    >;
  if (kind === REMOVE) return { kind: 'remove' } satisfies AllFields<Extract<Operation, { kind: 'remove' }>>;
  if (kind === UPDATE) return { kind: 'update', fields: decodeChanges(reader) };
  if (kind === UPSERT) return { kind: 'update', defaults: reader.bytes(), fields: decodeChanges(reader) };
  const placement = readPlacement(reader);
  if (kind !== MOVE || placement === undefined) throw reader.corrupt('unknown operation');
  return { kind: 'move', placement } satisfies AllFields<Extract<Operation, { kind: 'move' }>>;
}

const PLACEMENTS = ['none', 'first', 'last', 'before', 'after'] as const;

function writePlacement(writer: ByteWriter, placement: Placement | undefined): void {
  if (placement === undefined) return writer.u8(PLACEMENTS.indexOf('none'));
  if (typeof placement === 'string') return writer.u8(PLACEMENTS.indexOf(placement));
  const isBefore = 'before' in placement;
  writer.u8(PLACEMENTS.indexOf(isBefore ? 'before' : 'after'));
  writer.string(isBefore ? placement.before : placement.after);
}

function readPlacement(reader: ByteReader): Placement | undefined {
  const name = reader.oneOf(PLACEMENTS);
  switch (name) {
    case 'none':
      return undefined;
    case 'before':
      return { before: reader.string() };
    case 'after':
      return { after: reader.string() };
    default:
      return name;
  }
}

function writeItem(writer: ByteWriter, item: Item | null): void {
  writer.u8(item === null ? 0 : 1);
  if (item === null) return;
  writer.string(item.item);
  writer.string(item.position);
  writer.bytes(item.value);
  writer.varint(item.writtenAtMs);
}

function readItem(reader: ByteReader): Item | null {
  if (!isNext(reader)) return null;
  return {
    item: reader.string(),
    position: reader.string(),
    value: reader.bytes(),
    writtenAtMs: reader.varint(),
  } satisfies AllFields<Item>;
}

type Condition = NonNullable<PrepareRequest['condition']>;

function writeCondition(writer: ByteWriter, { forLimits, needsItem, spareDot }: Condition): void {
  writer.u8(needsItem ? 1 : 0);
  writer.u8(forLimits ? 1 : 0);
  writer.u8(spareDot === undefined ? 0 : 1);
  if (spareDot !== undefined) encodeDot(spareDot as Dot, writer);
}

function readCondition(reader: ByteReader): AllFields<Condition> {
  return {
    needsItem: isNext(reader) || undefined,
    forLimits: isNext(reader) || undefined,
    spareDot: isNext(reader) ? decodeDot(reader) : undefined,
  };
}

type Place = NonNullable<ListRequest['after']>;

function writePlace(writer: ByteWriter, place: Place | undefined): void {
  writer.u8(place === undefined ? 0 : 1);
  if (place === undefined) return;
  writer.string(place.position);
  writer.string(place.item);
}

function readPlace(reader: ByteReader): Place | undefined {
  return isNext(reader) ? ({ position: reader.string(), item: reader.string() } satisfies AllFields<Place>) : undefined;
}

function readWhere(reader: ByteReader): ListRequest['where'] {
  const count = reader.varint();
  if (count === 0) return undefined;
  const wanted: [string, string][] = [];
  for (let left = count - 1; left > 0; left--) wanted.push([reader.string(), reader.string()]);
  return Object.fromEntries(wanted);
}

function writeOptionalBytes(writer: ByteWriter, bytes: Uint8Array | undefined): void {
  writer.u8(bytes === undefined ? 0 : 1);
  if (bytes !== undefined) writer.bytes(bytes);
}

const readOptionalBytes = (reader: ByteReader): Uint8Array | undefined => (isNext(reader) ? reader.bytes() : undefined);

/** A boolean optional field has no content: its presence means true. */
function writeTrue(): void {}
function readTrue(): true {
  return true;
}

function isNext(reader: ByteReader): boolean {
  const flag = reader.u8();
  if (flag > 1) throw reader.corrupt('unknown flag');
  return flag === 1;
}
