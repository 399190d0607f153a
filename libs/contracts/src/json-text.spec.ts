import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jsonErrorPosition, parseJson } from './json-text.js';

const refusal = (bytes: Uint8Array): string => {
  try {
    return `read as ${JSON.stringify(parseJson(bytes, 'the file'))}`;
  } catch (error) {
    return (error as Error).message;
  }
};

describe('JSON as people save it', () => {
  it('may begin with a byte order mark, and contain any character', () => {
    expect(parseJson(Buffer.from('\ufeff{"a":"K\u00fcche \ufffd"}'), 'the file')).toEqual({ a: 'K\u00fcche \ufffd' });
  });

  it.each([
    [Buffer.from('\ufeff[1]', 'utf16le'), 'the file is not valid UTF-8'],
    [Buffer.from('[1,\n"K\u00fcche"]', 'latin1'), 'the file is not valid UTF-8'],
    [Buffer.from('[1,\n2,\n]'), "the file is not valid JSON: Unexpected token ']' (line 3 column 1)"],
    [
      Buffer.from('{\n  "a": 1,\n}'),
      'the file is not valid JSON: Expected double-quoted property name in JSON at position 12 (line 3 column 1)',
    ],
    [Buffer.from('// my goals\n[]'), "the file is not valid JSON: Unexpected token '/' (line 1 column 1)"],
    [Buffer.from('[1,\n  /* two */ 2]'), "the file is not valid JSON: Unexpected token '/' (line 2 column 3)"],
    [Buffer.from('[1'), expect.stringContaining('(line 1 column 3)')],
    [Buffer.from(''), 'the file is not valid JSON: Unexpected end of JSON input'],
  ])('else the refusal names the cause: %j', (bytes, message) => {
    expect(refusal(bytes)).toEqual(message);
  });

  it('names the right place of a comment before any value', async () => {
    await fc.assert(
      fc.property(fc.array(fc.jsonValue(), { minLength: 1, maxLength: 5 }), fc.nat(4), (values, place) => {
        const at = place % values.length;
        const lines = values.map((value, index) => `${index === at ? '# here ' : ''}${JSON.stringify(value)}`);
        expect(refusal(Buffer.from(`[\n${lines.join(',\n')}\n]`))).toContain(`'#' (line ${at + 2} column 1)`);
      }),
      { seed: 1, numRuns: 100 },
    );
  });
});

it('finds the position of a stray character anywhere in the text', () =>
  fc.assert(
    fc.property(fc.json(), fc.nat(), (text, draw) => {
      const at = draw % (text.length + 1);
      expect(jsonErrorPosition(`${text.slice(0, at)}\0${text.slice(at)}`)).toEqual({ line: 1, column: at + 1 });
    }),
  ));
