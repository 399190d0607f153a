/**
 * A host is a set of anonymous Linux namespaces: its own network stack, /etc/hosts and process tree. The first process in them only
 * reads its standard input. When that pipe closes, even because the test was killed, the kernel removes the host and all its processes.
 */
import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';

export const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];

export interface Result {
  /** Null if a signal ended the command. */
  readonly code: number | null;
  readonly stdout: string;
  /** Standard output and standard error, interleaved. */
  readonly output: string;
}

export interface RunningCommand {
  readonly ended: Promise<Result>;
  /** Returns the output so far. */
  output(): string;
  /** Sends a signal, by default SIGTERM, and waits for the command to end. */
  stop(signal?: 'TERM' | 'INT' | 'KILL'): Promise<Result>;
  /** Stops or continues the processes that the command has started. For `triptych`, that is the program without its launcher. */
  signalChildren(signal: 'STOP' | 'CONT'): Promise<void>;
}

export class Host {
  #commandCount = 0;
  readonly #gone: Promise<unknown>;
  /** Removes the host from its network. */
  unplug = (): Promise<void> => Promise.resolve();

  private constructor(
    readonly name: string,
    /** The host's private files, and the working directory of its commands. */
    readonly directory: string,
    public environment: NodeJS.ProcessEnv,
    private readonly holder: ChildProcess,
  ) {
    this.#gone = once(holder, 'close');
  }

  static async boot(name: string, directory: string, environment: NodeJS.ProcessEnv): Promise<Host> {
    const holder = spawn('unshare', [...UNSHARE, 'sh', '-c', 'echo up; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(holder.stdout, 'readable');
    if (holder.stdout.read() === null) throw new Error(`cannot create the namespaces of ${name}`);
    holder.stdout.resume();
    return new Host(name, directory, environment, holder);
  }

  /** A path that names the host's network namespace, as seen from the machine. */
  get networkNamespace(): string {
    return `/proc/${this.holder.pid}/ns/net`;
  }

  spawn(command: readonly string[], stdio: StdioOptions): ChildProcess {
    const { pid } = this.holder;
    const enter = [`--target=${pid}`, '--net', '--mount', `--pid=/proc/${pid}/ns/pid_for_children`];
    return spawn('nsenter', [...enter, 'env', `--chdir=${this.directory}`, ...command], {
      env: this.environment,
      stdio,
      // Linux divides the CPU between sessions first, so a busy host cannot starve the others.
      detached: true,
    });
  }

  start(...command: string[]): RunningCommand {
    // nsenter does not forward signals, so the command records its own process id.
    const pidFile = `command-${++this.#commandCount}.pid`;
    const child = this.spawn(['sh', '-c', `echo $$ > ${pidFile} && exec "$@"`, 'sh', ...command], ['ignore', 'pipe', 'pipe']);
    let [stdout, printed] = ['', ''];
    child.stdout!.on('data', (chunk) => (stdout += String(chunk)));
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (chunk) => (printed += String(chunk)));
    const output = (): string => stripVTControlCharacters(printed);
    const ended = once(child, 'close').then(([code]) => ({ code: code as number | null, stdout, output: output() }));
    return {
      ended,
      output,
      stop: (signal = 'TERM') => this.shell(`kill -${signal} $(cat ${pidFile})`).then(() => ended),
      signalChildren: (signal) =>
        this.shell(`kill -${signal} $(grep -ls "^PPid:.$(cat ${pidFile})$" /proc/[0-9]*/status | cut -d/ -f3)`),
    };
  }

  /** @throws Error if the script fails */
  async shell(script: string): Promise<void> {
    const { code, output } = await this.start('sh', '-ec', script).ended;
    if (code !== 0) throw new Error(`${script} failed on ${this.name}: ${output}`);
  }

  /** Kills all processes of the host at once, and removes it from the network. */
  async destroy(): Promise<void> {
    this.holder.stdin!.end();
    await this.#gone;
    await this.unplug();
  }
}
