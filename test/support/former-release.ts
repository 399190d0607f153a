/** Builds an earlier release from the git history, to run beside the current programs. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** The release from which a rolling upgrade is supported. Its programs are those of 5bb93e4b, which differs in its version. */
export const FORMER_RELEASE = 'cde52104';
export const FORMER_VERSION = '0.4.0';

/** Runs in the release's directory, with the release's own bundler configuration. Its arguments are the programs' sources. */
const BUILD = `
  import { rspack } from '@rspack/core';
  import { configurationOf } from './rspack.config.mjs';
  const programs = process.argv.slice(1).map((source) => {
    return { ...configurationOf({ [source.replace('/src/', '/').slice(0, -3)]: './' + source }), devtool: false };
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
  await extract(commit, directory);
  await bundle(directory, ['apps/gateway/src/main.ts', 'apps/favorites-service/src/main.ts']);
  return path.join(directory, 'dist/apps');
}

/**
 * Builds one of today's test programs against the libraries of a release, and returns the bundle's path.
 * @param source a TypeScript file, relative to the repository
 */
export async function buildAgainstRelease(commit: string, directory: string, source: string): Promise<string> {
  await extract(commit, directory);
  cpSync(source, path.join(directory, source));
  // The test kits of 0.4.0 import the default export that fast-check 5 lacks. The programs run none of their properties.
  for (const file of globSync(path.join(directory, 'libs/**/testing/*.ts')))
    writeFileSync(file, readFileSync(file, 'utf8').replace("import fc from 'fast-check'", "import * as fc from 'fast-check'"));
  await bundle(directory, [source]);
  return path.join(directory, 'dist', source.replace(/\.ts$/, '.js'));
}

/** Extracts the sources of a release's device client below `directory`, and returns their folder. */
export function extractClient(commit: string, directory: string): string {
  const input = execFileSync('git', ['archive', `--prefix=${commit}/`, commit, 'libs/client/src'], { maxBuffer: Infinity });
  execFileSync('tar', ['-x', '-C', directory], { input });
  return path.join(directory, commit, 'libs/client/src');
}

async function bundle(directory: string, sources: readonly string[]): Promise<void> {
  await run(process.execPath, ['--input-type=module', '--eval', BUILD, ...sources], { cwd: directory });
}

async function extract(commit: string, directory: string): Promise<void> {
  mkdirSync(directory, { recursive: true });
  const archive = path.join(directory, 'sources.tar');
  await run('git', ['archive', '--output', archive, commit]);
  await run('tar', ['-xf', archive, '-C', directory]);
  symlinkSync(path.resolve('node_modules'), path.join(directory, 'node_modules'));
}
