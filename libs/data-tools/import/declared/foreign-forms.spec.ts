/** Dates and ids as other systems keep them. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { importedCart, importedValues } from '../testing/declared-file.js';
import { imported, importedFile } from '../testing/imported.js';
import { TableOfMembers } from '../testing/table-of-members.js';

const datesOf = async (text: string, flags = '', value?: z.ZodType): Promise<string[]> =>
  (await importedCart(text, value, flags)).items.map(([, item, date]) => `${item as string} ${(date as string).slice(0, 10)}`);

describe('an item of a map is dated by its last write', () => {
  const file = (name: string): string =>
    `group,item,created_at,${name}\ns,a,2024-01-01,2024-03-01\ns,b,2024-02-01,\ns,c,2024-02-02,0001-01-01 00:00:00\n`;
  const DATES = ['a 2024-03-01', 'b 2024-02-01', 'c 2024-02-02'];

  it.each(['updated_at', 'Last Modified', 'date_upd', 'changedOn'])('in %s, and ordered by its creation', async (name) => {
    expect(await datesOf(file(name))).toEqual(DATES);
    expect(await datesOf(file(name), '--order dates')).toEqual(DATES);
  });

  it('even if the value has that field', async () => {
    expect(await datesOf(file('updated_at'), '', z.object({ updatedAt: z.string().optional() }))).toEqual(DATES);
  });

  it('in JSON', async () => {
    const line = {
      group: 's',
      item: 'a',
      createdAt: 1_704_067_200,
      updatedAt: { $date: '2024-03-01T00:00:00Z' },
      modified: true,
    };
    expect(await datesOf(JSON.stringify(line))).toEqual(['a 2024-03-01']);
  });

  it('among duplicates', async () => {
    expect(await datesOf(`${file('updated_at')}s,a,2024-02-03,2024-02-03\n`, '--duplicates latest')).toEqual(DATES);
  });

  it('unless --column names the date, or the column is about something else', async () => {
    expect((await datesOf(file('updated_at'), '--column date=created_at'))[0]).toBe('a 2024-01-01');
    expect((await datesOf(file('product_updated_at')))[0]).toBe('a 2024-01-01');
  });
});

describe('an id that is not valid', () => {
  const hashed = (text: string): string => `sha256~${createHash('sha256').update(text).digest('hex')}`;
  const FILE = "group,item\noidc|5521,music:track:7Hk2\noidc|5521,'Tis\nsmith,'007\n";

  it('is rejected with the option that encodes it', () => expect(importedCart(FILE, undefined)).rejects.toThrow('--encode-ids'));

  it('is encoded as by encodeId', async () => {
    const { items } = await importedCart(FILE, undefined, '--encode-ids');
    expect(items.map(([row, item]) => [row, item])).toEqual([
      [`${hashed('oidc|5521')}@cart`, hashed('music:track:7Hk2')],
      [`${hashed('oidc|5521')}@cart`, hashed("'Tis")],
      ['smith@cart', '007'],
    ]);
    expect((await importedCart(FILE, undefined, '--encode-ids', hashed('oidc|5521'))).items).toEqual(items.slice(0, 2));
    const { lists } = await importedFile('user,film\nann@example.com,heat\n', '--encode-ids');
    expect(Object.keys(lists)).toEqual([hashed('ann@example.com')]);
  });

  it('is encoded in a database too', async () => {
    const table = new TableOfMembers();
    table.lists.set(1, new Map([['imdb:tt1', new Date(0)]]));
    const { lists } = await imported('cassandra://db/shop/favorites', '--encode-ids', { openCql: async () => table });
    expect(lists).toEqual({ 1: [`${hashed('imdb:tt1')} 1970-01-01`] });
  });

  it('is not encoded if a spreadsheet has rounded it, or if Triptych has exported it', async () => {
    await expect(importedCart('group,item\ns,9.78E+12\n', undefined, '--encode-ids')).rejects.toThrow('has rounded');
    const line = JSON.stringify({ row: 's@cart', item: hashed('a b'), writtenAt: '2024-01-01', value: null });
    expect((await importedCart(line, undefined, '--encode-ids')).items[0]![1]).toBe(hashed('a b'));
  });
});

describe('a nested date', () => {
  it.each([
    { _seconds: 1_704_067_200, _nanoseconds: 5_000_000 },
    { seconds: 1_704_067_200, nanoseconds: 5_000_000 },
    { seconds: '1704067200', nanos: 5_000_000 },
  ])('such as %j is converted', async (date) => {
    const line = JSON.stringify({ group: 's', item: 'a', createdAt: date, due: date });
    const { items } = await importedCart(line, z.object({ due: z.iso.datetime() }));
    expect(items).toEqual([['s@cart', 'a', '2024-01-01T00:00:00.005Z', { due: '2024-01-01T00:00:00.005Z' }]]);
    const favorite = JSON.stringify({ user: 'u', film: 'a', date });
    expect((await importedFile(favorite)).lists).toEqual({ u: ['a 2024-01-01T00:00:00.005Z'] });
  });

  it('stays an object if the schema expects one', async () => {
    const value = { seconds: 5, nanos: 1 };
    const line = JSON.stringify({ group: 's', item: 'a', value });
    expect(await importedValues(line, z.object({ seconds: z.int(), nanos: z.int() }))).toEqual([value]);
  });

  it('of another form is rejected with its path', async () => {
    const line = JSON.stringify({ group: 's', item: 'a', createdAt: { S: '2024-01-01' } });
    await expect(datesOf(line)).rejects.toThrow('--column FIELD=createdAt.S');
    expect(await datesOf(line, '--column date=createdAt.S')).toEqual(['a 2024-01-01']);
  });
});

it.each([
  'BEGIN;',
  'BEGIN TRANSACTION;',
  'start transaction;',
  "SET NAMES utf8mb4;\nSET time_zone = '+00:00';\nUSE `shop`;",
  '/* Exported\n on Monday */\nCREATE SCHEMA shop;',
  '\\connect shop',
])('an SQL dump that starts with %j is named as such', async (start) => {
  const dump = `${start}\ninsert into cart (id, group_id, item_id, note) values\n(1, 's', 'a', 'x');\n`;
  await expect(importedCart(dump, undefined)).rejects.toThrow('is an SQL dump: load it');
});

it('a header that starts like SQL is a header', async () => {
  expect(await datesOf('begin;set;group;item;date\n1;2;s;a;2024-01-01\n')).toEqual(['a 2024-01-01']);
});

it('a row above the header is not called a film', async () => {
  const error = await importedCart('s,a\ngroup,item\ns,b\n', undefined).catch((caught: Error) => caught.message);
  expect(error).toMatch(/line 1: "s,a" looks like data, but is above the header/);
});
