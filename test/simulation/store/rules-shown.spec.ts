/** Every rule of docs/internals/row-model.md has a hand-written test, listed in test/simulation/mutants/README.md, and a planted bug that breaks it. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { MUTANTS } from '../mutants/mutants.js';

const rulesIn = (page: string): string[] => readFileSync(page, 'utf8').match(/(?<=^\*\*)F\d+(?= )/gm) ?? [];
const RULES = ['docs/internals/row-model.md', 'libs/store/src/core/row/README.md', 'libs/services/retention/README.md'].flatMap(
  rulesIn,
);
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

/** Spec files by rule, from the table in test/simulation/mutants/README.md: "| F1, F2 | one.spec.ts, other.spec.ts |". */
const table = new Map(
  [...readFileSync('test/simulation/mutants/README.md', 'utf8').matchAll(/^\| (F\d+(?:, F\d+)*) \| (.*) \|$/gm)].flatMap(
    ([, rules, files]) => rules!.split(', ').map((rule) => [rule, files!.split(', ')] as const),
  ),
);

describe('the rules of the row model', () => {
  it('are F1 to F21, F25 to F41 and F56', () =>
    expect(RULES.toSorted()).toEqual(
      [
        ...Array.from({ length: 21 }, (_, i) => `F${i + 1}`),
        ...Array.from({ length: 17 }, (_, i) => `F${i + 25}`),
        'F56',
      ].toSorted(),
    ));
  it('share no number with the rules for abandoned writes and followers', () => {
    const others = ['libs/store/src/node/replication/README.md', 'libs/services/followers/README.md'].flatMap(rulesIn);
    expect(others.filter((rule) => RULES.includes(rule))).toEqual([]);
  });
  it.each(RULES)('%s is tested in the files that test/simulation/mutants/README.md lists', (rule) => {
    const files = table.get(rule) ?? [];
    expect(files.length).toBeGreaterThan(0);
    expect(files.filter((file) => !shows(file, rule))).toEqual([]);
  });
  it.each(RULES)('%s is broken by a planted bug', (rule) =>
    expect(MUTANTS.filter(({ breaks }) => new RegExp(`\\b${rule}\\b`).test(breaks))).not.toEqual([]),
  );
});
