/** Builds an earlier release from the git history, to run beside the current programs. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Runs in the release's directory, with the release's own bundler configuration. */
const BUILD = `
  import { rspack } from '@rspack/core';
  import { configurationOf } from './rspack.config.mjs';
  const programs = ['gateway', 'favorites-service'].map((app) => {
    return { ...configurationOf({ ['apps/' + app + '/main']: './apps/' + app + '/src/main.ts' }), devtool: false };
  });
  rspack(programs, (error, stats) => {
    if (error || stats.hasErrors()) throw error ?? new Error(stats.toString('errors-only'));
  });`;

/** Returns why a release cannot be built here, or null. */
export function whyNoRelease(commit: string): string | null {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { stdio: ['ignore', 'ignore', 'pipe'] });
    return null;
  } catch (error) {
    return `git cannot read commit ${commit}: ${(error as Error).message.trim().split('\n').at(-1)}`;
  }
}

/**
 * Builds the gateway and store node of a release against the current dependencies.
 * @param directory where to extract the sources; created if missing
 * @returns the directory of the programs, for `entriesIn`
 */
export async function buildRelease(commit: string, directory: string): Promise<string> {
  await extract(commit, directory, ['apps', 'libs', 'package.json', 'rspack.config.mjs', 'tsconfig.base.json']);
  await run(process.execPath, ['--input-type=module', '--eval', BUILD], { cwd: directory });
  return path.join(directory, 'dist/apps');
}

/** Like `buildRelease`, but builds every program with the release's own script, which takes several times as long. */
export async function buildWholeRelease(commit: string, directory: string): Promise<string> {
  await extract(commit, directory, ['.']);
  // Without `--now`, the script would first install the release's packages over the current ones.
  await run(process.execPath, ['scripts/build.mjs', '--now'], { cwd: directory });
  return path.join(directory, 'dist/apps');
}

async function extract(commit: string, directory: string, paths: readonly string[]): Promise<void> {
  mkdirSync(directory, { recursive: true });
  const archive = path.join(directory, 'sources.tar');
  await run('git', ['archive', '--output', archive, commit, ...paths]);
  await run('tar', ['-xf', archive, '-C', directory]);
  symlinkSync(path.resolve('node_modules'), path.join(directory, 'node_modules'));
}
