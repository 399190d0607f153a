/** The order of the pages in the sidebar. This file imports no packages, so that `npm test` can check it without installing any. */

const pagesIn = (folder, names) => names.split(' ').map((name) => `${folder}/${name}.md`);

/**
 * An item is the path of a page below docs/, or a group of items. `rest` is a folder whose other pages follow in alphabetical order.
 * @typedef {{ text: string, items: (string | Group)[], rest?: string }} Group
 * @type {Group[]}
 */
const CONTENTS = [
  { text: 'Start', items: ['index.md', ...pagesIn('start', 'install tutorial concepts guarantees')] },
  { text: 'Device developers', items: pagesIn('use', 'index client offline lists api consistency other-languages') },
  {
    text: 'Nest teams',
    items: [
      ...pagesIn(
        'extend',
        'index tutorial lists updates retention server-writes owners followers controllers pages nest-applications ship',
      ),
      { text: 'Call services', items: pagesIn('extend', 'services remote-services circuits cache testing') },
      { text: 'More topics', items: pagesIn('extend', 'changing-lists gateway recipes endpoints libraries') },
    ],
  },
  { text: 'Failover testers', items: pagesIn('drill', 'index scripts reports production') },
  {
    text: 'Operators',
    items: [
      ...pagesIn('operate', 'index troubleshooting'),
      { text: 'Deploy', items: pagesIn('operate', 'local-cluster deploy hosts kubernetes variables capacity') },
      { text: 'Observe', items: pagesIn('operate', 'status monitoring logs-and-traces') },
      { text: 'Maintain', items: pagesIn('operate', 'membership settings cache upgrade recovery') },
      { text: 'Secure', items: pagesIn('operate', 'security access-control tls operators applications leaving') },
      { text: 'Manage data', items: pagesIn('operate', 'backup restore staging privacy catalog import import-databases') },
      { text: 'Several regions', items: pagesIn('operate', 'regions dns') },
      { text: 'Cassandra', items: pagesIn('operate', 'cassandra migrate') },
    ],
  },
  { text: 'Limits', items: ['limits.md'] },
  { text: 'Reference', items: pagesIn('reference', 'cli configuration rest-api admin-api typescript errors'), rest: 'reference' },
  { text: 'Internals', items: pagesIn('internals', 'architecture source-layout glossary testing row-model'), rest: 'internals' },
];

const pagesOf = (items) => items.flatMap((item) => (typeof item === 'string' ? [item] : pagesOf(item.items)));

/**
 * Returns the groups of the sidebar, with each page in exactly one of them.
 * @param {string[]} pages the paths of all pages below docs/
 * @returns {Group[]}
 * @throws if a page has no place, or a listed page does not exist
 */
export function contentsOf(pages) {
  const groups = CONTENTS.map(({ text, items, rest }) => {
    const others = pages.filter((page) => rest !== undefined && page.startsWith(`${rest}/`) && !items.includes(page));
    return { text, items: [...items, ...others.toSorted()] };
  });
  const listed = pagesOf(groups);
  const problems = [
    ...pages.filter((page) => !listed.includes(page)).map((page) => `docs/${page} is missing from site/contents.mjs`),
    ...listed.filter((page) => !pages.includes(page)).map((page) => `site/contents.mjs lists docs/${page}, which does not exist`),
  ];
  if (problems.length > 0) throw new Error(problems.join('\n'));
  return groups;
}
