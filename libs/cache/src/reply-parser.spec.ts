import * as fc from 'fast-check';
import { ProtocolError, ReplyParser } from './reply-parser.js';

/** Returns the replies, followed by 'invalid' if the parser rejected the rest. */
function parse(bytes: Buffer, cuts: readonly number[] = []): unknown[] {
  const replies: unknown[] = [];
  const parser = new ReplyParser(({ status, opaque, flags, cas, hasWon, value }) =>
    replies.push({ status, opaque, flags, cas, hasWon, value: value.toString('latin1') }),
  );
  const ends = [...cuts.map((cut) => cut % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  try {
    ends.forEach((end, at) => parser.push(bytes.subarray(ends[at - 1] ?? 0, end)));
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    replies.push('invalid');
  }
  return replies;
}

const pieces = fc.constantFrom(
  '\r\n',
  '\r',
  '\n',
  ' ',
  'VA ',
  'HD',
  'EN',
  'O',
  'c',
  'f',
  '2',
  '0',
  '-',
  '\0',
  '\xff',
  'SERVER_ERROR',
);
const noise = fc.array(pieces, { maxLength: 30 }).map((parts) => parts.join(''));
const replies = fc.array(
  fc.record({
    status: fc.constant('value'),
    opaque: fc.nat(),
    flags: fc.nat(2 ** 32 - 1),
    cas: fc.bigInt(0n, 2n ** 64n - 1n).map(String),
    hasWon: fc.boolean(),
    value: noise,
  }),
);
const encode = (all: typeof replies extends fc.Arbitrary<infer T> ? T : never): string =>
  all.map((r) => `VA ${r.value.length} f${r.flags} c${r.cas} O${r.opaque}${r.hasWon ? ' W' : ''}\r\n${r.value}\r\n`).join('');
const cuts = fc.array(fc.nat());

it('parses replies however they are split', async () => {
  await fc.assert(
    fc.property(replies, cuts, (all, at) => {
      expect(parse(Buffer.from(encode(all), 'latin1'), at)).toEqual(all);
    }),
  );
});

it('rejects damaged input only with a ProtocolError, and with the same result however it is split', async () => {
  await fc.assert(
    fc.property(replies, noise, fc.nat(), fc.nat(3), cuts, (all, inserted, place, removed, at) => {
      const text = encode(all);
      const start = place % (text.length + 1);
      const bytes = Buffer.from(text.slice(0, start) + inserted + text.slice(start + removed), 'latin1');
      expect(parse(bytes, at)).toEqual(parse(bytes));
    }),
    { numRuns: 1_000 },
  );
});

it.each(['x'.repeat(300), 'VA 1000001 O1\r\n', 'VA -1\r\n', 'VA 1 O1\r\nab\r\n', 'HD c1\rmd O1\r\n', 'ERROR\r\n', '\n'])(
  'rejects %j without waiting for more',
  (text) => expect(parse(Buffer.from(text))).toEqual(['invalid']),
);
