import { expect, it } from 'vitest';
import { contentsOf } from '../../site/contents.mjs';
import { filesBelow } from './source-tree.js';

const pages = filesBelow('docs')
  .filter((at) => at.endsWith('.md'))
  .map((at) => at.slice('docs/'.length));

it("every page is in the site's sidebar once", () => {
  expect(
    JSON.stringify(contentsOf(pages))
      .match(/[\w/-]+\.md/g)!
      .toSorted(),
  ).toEqual(pages);
});

it('a guide without a place in the sidebar is rejected, and so is a place without a page', () => {
  expect(() => contentsOf([...pages, 'use/new.md'])).toThrow('docs/use/new.md is missing from site/contents.mjs');
  expect(() => contentsOf(pages.filter((page) => page !== 'limits.md'))).toThrow('docs/limits.md, which does not exist');
});
