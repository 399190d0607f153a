/**
 * `npm run test:release`, after .ci/run has installed the tools. The check takes many hours, so it records the result of each part,
 * and resumes with the parts that have not passed. Only a part's latest run on the current code counts.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { isInputOf } from './release-inputs.mjs';
import { releaseParts, RESULTS_DIRECTORY } from './release-parts.mjs';
import { environment, root } from './setup.mjs';
import { runSuite } from './test-stages.mjs';

const USAGE = `Usage: npm run test:release [-- PART... | --list]
Runs the named parts, or all that have not passed on the current code. Fails until every part has passed.`;

/** The suffix of a commit with uncommitted changes. Such a name does not identify the code, so its results never count. */
const DIRTY = '-dirty';

/** @typedef {{ part: string, commit: string, result: 'passed' | 'failed' | 'unfinished', seconds?: number }} Run */

/**
 * @typedef {object} Checkout
 * @property {() => string} commit
 * @property {(part: string, commit: string) => boolean} matches whether the part's inputs are the same as in that commit
 */

export class ReleaseCheck {
  /**
   * @param {string[]} parts
   * @param {string} file holds one Run per line, oldest first
   * @param {Checkout} checkout
   */
  constructor(parts, file, checkout) {
    this.parts = parts;
    this.file = file;
    this.checkout = checkout;
  }

  /** Returns the parts that have not passed on the current code. */
  remaining() {
    return this.#rows().flatMap(({ part, isCurrent, run }) => (isCurrent && run.result === 'passed' ? [] : [part]));
  }

  /** @param {() => Promise<boolean>} passes runs the part */
  async run(part, passes) {
    const [commit, startMs] = [this.checkout.commit(), performance.now()];
    const beganClean = this.checkout.matches(part, commit);
    this.#record({ part, commit: beganClean ? commit : commit + DIRTY, result: 'unfinished' });
    const result = (await passes()) ? 'passed' : 'failed';
    const tested = beganClean && this.checkout.matches(part, commit) ? commit : commit + DIRTY;
    this.#record({ part, commit: tested, result, seconds: Math.round((performance.now() - startMs) / 1_000) });
  }

  table() {
    const rows = this.#rows().map(({ part, isCurrent, run }) => {
      if (run === undefined) return [part, '', 'not run', ''];
      const duration = run.seconds === undefined ? '' : `${(run.seconds / 60).toFixed(1)} min`;
      return [part, run.commit, isCurrent ? run.result : `not run (earlier: ${run.result})`, duration];
    });
    const lines = [['Part', 'Commit', 'Result', 'Duration'], ['---', '---', '---', '---'], ...rows];
    const padded = (cell, column) => cell.padEnd(Math.max(...lines.map((line) => line[column].length)));
    return lines.map((line) => `| ${line.map(padded).join(' | ')} |`).join('\n');
  }

  /** Returns each part's latest run on the current code, or else on any other. */
  #rows() {
    const lines = existsSync(this.file) ? readFileSync(this.file, 'utf8').split('\n') : [];
    const runs = lines.filter(Boolean).map((line) => JSON.parse(line));
    return this.parts.map((part) => {
      const own = runs.filter((run) => run.part === part);
      const current = own.findLast(({ commit }) => !commit.endsWith(DIRTY) && this.checkout.matches(part, commit));
      return { part, isCurrent: current !== undefined, run: current ?? own.at(-1) };
    });
  }

  /** @param {Run} run */
  #record(run) {
    mkdirSync(path.dirname(this.file), { recursive: true });
    appendFileSync(this.file, `${JSON.stringify(run)}\n`);
  }
}

const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
const checkedOut = () => git('rev-parse', 'HEAD').slice(0, 8);

function matches(part, commit) {
  // The commit may have been amended and pruned.
  if (git('rev-parse', '--revs-only', commit) === '') return false;
  const changed =
    git('diff', '--name-only', '--no-renames', '-z', commit) + git('ls-files', '--others', '--exclude-standard', '-z');
  const suite = releaseParts(commit)[part];
  return !changed.split('\0').some((file) => file !== '' && isInputOf(part, suite, file));
}

/** Returns the exit code. */
async function main(args) {
  const parts = Object.keys(releaseParts(checkedOut()));
  const check = new ReleaseCheck(parts, path.join(RESULTS_DIRECTORY, 'results.jsonl'), { commit: checkedOut, matches });
  if (args.includes('--help') || args.includes('--list')) {
    console.log(args.includes('--help') ? USAGE : check.table());
    return 0;
  }
  const unknown = args.find((name) => !parts.includes(name));
  if (unknown !== undefined) {
    console.error(`unknown part: ${unknown}. The parts are ${parts.join(', ')}.\n${USAGE}`);
    return 2;
  }
  // Variables left in the shell must not narrow a part.
  for (const name of ['TRIPTYCH_ROTATE', 'TRIPTYCH_CONTROL_SEEDS']) delete environment[name];
  Object.assign(environment, { TRIPTYCH_RELEASE_TESTS: '1', TRIPTYCH_REQUIRE: 'all' });
  for (const part of args.length > 0 ? new Set(args) : check.remaining()) {
    console.log(`\n==== ${part}`);
    if (!matches(part, checkedOut())) {
      console.log('This part counts only once you have committed your changes, and run it again.');
      if (args.length === 0) continue;
    }
    await check.run(part, () => runSuite(releaseParts(checkedOut())[part]));
  }
  const failed = check.remaining().length;
  console.log(`\n${check.table()}\n${parts.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) process.exitCode = await main(process.argv.slice(2));
