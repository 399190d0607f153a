/**
 * Packs this repository and installs it into an empty project, as a user would. Commands in the project use the machine's own
 * Node.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const ROOT = path.resolve(import.meta.dirname, '../..');

export interface InstalledPackage {
  /** The directory of the project. */
  readonly project: string;
  readonly installMs: number;
  /** Runs a command in the project and returns its output. Rejects if the exit code is not 0. */
  run(command: string, ...words: string[]): Promise<string>;
  /** Starts a command in the project, in its own process group. */
  start(environment: NodeJS.ProcessEnv, command: string, ...words: string[]): ChildProcess;
  write(file: string, text: string): void;
  /**
   * Compiles a TypeScript file in strict mode against the project's packages, and writes the JavaScript beside it. Rejects with
   * the compiler's errors.
   */
  compile(file: string): Promise<void>;
  remove(): void;
}

/**
 * @param from whether to install the tarball of `npm pack`, or the git URL of this clone
 * @throws Error if npm cannot pack or install it
 */
export async function installPackage(from: 'file' | 'git' = 'file'): Promise<InstalledPackage> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-installed-'));
  const env = userEnvironment(path.join(directory, 'cache'));
  const run = async (cwd: string, command: string, words: readonly string[]) => {
    const { stdout, stderr } = await promisify(execFile)(command, words, { cwd, env, maxBuffer: 64 * 1024 * 1024 });
    return stdout + stderr;
  };
  try {
    if (from === 'file') await run(ROOT, 'npm', ['pack', '--pack-destination', directory, '--loglevel=error']);
    const file = readdirSync(directory).find((name) => name.endsWith('.tgz'));
    const source = file === undefined ? ['--allow-git=root', `git+file://${ROOT}`] : [path.join(directory, file)];
    const project = mkdtempSync(path.join(directory, 'project-'));
    const write = (name: string, text: string) => writeFileSync(path.join(project, name), text);
    write('package.json', '{ "type": "module" }');
    const beganMs = performance.now();
    await run(project, 'npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', ...source]);
    return {
      project,
      installMs: performance.now() - beganMs,
      run: (command, ...words) => run(project, command, words),
      start: (more, command, ...words) =>
        spawn(command, words, { cwd: project, env: { ...env, ...more }, detached: true, stdio: ['ignore', 'pipe', 'inherit'] }),
      write,
      async compile(name) {
        const compiler = path.join(ROOT, 'node_modules/typescript-7/bin/tsc');
        const types = ['--types', 'node', '--typeRoots', path.join(ROOT, 'node_modules/@types')];
        const options = [
          '--strict',
          '--exactOptionalPropertyTypes',
          '--noUncheckedIndexedAccess',
          '--target',
          'es2023',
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
      remove: () => rmSync(directory, { recursive: true, force: true }),
    };
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    throw error;
  }
}

/** Returns the environment of a user's shell, without the variables that npm and vitest added. */
function userEnvironment(cache: string): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = {};
  for (const [name, value] of Object.entries(process.env))
    if (!/^(npm_(?!config_registry)|NODE_|VITEST|TRIPTYCH_)/.test(name)) env[name] = value;
  const isOurs = (folder: string) =>
    folder.startsWith(ROOT) || folder.endsWith('/node_modules/.bin') || folder.endsWith('node-gyp-bin');
  return {
    ...env,
    PATH: process.env['PATH']!.split(path.delimiter)
      .filter((folder) => !isOurs(folder))
      .join(path.delimiter),
    TRIPTYCH_CACHE: cache,
  };
}
