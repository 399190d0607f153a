/** Writes tables by the rules of each program. import-postgres.long-spec.ts and cassandra.long-spec.ts use the real ones. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { importedValues } from '../testing/declared-file.js';
import { importedFile } from '../testing/imported.js';
import { awkwardText, expectRoundTrip } from '../testing/round-trip.js';

const Texts = z.object({ a: z.string().nullable(), b: z.string().nullable() });
const Note = z.string().nullable();

const quote = (text: string): string => `"${text.replaceAll('"', '""')}"`;
const rfc4180 = (text: string): string => (/^(\\N)?$|[",;\t\r\n]/.test(text) ? quote(text) : text);
const named = (character: string): string =>
  character === '\0' ? '\\0' : character === '\v' ? '\\v' : JSON.stringify(character).slice(1, -1);
const prefixed = (character: string): string => (character === '\0' ? '\\0' : `\\${character}`);
/** Formats a text as cqlsh displays it. Python's CSV writer then escapes `escaped`, and quotes for `special`. */
const cqlsh = (escaped: RegExp, special: RegExp) => (text: string) => {
  const hex = (character: string): string => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  const shown = text.replaceAll(/[\\\n\r\t]/g, named).replaceAll(/[\p{Cc}\u00a0]/gu, hex);
  const written = shown.replaceAll(escaped, prefixed);
  return special.test(shown) ? `"${written}"` : written;
};

