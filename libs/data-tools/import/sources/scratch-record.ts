/**
 * The encoding of a validated item record in the temporary file. Numbers are binary, because formatting and parsing them would cost
 * about as much as reading the source again.
 *
 *     date, position, line, numeric value    four doubles; NaN stands for null
 *     lengths of the user and the item       one byte each
 *     length of the text                     two bytes
 *     text                                   the user, the item and any device or value, in UTF-8
 *
 * A text value is JSON if it has a number too. That number is the date of a later write, or infinite if there is none.
 */
import type { ItemRecord } from './item-record.js';

const [DATE, ORDER, LINE, NUMBER, USER_LENGTH, ITEM_LENGTH, TEXT_LENGTH, TEXT] = [0, 8, 16, 24, 32, 33, 34, 36];

/** Keeps a record within one block of the temporary file. */
export const VALUE_MAX_BYTES = 16_000;

/** Ids have at most 128 ASCII characters, and any other character has at most three bytes. */
export const maxBytesOf = ({ value }: ItemRecord): number =>
  TEXT + 2 * 128 + (typeof value === 'string' ? Math.min(3 * value.length, VALUE_MAX_BYTES) : 0);

/** Returns the offset after the record. The buffer must have room for `maxBytesOf(record)` at `at`. */
export function writeRecord(record: ItemRecord, buffer: Buffer, at: number): number {
  const { user, item, atMs, changedMs = Infinity, order, value, isJson, line } = record;
  buffer.writeDoubleLE(atMs ?? NaN, at + DATE);
  buffer.writeDoubleLE(order ?? NaN, at + ORDER);
  buffer.writeDoubleLE(line, at + LINE);
  buffer.writeDoubleLE(typeof value === 'number' ? value : isJson ? changedMs : NaN, at + NUMBER);
  buffer[at + USER_LENGTH] = user.length;
  buffer[at + ITEM_LENGTH] = item.length;
  const textBytes = buffer.write(user + item + (typeof value === 'string' ? value : ''), at + TEXT);
  buffer.writeUInt16LE(textBytes, at + TEXT_LENGTH);
  return at + TEXT + textBytes;
}

export function readRecords(block: Buffer, visit: (record: ItemRecord) => void): void {
  const view = new DataView(block.buffer, block.byteOffset, block.length);
  const numberAt = (at: number): number | null => {
    const number = view.getFloat64(at, true);
    return Number.isNaN(number) ? null : number;
  };
  for (let at = 0; at < block.length;) {
    const end = at + TEXT + view.getUint16(at + TEXT_LENGTH, true);
    const text = block.toString('utf8', at + TEXT, end);
    const userEnd = block[at + USER_LENGTH]!;
    const itemEnd = userEnd + block[at + ITEM_LENGTH]!;
    const [number, hasText] = [numberAt(at + NUMBER), itemEnd < text.length];
    visit({
      user: text.slice(0, userEnd),
      item: text.slice(userEnd, itemEnd),
      atMs: numberAt(at + DATE),
      order: numberAt(at + ORDER),
      value: hasText ? text.slice(itemEnd) : number,
      ...(hasText && number !== null && { isJson: true, ...(number < Infinity && { changedMs: number }) }),
      line: numberAt(at + LINE)!,
    });
    at = end;
  }
}
