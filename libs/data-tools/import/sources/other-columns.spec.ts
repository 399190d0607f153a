import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { importedCart, importedValues } from '../testing/declared-file.js';
import { importedFile } from '../testing/imported.js';

describe.each([
  ['user', async (text: string, flags?: string) => (await importedFile(text, flags)).lists['s']!.map((film) => film[0])],
  ['group', async (text: string, flags?: string) => (await importedCart(text, undefined, flags)).items.map((item) => item[1])],
])('in the list of a %s', (owner, itemsOf) => {
  const objects = (...more: object[]): string =>
    JSON.stringify(more.map((one, at) => ({ [owner]: 's', item: 'ab'[at], ...one })));

  it.each([
    `${owner},item,date,deleted_at\ns,a,2024-01-01,NULL\ns,b,2024-01-02,2024-01-03\n`,
    `${owner};item;Is Deleted\ns;a;FALSCH\ns;b;WAHR\n`,
    objects({ _deleted: false }, { _deleted: true }),
    objects({ meta: { removedAt: { NULL: true } } }, { meta: { removedAt: { N: '1' } } }),
  ])('a deleted row needs a choice: %j', async (text) => {
    await expect(itemsOf(text)).rejects.toThrow(/marks this row as deleted.*--deleted skip/);
    expect([await itemsOf(text, '--deleted skip'), await itemsOf(text, '--deleted keep')]).toEqual([['a'], ['a', 'b']]);
  });

  it.each([{ can: { delete: true } }, { deleted_at: null, author: { deleted: true } }])('%j is a live row', async (more) => {
    expect([await itemsOf(objects(more)), await itemsOf(objects(more), '--deleted skip')]).toEqual([['a'], ['a']]);
  });

  it.each([{ S: '2024-03-01T09:00:00Z' }, { S: 1709283600 }])('the nested date %j is not dropped', async (createdAt) => {
    const text = objects({ meta: { createdAt } });
    await expect(itemsOf(text)).rejects.toThrow('"meta.createdAt.S" has dates');
    expect(await itemsOf(text, '--column date=meta.createdAt.S')).toEqual(['a']);
  });

  it.each([
    [`Title\n${owner};thing\ns;a\n`, /line 2: .* no column for the (item|film): .*--column (item|film)=NAME/],
    [`--\n-- PostgreSQL database dump\n--\nCOPY cart (id, ${owner}, item, n) FROM stdin;\n`, /is an SQL dump/],
    [`INSERT INTO cart (id, ${owner}, item, n) VALUES\n(1,2,3,4);\n`, /is an SQL dump/],
  ])('the error for %j names the cause', (text, cause) => expect(itemsOf(text)).rejects.toThrow(cause));
});

it('a mark that is part of the value is imported', async () => {
  expect(await importedValues('group,item,deleted\ns,a,t\n', z.object({ deleted: z.boolean() }))).toEqual([{ deleted: true }]);
});

it.each<[name: string, live: unknown]>([
  ['DeletedAt', { Time: '0001-01-01T00:00:00Z', Valid: false }],
  ['deleted_at', '1970-01-01 00:00:00+00'],
  ['deleted_at', '0000-00-00 00:00:00.000000'],
  ['deleted_at', 'infinity'],
  ['deleted_at', '9999-12-31'],
  ['deleted', '0.0'],
  ['deleted', { type: 'Buffer', data: [0] }],
  ['deleted_at_utc', null],
  ['deleted_ts', null],
  ['deletionTimestamp', null],
  ['del_flag', 0],
])('%s marks a deleted row unless it is %j', async (name, live) => {
  const text = JSON.stringify([live, 1].map((mark, at) => ({ group: 's', item: 'ab'[at], [name]: mark })));
  const { items } = await importedCart(text, undefined, '--deleted skip');
  expect(items.map((item) => item[1])).toEqual(['a']);
});

it('a large number in the value is not taken for the date of its row', async () => {
  const schema = z.object({ bytes: z.int(), code: z.string() });
  const values = await importedValues('group,item,bytes,code\ns,a,1709283600,20240301\n', schema);
  expect(values).toEqual([{ bytes: 1709283600, code: '20240301' }]);
});
