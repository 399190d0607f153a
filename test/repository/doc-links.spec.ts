import { describe, expect, it } from 'vitest';
import { anchorOf, brokenReferences } from './doc-links.js';
import { filesBelow, readSource } from './source-tree.js';

const files = filesBelow();
const pages = files.filter((at) => at.endsWith('.md')).map(readSource);
const read = (at: string): string => readSource(at).text;

describe('documentation', () => {
  it('links to pages, headings and source files that exist', () => {
    expect(pages.length).toBeGreaterThan(10);
    expect(pages.flatMap((page) => brokenReferences(page, files, read))).toEqual([]);
  });

  it('is reported if it does not', () => {
    const text =
      '[a](b.md) [c](c.md) [d](c.md#two-words) [e](c.md#three) [f](#one) [g](https://example.org/x) `c/x.ts` `c/y.ts` `x.spec.ts: a title`';
    const there = ['docs/page.md', 'docs/c.md', 'libs/c/x.ts', 'libs/c/x.spec.ts'];
    expect(brokenReferences({ path: 'docs/page.md', text }, there, () => '# `Two` words')).toEqual([
      'docs/page.md: b.md',
      'docs/page.md: c.md#three',
      'docs/page.md: #one',
      'docs/page.md: `c/y.ts`',
    ]);
    expect(anchorOf('Pages, films by `attribute`')).toBe('pages-films-by-attribute');
  });
});
