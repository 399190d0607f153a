import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineList } from './list-declaration.js';
import { encodeFields } from './list-fields.js';
import { encodeValue } from './list-value.js';

const Size = z.object({ width: z.number() });
const WIDER = { width: 1, depth: 2 };

function writesOf(part: z.ZodType, input: unknown): (() => unknown)[] {
  const value = z.object({ part });
  return [
    () => encodeValue(defineList('cart', { kind: 'map', value }), { part: input }),
    () => encodeFields(defineList('cart', { kind: 'map', value }), { part: input }),
  ];
}

it.each<[string, z.ZodType, unknown]>([
  ['part.depth', Size.optional(), WIDER],
  ['part.1.depth', z.array(Size), [{ width: 1 }, WIDER]],
  ['part.box.depth', z.record(z.string(), z.union([z.string(), Size])), { box: WIDER }],
  ['part.toString', Size, { width: 1, toString: 2 }],
  ['part', z.unknown(), NaN],
  ['part.due', z.looseObject({}), { due: new Date(NaN) }],
])('rejects a write that would lose %s', (path, schema, input) => {
  for (const write of writesOf(schema, input)) expect(write).toThrow(`${path}: `);
});

it.each<[string, z.ZodType, unknown]>([
  ['an undefined field', Size, { width: 1, depth: undefined }],
  ['a loose object', Size.loose(), WIDER],
  [
    'a field that the schema renames',
    z.array(z.preprocess((size: any) => ({ width: size.w ?? size.width }), Size)).optional(),
    [{ w: 1 }],
  ],
  ['a key that the schema normalizes', z.record(z.string().toLowerCase(), z.int()), { A: 1 }],
])('accepts %s', (_, schema, input) => {
  for (const write of writesOf(schema, input)) expect(write).not.toThrow();
});
