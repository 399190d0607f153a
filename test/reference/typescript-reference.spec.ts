import { beforeAll, expect, it } from 'vitest';
import { typescriptPage } from './typescript-page.js';

let page: string;
beforeAll(() => {
  page = typescriptPage();
});

it('the list of TypeScript exports is up to date (npm run docs)', async () => {
  await expect(page).toMatchFileSnapshot('../../docs/reference/typescript.md');
});

it('every export has a doc comment that begins with a sentence', () => {
  const undescribed = page.split('\n').filter((line) => /\| (Deprecated:)? *\|$/.test(line));
  expect(undescribed).toEqual([]);
});
