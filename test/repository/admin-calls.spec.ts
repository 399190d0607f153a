import { expect, it } from 'vitest';
import { typescriptFiles } from './source-tree.js';

const BYPASSES = [
  // Other HTTP requests have absolute or versioned paths, or no timeout beside them.
  /\bmethod(?:: '[A-Z]+')?,\s+path: ['`](?!v1)[a-z]/,
  /\{ method: '(?:GET|POST|PUT|DELETE)', path\b[^\n]*\btimeoutMs\b/,
  /['}]\/admin\/[a-z]/,
  // A type argument would claim a response that the table does not declare.
  /(?:\.admin|(?<!function )adminCall|(?:cluster|agent|entry)\s*\.call)</,
];
const bypassIn = (text: string): string | undefined => BYPASSES.map((pattern) => pattern.exec(text)?.[0]).find(Boolean);

it.each([
  "cluster.call({ method: 'GET', path: 'members', timeoutMs })",
  "cluster.call({ method: 'DELETE', path, timeoutMs })",
  "{\n  method: 'GET',\n  path: 'members',\n  handle }",
  'fetch(`${origin}/admin/state`)',
  'cluster.admin<{ id: string }>(process, call)',
])('%j bypasses the route table', (text) => {
  expect(bypassIn(text)).toBeDefined();
});

it('production code takes admin routes from ADMIN_API, with callTo or adminRoute', () => {
  const bypasses = typescriptFiles('apps', 'libs')
    .filter(({ path }) => !/spec\.ts$|\/testing\//.test(path))
    .map(({ path, text }) => ({ path, found: bypassIn(text) }));
  expect(bypasses.filter(({ found }) => found !== undefined)).toEqual([]);
});
