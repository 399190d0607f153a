/** An availability zone: a host in network namespaces, and the servers on it, which are killed or frozen together. */
import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Host } from '../../test/support/hosts/host.js';
import { ended } from '../../test/support/child-processes.js';
import { withDescendants } from '../system-counters.js';

export const API_PORT = 3000;
/** The servers get their own process tree and shared memory, so that a kill leaves nothing of them behind. */
const CONTAINER = ['unshare', '--pid', '--ipc', '--fork', '--mount-proc', '--kill-child'];
const LOG_TAIL_CHARACTERS = 3_000;

export class Zone {
  readonly url: string;
  /** The shell commands that start the servers, which run in the foreground. */
  servers: readonly string[] = [];
  #container: ChildProcess | null = null;

  constructor(
    readonly host: Host,
    readonly address: string,
  ) {
    this.url = `http://${address}:${API_PORT}`;
  }

  get name(): string {
    return this.host.name;
  }

  start(): void {
    // A background command would read /dev/null, and some servers exit when their standard input ends.
    const script = ['mount -t tmpfs tmpfs /dev/shm', 'exec 3<&0', ...this.servers.map((server) => `${server} <&3 &`), 'wait'];
    const log = openSync(this.#logFile, 'a');
    this.#container = this.host.spawn([...CONTAINER, 'sh', '-ec', script.join('\n')], ['pipe', log, log]);
    closeSync(log);
  }

  /** Kills the servers. The zone's kernel keeps running, and resets their connections. */
  kill(): Promise<void> {
    // When the first process of a process tree dies, the kernel kills the others.
    return ended(this.#container!, () => process.kill(this.#pids()[0]!, 'SIGKILL'));
  }

  /** Stops or continues the servers. The zone's kernel still accepts connections. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const pid of this.#pids().slice(1)) {
      try {
        process.kill(pid, signal);
      } catch {
        // The process has just exited.
      }
    }
  }

  /** Runs a command on the host, and returns its standard output. */
  async run(...command: string[]): Promise<string> {
    const { code, stdout, output } = await this.host.start(...command).ended;
    if (code !== 0) throw new Error(`${command.join(' ')} failed in zone ${this.name}: ${output}`);
    return stdout.trim();
  }

  /** Returns the end of the servers' output. */
  logTail(): string {
    return readFileSync(this.#logFile, { encoding: 'utf8', flag: 'a+' }).slice(-LOG_TAIL_CHARACTERS);
  }

  /** Returns the container's shell, and then the servers. The first descendant, `unshare`, is outside the container. */
  #pids(): number[] {
    return withDescendants([this.#container!.pid!]).slice(2);
  }

  get #logFile(): string {
    return path.join(this.host.directory, 'servers.log');
  }
}

export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
