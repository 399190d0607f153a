/** Encodes optional fields as a future release would append them to a binary message. */
import * as fc from 'fast-check';
import { ByteWriter } from '../core/codec/byte-writer.js';

export function fieldBytes(fields: readonly (readonly [tag: number, content: Uint8Array])[]): Uint8Array {
  const writer = new ByteWriter();
  for (const [tag, content] of fields) {
    writer.varint(tag);
    writer.bytes(content);
  }
  return writer.finish();
}

/** Higher than any tag that a real message uses. */
const FIRST_UNKNOWN_TAG = 1_000;

/** Generates one or more unknown fields with arbitrary content. */
export const unknownFields: fc.Arbitrary<Uint8Array> = fc
  .array(fc.tuple(fc.integer({ min: FIRST_UNKNOWN_TAG, max: 2 ** 40 }), fc.uint8Array({ maxLength: 200 })), {
    minLength: 1,
    maxLength: 4,
  })
  .map((steps) =>
    fieldBytes(steps.map(([, content], index) => [steps.slice(0, index + 1).reduce((tag, [step]) => tag + step, 0), content])),
  );

/** Generates the given encoded messages, with or without unknown fields appended. */
export const withOrWithoutFields = (messages: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> =>
  fc.oneof(
    messages,
    fc.tuple(messages, unknownFields).map((parts) => Buffer.concat(parts)),
  );
