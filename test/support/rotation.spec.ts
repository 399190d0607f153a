import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readCommit } from './commit-under-test.js';
import { filesOfOtherTurns, ROTATING_FILES, RUNS_ALL_TURNS } from './rotation.js';

describe('the commit under test', () => {
  const FILES = ['a/one.ts', 'a/one.spec.ts', 'b/two.ts', 'b/image.cfg'];
  let root: string;

  const git = (args: string[], hour = 0): void => {
    const date = new Date(Date.UTC(2020, 0, 1, hour)).toISOString();
    execFileSync('git', ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.org', ...args], {
      cwd: root,
      env: { PATH: process.env['PATH'], GIT_COMMITTER_DATE: date, GIT_AUTHOR_DATE: date },
      stdio: 'ignore',
    });
  };
  const write = (files: Record<string, string>): void => {
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
      writeFileSync(path.join(root, file), text);
    }
  };
  const commit = (hour: number, files: Record<string, string> = {}): void => {
    write(files);
    git(['add', '--all']);
    git(['commit', '--allow-empty', '--message', 'A change'], hour);
  };
  const changed = (paths = FILES, base?: string): string[] => {
    const read = readCommit(root, base);
    return paths.filter((one) => read.hasChanged([one]));
  };

  beforeEach(() => {
    root = mkdtempSync(path.join(tmpdir(), 'triptych-commit-'));
    git(['init']);
    commit(0, Object.fromEntries(FILES.map((file) => [file, 'export const n = 1;'])));
  });
  afterEach(() => {
    vi.useRealTimers();
    rmSync(root, { recursive: true });
  });

  it('includes the changes of all commits in the 24 hours before it, whatever the date is today', () => {
    commit(75, { 'a/one.ts': 'export const n = 2;' });
    commit(77, { 'b/two.ts': 'export const n = 2;' });
    commit(100);
    const { number } = readCommit(root);
    expect(changed()).toEqual(['b/two.ts']);
    vi.setSystemTime('2040-05-05');
    expect([changed(), readCommit(root).number]).toEqual([['b/two.ts'], number]);
    commit(100);
    expect(readCommit(root).number).not.toBe(number);
  });

  it('includes uncommitted edits, new files, and both names of a moved file', () => {
    commit(100);
    write({ 'b/image.cfg': 'edited', 'c/new.ts': '' });
    git(['mv', 'a/one.ts', 'a/moved.ts']);
    expect(changed([...FILES, 'a/moved.ts', 'c/'])).toEqual(['a/one.ts', 'b/image.cfg', 'a/moved.ts', 'c/']);
  });

  it('ignores comments, types and formatting', () => {
    commit(100, { 'a/one.ts': '/** One. */\nexport const n: number =\n  1 // not two\n', 'b/two.ts': 'export const n = ;' });
    expect(changed()).toEqual(['b/two.ts']);
  });

  it('counts a test file only if a path names it', () => {
    commit(100, { 'a/one.spec.ts': 'export const n = 2;' });
    expect(changed(['a/', 'a/one.spec.ts'])).toEqual(['a/one.spec.ts']);
  });

  it('is compared with a given base instead', () => {
    commit(1, { 'a/one.ts': 'export const n = 2;' });
    commit(100);
    expect([changed(), changed(FILES, 'HEAD~2')]).toEqual([[], ['a/one.ts']]);
  });

  it('has changed everything if the history is too short, the base is unknown, or there is no repository', () => {
    commit(23);
    expect(changed()).toEqual(FILES);
    commit(100);
    expect(changed(FILES, 'no-such-branch')).toEqual(FILES);
    rmSync(path.join(root, '.git'), { recursive: true });
    expect(changed()).toEqual(FILES);
  });
});

describe.skipIf(RUNS_ALL_TURNS)('a rotating file', () => {
  const files = ROTATING_FILES.flat();

  it('runs on exactly one of any three consecutive commit numbers', () => {
    const run = [7, 8, 9].flatMap((number) => {
      const omitted = filesOfOtherTurns({ number, base: null, hasChanged: () => true });
      return files.filter((file) => !omitted.includes(file));
    });
    expect(run.toSorted()).toEqual([...new Set(files)].toSorted());
  });

  it('exists', () => {
    expect(files.filter((file) => !existsSync(file))).toEqual([]);
  });
});
