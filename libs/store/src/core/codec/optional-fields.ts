/**
 * Fields added to a binary message after its first release. They follow the original fields, each as a tag (an ascending varint,
 * at least 1) and length-prefixed bytes. Readers skip unknown tags, so releases with and without a field are compatible.
 *
 * For example, to add `note` to the LIST request:
 *
 * 1. Declare it as optional in the message's interface: `readonly note?: string`. The compiler then requires `note: undefined` in
 *   the message's decoder.
 * 2. Add it to the message's entry in LATER_FIELDS (client-messages.ts, peer-messages.ts) with the next free tag. Never reuse a
 *   tag.
 *
 *     listRequest: new OptionalFields<ListRequest>().add(1, 'note', (w, note) => w.string(note), (r) => r.string()),
 *
 * A peer of an older release skips the field, so correctness must not depend on it unless the reply confirms it.
 */
import { assert } from '@app/contracts';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';

/**
 * The message type with every optional key made mandatory, so that a decoder cannot forget one. The values may still be
 * undefined.
 */
export type AllFields<Message> = { readonly [Field in keyof Required<Message>]: Message[Field] };

interface OptionalField {
  readonly tag: number;
  readonly name: string;
  readonly write: (writer: ByteWriter, value: unknown) => void;
  readonly read: (reader: ByteReader) => unknown;
}

export class OptionalFields<Message extends object> {
  readonly #fields: OptionalField[] = [];

  /** @param tag must be higher than all earlier tags */
  add<Name extends keyof Message & string>(
    tag: number,
    name: Name,
    write: (writer: ByteWriter, value: NonNullable<Message[Name]>) => void,
    read: (reader: ByteReader) => NonNullable<Message[Name]>,
  ): this {
    assert(tag > (this.#fields.at(-1)?.tag ?? 0), 'tags must be ascending and at least 1');
    this.#fields.push({ tag, name, write: write as OptionalField['write'], read });
    return this;
  }

  /** Writes the fields that are set. */
  write(writer: ByteWriter, message: Message): void {
    for (const { tag, name, write } of this.#fields) {
      const value = message[name as keyof Message];
      if (value === undefined) continue;
      const content = new ByteWriter();
      write(content, value);
      writer.varint(tag);
      writer.bytes(content.finish());
    }
  }

  /** Reads the rest of the input as optional fields, and returns `message` with the known ones added. */
  read(reader: ByteReader, message: AllFields<Message>): AllFields<Message> {
    return reader.remaining === 0 ? message : { ...message, ...this.#readAll(reader) };
  }

  #readAll(reader: ByteReader): Record<string, unknown> {
    const values: Record<string, unknown> = {};
    for (let last = 0; reader.remaining > 0;) {
      const tag = reader.varint();
      if (tag <= last) throw reader.corrupt('an optional field is out of order');
      last = tag;
      const content = reader.bytes();
      const field = this.#fields.find((known) => known.tag === tag);
      if (field !== undefined) values[field.name] = ByteReader.decode(content, field.read);
    }
    return values;
  }
}
