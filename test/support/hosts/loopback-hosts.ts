/** A production deployment of three hosts on loopback, without access control for devices. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePortBlock } from '@app/local-cluster';
import { inOwnSession } from '../child-processes.js';
import { Launcher, LOOPBACK, testEnvironment, untilHealthy } from './launcher.js';

export const ZONES = ['a', 'b', 'c'] as const;
export const POLL = { timeout: 120_000, interval: 100 };

export interface Started {
  readonly child: ChildProcess;
  /** Resolves to the exit code, or to null after a signal. */
  readonly ended: Promise<number | null>;
  readonly output: () => string;
}

export const programOf = (name: string, root = '.'): string => path.resolve(root, 'dist/apps', name, 'main.js');

export const untilReady = (port: number, { output }: Started): Promise<void> =>
  untilHealthy(port, { timeoutMs: POLL.timeout, intervalMs: POLL.interval, log: output });

export class LoopbackHosts {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'triptych-hosts-'));
  readonly #started: Started[] = [];
  readonly #launcher: Launcher;
  #firstPort = 0;

  /** @param root this clone, or an installed package */
  constructor(private readonly root = '.') {
    const cwd = this.directory;
    const env = { ...testEnvironment(cwd), TMPDIR: path.join(cwd, 'tmp'), NODE_COMPILE_CACHE: path.join(cwd, 'compiled') };
    mkdirSync(env.TMPDIR);
    this.#launcher = new Launcher({ programs: path.resolve(root, 'dist/apps'), env, cwd });
  }

  /** Returns the first of six ports. The hosts have the blocks 0 to 2, and the blocks 3 to 7 are free. */
  portOf(block: number): number {
    return this.#firstPort + 6 * block;
  }

  async create(): Promise<Started[]> {
    this.#firstPort = await freePortBlock(LOOPBACK, 48);
    const hosts: Started[] = [];
    for (const [block, zone] of ZONES.entries()) hosts.push(await this.add(zone, zone, block));
    await this.operate('status --wait 3m');
    return hosts;
  }

  /** @param data the name of the new host's directory */
  async add(data: string, zone: string, block: number): Promise<Started> {
    await this.#launcher.enroll({ data, zone, port: this.portOf(block) }, 'a', '--cluster', 'films');
    return this.serve(data);
  }

  /** @param root another release to run */
  serve(data: string, root = this.root): Started {
    return this.start({}, ...this.#launcher.serveCommand(data, path.resolve(root, 'dist/apps')));
  }

  /** Runs a command on the first host, and returns its standard output. Rejects with all output if it fails. */
  operate(words: string): Promise<string> {
    return this.#launcher.triptych(...words.split(' '), '--data', 'a');
  }

  /** Returns `/admin/state` of the first host's store node. */
  storeState<State>(): Promise<State> {
    return this.#launcher.storeState({ data: 'a', zone: 'a', port: this.portOf(0) });
  }

  start(variables: NodeJS.ProcessEnv, ...[program, ...args]: string[]): Started {
    const child = this.#launcher.spawn(inOwnSession(program!, args).flat(), { env: variables });
    let output = '';
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
    this.#started.push({ child, ended: once(child, 'close').then(([code]) => code as number | null), output: () => output });
    return this.#started.at(-1)!;
  }

  async remove(): Promise<void> {
    for (const { child } of this.#started) child.kill('SIGKILL');
    await Promise.all(this.#started.map(({ ended }) => ended));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
