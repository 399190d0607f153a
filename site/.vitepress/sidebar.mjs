/** Builds the sidebar from the order in site/contents.mjs and the titles of the pages. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';
import { root } from '../../scripts/setup.mjs';
import { contentsOf } from '../contents.mjs';
import { manualPages } from '../pages.mjs';

export function sidebar() {
  const groups = contentsOf(manualPages()).map(({ text, items }) =>
    items.length === 1 ? linkTo(items[0]) : { text, collapsed: text !== 'Start', items: items.map(entryOf) },
  );
  for (const { text, items: [first] = [] } of groups) if ([text, 'Triptych'].includes(first?.text)) first.text = 'Overview';
  groups.find(({ text }) => text === 'Reference').items.push({ text: 'Changelog', link: '/changelog' });
  // VitePress styles a top-level entry as a heading only if it has items.
  return groups.map((group) => ({ items: [], ...group }));
}

function entryOf(item) {
  if (typeof item !== 'string') return { text: item.text, collapsed: true, items: item.items.map(entryOf) };
  if (item !== 'reference/typescript.md') return linkTo(item);
  const entryPoints = Object.keys(LIBRARY_SOURCES).toSorted();
  const items = entryPoints.map((name) => ({ text: name, link: `/reference/typescript/${name.replaceAll('/', '-')}` }));
  return { ...linkTo(item), collapsed: true, items };
}

function linkTo(page) {
  const title = /^# (.+)$/m.exec(readFileSync(path.join(root, 'docs', page), 'utf8'))?.[1];
  if (title === undefined) throw new Error(`docs/${page} has no title`);
  return { text: title.replaceAll('`', '').replaceAll('<', '&lt;'), link: `/${page.replace(/(index)?\.md$/, '')}` };
}
