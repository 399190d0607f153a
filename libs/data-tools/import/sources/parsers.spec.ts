/**
 * The readers of CSV, JSON, dates and numbers on random input: what a writer wrote comes back, and anything else is read or
 * rejected.
 */
import { Readable } from 'node:stream';
import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { importedFile } from '../testing/imported.js';
import { CsvScanner } from './csv-records.js';
import { readDate } from './date-order.js';
import { DAY_ORDERS, dateOf } from './date-text.js';
import { DIALECT_NAMES } from './dialects.js';
import { jsonRecords } from './json-records.js';
import { numberOf, unambiguous } from './number-text.js';
import { SourceError } from './source-error.js';

const RUNS = { seed: 4_180, numRuns: 300 };
/** Each run writes and opens a file. */
const FILE_RUNS = { ...RUNS, numRuns: 60 };
const NOW_MS = Date.parse('2025-06-01');

const textOfUnits = (...units: string[]): fc.Arbitrary<string> => fc.string({ unit: fc.constantFrom(...units), maxLength: 12 });
const awkward = textOfUnits('a', 'n', '_', '(', ' ', '"', '\\', ',', ';', '\t', '|', '\n', '\r', 'à', '乱', '{', ']', ':');
const separators = fc.constantFrom(',', ';', '\t', '|');
const chunkLengths = fc.integer({ min: 1, max: 40 });

function inChunks(text: string, size: number): { readonly name: string; stream(): Readable } {
  const chunks = Array.from({ length: Math.ceil(text.length / size) }, (_, at) => text.slice(at * size, (at + 1) * size));
  return { name: 'FILE', stream: () => Readable.from(chunks) };
}

async function all<T>(records: AsyncIterable<T>): Promise<T[] | SourceError> {
  const read: T[] = [];
  try {
    for await (const record of records) read.push(record);
    return read;
  } catch (error) {
    if (error instanceof SourceError) return error;
    throw error;
  }
}

async function* csvRecords(...args: ConstructorParameters<typeof CsvScanner>) {
  for await (const records of new CsvScanner(...args).batches()) yield* records;
}

