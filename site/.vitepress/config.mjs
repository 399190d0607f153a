/** The configuration of VitePress. It reads the pages that site/pages.mjs has collected. */
import { defineConfig } from 'vitepress';
import manifest from '../../package.json' with { type: 'json' };
import { anchorOf } from '../../test/repository/doc-links.ts';
import { search } from './search.mjs';
import { sidebar } from './sidebar.mjs';
import { tables } from './tables.mjs';

export default defineConfig({
  title: 'Triptych',
  description: manifest.description,
  srcDir: 'dist.sources/pages',
  outDir: 'dist',
  cacheDir: 'node_modules/.cache/vitepress',
  ignoreDeadLinks: [/^https?:/],
  // Otherwise every page would contain the sidebar's data and the list of all pages.
  metaChunk: true,
  transformHead: ({ siteData }) => [['link', { rel: 'icon', href: `${siteData.base}logo.svg` }]],
  transformPageData({ relativePath, frontmatter }) {
    if (relativePath === 'index.md')
      Object.assign(frontmatter, { pageClass: 'front', sidebar: false, aside: false, outline: false });
    if (relativePath.startsWith('reference/typescript/'))
      Object.assign(frontmatter, { pageClass: 'typescript', outline: [2, 3] });
  },
  // The pages are GitHub's Markdown, so nothing in them is HTML or a Vue template.
  markdown: {
    html: false,
    anchor: { slugify: anchorOf },
    // Only generated text has attributes. The default delimiters would also match a path such as `/films/{filmId}`.
    attrs: { leftDelimiter: '{:', rightDelimiter: ':}' },
    config(markdown) {
      markdown.disable('emoji').use(tables);
      const render = markdown.renderer.render.bind(markdown.renderer);
      markdown.renderer.render = (...args) => render(...args).replaceAll('{{', '{&#123;');
    },
  },
  themeConfig: {
    logo: '/logo.svg',
    nav: [
      { text: 'Start', link: '/start/install', activeMatch: '^/start/' },
      { text: 'Devices', link: '/use/', activeMatch: '^/use/' },
      { text: 'Nest', link: '/extend/', activeMatch: '^/extend/' },
      { text: 'Drills', link: '/drill/', activeMatch: '^/drill/' },
      { text: 'Operate', link: '/operate/', activeMatch: '^/operate/' },
      { text: 'Reference', link: '/reference/cli', activeMatch: '^/reference/' },
      { text: manifest.version, link: '/changelog' },
    ],
    sidebar: sidebar(),
    search,
    notFound: { quote: 'The page may have moved. Try the search, or start from the front page.', linkText: 'Front page' },
  },
  // The largest chunk is the search index, which is loaded only on the first search.
  vite: { build: { assetsInlineLimit: 0, chunkSizeWarningLimit: 3_000, reportCompressedSize: false } },
});
