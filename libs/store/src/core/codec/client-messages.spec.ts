import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  CONSISTENCY_LEVELS,
  nodeId,
  PATTERNS,
  zoneId,
  type Achieved,
  type CommitReply,
  type CommitRequest,
  type Item,
  type ListReply,
  type ListRequest,
  type Operation,
  type Placement,
  type PrepareReply,
  type PrepareRequest,
  type RowReply,
  type RowRequest,
} from '@app/contracts';
import { COMMIT, decodeClientReply, encodeClientRequest, LIST, PREPARE, type MessageCodec } from './client-messages.js';
import type { AllFields } from './optional-fields.js';
import { codeOf } from '../../testing/code-of.js';
import { unknownFields, withOrWithoutFields } from '../../testing/unknown-fields.js';

/** An arbitrary for each field, optional ones included. A new field does not compile until it is added here. */
type Fields<Message> = { [Field in keyof AllFields<Message>]: fc.Arbitrary<Message[Field]> };
const messageOf = <Message>(fields: Fields<Message>) => fc.record(fields) as unknown as fc.Arbitrary<Message>;

const bytes = fc.uint8Array({ maxLength: 300 }).map((values) => Buffer.from(values));
const text = fc.string({ unit: 'binary', maxLength: 200 });
const absent = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
const place = messageOf<NonNullable<ListRequest['after']>>({ position: text, item: text });
const placement = fc.oneof(
  fc.constantFrom<Placement>('first', 'last'),
  text.map((before) => ({ before })),
  text.map((after) => ({ after })),
);
const operation = fc.oneof(
  messageOf<Extract<Operation, { kind: 'add' }>>({ kind: fc.constant('add'), value: bytes, placement: absent(placement) }),
  fc.constant<Operation>({ kind: 'remove' }),
  messageOf<Extract<Operation, { kind: 'move' }>>({ kind: fc.constant('move'), placement }),
);
const ascii = fc.string({ unit: fc.integer({ min: 1, max: 127 }).map((code) => String.fromCharCode(code)), maxLength: 40 });
const item = messageOf<Item>({ item: ascii, position: ascii, value: bytes, writtenAtMs: fc.maxSafeNat() });

const rowRequest: Fields<RowRequest> = {
  table: text,
  row: text,
  level: absent(fc.constantFrom(...CONSISTENCY_LEVELS)),
  seen: absent(bytes),
};
const node = text.map(nodeId);
const zone = text.map(zoneId);
const achieved = messageOf<Achieved>({
  level: fc.constantFrom(...CONSISTENCY_LEVELS),
  node,
  zone,
  replicas: fc.array(node, { maxLength: 5 }),
  zones: fc.array(zone, { maxLength: 5 }),
  replicationFactor: fc.nat(),
  repaired: fc.boolean(),
  hedged: fc.boolean(),
  versions: fc.nat(),
  fallback: fc.boolean(),
  tokenAhead: fc.boolean(),
  sloppy: fc.boolean(),
});
const rowReply: Fields<RowReply> = { achieved, seen: bytes };

interface Case<Request, Reply> {
  readonly codec: MessageCodec<Request, Reply>;
  readonly request: fc.Arbitrary<Request>;
  readonly reply: fc.Arbitrary<Reply>;
}
const prepare: Case<PrepareRequest, PrepareReply> = {
  codec: PREPARE,
  request: messageOf<PrepareRequest>({
    ...rowRequest,
    item: text,
    operation,
    pending: absent(bytes),
    writtenAtMs: fc.constant(undefined),
    writtenBeforeMs: fc.constant(undefined),
    refreshAtMs: fc.constant(undefined),
    condition: fc.constant(undefined),
    isCopy: fc.constant(undefined),
  }),
  reply: messageOf<PrepareReply>({
    ...rowReply,
    delta: fc.option(bytes),
    item: fc.option(item),
    isLimited: fc.constant(undefined),
    knowsLimits: fc.constant(undefined),
    found: fc.constant(undefined),
  }),
};
const commit: Case<CommitRequest, CommitReply> = {
  codec: COMMIT,
  request: messageOf<CommitRequest>({ ...rowRequest, delta: bytes, decree: fc.constant(undefined) }),
  reply: messageOf<CommitReply>({ ...rowReply, isLost: fc.constant(undefined) }),
};
const list: Case<ListRequest, ListReply> = {
  codec: LIST,
  request: messageOf<ListRequest>({
    ...rowRequest,
    limit: fc.nat(),
    after: absent(place),
    where: absent(fc.dictionary(text, text, { maxKeys: 4 })),
    before: fc.constant(undefined),
    whole: fc.constant(undefined),
    anchor: fc.constant(undefined),
    withTotal: fc.constant(undefined),
    fromEnd: fc.constant(undefined),
    everyRegion: fc.constant(undefined),
    forLimits: fc.constant(undefined),
    withHidden: fc.constant(undefined),
    since: fc.constant(undefined),
  }),
  reply: messageOf<ListReply>({
    ...rowReply,
    items: fc.array(item, { maxLength: 10 }),
    more: fc.boolean(),
    translated: fc.constant(undefined),
    lookedTo: absent(place),
    total: fc.constant(undefined),
    knowsLimits: fc.constant(undefined),
    hidden: fc.constant(undefined),
    changed: fc.constant(undefined),
    fromEnd: fc.constant(undefined),
  }),
};
const cases = { prepare, commit, list } as unknown as Record<'prepare' | 'commit' | 'list', Case<unknown, unknown>>;

