/** Checks that docs/OPERATIONS.md lists every setting with its default, and no others. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS, DEFINITIONS, ownTextOf } from './definitions.js';

const page = readFileSync(new URL('../../../docs/OPERATIONS.md', import.meta.url), 'utf8');

it('the table of settings at run time has all of them, with their defaults', () => {
  const [, section = ''] = page.split('\n### At run time\n');
  const rows = section
    .split('\n#')[0]!
    .split('\n')
    .filter((line) => line.startsWith('| `'));
  const listed = rows.flatMap((row) => {
    const [, names = '', text = ''] = row.split('|');
    return [...names.matchAll(/`(.*?)`/g)].map(([, name]) => [name!, text.trim().replaceAll('`', '')]);
  });
  const defaultOf = (name: string): string =>
    name.endsWith('-limit') ? 'as started' : (ownTextOf(name, DEFAULT_SETTINGS) ?? name.replace(/\..*/, ''));
  expect(listed).toEqual([...Object.keys(DEFINITIONS).map((name) => [name, defaultOf(name)]), ['experiment.NAME', '0%']]);
});
