/**
 * Keeps the JUnit file and the Markdown summary of a run accurate, however the run ends. The JUnit file is rewritten after each
 * drill and lists the remaining ones as unfinished, so even a killed run leaves no stale or passing file. The summary is appended
 * once, because other commands of a CI step may write to the same file.
 */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CommandError } from '@app/terminal';
import { machineClock } from '../load/machine-clock.js';
import { junitOf } from './junit.js';
import { markdownOf } from './markdown.js';
import type { PartialResults, Suite } from './suite.js';

export interface CiResults {
  /** Declares the expected suites of the run, in order. */
  expect(names: readonly string[]): void;
  /** Records what the running suite has measured so far, which is reported if the suite does not finish. */
  update(partial: PartialResults): void;
  add(suite: Suite): void;
}

const UNFINISHED = 'The run ended before this drill had a result.';
export const INTERRUPTED = 130;

/** @throws CommandError if a file cannot be written, which is checked before `work` starts; or what `work` throws */
export async function withCiFiles<T extends { readonly exitCode: number }>(
  { junit, summary }: { readonly junit?: string | undefined; readonly summary?: string | undefined },
  work: (results: CiResults) => Promise<T>,
): Promise<T> {
  let expected: readonly string[] = ['drill'];
  const done: Suite[] = [];
  let problem: string | null = null;
  let isInterrupted = false;
  let partial: PartialResults = { reasons: [] };
  let startMs = machineClock.monotonicMs();
  const notRun = (name: string): Suite => ({ name, outcome: 'not run', reasons: [problem ?? UNFINISHED], checks: [] });
  const running = (name: string): Suite => {
    const durationS = Math.round((machineClock.monotonicMs() - startMs) / 1_000);
    const suite: Suite = isInterrupted
      ? {
          name,
          outcome: 'interrupted',
          reasons: [`The run was interrupted after ${durationS} s of this drill.`],
          checks: [],
          durationS,
        }
      : notRun(name);
    return { ...suite, ...partial, reasons: [...suite.reasons, ...partial.reasons] };
  };
  const suites = (): Suite[] => {
    const missing = expected.slice(done.length);
    // An error after the last drill, such as a failed cleanup, must also be reported.
    const names = missing.length === 0 && problem !== null ? ['cleanup'] : missing;
    return [...done, ...names.map((name, index) => (index === 0 ? running(name) : notRun(name)))];
  };
  const writeJunit = (): void => save(junit, writeFileSync, junitOf(suites()));
  const finish = (code: number | undefined): void => {
    process.off('exit', finish);
    isInterrupted = code === INTERRUPTED;
    if (isInterrupted) problem = 'The run was interrupted.';
    writeJunit();
    save(summary, appendFileSync, markdownOf(suites()));
  };
  writeJunit();
  save(summary, appendFileSync, '');
  // A second Ctrl-C and an uncaught exception exit without unwinding.
  process.on('exit', finish);
  let exitCode: number | undefined;
  try {
    const outcome = await work({
      expect: (names) => {
        expected = names;
        startMs = machineClock.monotonicMs();
        writeJunit();
      },
      update: (results) => {
        partial = results;
        writeJunit();
      },
      add: (suite) => {
        done.push(suite);
        partial = { reasons: [] };
        startMs = machineClock.monotonicMs();
        writeJunit();
      },
    });
    exitCode = outcome.exitCode;
    return outcome;
  } catch (error) {
    problem = `Error: ${error instanceof Error ? error.message : String(error)}`;
    throw error;
  } finally {
    finish(exitCode);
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
