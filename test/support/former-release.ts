/** An earlier release, built from this repository's history, to run beside today's programs. */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Run in the release's own directory, with its own bundler configuration. */
const BUILD = `
  import { rspack } from '@rspack/core';
  import { configurationOf } from './rspack.config.mjs';
  const programs = ['gateway', 'favorites-service'].map((app) => {
    return { ...configurationOf({ ['apps/' + app + '/main']: './apps/' + app + '/src/main.ts' }), devtool: false };
  });
  rspack(programs, (error, stats) => {
    if (error || stats.hasErrors()) throw error ?? new Error(stats.toString('errors-only'));
  });`;

/** Why a release cannot be built here; null when it can. */
export function whyNoRelease(commit: string): string | null {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { stdio: ['ignore', 'ignore', 'pipe'] });
    return null;
  } catch (error) {
    return `git cannot read commit ${commit}: ${(error as Error).message.trim().split('\n').at(-1)}`;
  }
}

/**
 * Builds the gateway and the store node of a release, with today's packages.
 * @param directory for its sources; created
 * @returns the directory of its programs, as `entriesIn` takes it
 */
export async function buildRelease(commit: string, directory: string): Promise<string> {
  mkdirSync(directory, { recursive: true });
  const archive = path.join(directory, 'sources.tar');
  await run('git', [
    'archive',
    '--output',
    archive,
    commit,
    'apps',
    'libs',
    'package.json',
    'rspack.config.mjs',
    'tsconfig.base.json',
  ]);
  await run('tar', ['-xf', archive, '-C', directory]);
  symlinkSync(path.resolve('node_modules'), path.join(directory, 'node_modules'));
  await run(process.execPath, ['--input-type=module', '--eval', BUILD], { cwd: directory });
  return path.join(directory, 'dist/apps');
}
