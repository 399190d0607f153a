import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { importedCart, importedValues } from '../testing/declared-file.js';
import { ListLayout } from './list-layout.js';

const UNDATED = '--undated 2020-01-01';
const csv = (cell: string): string => `group,item,value\ns,a,"${cell.replaceAll('"', '""')}"\n`;
const json = (value: string): string => `{"group":"s","item":"a","value":${value}}`;
const BIG = '1234567890123456789';

it.each<[string, z.ZodType, unknown]>([
  [csv('WAHR'), z.boolean(), true],
  [csv('2027-02-01 00:00:00+01'), z.iso.date(), '2027-02-01'],
  [csv('28.02.2027'), z.iso.date(), '2027-02-28'],
  [csv('FAUX'), z.boolean(), false],
  [json('{"a":[0,1]}'), z.object({ a: z.array(z.boolean()) }), { a: [false, true] }],
  [json('{"$oid":"64b0"}'), z.string(), '64b0'],
  [json('{"$oid":"64b0"}'), z.json(), { $oid: '64b0' }],
  [json('{"$numberDecimal":"1.250"}'), z.number(), 1.25],
  [json('[{"$date":"2027-02-01T09:00:00Z"}]'), z.array(z.iso.datetime()), ['2027-02-01T09:00:00Z']],
  [json('{"$date":{"$numberLong":"864000000"}}'), z.iso.datetime(), '1970-01-11T00:00:00.000Z'],
  [json(BIG), z.string(), BIG],
  [csv('0.10000000000000001'), z.number(), 0.1],
  [csv('"a"'), z.union([z.string(), z.number()]), '"a"'],
  [csv('2027-02-01 09:30:00'), z.iso.datetime({ local: true }), '2027-02-01T09:30:00.000'],
  [csv('2027-02-01 09:30:00+01'), z.iso.datetime({ precision: 0 }), '2027-02-01T08:30:00Z'],
  [csv('2027-02-01 09:30:00+01'), z.iso.datetime({ precision: -1 }), '2027-02-01T08:30Z'],
  [csv('2027-02-01 09:30:00.123456+01'), z.iso.datetime(), '2027-02-01T08:30:00.123456Z'],
  [
    'group,item,a,b\ns,a,,2\n',
    z.object({ a: z.string().nullable().meta({ id: 'A' }), b: z.int() }).meta({ id: 'B' }),
    { a: null, b: 2 },
  ],
  // The exact value ends in 3125, and cqlsh rounds such a tie to even.
  [csv('-999999999.999999284744262695312'), z.number(), -999999999.9999993],
])('converts %j', async (file, schema, value) => expect(await importedValues(file, schema, UNDATED)).toEqual([value]));

it.each<[string, z.ZodType, string]>([
  [csv(BIG), z.number(), `"${BIG}" would be rounded`],
  [csv(`{"offer": ${BIG}}`), z.json(), 'would be rounded'],
  [csv(`{${BIG}}`), z.array(z.number()), 'would be rounded'],
  [json(`[1,${BIG}]`), z.unknown(), 'would be rounded'],
  [json(`{"$numberLong":"${BIG}"}`), z.number(), 'would be rounded'],
  [json('[1e999]'), z.json(), 'would be rounded'],
  [csv('2027-02-01 09:30:00+01'), z.iso.date(), 'would lose its time'],
  [csv('2027-02-01 01:00:00+01'), z.iso.date(), 'would lose its time'],
  [csv('2027-02-01 00:00:00.000001'), z.iso.date(), 'would lose its time'],
  [json('{"$date":"2027-02-01T09:00:00Z"}'), z.iso.date(), 'would lose its time'],
  [csv('NaN'), z.number().nullable(), 'is not a number'],
  [json('2'), z.boolean(), 'is not a boolean'],
  [csv('2027-02-01 09:30:00.5+00'), z.iso.datetime({ precision: 0 }), 'does not fit'],
])('does not change %j', (file, schema, cause) => expect(importedValues(file, schema, UNDATED)).rejects.toThrow(cause));

it('rejects deep JSON in a cell without exhausting the stack', () =>
  expect(importedValues(csv('['.repeat(3_000) + ']'.repeat(3_000)), z.json())).rejects.toThrow('more than 1024 bytes'));