/** `unwritable` matches the texts that the format itself cannot represent. */
it.each<[dialect: string, separator: string, end: string, none: string, write: (text: string) => string, unwritable?: RegExp]>([
  ['csv', ',', '\r\n', '', rfc4180, /^=".*"$/],
  ['csv', '\t', '\r\n', '', rfc4180, /^=".*"$/],
  ['csv-null', ';', '\n', 'NULL', (text) => (text === 'NULL' ? quote(text) : rfc4180(text))],
  ['tsv', '\t', '\n', '\\N', (text) => text, /^(\\N)?$|[\t\r\n]/],
  ['postgres-text', '\t', '\n', '\\N', (text) => text.replaceAll(/[\\\b\f\n\r\t\v]/g, named)],
  ['mysql-text', '\t', '\n', '\\N', (text) => text.replaceAll(/[\\\t\n\0]/g, prefixed)],
  ['mysql-csv', ',', '\n', '\\N', (text) => `"${text.replaceAll(/[\\"\n\0]/g, prefixed)}"`],
  ['mysql-batch', '\t', '\n', 'NULL', (text) => text.replaceAll(/[\\\t\n\0]/g, named), /^NULL$/],
  ['cqlsh', ',', '\r\n', '', cqlsh(/["\\]/g, /,/), /^$/],
  ['cqlsh-single', ',', '\r\n', '', cqlsh(/"/g, /[,\\]/), /^$/],
])('every cell of %s with %j is imported as it was written', (...[dialect, separator, end, none, write, unwritable]) => {
  const text = fc.oneof({ arbitrary: awkwardText, weight: 20 }, { arbitrary: fc.constant('\0'), weight: 1 });
  const cell = fc.option(text.filter((one) => !unwritable?.test(one)));
  return fc.assert(
    fc.property(fc.array(fc.record({ a: cell, b: cell }), { minLength: 1, maxLength: 3 }), async (generated) => {
      // Without a NULL, such a file is plain CSV.
      const values = dialect === 'csv-null' ? [...generated, { a: null, b: null }] : generated;
      const rows = [['group', 'a', 'item', 'b'], ...values.map(({ a, b }, at) => ['s', a, `i${at}`, b])];
      const file = rows.map((row) => row.map((one) => (one === null ? none : write(one))).join(separator) + end).join('');
      await expectRoundTrip(file, Texts, dialect, values, '--undated 2020-01-01');
    }),
    { numRuns: 8 },
  );
});

const tableOf = (separator: string, cells: string[]): string =>
  [['group', 'item', 'value'], ...cells.map((cell, at) => ['s', `i${at}`, cell])]
    .map((row) => `${row.join(separator)}\n`)
    .join('');

it.each<[string, string[], unknown[], string?]>([
  ['\t', ['"Big" TV', 'a\\nb', '', '\\N'], ['"Big" TV', 'a\nb', '', null]],
  ['\t', ['a', '\\N'], ['a', null]],
  ['\t', ['"a\nb"', ''], ['a\nb', null]],
  [',', ['"3\\" screws"', '\\N'], ['3" screws', null]],
  [',', ['"NULL"', '"\\N"', '', '""'], ['NULL', '\\N', null, '']],
  [',', ['a\\nb', 'NULL'], ['a\\nb', 'NULL'], '--escapes none'],
  [',', ['a\\nb'], ['a\nb'], '--escapes backslash'],
])('with %j, the cells %j have only one reading', async (...[separator, cells, values, flags]) => {
  expect(await importedValues(tableOf(separator, cells), Note, flags)).toEqual(values);
});

it.each([
  ['\t', ['"long ones', 'width 8"'], 'postgres-text'],
  ['\t', ['"green"'], 'postgres-text'],
  ['\t', [''], 'postgres-text'],
  ['\t', ['NULL'], 'mysql-batch'],
  [',', ['NULL'], 'csv-null'],
  [',', ['"a\\\\b"'], 'mysql-csv'],
])('with %j, the cells %j can be csv or %s', async (separator, cells, other) => {
  await expect(importedValues(tableOf(separator, ['plain', ...cells]), Note)).rejects.toThrow(
    new RegExp(`line 3: [^]*--dialect csv [^]*--dialect ${other} `),
  );
});

it.each([
  [String.raw`a\\nb C:\\\\new`, 'a\nb C:\\new'],
  [String.raw`"a\nb C:\\new"`, 'a\nb C:\\new'],
  [String.raw`"C:\\new"`, 'C:\\new'],
])('--dialect cqlsh reads %s from any version of Python', async (cell, value) => {
  expect(await importedValues(tableOf(',', [cell]), Note, '--dialect cqlsh')).toEqual([value]);
});

it.each<[string, unknown, dialect?: string]>([
  [`"{'gift', 'red, large'}"`, ['gift', 'red, large']],
  [`"['it''s', '']"`, ["it's", '']],
  [`{'gift'}`, ['gift'], 'cqlsh'],
  [`{'gift'}`, ["'gift'"], 'postgres-csv'],
  [`"{'a,b'}"`, ["'a", "b'"], 'postgres-csv'],
])('the collection %s is %j', async (cell, value, dialect) => {
  const read = (flags = '') => importedValues(tableOf(',', [cell]), z.array(z.string()), flags);
  if (dialect) await expect(read()).rejects.toThrow(`--dialect ${dialect}`);
  expect(await read(dialect && `--dialect ${dialect}`)).toEqual([value]);
});

it("a spreadsheet's marks are removed from texts, but a database may have stored them", async () => {
  const file = tableOf(',', [quote('="9780000000002"'), quote('=""')]);
  await expect(importedValues(file, Note)).rejects.toThrow(/line 2: .*--dialect csv .*--dialect postgres-csv/);
  expect(await importedValues(file, Note, '--dialect csv')).toEqual(['9780000000002', null]);
  expect(await importedValues(file, Note, '--dialect postgres-csv')).toEqual(['="9780000000002"', '=""']);
  expect(await importedValues(tableOf(',', [quote('="007"')]), z.int())).toEqual([7]);
  const devices = await importedFile('user,film,date,device\nu,a,2024-01-01,="007"\n', '--dialect csv');
  expect(devices.lists).toEqual({ u: ['a 2024-01-01 007'] });
});

it('dialects may disagree where the result is the same', async () => {
  expect(await importedValues(tableOf('\t', ['NULL', '', '1']), z.int().nullable())).toEqual([null, null, 1]);
  expect(await importedValues(tableOf('\t', ['']), z.string())).toEqual(['']);
  expect(await importedValues('group\titem\tvalue\tother\ns\ta\tx\t"a\\n"\n', Note)).toEqual(['x']);
});

it('quotes in an ignored column do not swallow favorites', async () => {
  const file = 'user\tfilm\tnote\nu\ta\t"long\nu\tb\t8"\n';
  await expect(importedFile(file)).rejects.toThrow('--dialect');
  expect((await importedFile(file, '--dialect postgres-text')).lists['u']).toHaveLength(2);
});

it.each([
  ['|', ['"green"', '']],
  ['|', ['a\\bb']],
  [',', ['"Big" TV', 'a\\nb']],
  [';', ['"green"', 'a\\vb']],
])("PostgreSQL's text format with %j does not misread %j", async (separator, cells) => {
  const values = cells.map((cell) => cell.replace('\\b', '\b').replace('\\n', '\n').replace('\\v', '\v'));
  await expectRoundTrip(tableOf(separator, cells), Note, 'postgres-text', values);
});

it('several spellings of NULL in one file do not decide its dialect', () =>
  expect(importedValues(tableOf(',', ['"a,b"', '', 'NULL', '\\N']), Note)).rejects.toThrow(/--dialect csv .*--dialect csv-null/));

it.each([
  ['\\N', 'postgres-text'],
  ['', 'postgres-csv'],
  ['NULL', 'csv-null'],
  ['\\N', 'csv'],
])('%j in %s is not an empty text', async (cell, dialect) => {
  const read = (schema: z.ZodType) => importedValues(tableOf(',', [cell]), schema, `--dialect ${dialect}`);
  await expect(read(z.string())).rejects.toThrow('line 2: value: NULL');
  expect(await read(z.unknown())).toEqual([null]);
});

const jsonLines = (values: string[]): string =>
  values.map((value, at) => `${JSON.stringify({ group: 's', item: `i${at}`, value })}\n`).join('');

it.each(['a\nb', 'C:\\dir', '\x1a', '3" screws'])('JSON lines that COPY has written keep %j', async (value) => {
  await expectRoundTrip(jsonLines(['a', value]).replaceAll('\\', '\\\\'), Note, 'postgres-text', ['a', value]);
});

it.each(['', '}', '{', '{}', ']', ' ,', '"', 'x'.repeat(200_000)].map((rest) => [rest.slice(0, 2), rest]))(
  'asks for the dialect if a doubled backslash ends a JSON object early, before %j',
  async (_, rest) => {
    const line = JSON.stringify({ value: `"}${rest}`, group: 's', item: 'i' }).replaceAll('\\', '\\\\');
    await expect(importedValues(line, Note)).rejects.toThrow(/line 1: .*--dialect postgres-text/);
  },
);

it('JSON lines that COPY has written keep texts that look like JSON', async () => {
  const texts = fc.array(fc.string({ unit: fc.constantFrom(...'""}}{[],:\\ n'.split('')), minLength: 1 }), {
    minLength: 1,
    maxLength: 2,
  });
  await fc.assert(
    fc.property(texts, async (values) => {
      await expectRoundTrip(jsonLines(values).replaceAll('\\', '\\\\'), Note, 'postgres-text', values);
    }),
    { numRuns: 30 },
  );
});

it('reads plain JSON whose texts end with a backslash', async () => {
  const values = ['C:\\', 'D:\\'];
  for (const file of [jsonLines(values), `[${jsonLines(values).replace('\n', ',')}]`])
    expect(await importedValues(file, Note)).toEqual(values);
  const value = ['C:\\', ']}'];
  expect(await importedValues(JSON.stringify({ group: 's', item: 'i', value }), z.array(z.string()))).toEqual([value]);
});

it('plain JSON needs an option only if COPY could have written it', async () => {
  for (const values of [['C:\\dir'], ['C:\\new', 'a\nb']]) expect(await importedValues(jsonLines(values), Note)).toEqual(values);
  const file = jsonLines(['C:\\new']);
  const exported = JSON.stringify({ row: 's@cart', item: 'a', writtenAt: '2024-01-01', value: 'C:\\new' });
  await expect(importedValues(file, Note)).rejects.toThrow(/line 1: .*--escapes none/);
  for (const [text, flags] of [[file, '--escapes none'], [`[\n${file}]`], [exported]])
    expect(await importedValues(text!, Note, flags)).toEqual(['C:\\new']);
});
