/**
 * Packs this repository and installs it into an empty project, as a user would. Commands in the project use the machine's own
 * Node.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import { oncePerRun } from './once-per-run.js';

const ROOT = path.resolve(import.meta.dirname, '../..');

export interface InstalledPackage {
  /** The directory of the project. */
  readonly project: string;
  /** The environment in which its commands run. */
  readonly environment: NodeJS.ProcessEnv;
  /** Runs a command in the project and returns its output without colors. Rejects if the exit code is not 0. */
  run(command: string, ...words: string[]): Promise<string>;
  /** Starts a command in the project, in its own process group. */
  start(environment: NodeJS.ProcessEnv, command: string, ...words: string[]): ChildProcess;
  write(file: string, text: string): void;
  /**
   * Compiles a TypeScript file in strict mode against the project's packages, and writes the JavaScript beside it. Rejects with
   * the compiler's errors.
   */
  compile(file: string): Promise<void>;
  /** Returns the project in a subdirectory. Use it instead of `npm --prefix`, which bypasses the global npm configuration. */
  inside(subdirectory: string): InstalledPackage;
  remove(): void;
}

/** Runs `npm pack`, and returns the path of the tarball. Tests call `packedTarball` instead. */
export async function packInto(directory: string, clone = ROOT): Promise<string> {
  await runIn(clone, userEnvironment(directory), 'npm', ['pack', '--pack-destination', directory, '--loglevel=error']);
  return tarballIn(directory);
}

/**
 * Returns the path of the tarball that all tests of a run share.
 * @param commit an earlier release; by default, the working tree
 */
export const packedTarball = async (commit?: string): Promise<string> =>
  tarballIn(
    await oncePerRun(`packed${commit ?? ''}`, (into) => (commit === undefined ? packInto(into) : packRelease(into, commit))),
  );

async function packRelease(directory: string, commit: string): Promise<void> {
  const clone = path.join(directory, 'clone');
  await runIn(ROOT, process.env, 'git', ['clone', '--shared', '--no-checkout', '.', clone]);
  await runIn(clone, process.env, 'git', ['checkout', '--detach', commit]);
  await packInto(directory, clone);
  rmSync(clone, { recursive: true });
}

/** Returns the directory of the package in a project. */
export const packageIn = ({ project }: InstalledPackage): string => path.join(project, 'node_modules/@triptych-queue/triptych');

const tarballIn = (directory: string): string => globSync(path.join(directory, '*.tgz'))[0]!;

/**
 * Returns a project with the tarball installed. The tarball is installed once per run, and each caller gets its own copy of the
 * project.
 * @throws Error if npm cannot pack or install it
 */
export async function installPackage(commit?: string): Promise<InstalledPackage> {
  const tarball = await packedTarball(commit);
  const original = await oncePerRun(`installed${commit ?? ''}`, async (into) => {
    // The project refers to the tarball by a relative path, so the tarball must be copied with it.
    const copy = path.join(into, path.basename(tarball));
    await cp(tarball, copy);
    await installProject(into, 'module', [copy]);
  });
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-installed-'));
  await cp(original, directory, { recursive: true, verbatimSymlinks: true });
  return projectAt(directory, globSync(path.join(directory, 'project-*'))[0]!);
}

/**
 * Returns a project that has installed the package from the git URL of this clone.
 * @param commit the commit to install; by default, the one that is checked out
 * @throws Error if npm cannot install it
 */
export async function installFromGit(commit?: string): Promise<InstalledPackage> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-installed-'));
  try {
    return await installProject(directory, 'module', ['--allow-git=root', `git+file://${ROOT}${commit ? `#${commit}` : ''}`]);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    throw error;
  }
}

/**
 * Creates a project in `directory`. Its `remove` deletes the whole directory.
 * @param packages the arguments of `npm install`
 */
export async function installProject(
  directory: string,
  type: 'module' | 'commonjs',
  packages: readonly string[],
): Promise<InstalledPackage> {
  const env = userEnvironment(directory);
  const project = mkdtempSync(path.join(directory, 'project-'));
  writeFileSync(path.join(project, 'package.json'), JSON.stringify({ type }));
  await runIn(project, env, 'npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', ...packages]);
  return projectAt(directory, project);
}

function projectAt(directory: string, project: string): InstalledPackage {
  const env = userEnvironment(directory);
  return {
    project,
    environment: env,
    run: (command, ...words) => runIn(project, env, command, words),
    start: (more, command, ...words) =>
      spawn(command, words, { cwd: project, env: { ...env, ...more }, detached: true, stdio: ['ignore', 'pipe', 'inherit'] }),
    write: (name, text) => writeFileSync(path.join(project, name), text),
    async compile(name) {
      const compiler = path.join(ROOT, 'node_modules/typescript-7/bin/tsc');
      const types = ['--types', 'node', '--typeRoots', path.join(ROOT, 'node_modules/@types')];
      const options = [
        '--strict',
        '--exactOptionalPropertyTypes',
        '--noUncheckedIndexedAccess',
        '--target',
        'es2025',
        '--module',
        'nodenext',
        ...types,
      ];
      await promisify(execFile)(process.execPath, [compiler, ...options, name], { cwd: project }).catch(
        (error: { stdout: string }) => {
          throw new Error(error.stdout);
        },
      );
    },
    inside: (subdirectory) => projectAt(directory, path.join(project, subdirectory)),
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}

/** Runs TypeScript 6, which still has every `moduleResolution`. It checks the libraries' declarations too, unless told not to. */
export function compileAsUser(installed: InstalledPackage, ...args: string[]): Promise<string> {
  const compiler = path.join(ROOT, 'node_modules/typescript/bin/tsc');
  const types = ['--types', 'node', '--typeRoots', path.join(ROOT, 'node_modules/@types')];
  return installed.run(
    process.execPath,
    compiler,
    '--strict',
    '--target',
    'es2025',
    '--ignoreDeprecations',
    '6.0',
    ...types,
    ...args,
  );
}

async function runIn(cwd: string, env: NodeJS.ProcessEnv, command: string, words: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(command, words, { cwd, env, maxBuffer: 64 * 1024 * 1024 }).catch(
    (error: Error & { stdout: string }) => {
      throw new Error(error.message + error.stdout, { cause: error });
    },
  );
  // Many tools print colors when the variable CI is set, even into a pipe.
  return stripVTControlCharacters(stdout + stderr);
}

/** Returns the environment of a user's shell, without the variables that npm and vitest added. */
function userEnvironment(directory: string): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = {};
  for (const [name, value] of Object.entries(process.env))
    if (!/^(npm_(?!config_registry)|NODE_(?!EXTRA_CA_CERTS)|VITEST|TRIPTYCH_)/.test(name)) env[name] = value;
  const isOurs = (folder: string) =>
    folder.startsWith(ROOT) || folder.endsWith('/node_modules/.bin') || folder.endsWith('node-gyp-bin');
  return {
    ...env,
    PATH: process.env['PATH']!.split(path.delimiter)
      .filter((folder) => !isOurs(folder))
      .join(path.delimiter),
    TRIPTYCH_CACHE: path.join(directory, 'cache'),
    // The hosts of a test share this machine's cores.
    TRIPTYCH_WORKERS: '1',
  };
}
