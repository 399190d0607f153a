/** Checks that docs/OPERATIONS.md lists every setting with its default, and no others. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import type { z } from 'zod';
import { clusterSchema, START_FLAGS } from './cluster-configuration.js';
import { gatewaySchema, roundRobinSchema, storeSchema } from './process-configuration.js';
import { backupSchema } from './tool-configuration.js';

const page = readFileSync(new URL('../../../docs/OPERATIONS.md', import.meta.url), 'utf8');

/** The first three cells of each row of the table below a heading, without code marks. */
function tableOf(heading: string): string[][] {
  const [, section = ''] = page.split(`\n### ${heading}\n`);
  const lines = section
    .split('\n#')[0]!
    .split('\n')
    .filter((line) => line.startsWith('|'));
  return lines.slice(2).map((line) =>
    line
      .split('|')
      .slice(1, 4)
      .map((cell) => cell.trim().replaceAll('`', '')),
  );
}

/** The variables of a process, each with its default as text. */
function defaultsOf(schema: { readonly in: { readonly shape: Readonly<Record<string, z.ZodType>> } }): Map<string, string> {
  const entries = Object.entries(schema.in.shape).map(([name, setting]): [string, string] => {
    const { success, data } = setting.safeParse(undefined);
    if (!success) return [name, 'required'];
    if (typeof data === 'number') return [name, String(data)];
    if (typeof data !== 'string') return [name, 'unset'];
    return [name, path.isAbsolute(data) ? path.relative('', data) : data];
  });
  return new Map(entries);
}

it('the table of npm start has every flag and variable with its default', () => {
  const flags = new Map(Object.entries(START_FLAGS).map(([flag, { variable }]) => [variable as string, `--${flag}`]));
  const expected = [...defaultsOf(clusterSchema)].map(([name, text]) => [flags.get(name) ?? '', name, text]);
  expect(tableOf('npm start')).toEqual(expected);
});

it('the table of processes has every variable with its default and the processes that use it', () => {
  const schemas = {
    store: defaultsOf(storeSchema),
    gateway: defaultsOf(gatewaySchema),
    'round robin': defaultsOf(roundRobinSchema),
  };
  const names = new Set(Object.values(schemas).flatMap((defaults) => [...defaults.keys()]));
  const expected = [...names].map((name) => {
    const users = Object.entries(schemas).filter(([, defaults]) => defaults.has(name));
    return [
      name,
      users.length === 3 ? 'all' : users.map(([user]) => user).join(', '),
      ...new Set(users.map(([, defaults]) => defaults.get(name))),
    ];
  });
  const byName = (rows: string[][]): string[][] => rows.toSorted(([a = ''], [b = '']) => a.localeCompare(b));
  expect(byName(tableOf('Processes'))).toEqual(byName(expected as string[][]));
});

it('the table of backups on several machines has every variable with its default', () => {
  expect(tableOf('Backups on several machines').map(([name, text]) => [name, text])).toEqual([...defaultsOf(backupSchema)]);
});
