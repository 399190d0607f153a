import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { z } from 'zod';
import { importedValues } from './declared-file.js';

const UNITS = [...'anN0.,;|{} "\'\\\t\n\r\b\v\x1a\u00a0\uFEFFß乱'.split(''), '😀', '""', '\r\n'];
const WHOLE = [
  '',
  'NULL',
  'null',
  '\\N',
  '\\.',
  '"green"',
  '"open',
  'shut"',
  '"Big" TV',
  'C:\\new',
  "'007",
  '="1"',
  'n/a',
  'plain',
];

export const awkwardText: fc.Arbitrary<string> = fc.oneof(
  fc.constantFrom(...WHOLE),
  fc.string({ unit: fc.constantFrom(...UNITS), maxLength: 6 }),
);

/** Expects the values if the dialect is named. Without the name, the import may instead ask for it. Returns whether it asked. */
export async function expectRoundTrip(
  file: string | Buffer,
  schema: z.ZodType,
  dialect: string,
  values: unknown[],
  flags = '',
): Promise<boolean> {
  const shown = JSON.stringify(file.toString());
  const detected = await importedValues(file, schema, flags).catch((error: Error) => error);
  if (detected instanceof Error) expect(detected.message, shown).toMatch(new RegExp(`--dialect ${dialect}(?![\\w-])`));
  else expect(detected, shown).toEqual(values);
  expect(await importedValues(file, schema, `${flags} --dialect ${dialect}`), shown).toEqual(values);
  return detected instanceof Error;
}
