import { expect, it, onTestFinished } from 'vitest';
import { rowCopies, RowCopy } from './row-copy.js';

const MIB = 1024 * 1024;
const NO_ROOM = expect.objectContaining({ code: 'WATCH_LIMIT' });
const films = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ item: `film-${at}`, position: `T${at}`, writtenAtMs: at, digest: 'abcdefghijk' }));

function copyOf(count: number): RowCopy {
  const copy = new RowCopy();
  onTestFinished(() => copy.release());
  copy.replace(films(count));
  return copy;
}

function fillTo(bytes: number): void {
  const filler = rowCopies.claim();
  onTestFinished(() => filler.hold(0));
  filler.hold(bytes - rowCopies.heldBytes);
}

it('a full budget rejects a new long list, but not a change, a further device or a short list', () => {
  const copies = [copyOf(1_000), copyOf(1_000)];
  fillTo(64 * MIB);
  for (const copy of copies) copy.replace(films(1_001));
  expect(() => copyOf(2_000)).toThrow(NO_ROOM);
  expect([...copies, copyOf(1_001), copyOf(10)].map((copy) => copy.read().length)).toEqual([1_001, 1_001, 1_001, 10]);
});

it('bounds the growth of the lists that it has admitted', () => {
  const copy = copyOf(1_000);
  fillTo(80 * MIB);
  expect(() => copy.replace(films(1_001))).toThrow(NO_ROOM);
});