describe('CSV', () => {
  const tables = fc.array(
    fc.array(awkward, { maxLength: 4 }).map((cells) => ['id', ...cells]),
    { maxLength: 5 },
  );
  const WRITERS: Readonly<Record<'csv' | 'cqlsh-single', (cell: string, separator: string) => string>> = {
    csv: (cell, separator) => (/["\r\n]/.test(cell) || cell.includes(separator) ? `"${cell.replaceAll('"', '""')}"` : cell),
    'cqlsh-single': (cell, separator) => (cell.includes(separator) ? JSON.stringify(cell) : JSON.stringify(cell).slice(1, -1)),
  };

  it.each(['csv', 'cqlsh-single'] as const)('in the dialect "%s" is read as it was written, wherever chunks end', (dialect) =>
    fc.assert(
      fc.property(tables, separators, fc.constantFrom('\n', '\r\n', '\r'), chunkLengths, async (rows, separator, end, size) => {
        const text = rows.map((cells) => cells.map((cell) => WRITERS[dialect](cell, separator)).join(separator)).join(end);
        const read = await all(csvRecords(inChunks(text, size), separator, dialect));
        expect(read instanceof Error ? read : read.map(({ cells }) => cells.map((cell) => cell ?? ''))).toEqual(rows);
        if (dialect === 'csv')
          expect(parse(text, { delimiter: separator, record_delimiter: end, relax_column_count: true })).toEqual(rows);
      }),
      RUNS,
    ),
  );

  it('gives the same records and lines for any text, wherever chunks end', () =>
    fc.assert(
      fc.property(fc.array(awkward), fc.constantFrom(...DIALECT_NAMES), chunkLengths, async (parts, dialect, size) => {
        const read = async (length: number) => {
          const records = await all(csvRecords(inChunks(parts.join(''), length), ',', dialect));
          return records instanceof Error ? records.message.split(':')[0] : records;
        };
        expect(await read(size)).toEqual(await read(1e6));
      }),
      RUNS,
    ));

  it('of either writer keeps its devices without an option, or asks for one', () =>
    fc.assert(
      fc.property(
        fc.array(awkward, { minLength: 1, maxLength: 3 }),
        fc.constantFrom('csv', 'cqlsh-single'),
        async (texts, dialect) => {
          const devices = texts.map((text) => `<${text}>`);
          const csv = `user,film,device\n${devices.map((device, at) => `u,f${at},${WRITERS[dialect](device, ',')}\n`).join('')}`;
          const read = await importedFile(csv, '--undated 2020-01-01').catch((error: Error) => error);
          if (read instanceof Error) expect(read.message).toContain(`--dialect ${dialect} `);
          else expect(read.lists).toEqual({ u: devices.map((device, at) => `f${at} 2020-01-01 ${device}`) });
        },
      ),
      FILE_RUNS,
    ));
});

describe('JSON', () => {
  const objects = fc.array(fc.dictionary(awkward, fc.oneof(awkward, fc.jsonValue({ maxDepth: 3 })), { maxKeys: 4 }), {
    maxLength: 4,
  });
  const layouts = fc.constantFrom<(values: object[]) => string>(
    (values) => values.map((value) => JSON.stringify(value)).join('\r\n'),
    (values) => JSON.stringify(values),
    (values) => JSON.stringify(values, null, 2),
  );

  it('is read as JSON.parse reads it, in any layout and wherever chunks end, or asks for an option', () =>
    fc.assert(
      fc.property(objects, layouts, chunkLengths, async (values, layout, size) => {
        const file = inChunks(layout(values), size);
        let read = await all(jsonRecords(file));
        if (read instanceof Error) {
          // A text with doubled backslashes can look like the output of PostgreSQL's COPY.
          expect(read.message).toContain('add --escapes none');
          expect(layout(values)).toContain('\\\\');
          read = await all(jsonRecords(file, { escapes: 'none' }));
        }
        expect(read instanceof Error ? read : JSON.stringify(read.map(({ object }) => object))).toEqual(JSON.stringify(values));
      }),
      { ...RUNS, examples: [[[{ '\\n': '' }], JSON.stringify, 1]] },
    ));

  it('is rejected if an array is cut off anywhere', () =>
    fc.assert(
      fc.property(objects, fc.nat(), chunkLengths, async (values, cut, size) => {
        const text = JSON.stringify(values);
        expect(await all(jsonRecords(inChunks(text.slice(0, 1 + (cut % (text.length - 1))), size)))).toBeInstanceOf(SourceError);
      }),
      RUNS,
    ));
});

it('a damaged file is read or rejected, and never causes another error', () => {
  const files = fc.constantFrom(
    'user,film,date,device\nu,a,1/13/2023,"TV, big"\nv,b,1675764000,x\n',
    '[{"user":"u","film":1.5e3,"at":{"$date":"2023-02-07"}},\n{"row":"v","item":"b","writtenAt":null,"value":{"device":"x"}}]',
  );
  return fc.assert(
    fc.property(files, fc.nat(130), fc.nat(8), awkward, async (file, at, removed, inserted) => {
      const damaged = file.slice(0, at) + inserted + file.slice(at + removed);
      await importedFile(damaged, '--exact-ids').catch((error: unknown) => expect(error).toBeInstanceOf(SourceError));
    }),
    FILE_RUNS,
  );
});

describe('a date', () => {
  const times = fc.integer({ min: Date.parse('1993-01-01'), max: NOW_MS });

  it('in any unit since 1970 keeps its milliseconds', () =>
    fc.assert(
      fc.property(times, (ms) => {
        const texts = [`${ms}`.replace(/\d{3}$/, '.$&'), `${ms}`, `${ms}000`, `${ms}000000`];
        expect(texts.map((text) => dateOf(text, 'day-first')?.ms)).toEqual([ms, ms, ms, ms]);
      }),
      RUNS,
    ));

  it('of three numbers follows the option; without it, it is read correctly or rejected', () =>
    fc.assert(
      fc.property(
        times,
        fc.constantFrom(...DAY_ORDERS),
        fc.constantFrom('/', '-', '.'),
        fc.boolean(),
        (ms, order, sign, isShort) => {
          const iso = new Date(ms).toISOString().slice(0, 10);
          const [year, month, day] = iso.slice(isShort ? 2 : 0).split('-');
          const text = { 'day-first': [day, month, year], 'month-first': [month, day, year], 'year-first': [year, month, day] }[
            order
          ].join(sign);
          expect(readDate(text, { dates: order }, NOW_MS).ms).toBe(Date.parse(iso));
          // With dots, the day comes first by convention.
          if (sign === '.' && order === 'month-first') return;
          try {
            expect(readDate(text, {}, NOW_MS).ms).toBe(Date.parse(iso));
          } catch (error) {
            expect(error).toMatchObject({ name: 'SourceError', message: expect.stringContaining(`--dates ${order}`) });
          }
        },
      ),
      RUNS,
    ));
});

it('a number that a program wrote is read as that number, whatever the decimal sign of texts is', () =>
  fc.assert(
    fc.property(
      fc.integer(),
      fc.integer({ min: 0, max: 6 }),
      fc.constantFrom('comma', 'point', undefined),
      (digits, places, decimal) => {
        expect(numberOf(unambiguous(String(digits / 10 ** places)), decimal)).toBe(digits / 10 ** places);
      },
    ),
    RUNS,
  ));