describe('an import accepts what the declared schema accepts:', () => {
  const Tree: z.ZodType = z.object({ url: z.string().regex(/^https:/), children: z.lazy(() => z.array(Tree)).optional() });
  const [web, ftp] = ['https://example.com', 'ftp://example.com'];
  const guid = '11111111-1111-1111-1111-111111111111';
  it.each<[string, z.ZodType, valid: unknown, invalid: unknown]>([
    ['guid', z.guid(), guid, '1'],
    ['uuid', z.uuidv4(), '11111111-1111-4111-8111-111111111111', '11111111-1111-1111-8111-111111111111'],
    ['time', z.iso.time(), '09:30', '25:00'],
    ['offset', z.iso.datetime({ offset: true }), '2027-02-01T09:30:00+01:00', 'soon'],
    ['metadata', z.string().min(1).meta({ format: 'email' }), 'a', ''],
    ['a narrowed reference', z.object({ a: z.int().meta({ id: 'Int' }).max(3) }), { a: 3 }, { a: 4 }],
    ['recursion', Tree, { url: web, children: [{ url: web }] }, { url: web, children: [{ url: ftp }] }],
    ['record', z.record(z.guid(), z.string().regex(/^https:/)), { [guid]: web }, { a: web }],
    ['enum keys', z.record(z.enum(['a', 'b']), z.int()), { a: 1, b: 2 }, { a: 1 }],
    ['tuple', z.tuple([z.string().regex(/^https:/), z.int().optional()]), [web], [web, 1, 2]],
    ['array', z.array(z.guid()).min(1), [guid], []],
    ['strict', z.strictObject({ a: z.int() }), { a: 1 }, { a: 1, b: 1 }],
    ['union', z.union([z.string().regex(/^https:/), z.literal('')]), '', ftp],
    [
      'intersection',
      z.object({ a: z.string().regex(/^https:/) }).and(z.object({ b: z.int() })),
      { a: web, b: 1 },
      { a: ftp, b: 1 },
    ],
  ])('%s', async (_, schema, valid, invalid) => {
    expect([valid, invalid].map((value) => schema.safeParse(value).success)).toEqual([true, false]);
    expect(await importedValues(json(JSON.stringify(valid)), schema, UNDATED)).toEqual([valid]);
    await expect(importedValues(json(JSON.stringify(invalid)), schema, UNDATED)).rejects.toThrow('line 1: value');
  });

  it('without the unknown fields that a PUT rejects', async () => {
    const file = json('[{"a":1,"b":2}]');
    await expect(importedValues(file, z.array(z.object({ a: z.int() })))).rejects.toThrow(/line 1: value.0 .*"b"/);
    expect(await importedValues(file, z.array(z.looseObject({ a: z.int() })))).toEqual([[{ a: 1, b: 2 }]]);
  });

  it.each<[string, z.ZodType, valid: unknown, invalid: unknown]>([
    [
      'flags',
      z
        .string()
        .regex(/^\p{Ll}+$/iu)
        .startsWith('a'),
      'aÄ',
      'a1',
    ],
    ['emoji', z.emoji(), '😀', 'a'],
    ['httpUrl', z.httpUrl().describe('link').default(web), web, ftp],
    ['hex', z.hex(), 'ff', 'fg'],
    ['httpUrl host', z.httpUrl(), 'HTTP://ü.example.com:80', 'http://localhost/a.b'],
    ['ipv6', z.ipv6(), '::ffff:1.2.3.4', '1'],
    ['trim', z.string().trim().min(1).max(2), 'ab', ' '],
    ['email', z.email({ pattern: z.regexes.unicodeEmail }), 'ü@example.com', 'ü'],
    ['refine', z.array(z.int().refine((number) => number % 2 === 0)), [2], [1]],
    ['pipe', z.string().pipe(z.email()), 'a@example.com', 'a'],
    ['protocol', z.url({ protocol: /^ftp$/ }), ftp, web],
    [
      'preprocess',
      z.preprocess((old: { n: number }) => ({ a: old.n, ...old }), z.object({ a: z.int() })),
      { a: 1, n: 1 },
      { n: 0.5 },
    ],
  ])('%s with --declaration, and otherwise asks for that option', async (_, schema, valid, invalid) => {
    const read = (value: unknown) => importedValues(json(JSON.stringify(value)), schema, '--declaration lists.js');
    expect(await read(valid)).toEqual([schema.parse(valid)]);
    await expect(read(invalid)).rejects.toThrow('line 1: the value for cart is invalid');
    await expect(importedCart(json(JSON.stringify(valid)), schema)).rejects.toThrow('add --declaration');
  });

  it.each([csv, json])('a stored value with a renamed field is imported as it is read (%#)', async (file) => {
    const schema = z.strictObject({ quantity: z.int(), count: z.int().optional() });
    for (const stored of ['{"count":2}', '{"count":2,"quantity":1}'])
      expect(await importedValues(file(stored), schema, '--declaration lists.js', undefined, { quantity: 'count' })).toEqual([
        { count: 2 },
      ]);
  });

  it('in the description of an earlier release', () => {
    const value = z.object({ a: z.emoji().nullable().meta({ id: 'Old' }), b: z.guid() }).meta({ id: 'Older' });
    const list = { table: 'user-maps', name: 'cart', isShared: true, schema: z.toJSONSchema(value, { io: 'input' }) };
    const [layout, b] = [new ListLayout({ list, columns: {} }), '11111111-1111-1111-1111-111111111111'];
    for (const a of [null, '😀'])
      expect(layout.valueOf([a, b], { 'value.a': 0, 'value.b': 1 }, { table: 'favorites', nowMs: 0 }, false)).toBe(
        JSON.stringify({ a, b }),
      );
  });
});
