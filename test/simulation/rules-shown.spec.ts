/** Every rule of docs/internals/row-model.md has a hand-written test, listed in docs/internals/testing.md, and a planted bug that breaks it. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { MUTANTS } from '../mutants/mutants.js';

const MODEL = ['row-model', 'field-updates', 'retention']
  .map((page) => readFileSync(`docs/internals/${page}.md`, 'utf8'))
  .join('\n');
const RULES = [...MODEL.matchAll(/^\*\*(F\d+) /gm)].map(([, rule]) => rule!);
const specs = ['libs', 'test']
  .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => path.join(folder, file)))
  .filter((file) => file.endsWith('.spec.ts'))
  .map((file) => ({
    name: path.basename(file),
    titles: readFileSync(file, 'utf8')
      .split('\n')
      // The formatter moves a long title to a line of its own.
      .filter((line) => /\b(it|describe)\b|\]\)\(|^ +'\[F\d+\] /.test(line)),
  }));
const shows = (name: string, rule: string): boolean =>
  specs.some((spec) => spec.name === name && spec.titles.some((title) => new RegExp(`\\b${rule}\\b`).test(title)));

/** Spec files by rule, from the table in docs/internals/testing.md: "| F1, F2 | one.spec.ts, other.spec.ts |". */
const table = new Map(
  [...readFileSync('docs/internals/testing.md', 'utf8').matchAll(/^\| (F\d+(?:, F\d+)*) \| (.*) \|$/gm)].flatMap(
    ([, rules, files]) => rules!.split(', ').map((rule) => [rule, files!.split(', ')] as const),
  ),
);

describe('the rules of the row model', () => {
  it('are F1 to F21 and F25 to F41', () =>
    expect(RULES.toSorted()).toEqual(
      [...Array.from({ length: 21 }, (_, i) => `F${i + 1}`), ...Array.from({ length: 17 }, (_, i) => `F${i + 25}`)].toSorted(),
    ));
  it.each(RULES)('%s is tested in the files that docs/internals/testing.md lists', (rule) => {
    const files = table.get(rule) ?? [];
    expect(files.length).toBeGreaterThan(0);
    expect(files.filter((file) => !shows(file, rule))).toEqual([]);
  });
  it.each(RULES)('%s is broken by a planted bug', (rule) =>
    expect(MUTANTS.filter(({ breaks }) => new RegExp(`\\b${rule}\\b`).test(breaks))).not.toEqual([]),
  );
});
