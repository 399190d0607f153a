import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { SourceError } from '../sources/source-error.js';
import { importedCart as imported } from '../testing/declared-file.js';
import { postgresArray } from './typed-value.js';

const Line = z.object({
  quantity: z.number().positive(),
  unit: z.enum(['kg', 'piece']),
  isTicked: z.boolean().default(false),
  note: z.string().nullable(),
  code: z.string(),
  tags: z.array(z.string()).optional(),
  shop: z.object({ name: z.string() }).optional(),
  dueAt: z.iso.datetime().optional(),
});
const Count = z.object({ count: z.int().min(1) });

it.each(['cart.csv', 'cart-quoted.csv', 'cart.tsv', 'cart.jsonl'])(
  "PostgreSQL's %s keeps its dates, order and types",
  async (name) => {
    const file = readFileSync(new URL(`../testing/postgres/${name}`, import.meta.url), 'utf8');
    const { items, reading } = await imported(file, Line);
    const rice = {
      quantity: 2.5,
      unit: 'kg',
      isTicked: false,
      note: 'the "good" one,\nnot C:\\new',
      code: '007',
      tags: ['dry', 'long grain', 'a"b'],
      shop: { name: 'Jo "B"' },
      dueAt: '2031-05-01T10:00:00.000Z',
    };
    const updatedAt = '2025-01-01T00:00:00.000Z';
    const piece = { unit: 'piece', isTicked: true };
    expect(items).toEqual([
      ['jones@cart', 'tea', updatedAt, { ...piece, quantity: 1, note: null, code: '12', tags: [] }],
      ['smith@cart', 'milk', updatedAt, { ...piece, quantity: 1200, note: '', code: 'Käse' }],
      ['smith@cart', 'rice', updatedAt, rice],
    ]);
    expect(reading).toContain('ignored columns: "id"');
    const created = (await imported(file, Line, '--column date=created_at')).items.map(([, , date]) => date);
    expect(created).toEqual(['2024-07-06T20:15:00.000Z', '2024-03-17T08:00:00.000Z', '2024-01-05T13:04:05.123Z']);
  },
);

it.each<[string, z.ZodType | undefined, string, unknown[]]>([
  ['group,item\ns,a', undefined, '', [null]],
  ['group,item,value\ns,a,007', z.string(), '', ['007']],
  ['group,item,value\ns,a,aB', z.string().regex(/^[a-z]+$/i), '--declaration lists.js', ['aB']],
  ['group,item,value\ns,a,none', z.enum(['none', 'all']).nullable(), '', ['none']],
  ['group,item,value\ns,a,"{1.250,NULL}"', z.array(z.number().nullable()), '', [[1.25, null]]],
  ['group,item,data\ns,a,"{""count"": 2}"', Count, '--column value=data', [{ count: 2 }]],
  ['home,id,qty\ns,a,2', Count, '--column group=home --column item=id --column value.count=qty', [{ count: 2 }]],
  ['group, item, value\ns, a, x', z.string(), '', ['x']],
  ['group,item,value\ns,a, x', z.string(), '', [' x']],
  ['s,a,2', Count, '--header group,item,count', [{ count: 2 }]],
  ['group,item,rank\ns,a,2\ns,b,1', z.object({ rank: z.int() }), '', [{ rank: 2 }, { rank: 1 }]],
  ['group,item,rank\ns,a,2\ns,b,1', z.object({ rank: z.int() }), '--column order=rank', [{ rank: 1 }, { rank: 2 }]],
  ['{"group":"s","item":1,"count":2.0}', Count, '', [{ count: 2 }]],
  ['{"row":"s@cart","item":"1.10","writtenAt":"2024-01-01","value":{"old":1}}', Count, '', [{ old: 1 }]],
])('reads %j', async (text, schema, flags, values) => {
  expect((await imported(text, schema, flags)).items.map((item) => item[3])).toEqual(values);
});

it.each(['item\na', 'group,item\njones,b\nsmith,a'])('--group selects or supplies the owner of %j', async (text) => {
  expect((await imported(text, undefined, '', 'smith')).items.map((item) => item.slice(0, 2))).toEqual([['smith@cart', 'a']]);
});

it.each([
  [
    'group,item,count\ns,a,0\ns,b,many',
    '',
    /line 2: value.count does not fit[^]*line 3: value.count: the value "many" is not a number/,
  ],
  ['group,item,count\ns,a,\n', '', /line 2: value.count does not fit/],
  ['group,item,qty\ns,a,1', '', /--column value.count=NAME/],
  ['group,item,qty\ns,a,1', '--column value.cuont=qty', /does not apply to this list, which has .*value.count/],
  ['user,item,count\nann,a,1', '', /no column for the group/],
  ['group,item,count\ns,rye bread,1', '', /the item "rye bread" is not a valid id/],
  ['group,item,count\ns,a,1\ns,a,2', '', /the item "a" of "s" with different data/],
  ['group,item,count,bought\ns,a,1,2024-01-01', '', /"bought" has dates/],
  ['group,item,count,date\ns,a,1,2024-02-01\ns,b,1,2024-01-01', '', /items of "s" are not in date order/],
  [`{"group":"s","item":"a","value":{"count":1,"x":"${'x'.repeat(1_024)}"}}`, '', /the limit is 1024/],
  ['{"row":"s:cart","item":"a","writtenAt":"2024-01-01","value":1}', '', /no items to import; the items of other lists/],
])('rejects file %#, and names the cause', async (text, flags, cause) => {
  await expect(imported(text, Count, flags)).rejects.toThrow(cause);
});

it('keeps large values that span blocks of the temporary file', async () => {
  const values = Array.from({ length: 60 }, (_, at) => '€'.repeat(340 - at));
  const text = `group,item,value\n${values.map((value, at) => `s,i${at},${value}\n`).join('')}`;
  expect((await imported(text, z.string())).items.map((item) => item[3])).toEqual(values);
});

it("reads an owner's export that is larger than any other record may be", async () => {
  const cart = Array.from({ length: 3_000 }, (_, at) => ({ itemId: `i${at}`, value: 'x'.repeat(999), writtenAt: '2024-01-01' }));
  const text = JSON.stringify({ groupId: 's', exportedAt: '2024-01-01', lists: { cart } }, null, 2);
  expect((await imported(text, z.string())).items).toHaveLength(cart.length);
  await expect(imported(text.replace('exportedAt', 'at'), z.string())).rejects.toThrow('larger than 1 MiB');
});

it('reads any array that PostgreSQL prints, and rejects other text with a SourceError', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'NULL', ' ', ',', '"', '\\', '{', '}', '\n', '\u00a0') });
  const printed = (one: string | null): string =>
    one === null ? 'NULL' : /^(NULL)?$|[ \n,"\\{}]/.test(one) ? `"${one.replaceAll(/["\\]/g, '\\$&')}"` : one;
  const outcomeOf = (any: string): unknown => {
    try {
      return postgresArray(any);
    } catch (error) {
      return error;
    }
  };
  await fc.assert(
    fc.property(fc.array(fc.option(text)), text, (elements, any) => {
      expect(postgresArray(`{${elements.map(printed).join()}}`)).toEqual(elements);
      expect(outcomeOf(`{${any}`)).toSatisfy((outcome) => Array.isArray(outcome) || outcome instanceof SourceError);
    }),
  );
});
