/** Messages, help texts, comments, alerts and deployment files name pages of the manual. */
import path from 'node:path';
import { expect, it } from 'vitest';
import { brokenLinks } from './doc-links.js';
import { filesBelow, readSource, type SourceFile } from './source-tree.js';

const files = filesBelow();
const POINTER = /\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g;
/** The records of releases never change, and the tests of the docs make up pages. */
const EXEMPT =
  /^test\/(compatibility\/(releases|golden)\/|repository\/(doc-links|doc-pointers|packaged-docs|site-contents)\.spec)/;

const pointersIn = ({ text }: SourceFile): string[] => text.match(POINTER) ?? [];

function brokenPointers(file: SourceFile): string[] {
  const asLink = (pointer: string): string => `](${path.posix.relative(path.posix.dirname(file.path), pointer)})`;
  return brokenLinks({ ...file, text: pointersIn(file).map(asLink).join('\n') }, files, (at) => readSource(at).text);
}

it('every page and heading of the manual that a file names exists', () => {
  const sources = files.filter((at) => !EXEMPT.test(at)).map(readSource);
  expect(sources.flatMap(pointersIn).length).toBeGreaterThan(100);
  expect(sources.flatMap(brokenPointers)).toEqual([]);
});

it('a pointer to a missing page or heading is reported', () => {
  const text = 'See docs/reference/cli.md#commands, docs/reference/cli.md#nothing and (docs/gone.md).';
  expect(brokenPointers({ path: 'alerts.yml', text })).toEqual([
    'alerts.yml: docs/reference/cli.md#nothing',
    'alerts.yml: docs/gone.md',
  ]);
});
