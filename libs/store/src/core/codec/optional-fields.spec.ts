import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { codeOf } from '../../testing/code-of.js';
import { fieldBytes } from '../../testing/unknown-fields.js';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { OptionalFields } from './optional-fields.js';

interface Message {
  readonly row: string;
  readonly note?: string | undefined;
  readonly count?: number | undefined;
}

const older = new OptionalFields<Message>().add(
  2,
  'note',
  (writer, note) => writer.string(note),
  (reader) => reader.string(),
);
const newer = new OptionalFields<Message>()
  .add(
    2,
    'note',
    (writer, note) => writer.string(note),
    (reader) => reader.string(),
  )
  .add(
    5,
    'count',
    (writer, count) => writer.varint(count),
    (reader) => reader.varint(),
  );

function written(fields: OptionalFields<Message>, message: Message): Uint8Array {
  const writer = new ByteWriter();
  writer.string(message.row);
  fields.write(writer, message);
  return writer.finish();
}

const read = (fields: OptionalFields<Message>, bytes: Uint8Array): Message =>
  ByteReader.decode(bytes, (reader) => fields.read(reader, { row: reader.string(), note: undefined, count: undefined }));

it('a field that both releases know arrives, and a reader skips one that it does not know', async () => {
  const messages = fc.record({
    row: fc.string(),
    note: fc.option(fc.string(), { nil: undefined }),
    count: fc.option(fc.maxSafeNat(), { nil: undefined }),
  });
  await fc.assert(
    fc.property(messages, (message) => {
      expect(read(newer, written(newer, message))).toEqual(message);
      expect(read(older, written(newer, message))).toEqual({ ...message, count: undefined });
      expect(read(newer, written(older, message))).toEqual({ ...message, count: undefined });
    }),
  );
});

const x = Buffer.from('\u0001x', 'latin1');
it.each<[string, Uint8Array]>([
  ['with the tag 0', fieldBytes([[0, x]])],
  [
    'with the same tag twice',
    fieldBytes([
      [2, x],
      [2, x],
    ]),
  ],
  [
    'with descending tags',
    fieldBytes([
      [7, x],
      [6, x],
    ]),
  ],
  ['cut off', fieldBytes([[7, x]]).subarray(0, -1)],
  ['without content', Uint8Array.of(7)],
  ['with bytes that do not belong to it', fieldBytes([[2, Buffer.concat([x, x])]])],
  ['that is no valid text', fieldBytes([[2, Uint8Array.of(1, 0xff)]])],
])('a field %s is refused', (_title, fields) => {
  const message = Buffer.concat([written(newer, { row: 'ann' }), fields]);
  expect(codeOf(() => read(newer, message))).toBe('STORE_RECORD_CORRUPT');
});

it('tags have to ascend where fields are declared', () => {
  const add = (tag: number) => () =>
    new OptionalFields<Message>()
      .add(
        3,
        'note',
        () => {},
        () => '',
      )
      .add(
        tag,
        'count',
        () => {},
        () => 0,
      );
  for (const tag of [0, 2, 3]) expect(add(tag)).toThrow('tags must be ascending');
  expect(add(4)).not.toThrow();
});
