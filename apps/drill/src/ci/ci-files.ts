/**
 * Keeps the JUnit file and the Markdown summary of a run accurate, however the run ends. The JUnit file is rewritten after each
 * drill and lists the remaining ones as unfinished, so even a killed run leaves no stale or passing file. The summary is appended
 * once, because other commands of a CI step may write to the same file.
 */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CommandError } from '@app/terminal';
import { junitOf } from './junit.js';
import { markdownOf } from './markdown.js';
import type { Suite } from './suite.js';

export interface CiResults {
  /** Declares the expected suites of the run, in order. */
  expect(names: readonly string[]): void;
  add(suite: Suite): void;
}

const UNFINISHED = 'The run ended before this drill had a result.';
const INTERRUPTED = 130;

/** @throws CommandError if a file cannot be written, which is checked before `work` starts; or what `work` throws */
export async function withCiFiles<T extends { readonly exitCode: number }>(
  { junit, summary }: { readonly junit?: string | undefined; readonly summary?: string | undefined },
  work: (results: CiResults) => Promise<T>,
): Promise<T> {
  let expected: readonly string[] = ['drill'];
  const done: Suite[] = [];
  let problem: string | null = null;
  const suites = (): Suite[] => {
    const missing = expected.slice(done.length);
    // An error after the last drill, such as a failed cleanup, must also be reported.
    const names = missing.length === 0 && problem !== null ? ['cleanup'] : missing;
    return [...done, ...names.map((name): Suite => ({ name, outcome: 'not run', reasons: [problem ?? UNFINISHED], checks: [] }))];
  };
  const writeJunit = (): void => save(junit, writeFileSync, junitOf(suites()));
  const finish = (): void => {
    process.off('exit', finish);
    writeJunit();
    save(summary, appendFileSync, markdownOf(suites()));
  };
  writeJunit();
  save(summary, appendFileSync, '');
  // A second Ctrl-C and an uncaught exception exit without unwinding.
  process.on('exit', finish);
  try {
    const outcome = await work({
      expect: (names) => {
        expected = names;
        writeJunit();
      },
      add: (suite) => {
        done.push(suite);
        writeJunit();
      },
    });
    if (outcome.exitCode === INTERRUPTED) problem = 'The run was interrupted.';
    return outcome;
  } catch (error) {
    problem = `Error: ${error instanceof Error ? error.message : String(error)}`;
    throw error;
  } finally {
    finish();
  }
}

function save(file: string | undefined, write: (file: string, text: string) => void, text: string): void {
  if (file === undefined) return;
  try {
    mkdirSync(path.dirname(file), { recursive: true });
    write(file, text);
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${(error as Error).message}`);
  }
}
