/**
 * A minimal Debian in a directory. Commands run in it as in a container, with their own files and processes, and optionally
 * without a network. Needs root and mmdebstrap.
 */
import { execFile } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
/** The PATH of the official Node images. */
const PATHS = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export interface CommandInRoot {
  readonly environment?: Readonly<Record<string, string>>;
  /** UID:GID. Default: root. */
  readonly user?: string;
  readonly directory?: string;
  readonly isOffline?: boolean;
}

export class DebianRoot {
  private constructor(readonly directory: string) {}

  /**
   * @param suite a Debian release, such as bookworm
   * @throws Error if it cannot be created, for example without a network
   */
  static async make(suite: string): Promise<DebianRoot> {
    if (process.getuid?.() !== 0) throw new Error('only root can make it');
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-debian-'));
    try {
      // The mirror may be a snapshot that is weeks old.
      await run('mmdebstrap', ['--quiet', '--variant=apt', '--aptopt=Acquire::Check-Valid-Until "false"', suite, directory]);
      return new DebianRoot(directory);
    } catch (error) {
      rmSync(directory, { recursive: true, force: true });
      throw error;
    }
  }

  /** Copies this machine's Node and npm to their locations in the official Node images. */
  async addNode(): Promise<void> {
    const outside = { env: { ...process.env, PATH: PATHS } };
    const node = (await run('node', ['-p', 'process.execPath'], outside)).stdout.trim();
    const { stdout: npm } = await run('sh', ['-c', 'readlink -f "$(command -v npm)"'], outside);
    const place = path.join(this.directory, 'usr/local');
    copyFileSync(realpathSync(node), path.join(place, 'bin/node'));
    cpSync(path.dirname(path.dirname(npm.trim())), path.join(place, 'lib/node_modules/npm'), {
      recursive: true,
      dereference: true,
    });
    for (const name of ['npm', 'npx']) symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, path.join(place, 'bin', name));
  }

  /** Runs a shell command and returns its output. Rejects with the output if the exit code is not 0. */
  async run(
    command: string,
    { environment = {}, user = '0:0', directory = '/', isOffline = false }: CommandInRoot = {},
  ): Promise<string> {
    const variables = Object.entries({ PATH: PATHS, HOME: '/root', ...environment }).map(([name, value]) => `${name}=${value}`);
    const inside = [
      'chroot',
      `--userspec=${user}`,
      this.directory,
      'env',
      '-i',
      `--chdir=${directory}`,
      ...variables,
      'sh',
      '-c',
      command,
    ];
    // The mount lasts only as long as the command.
    const script = 'mount -t proc proc "$0/proc" && exec "$@"';
    const { stdout, stderr } = await run(
      'unshare',
      ['--mount', '--pid', '--fork', ...(isOffline ? ['--net'] : []), 'sh', '-c', script, this.directory, ...inside],
      { maxBuffer: 64 * 1024 * 1024 },
    );
    return stdout + stderr;
  }

  /**
   * @param file a path on this machine
   * @param to an absolute path inside the root
   */
  copy(file: string, to: string): void {
    const place = path.join(this.directory, to);
    mkdirSync(path.dirname(place), { recursive: true });
    copyFileSync(file, place);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
