/**
 * Plants each bug, runs the test file that must find it, and prints the first test that failed. A bug that survives fails the suite.
 * CI plants the bugs of its turn, and `npm run sim:mutants` plants all.
 * TRIPTYCH_ALSO_SEEDS=50 also simulates 50 seeds with each bug, to measure how many the simulator finds.
 */
import { afterAll, describe, expect, it } from 'vitest';
import { shareOf } from '../../support/rotation.js';
import { BROKEN_RULES } from './broken-rules.js';
import { MutantRunner, type MutantRun } from './mutant-runner.js';
import { SEEDS, type Mutant } from './mutant.js';
import { MUTANTS } from './mutants.js';

const { TRIPTYCH_ALSO_SEEDS: alsoSeeds } = process.env;
const RUNNERS = 2;

const runners = Array.from({ length: RUNNERS }, () => new MutantRunner());
const idle = [...runners];
const table: string[] = [];

/** Runs on an idle runner. There is always one, because no more tests run at a time than there are runners. */
async function run(...args: Parameters<MutantRunner['run']>): Promise<MutantRun> {
  const runner = idle.pop()!;
  try {
    return await runner.run(...args);
  } finally {
    idle.push(runner);
  }
}

/** Returns the seed and rule with which the simulator failed, such as `seed 4: add-lost`. */
const seedOf = ({ failure }: MutantRun): string | undefined => /seed \d+: [a-z-]+/.exec(failure?.message ?? '')?.[0];

it('a runner removes the previous bug, so that it cannot fail the next run', async () => {
  const [first] = MUTANTS as [Mutant];
  const other = MUTANTS.find(({ file }) => file !== first.file)!;
  expect((await run(first, first.foundBy)).failure).not.toBeNull();
  expect(await run({ ...other, replace: other.find }, first.foundBy)).toEqual({ failure: null, errors: [] });
});

it('a runner continues past a test that times out', async () => {
  const [first] = MUTANTS as [Mutant];
  expect((await run(first, 'test/simulation/mutants/timeout-first.ts')).failure?.test).toBe('fails');
});

describe.concurrent('planted bugs', () => {
  it.each(shareOf(MUTANTS))('$name is found: $breaks', async (mutant) => {
    const result = await run(mutant, mutant.foundBy);
    const finding = mutant.foundBy === SEEDS ? seedOf(result) : result.failure?.test;
    const cells = [mutant.name, mutant.breaks, finding ? `${mutant.foundBy.split('/').at(-1)}: ${finding}` : '**survived**'];
    if (alsoSeeds !== undefined)
      cells[2] += `; ${seedOf(await run(mutant, SEEDS, { seeds: Number(alsoSeeds) })) ?? `not in ${alsoSeeds} seeds`}`;
    table.push(`| ${cells.join(' | ')} |`);
    expect(finding, `the bug survived ${mutant.foundBy}\n${result.errors.join('\n')}`).toBeDefined();
  });

  it.each(shareOf(Object.entries(BROKEN_RULES)))('the simulator reports %s for the bug %s', async (rule, name) => {
    const result = await run(
      MUTANTS.find((mutant) => mutant.name === name)!,
      SEEDS,
      { rule },
    );
    expect(seedOf(result) ?? 'no seed', result.errors.join('\n')).toMatch(new RegExp(`: ${rule}$`));
  });
});

afterAll(async () => {
  await Promise.all(runners.map((runner) => runner.close()));
  console.log(['| planted bug | broken rule | found by |', '|---|---|---|', ...table].join('\n'));
});
