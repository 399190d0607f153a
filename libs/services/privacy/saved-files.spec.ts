import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ID_PATTERN } from '@app/contracts';
import { erasureView, parseErasures, parseUserIds } from './saved-files.js';

const ANN = { user: 'ann', erasedAtMs: 1_700_000_000_123 };
const LINE = JSON.stringify(erasureView(ANN));

it('reads records and ids as editors and shells save them', () => {
  expect(parseErasures(`[\r\n${LINE}\r\n]\r\n`)).toEqual([ANN]);
  expect(parseErasures(`${LINE}\n\n${LINE}`)).toEqual([ANN, ANN]);
  expect(parseUserIds('# ticket 7\r\n ann \r\n\r\n"Bob"\r007')).toEqual(['ann', 'Bob', '007']);
});

it.each([
  ['', 'the file is empty'],
  [`[${LINE}`, 'the file is not valid JSON'],
  [`${LINE}\n{`, 'line 2 is not valid JSON'],
  ['[null]', 'userId of record 1'],
  ['[{"userId":"ann","erasedAt":"12/24/2026"}]', 'erasedAt of record 1'],
])('names the fault in the records %j', (text, fault) => {
  expect(() => parseErasures(text)).toThrow(fault);
});

it('names a line that is not a user id', () => {
  expect(() => parseUserIds('ann\n\nbob,2026-12-24')).toThrow('line 3 is "bob,2026-12-24"');
});

it('returns only valid ids, or names the fault, whatever the input', async () => {
  const input = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.string(),
    fc.json(),
    fc.nat(LINE.length).map((at) => LINE.slice(0, at) + LINE.slice(at + 1)),
  );
  const parsers = [parseUserIds, (text: string) => parseErasures(text).map(({ user }) => user)];
  const holds = (text: string, parse: (typeof parsers)[number]): boolean => {
    try {
      return parse(text).every((id) => ID_PATTERN.test(id));
    } catch (error) {
      return /^(the file|line \d+|\w+ of record \d+)/.test((error as Error).message);
    }
  };
  await fc.assert(fc.property(input, fc.constantFrom(...parsers), holds), { seed: 1, numRuns: 500 });
});