/** A message that was damaged: truncated, extended, or with one byte changed. */
const harmed = (message: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> =>
  fc
    .tuple(message, fc.nat(), fc.integer({ min: 1, max: 255 }), fc.constantFrom('cut', 'longer', 'changed'))
    .map(([whole, at, by, how]) => {
      if (how === 'cut') return whole.subarray(0, at % whole.length);
      if (how === 'longer') return Buffer.concat([whole, Uint8Array.of(by)]);
      return whole.map((byte, index) => (index === at % whole.length ? byte ^ by : byte));
    });

const sampleOf = async <T>(arbitrary: fc.Arbitrary<T>): Promise<T> => (await fc.sample(arbitrary, { numRuns: 1 }))[0]!;

describe.each(Object.entries(cases))('%s between a client and a coordinator', (name, { codec, request, reply }) => {
  it('decodes to what was encoded, request and reply, with every field', async () => {
    await fc.assert(
      fc.property(request, (message) => {
        expect(codec.decodeRequest(codec.encodeRequest(message))).toEqual(message);
      }),
    );
    await fc.assert(
      fc.property(reply, (message) => {
        expect(codec.decodeReply(codec.encodeReply(message))).toEqual(message);
      }),
    );
  });

  it('may end in optional fields of a newer release, which are skipped', async () => {
    await fc.assert(
      fc.property(request, reply, unknownFields, (asked, answered, fields) => {
        expect(codec.decodeRequest(Buffer.concat([codec.encodeRequest(asked), fields]))).toEqual(asked);
        expect(codec.decodeReply(Buffer.concat([codec.encodeReply(answered), fields]))).toEqual(answered);
      }),
    );
  });

  it('is refused with an error code, or decodes to something else, if its bytes were changed', async () => {
    const requests = harmed(withOrWithoutFields(request.map((message) => codec.encodeRequest(message))));
    await fc.assert(
      fc.property(requests, (bytes) => {
        expect(['none', 'REQUEST_INVALID']).toContain(codeOf(() => codec.decodeRequest(bytes)));
      }),
    );
    const replies = harmed(withOrWithoutFields(reply.map((message) => codec.encodeReply(message))));
    await fc.assert(
      fc.property(replies, (bytes) => {
        expect(['none', 'WIRE_PROTOCOL']).toContain(codeOf(() => codec.decodeReply(bytes)));
      }),
    );
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        expect(['none', 'REQUEST_INVALID']).toContain(codeOf(() => codec.decodeRequest(bytes)));
      }),
    );
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        expect(['none', 'WIRE_PROTOCOL']).toContain(codeOf(() => codec.decodeReply(bytes)));
      }),
    );
  });

  it('is refused if it is truncated anywhere, or is not bytes', async () => {
    for (const [decode, bytes, code] of [
      [codec.decodeRequest, codec.encodeRequest(await sampleOf(request)), 'REQUEST_INVALID'],
      [codec.decodeReply, codec.encodeReply(await sampleOf(reply)), 'WIRE_PROTOCOL'],
    ] as const) {
      for (let end = 0; end < bytes.length; end++) expect(codeOf(() => decode(bytes.subarray(0, end)))).toBe(code);
      for (const other of [undefined, null, 7, 'text', { table: 'favorites' }]) expect(codeOf(() => decode(other))).toBe(code);
    }
  });

  it('is found by its pattern', async () => {
    const pattern = PATTERNS[name as keyof typeof cases];
    const asked = await sampleOf(request);
    const answered = await sampleOf(reply);
    expect(encodeClientRequest(pattern, asked)).toEqual(codec.encodeRequest(asked));
    expect(decodeClientReply(pattern, codec.encodeReply(answered))).toEqual(answered);
  });
});

it('less frequent requests are passed on unchanged', () => {
  const asked = { items: ['heat-1995'] };
  expect([encodeClientRequest(PATTERNS.get, asked), decodeClientReply(PATTERNS.get, asked)]).toEqual([asked, asked]);
});

it.each([-1, 1.5, NaN, Infinity])('a limit of %s is refused before sending', (limit) => {
  expect(() => LIST.encodeRequest({ table: 'favorites', row: 'ada', limit })).toThrow(
    expect.objectContaining({ code: 'REQUEST_INVALID' }),
  );
});

it('an unknown level arrives under its name, so the coordinator can refuse it', () => {
  const request = { table: 'favorites', row: 'ada', level: 'LOCAL_QUORUM', delta: Buffer.of(1) } as unknown as CommitRequest;
  expect(COMMIT.decodeRequest(COMMIT.encodeRequest(request))).toEqual({ ...request, seen: undefined });
});

it('LIST carries `fromEnd` and `everyRegion`', () => {
  const request: ListRequest = { table: 'favorites', row: 'ann', limit: 1, fromEnd: true, everyRegion: true };
  expect(LIST.decodeRequest(LIST.encodeRequest(request))).toMatchObject(request);
});

it('LIST carries the hidden items of a map', async () => {
  const request = { table: 'user-maps', row: 'ann:cart', limit: 1, withHidden: true } as const;
  expect(LIST.decodeRequest(LIST.encodeRequest(request))).toMatchObject(request);
  const reply = { ...(await sampleOf(list.reply)), hidden: ['rice', 'a.b~c'] };
  expect(LIST.decodeReply(LIST.encodeReply(reply)).hidden).toEqual(reply.hidden);
});
