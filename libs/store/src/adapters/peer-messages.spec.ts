import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import type { AllFields } from '../core/codec/optional-fields.js';
import type { PeerReply, PeerRequest } from '../ports/transport.js';
import { decodePeerReply, decodePeerRequest, encodePeerReply, encodePeerRequest } from './peer-messages.js';
import { codeOf } from '../testing/code-of.js';
import { unknownFields, withOrWithoutFields } from '../testing/unknown-fields.js';

/** Requires a fast-check arbitrary for every field, so that adding a field causes a compile error until it is covered here. */
const messageOf = <Message>(fields: { [Field in keyof AllFields<Message>]: fc.Arbitrary<Message[Field]> }) =>
  fc.record(fields) as unknown as fc.Arbitrary<Message>;

const bytes = fc.uint8Array({ maxLength: 300 }).map((values) => Buffer.from(values));
const text = fc.string({ unit: 'binary', maxLength: 200 });
const stamps = { hlc: fc.maxSafeNat(), epoch: fc.maxSafeNat(), table: text, row: text };
const requests = fc.oneof(
  messageOf<Extract<PeerRequest, { kind: 'apply' }>>({
    ...stamps,
    kind: fc.constant('apply'),
    delta: bytes,
    tracking: fc.constant(undefined),
  }),
  messageOf<Extract<PeerRequest, { kind: 'digest' }>>({ ...stamps, kind: fc.constant('digest') }),
);
const replies = fc.oneof(
  messageOf<Extract<PeerReply, { kind: 'applied' }>>({ hlc: fc.maxSafeNat(), kind: fc.constant('applied') }),
  messageOf<Extract<PeerReply, { kind: 'digest' }>>({
    hlc: fc.maxSafeNat(),
    kind: fc.constant('digest'),
    vote: fc.boolean(),
    digest: bytes,
  }),
);

const encoded = <Message>(encode: (message: Message) => unknown, messages: fc.Arbitrary<Message>): fc.Arbitrary<Uint8Array> =>
  messages.map((message) => encode(message) as Uint8Array);

describe('a frequent message between replicas', () => {
  it('decodes to what was encoded, request and reply', async () => {
    await fc.assert(
      fc.property(requests, (request) => {
        expect(decodePeerRequest(encodePeerRequest(request))).toEqual(request);
      }),
    );
    await fc.assert(
      fc.property(replies, (reply) => {
        expect(decodePeerReply(encodePeerReply(reply))).toEqual(reply);
      }),
    );
  });

  it('carries the tracking of a write', async () => {
    const tracking = fc.record({ serial: fc.maxSafeNat(), confirmed: fc.array(fc.maxSafeNat()) }, { noNullPrototype: true });
    await fc.assert(
      fc.property(requests, tracking, (request, drawn) => {
        fc.pre(request.kind === 'apply');
        const tracked = { ...request, tracking: drawn };
        expect(decodePeerRequest(encodePeerRequest(tracked))).toEqual(tracked);
      }),
    );
  });

  it('may end in optional fields of a newer release, which are skipped', async () => {
    await fc.assert(
      fc.property(requests, replies, unknownFields, (request, reply, fields) => {
        expect(decodePeerRequest(Buffer.concat([encodePeerRequest(request) as Uint8Array, fields]))).toEqual(request);
        expect(decodePeerReply(Buffer.concat([encodePeerReply(reply) as Uint8Array, fields]))).toEqual(reply);
      }),
    );
  });

  it('is refused if it is truncated or too long', async () => {
    for (const [decode, messages, code] of [
      [decodePeerRequest, encoded(encodePeerRequest, requests), 'REQUEST_INVALID'],
      [decodePeerReply, encoded(encodePeerReply, replies), 'WIRE_PROTOCOL'],
    ] as const) {
      await fc.assert(
        fc.property(messages, fc.nat(), (whole, at) => {
          expect(codeOf(() => decode(whole.subarray(0, at % whole.length)))).toBe(code);
          expect(codeOf(() => decode(Buffer.concat([whole, Uint8Array.of(0)])))).toBe(code);
        }),
      );
    }
  });

  it('is refused with a known code, or decoded as another message, whatever the bytes', async () => {
    const any = fc.oneof(
      fc.uint8Array({ maxLength: 60 }),
      fc
        .tuple(
          withOrWithoutFields(fc.oneof(encoded(encodePeerRequest, requests), encoded(encodePeerReply, replies))),
          fc.nat(),
          fc.nat(255),
        )
        .map(([whole, at, byte]) => whole.map((old, index) => (index === at % whole.length ? byte : old))),
    );
    await fc.assert(
      fc.property(any, (hostile) => {
        expect(['none', 'REQUEST_INVALID']).toContain(codeOf(() => decodePeerRequest(hostile)));
        expect(['none', 'WIRE_PROTOCOL']).toContain(codeOf(() => decodePeerReply(hostile)));
      }),
    );
  });
});

it.each([undefined, null, 7, 'text'])('%s is not a message', (payload) => {
  expect(codeOf(() => decodePeerRequest(payload))).toBe('REQUEST_INVALID');
  expect(codeOf(() => decodePeerReply(payload))).toBe('WIRE_PROTOCOL');
});

it('other messages are sent as objects', () => {
  const ping: PeerRequest = { hlc: 1, epoch: 1, kind: 'ping', from: nodeId('a1') };
  const pong: PeerReply = { hlc: 1, kind: 'pong' };
  expect([encodePeerRequest(ping), decodePeerRequest(ping), encodePeerReply(pong), decodePeerReply(pong)]).toEqual([
    ping,
    ping,
    pong,
    pong,
  ]);
});
