/** Lets the real cqlsh export generated rows, with the command from the manual. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { z } from 'zod';
import { awkwardText } from '../../../libs/data-tools/import/testing/round-trip.js';
import type { BlockingSession } from '../../support/blocking-session.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { PYTHON } from '../../support/python.js';

export interface CqlshExport {
  readonly header: string;
  readonly lines: readonly string[];
  readonly schema: z.ZodType;
  /** The value that each line stands for. */
  readonly values: unknown[];
}

const times = fc.integer({ min: 0, max: 4e9 }).map((seconds) => new Date(1_000 * seconds + 7).toISOString());
const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const numbers = fc.oneof(
  fc.integer().map((thousandths) => thousandths / 1_000),
  fc.double({ min: -1e9, max: 1e9, noNaN: true }).map((number) => number + 0),
);

const COLUMNS: Record<string, readonly [type: string, schema: z.ZodType, values: fc.Arbitrary<unknown>]> = {
  // cqlsh writes an empty text like null.
  note: ['text', z.string().nullable(), fc.option(awkwardText.filter(Boolean))],
  tags: ['set<text>', z.array(z.string()), fc.uniqueArray(awkwardText, { maxLength: 3 }).map((tags) => tags.sort(byBytes))],
  steps: ['list<text>', z.array(z.string()), fc.array(awkwardText, { maxLength: 3 })],
  sizes: ['list<int>', z.array(z.int()), fc.array(fc.integer(), { maxLength: 3 })],
  seen: ['map<text, timestamp>', z.record(z.string(), z.iso.datetime()), fc.dictionary(awkwardText, times, { maxKeys: 2 })],
  pair: ['tuple<boolean, text>', z.tuple([z.boolean(), z.string()]), fc.tuple(fc.boolean(), awkwardText)],
  box: [
    'frozen<box>',
    z.object({ label: z.string().nullable(), open: z.boolean().optional(), serial: z.string() }),
    fc.record(
      { label: fc.option(awkwardText), open: fc.boolean(), serial: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String) },
      { requiredKeys: ['label', 'serial'] },
    ),
  ],
  done: ['boolean', z.boolean(), fc.boolean()],
  weight: ['double', z.number(), numbers],
  due: ['timestamp', z.iso.datetime(), times],
  born: ['date', z.iso.date(), times.map((time) => time.slice(0, 10))],
};
const NAMES = Object.keys(COLUMNS);

/** Returns an export of all columns, and narrow ones. */
export async function exportedByCqlsh(
  { host, port }: { readonly host: string; readonly port: number },
  session: BlockingSession,
): Promise<CqlshExport[]> {
  const ask = (query: string, ...parameters: unknown[]): unknown =>
    session.execute({ query, parameters }, { consistency: 'LOCAL_QUORUM', timeoutMs: 30_000 });
  const generated = fc.record(Object.fromEntries(NAMES.map((name) => [name, COLUMNS[name]![2]])));
  const rows = await fc.sample(generated, { numRuns: 40, seed: COMMIT.seed });
  Object.assign(rows[0]!, { note: 'one\ntwo, C:\\new', tags: ['gift', 'red, large'] });
  ask(`CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`);
  ask('CREATE TYPE shop.box (label text, open boolean, serial bigint)');
  const columns = NAMES.map((name) => `${name} ${COLUMNS[name]![0]}`).join();
  ask(`CREATE TABLE shop.cart (group_id text, item_id int, created_at timestamp, ${columns}, PRIMARY KEY (group_id, item_id))`);
  for (const [at, row] of rows.entries())
    ask('INSERT INTO shop.cart JSON ?', JSON.stringify({ group_id: 's', item_id: at, created_at: '2024-01-01', ...row }));

  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cqlsh-'));
  try {
    const tables = [NAMES, ['note'], ['tags']];
    const options = 'HEADER = true AND DOUBLEPRECISION = 20 AND NUMPROCESSES = 1';
    const copies = tables.map(
      (names, at) => `COPY shop.cart (group_id, item_id, created_at, ${names.join()}) TO '${at}.csv' WITH ${options};`,
    );
    const env = { PATH: process.env['PATH'], HOME: directory, LANG: 'C.UTF-8' };
    const program = path.join(path.dirname(PYTHON), 'cqlsh');
    execFileSync(program, [host, String(port), '-e', copies.join('\n')], { cwd: directory, env, stdio: 'pipe' });
    return tables.map((names, at) => {
      const [header, ...lines] = readFileSync(path.join(directory, `${at}.csv`), 'utf8').split(/(?<=\n)/);
      const schema = z.object(Object.fromEntries(names.map((name) => [name, COLUMNS[name]![1]])));
      return {
        header: header!,
        lines,
        schema,
        values: rows.map((row) => Object.fromEntries(names.map((name) => [name, row[name]]))),
      };
    });
  } finally {
    rmSync(directory, { recursive: true });
  }
}
