/**
 * Plants bugs one by one, runs the test that must find each, two at a time, and prints which test failed first. A bug that survives
 * fails the suite. `npm run sim:mutants`, or TRIPTYCH_ALL_MUTANTS=1, plants all of them, `npm run test:long` a selection: selection.ts.
 * The simulator must find some of them too, by the rule named in broken-rules.ts. TRIPTYCH_ALSO_SEEDS=50 runs 50 seeds with every
 * planted bug, to measure how many the simulator finds.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BROKEN_RULES } from './broken-rules.js';
import { SEEDS, type Mutant } from './mutant.js';
import { MUTANTS } from './mutants.js';
import { dayOfYear, recentChanges, selectMutants, type Selection } from './selection.js';

const AT_ONCE = 2;
const BROKEN = Object.entries(BROKEN_RULES).map(([rule, by]) => ({ rule, mutant: MUTANTS.find(({ name }) => name === by)! }));
const alsoSeeds = process.env.TRIPTYCH_ALSO_SEEDS;
const SELECTED: Selection =
  process.env.TRIPTYCH_ALL_MUTANTS === '1'
    ? { mutants: MUTANTS, summary: `planting all ${MUTANTS.length} bugs, as asked` }
    : selectMutants(MUTANTS, recentChanges(), dayOfYear(new Date()));

interface Report {
  readonly testResults: readonly {
    readonly message: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}
interface Finding {
  /** Null where the bug survived. */
  readonly foundBy: string | null;
  readonly alsoAt: string;
  readonly output: string;
}

/** A test that timed out proves nothing: a busy machine causes that too. */
const TIMED_OUT = /^TestTimeoutError: /;

/** Runs a test file with the bug planted. Returns the first test that failed, or the seed and its rule, and the output. */
function runWith(
  mutant: Mutant,
  testFile: string,
  more: Record<string, string> = {},
): Promise<{ failed: string | null; output: string }> {
  const folder = mkdtempSync(path.join(tmpdir(), 'triptych-mutant-'));
  const reportFile = path.join(folder, 'report.json');
  const child = spawn(
    process.execPath,
    [
      'node_modules/vitest/vitest.mjs',
      'run',
      '--config',
      'vitest.config.mutant.ts',
      '--reporter=default',
      '--reporter=json',
      `--outputFile.json=${reportFile}`,
    ],
    {
      env: {
        ...process.env,
        TRIPTYCH_MUTANT: mutant.name,
        TRIPTYCH_MUTANT_FOUND_BY: testFile,
        ...more,
        TRIPTYCH_PROPERTY_FACTOR: '',
        VITEST: undefined,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  );
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  return new Promise((resolve) =>
    child.on('close', () => {
      // A run that crashed leaves no report: it found nothing, and its output says why.
      const report = existsSync(reportFile) ? (JSON.parse(readFileSync(reportFile, 'utf8')) as Report) : null;
      rmSync(folder, { recursive: true });
      const tests = report?.testResults.flatMap((file) => file.assertionResults) ?? [];
      const first = tests.find(
        ({ status, failureMessages }) => status === 'failed' && !failureMessages.every((message) => TIMED_OUT.test(message)),
      );
      const seed = first?.failureMessages
        .map((message) => /seed \d+: [a-z-]+/.exec(message)?.[0])
        .find((found) => found !== undefined);
      resolve({ failed: first === undefined ? null : testFile === SEEDS ? (seed ?? null) : first.fullName.trim(), output });
    }),
  );
}

async function find(mutant: Mutant): Promise<Finding> {
  const { failed, output } = await runWith(mutant, mutant.foundBy);
  const where = failed && `${mutant.foundBy.split('/').at(-1)}: ${failed}`;
  const also = alsoSeeds === undefined ? null : await runWith(mutant, SEEDS, { TRIPTYCH_MUTANT_SEEDS: alsoSeeds });
  return { foundBy: where, alsoAt: also === null ? '' : (also.failed ?? `not in ${alsoSeeds} seeds`), output };
}

/** Works on a few items at a time, in their order. Returns the promised result of each. */
function inLanes<T, R>(items: readonly T[], work: (item: T) => Promise<R>): ReadonlyMap<T, Promise<R>> {
  const lanes: Promise<unknown>[] = Array.from({ length: AT_ONCE }, () => Promise.resolve());
  return new Map(
    items.map((item, index) => {
      const result = lanes[index % AT_ONCE]!.then(() => work(item));
      lanes[index % AT_ONCE] = result;
      return [item, result];
    }),
  );
}

/** Started by the first test that needs them. */
let findings: ReadonlyMap<Mutant, Promise<Finding>> | null = null;
let broken: ReadonlyMap<(typeof BROKEN)[number], ReturnType<typeof runWith>> | null = null;

describe('planted bugs', () => {
  beforeAll(() => console.log(SELECTED.summary));

  it('each change exactly one place in the source', () => {
    for (const { name, file, find: text } of MUTANTS)
      expect([name, readFileSync(file, 'utf8').split(text).length - 1]).toEqual([name, 1]);
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
    expect(MUTANTS.length).toBeGreaterThanOrEqual(30);
  });

  it.each(SELECTED.mutants)('$name is found: $breaks', { timeout: 30 * 60_000 }, async (mutant) => {
    findings ??= inLanes(SELECTED.mutants, find);
    const { foundBy, alsoAt, output } = await findings.get(mutant)!;
    console.log(`${mutant.name}: ${foundBy ?? 'SURVIVED'}${alsoAt && `; ${alsoAt}`}`);
    expect(foundBy, output.slice(-4_000)).not.toBeNull();
  });

  it.each(BROKEN)('the simulator finds $mutant.name by the rule $rule', { timeout: 30 * 60_000 }, async (each) => {
    broken ??= inLanes(BROKEN, ({ mutant, rule }) => runWith(mutant, SEEDS, { TRIPTYCH_MUTANT_RULE: rule }));
    const { failed, output } = await broken.get(each)!;
    console.log(`${each.mutant.name}: ${failed ?? `no seed broke ${each.rule}`}`);
    expect(failed, output.slice(-4_000)).toMatch(new RegExp(`: ${each.rule}$`));
  });

  afterAll(async () => {
    console.log(`\n${SELECTED.summary}\n\n| planted bug | broken rule | found by |\n|---|---|---|`);
    for (const [mutant, finding] of findings ?? []) {
      const { foundBy, alsoAt } = await finding;
      console.log(`| ${mutant.name} | ${mutant.breaks} | ${foundBy ?? '**survived**'}${alsoAt && `; ${alsoAt}`} |`);
    }
  });
});
