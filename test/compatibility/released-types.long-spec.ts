import { beforeAll, expect, it } from 'vitest';
import { readSource } from '../repository/source-tree.js';
import { brokenTypes } from './broken-types.js';
import { packedDeclarations } from './declarations.js';
import { recorded } from './records.js';

let today: string;
beforeAll(async () => {
  today = await packedDeclarations();
});

it.each(recorded('declarations.txt'))('the types of the package are compatible with %s', (at) => {
  const released = readSource(at).text;
  expect(released).toContain('// FILE nest.d.cts');
  expect(brokenTypes(released, today)).toEqual([]);
});
