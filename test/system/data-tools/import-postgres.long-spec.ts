/** Lets a real PostgreSQL write generated tables in each of its formats, and compares every imported cell. */
import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { NOBODY, programOf, whyNoPostgres } from '../../../bench/comparison/postgres-group.js';
import { lacks } from '../../support/capability.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { importedValues } from '../../../libs/data-tools/import/testing/declared-file.js';
import { awkwardText, expectRoundTrip } from '../../../libs/data-tools/import/testing/round-trip.js';

const microseconds = fc
  .tuple(fc.integer({ min: 0, max: 4e12 }), fc.constantFrom('', '001', '456'))
  .map(([ms, rest]) => new Date(ms).toISOString().replace(/\dZ/, `7${rest}`));

const COLUMNS: Record<string, readonly [type: string, schema: z.ZodType, values: fc.Arbitrary<unknown>]> = {
  note: ['text', z.string(), awkwardText],
  tags: ['text[]', z.array(z.string().nullable()), fc.array(fc.option(awkwardText), { maxLength: 3 })],
  extra: [
    'jsonb',
    z.record(z.string(), z.json()),
    fc.dictionary(awkwardText, fc.oneof(awkwardText, fc.maxSafeInteger()), { maxKeys: 2 }),
  ],
  done: ['bool', z.boolean(), fc.boolean()],
  serial: ['int8', z.string(), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)],
  price: ['numeric(12,3)', z.number(), fc.integer().map((thousandths) => thousandths / 1_000)],
  weight: ['float8', z.number(), fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0)],
  due: ['timestamptz', z.iso.datetime(), microseconds.map((time) => `${time}Z`)],
  pickup: ['timestamp', z.iso.datetime({ local: true }), microseconds],
  born: ['date', z.iso.date(), microseconds.map((time) => time.slice(0, 10))],
  remark: ['text', z.string(), awkwardText],
};

/** Narrow tables fit the most dialects, so they test the detection. */
const samples = [['note'], ['note', 'remark'], Object.keys(COLUMNS)].map(async (names) => {
  const row = fc.record(Object.fromEntries(names.map((name) => [name, fc.option(COLUMNS[name]![2])])));
  const schema = z.object(Object.fromEntries(names.map((name) => [name, COLUMNS[name]![1].nullable()])));
  const tables = fc.array(row, { minLength: 1, maxLength: 4 });
  return (await fc.sample(tables, { numRuns: 15, seed: COMMIT.seed })).map((rows) => ({ names, schema, rows }));
});
const TABLES = (await Promise.all(samples)).flat();
type Table = (typeof TABLES)[number];

function queryOf({ names, rows }: Table): string {
  const json = JSON.stringify(rows.map((row, at) => ({ group_id: 's', item_id: `i${at}`, created_at: '2024-01-01', ...row })));
  const columns = `group_id text, item_id text, created_at timestamptz, ${names.map((name) => `${name} ${COLUMNS[name]![0]}`).join()}`;
  return `SELECT * FROM jsonb_to_recordset($json$${json}$json$) AS t(${columns})`;
}

describe.skipIf(lacks('postgres', whyNoPostgres()))('a table that PostgreSQL writes', () => {
  const owner = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : null;
  let directory: string;
  const run = (program: string, args: string[], input = ''): unknown =>
    execFileSync(programOf(program), args, {
      cwd: directory,
      env: { PATH: process.env['PATH'] },
      input,
      stdio: 'pipe',
      ...owner,
    });
  beforeAll(() => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-postgres-'));
    if (owner) chownSync(directory, owner.uid, owner.gid);
    run('initdb', ['-D', 'data', '--locale=C', '--encoding=UTF8', '--no-sync']);
    return () => rmSync(directory, { recursive: true });
  });

  /** In single-user mode, the server reads statements from its input, and opens no socket. */
  function copied(options: string, query = queryOf): (Table & { file: Buffer })[] {
    const statements = TABLES.map((table, at) => `COPY (${query(table)}) TO '${directory}/${at}' (${options})\n`);
    run(
      'postgres',
      ['--single', '-F', '-D', 'data', '--exit_on_error=on', '--timezone=America/St_Johns', 'postgres'],
      statements.join(''),
    );
    return TABLES.map((table, at) => ({ ...table, file: readFileSync(`${directory}/${at}`) }));
  }
  const headerFlag = (options: string, names: string[]): string =>
    options.includes('HEADER') ? '' : `--header group_id,item_id,created_at,${names.join()}`;

  it.each([
    ['FORMAT text', 'postgres-text'],
    ['FORMAT text, HEADER', 'postgres-text'],
    ['FORMAT csv', 'postgres-csv'],
    ['FORMAT csv, HEADER', 'postgres-csv'],
    ["FORMAT csv, HEADER, DELIMITER ';', FORCE_QUOTE *", 'postgres-csv'],
  ])('with %s is detected or asks for %s', async (options, dialect) => {
    let asked = 0;
    for (const { file, schema, rows, names } of copied(options))
      if (await expectRoundTrip(file, schema, dialect, rows, `--decimal point ${headerFlag(options, names)}`)) asked++;
    expect(asked).toBeLessThan(0.9 * TABLES.length);
  });

  it.each([
    ["FORMAT text, HEADER, DELIMITER ','", 'postgres-text'],
    ["FORMAT text, DELIMITER '|'", 'postgres-text'],
    ["FORMAT csv, HEADER, DELIMITER E'\\t'", 'postgres-csv'],
    ["FORMAT csv, HEADER, NULL 'NULL', FORCE_QUOTE *", 'csv-null --decimal point'],
    ["FORMAT csv, HEADER, ESCAPE '\\', FORCE_QUOTE *", 'mysql-csv'],
  ])('with %s is read as %s', async (options, dialect) => {
    for (const { file, schema, rows, names } of copied(options))
      expect(await importedValues(file, schema, `--dialect ${dialect} ${headerFlag(options, names)}`)).toEqual(rows);
  });

  it('is read from JSON lines', async () => {
    const verbatim = "FORMAT csv, QUOTE E'\\1', DELIMITER E'\\2'";
    for (const { file, schema, rows } of copied(verbatim, (table) => `SELECT row_to_json(r) FROM (${queryOf(table)}) r`))
      expect(await importedValues(file, schema, '--escapes none')).toEqual(rows);
  });

  it('is read from JSON lines in the text format', async () => {
    for (const { file, schema, rows } of copied('FORMAT text', (table) => `SELECT row_to_json(r) FROM (${queryOf(table)}) r`))
      await expectRoundTrip(file, schema, 'postgres-text', rows);
  });

  it('is rejected in the binary format', async () => {
    await expect(importedValues(copied('FORMAT binary')[0]!.file, undefined)).rejects.toThrow("PostgreSQL's binary format");
  });
});
