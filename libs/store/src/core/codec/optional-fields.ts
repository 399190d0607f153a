/**
 * Fields that a binary message got after its first release. They follow the message's own fields, each as a tag (varint, ascending, at
 * least 1) and bytes. A reader skips the tags that it does not know, so releases with and without a field understand each other.
 *
 * To add one, say `note` to the request of LIST:
 *
 *   1. Declare it in the message's interface as optional: `readonly note?: string`. Write `note: undefined` where the compiler then misses
 *      it, in the message's decoder.
 *   2. Add it to the message's entry in LATER_FIELDS (client-messages.ts, peer-messages.ts) with the next free tag. A tag is never
 *      used again for another field.
 *
 *          listRequest: new OptionalFields<ListRequest>().add(1, 'note', (writer, note) => writer.string(note), (reader) => reader.string()),
 *
 * An older peer never gets the field, nor does one whose version is not known yet. So no correct answer may depend on it.
 */
import { assert } from '@app/contracts';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';

/** The version of the wire (WIRE_VERSION in libs/wire) from which on every reader accepts such fields. */
const FIRST_VERSION = 4;

/** The message with every optional field present, though possibly undefined: a decoder typed with this cannot forget one. */
export type AllFields<Message> = { readonly [Field in keyof Required<Message>]: Message[Field] };

interface OptionalField {
  readonly tag: number;
  readonly name: string;
  readonly write: (writer: ByteWriter, value: unknown) => void;
  readonly read: (reader: ByteReader) => unknown;
}

export class OptionalFields<Message extends object> {
  readonly #fields: OptionalField[] = [];

  /** @param tag higher than those before it */
  add<Name extends keyof Message & string>(
    tag: number,
    name: Name,
    write: (writer: ByteWriter, value: NonNullable<Message[Name]>) => void,
    read: (reader: ByteReader) => NonNullable<Message[Name]>,
  ): this {
    assert(tag > (this.#fields.at(-1)?.tag ?? 0), 'tags ascend from 1');
    this.#fields.push({ tag, name, write: write as OptionalField['write'], read });
    return this;
  }

  /** Writes the fields that the message has. @param version that the connection speaks; null: not known yet */
  write(writer: ByteWriter, message: Message, version: number | null): void {
    if (this.#fields.length === 0 || version === null || version < FIRST_VERSION) return;
    for (const { tag, name, write } of this.#fields) {
      const value = message[name as keyof Message];
      if (value === undefined) continue;
      const content = new ByteWriter();
      write(content, value);
      writer.varint(tag);
      writer.bytes(content.finish());
    }
  }

  /** Reads to the end. @returns the message, with the fields that were sent and are known here */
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
