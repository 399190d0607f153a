import { spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import type { Environment } from '@app/environment';
import { OrphanGuard } from '../supervisor/orphan-guard.js';

const STOP_TIMEOUT_MS = 3_000;

/** Runs shell commands in a project. Each command has its own process group, which does not outlive this process. */
export class ProjectTools {
  readonly #guard = new OrphanGuard();
  /** A promise for the exit of each running command, keyed by its negated pid, which denotes its process group. */
  readonly #running = new Map<number, Promise<void>>();
  #isStopping = false;

  constructor(
    readonly directory: string,
    private readonly environment: Environment,
  ) {}

  /**
   * Runs a command with the pinned Node and the project's executables on its PATH.
   * @returns how the command ended, as in `exited with code 1`. The promise remains pending if `stop` ends the command.
   */
  run(command: string, onLine: (line: string) => void): Promise<string> {
    const folders = [path.dirname(process.execPath), path.join(this.directory, 'node_modules/.bin'), this.environment.PATH ?? []];
    const env = { ...this.environment, PATH: folders.flat().join(path.delimiter) };
    const child = spawn(command, { shell: true, cwd: this.directory, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => onLine(stripVTControlCharacters(line)));
    const group = -child.pid!;
    this.#running.set(group, new Promise((resolve) => child.on('close', () => resolve())));
    this.#guard.watch([...this.#running.keys()]);
    return new Promise((resolve) =>
      child.on('close', (code, signal) => {
        this.#running.delete(group);
        this.#guard.watch([...this.#running.keys()]);
        if (!this.#isStopping) resolve(signal === null ? `exited with code ${code}` : `was killed by ${signal}`);
      }),
    );
  }

  /** Sends SIGTERM to all commands, and kills those that are still running after three seconds. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const group of this.#running.keys()) {
      try {
        process.kill(group, 'SIGTERM');
      } catch {
        // The group has just exited.
      }
    }
    await Promise.race([Promise.all(this.#running.values()), delay(STOP_TIMEOUT_MS, null, { ref: false })]);
    this.#guard.close();
  }
}
