/** Imports of lists and of films use the same rule to distinguish a repeated header from data. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { catalogFile } from '../catalog/catalog-columns.js';
import { openFilmFile } from '../records/film-file.js';
import { importedFile } from '../testing/imported.js';

/** Returns `user film` for each imported row. */
async function listRows(content: string, options = ''): Promise<string[]> {
  const { lists } = await importedFile(content, `--undated 2020-01-01 ${options}`.trim());
  return Object.entries(lists)
    .flatMap(([user, films]) => films.map((film) => `${user} ${film.split(' ')[0]}`))
    .sort();
}

/** Returns the values of each imported row, separated by spaces. */
async function filmRows(content: string): Promise<string[]> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-films-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, 'films'), content);
  const rows: string[] = [];
  for await (const { values } of (await openFilmFile(path.join(directory, 'films'), catalogFile([]), {})).records())
    rows.push(values.join(' '));
  return rows;
}

describe.each([
  { kind: 'lists', rowsOf: listRows, first: 'user', second: 'film' },
  { kind: 'films', rowsOf: filmRows, first: 'id', second: 'title' },
])('in a file of $kind', ({ rowsOf, first, second }) => {
  const around = (row: string): Promise<string[]> => rowsOf(`${first},${second}\na,b\n${row}\nc,d\n`);

  it.each([
    ['exactly', `${first},${second}`],
    ['with a byte order mark and spaces', `\uFEFF${first}, ${second} `],
    ['in capitals', `${first},${second}`.toUpperCase()],
  ])('a header that is repeated %s is skipped', async (_, row) => expect(await around(row)).toEqual(['a b', 'c d']));

  it.each([`${second},${first.toUpperCase()}`, `'${second},'${first}`, `"=""${second}""","=""${first}"""`])(
    'a header with another column order is rejected: %s',
    (row) => expect(around(row)).rejects.toThrow(/line 3: this looks like a header/),
  );

  it.each([
    ['one name of the header', `${first},x`],
    ['one name of the header twice', `${second},${second}`],
  ])('a row with %s is data', async (_, row) =>
    expect((await around(row)).sort()).toEqual(['a b', 'c d', row.replace(',', ' ')]),
  );
});

describe('a repeated header', () => {
  it('may differ in a column that is not imported', async () =>
    expect(await listRows('user,film,note\na,b,x\nuser,film,remark\nc,d,y\n')).toEqual(['a b', 'c d']));

  it('is data if it differs in any column of a film, because all of them are imported', async () =>
    expect(await filmRows('id,title,note\nid,title,remark\n')).toEqual(['id title remark']));

  it('is rejected if it moves any imported column', () =>
    expect(listRows('user,film,device,note\na,b,tv,x\nuser,film,note,device\n')).rejects.toThrow(
      /line 3: this looks like a header/,
    ));

  it('must match exactly with --exact-ids', async () =>
    expect(await listRows('user,film\nuser,film\nUser,Film\nfilm,user\n', '--exact-ids')).toEqual(['User Film', 'film user']));

  it('must match exactly in a single column', async () =>
    expect(await filmRows('name\nName\nname\nHeat\n')).toEqual(['Name', 'Heat']));

  it('is not detected in a row whose empty ids match unnamed columns', async () =>
    expect(await listRows('user,film,,\na,b,,\n,,x,y\n')).toEqual(['a b']));
});
