import { describe, expect, it } from 'vitest';
import { readEntryPoint } from './exported-names.js';
import { ENTRY_POINTS } from './import-rules.js';
import { readSource, type SourceFile } from './source-tree.js';

/** May use `export *`, because it only defines types and constants. */
const WHOLESALE_ALLOWED = ['libs/contracts/src/index.ts'];

const entryPoints = Object.values(ENTRY_POINTS)
  .filter((at) => !at.includes('/testing/'))
  .sort()
  .map((at) => ({ at, ...readEntryPoint(readSource(at), readSource) }));

describe('the entry point of a library', () => {
  it('lists its exports by name', () => {
    expect(entryPoints.length).toBeGreaterThanOrEqual(5);
    const unlisted = entryPoints.filter(({ wholesale }) => wholesale.length > 0);
    expect(unlisted.filter(({ at }) => !WHOLESALE_ALLOWED.includes(at))).toEqual([]);
  });

  it('is read with names, types, `export *` and its own declarations', () => {
    const index: SourceFile = {
      path: 'libs/x/src/index.ts',
      text: `export { b, type C } from './b.js'; export type { D } from './d.js'; export * from './e.js';
        export const f = 1; export function g() {} export class H {} export interface I {} const hidden = 1;`,
    };
    const read = (at: string): SourceFile => ({
      path: at,
      text: at === 'libs/x/src/e.ts' ? 'export const e1 = 1; export type E2 = 1;' : '',
    });
    expect(readEntryPoint(index, read)).toEqual({
      names: ['H', 'b', 'e1', 'f', 'g', 'type C', 'type D', 'type E2', 'type I'],
      wholesale: ['./e.js'],
    });
  });
});
