import { describe, expect, it } from 'vitest';
import { readEntryPoint, readListing } from './exported-names.js';
import { ENTRY_POINTS } from './import-rules.js';
import { filesBelow, readSource, type SourceFile } from './source-tree.js';

/** May use `export *`: a library that only defines types and constants, and the former name of another. */
const WHOLESALE_ALLOWED = ['libs/contracts/src/index.ts', 'libs/published/compat/favorites-client/index.ts'];
/** Returns the only module that any other entry point may re-export with `export *`. */
const formerNamesOf = (index: string): string => `../../published/compat/renamed/${index.split('/')[1]}.js`;

const entryPoints = Object.values(ENTRY_POINTS)
  .filter((at) => !at.includes('/testing/'))
  .sort()
  .map((at) => ({ at, ...readEntryPoint(readSource(at), readSource) }));

/** A released library may have moved since; its import specifier has not. */
const entryPointOf = (releasedIndex: string) =>
  ENTRY_POINTS[releasedIndex.replace(/^libs(\/[^/]+)\/src(.*)\/index\.ts$/, '@app$1$2')]!;

describe('the entry point of a library', () => {
  it('lists its exports by name', () => {
    expect(entryPoints.length).toBeGreaterThanOrEqual(5);
    const unlisted = entryPoints.filter(({ at, wholesale }) => wholesale.some((from) => from !== formerNamesOf(at)));
    expect(unlisted.filter(({ at }) => !WHOLESALE_ALLOWED.includes(at))).toEqual([]);
  });

  it.each(filesBelow('test/compatibility/releases').filter((at) => at.endsWith('/exported-names.txt')))(
    'still has every name of %s',
    (release) => {
      const today = new Map(entryPoints.map(({ at, names }) => [at, names]));
      const missing = [...readListing(readSource(release).text)].flatMap(([at, names]) =>
        names.filter((name) => !today.get(entryPointOf(at))?.includes(name)).map((name) => `${at}: ${name}`),
      );
      expect(missing).toEqual([]);
    },
  );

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
