import { beforeAll, expect, it } from 'vitest';
import { typescriptPage } from './typescript-page.js';

let page: string;
beforeAll(() => {
  page = typescriptPage();
});

it('the list of TypeScript exports is up to date (npm run docs)', async () => {
  await expect(page).toMatchFileSnapshot('../../../docs/reference/typescript.md');
});

it.each([
  ['SetService', 'writeAll'],
  ['MapService', 'set'],
  ['OfflineOptions', 'whenUnsure'],
  ['OfflineOptions', 'gateways'],
  ['OperationOptions', 'summary'],
  ['RequestServices', 'topRated'],
  ['CacheApp', 'delete'],
  ['TriptychModuleOptions', 'seeds'],
])('shows that %s has the member %s, as the guides say', (name, member) => {
  expect(page.split('\n### ').find((section) => section.startsWith(`\`${name}\``))).toContain(`| \`${member}`);
});

it('every export has a doc comment that begins with a sentence', () => {
  const undescribed = page
    .split('## Signatures')[0]!
    .split('\n')
    .filter((line) => /\| (Deprecated:)? *\|$/.test(line));
  expect(undescribed).toEqual([]);
});
