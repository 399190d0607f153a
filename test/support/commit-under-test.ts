/** What the long suite knows about the checked-out commit. Everything comes from the repository, so the result never depends on the clock. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { minifySync, transformSync } from 'rolldown/utils';

/** CI may test only the last of many new commits, so every commit in this period before it counts as new. */
const NEW_FOR_SECONDS = 24 * 3_600;

export interface CommitUnderTest {
  /** A number from 0 to 999,999, derived from the commit hash; 0 outside a repository. Also serves as a random seed. */
  readonly number: number;
  /** The commit that the working tree is compared with. Null if the history does not reach back far enough. */
  readonly base: string | null;
  /**
   * Returns whether a file below one of the paths differs from the base; always true without a base. Comments, types and formatting of
   * TypeScript files are ignored, and so are test files, unless a path names one.
   * @param paths files, or directories with a trailing slash, relative to the root
   */
  hasChanged(paths: readonly string[]): boolean;
}

/** @param givenBase a revision to compare with, instead of the last commit that is 24 hours older than HEAD */
export function readCommit(root: string, givenBase?: string): CommitUnderTest {
  const git = (...args: string[]): string | null => {
    try {
      return execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'], maxBuffer: Infinity });
    } catch {
      return null;
    }
  };
  const [hash, seconds] = git('log', '-1', '--format=%H %ct')?.trim().split(' ') ?? ['0', '0'];
  const found = givenBase
    ? git('merge-base', 'HEAD', givenBase)
    : git('rev-list', '-1', '--first-parent', `--min-age=${Number(seconds) - NEW_FOR_SECONDS}`, 'HEAD');
  const base = found?.trim() || null;
  const edited = base && git('diff', '--name-only', '--no-renames', '-z', base);
  const touched = `${edited}${git('ls-files', '--others', '--exclude-standard', '-z')}`.split('\0');

  const verdicts = new Map<string, boolean>();
  const differs = (file: string): boolean => {
    if (!file.endsWith('.ts') || !existsSync(path.join(root, file))) return true;
    if (!verdicts.has(file)) {
      const before = git('show', `${base}:${file}`);
      verdicts.set(file, before === null || codeOf(file, before) !== codeOf(file, readFileSync(path.join(root, file), 'utf8')));
    }
    return verdicts.get(file)!;
  };
  const covers = (covered: string, file: string): boolean =>
    covered.endsWith('/') ? file.startsWith(covered) && !/(spec\.ts|\.md)$/.test(file) : file === covered;

  return {
    number: Number.parseInt(hash!.slice(0, 8), 16) % 1_000_000,
    base,
    hasChanged: (paths) =>
      edited === null || touched.some((file) => paths.some((covered) => covers(covered, file)) && differs(file)),
  };
}

/** Returns the JavaScript of a TypeScript file without comments or formatting. */
function codeOf(file: string, source: string): string {
  const decorator = { legacy: true, emitDecoratorMetadata: true };
  const { code, errors } = transformSync(file, source, { decorator, tsconfig: false });
  return errors.length > 0 ? source : minifySync('code.js', code, { compress: false, mangle: false }).code;
}

export const COMMIT = readCommit(path.resolve(import.meta.dirname, '../..'), process.env['TRIPTYCH_TEST_BASE']);
