/**
 * A child process of the supervisor. Signals are sent through the child's handle, never by pid, because pids can be reused. A
 * process that exits is not restarted automatically, because the purpose of a local cluster is to show what happens when
 * processes fail.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { connect } from 'node:net';
import { closeSync, mkdirSync, openSync, renameSync, statSync } from 'node:fs';
import path from 'node:path';
import { assert } from '@app/contracts';
import type { ProcessRecord, ProcessState, PlannedProcess } from '@app/cluster-admin';
import { waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { useSpareCpu } from './spare-cpu.js';

/** A larger log is renamed to log.1 at the next start, replacing the previous log.1. */
const LOG_LIMIT_BYTES = 16 * 1024 * 1024;
const CONNECT_EVERY_MS = 200;

export interface Launch {
  /** A script for Node, or, if `args` is set, a program on the PATH. */
  readonly entry: string;
  readonly args?: readonly string[];
  /** A custom program that runs instead of `entry`, with source maps enabled. An upgrade does not replace it. */
  readonly application?: string | undefined;
  readonly environment: NodeJS.ProcessEnv;
  readonly logFile: string;
  /** The release that contains `entry`. */
  readonly release?: string;
  /** Set if the program does not report that it listens. Its port is polled instead. */
  readonly isSilent?: boolean;
}

export class SupervisedProcess {
  #child: ChildProcess | null = null;
  #state: ProcessState = 'waiting';
  #since = new Date();
  #exit: ProcessRecord['exit'] = null;
  #exited: Promise<void> = Promise.resolve();
  #started: Promise<void> = Promise.resolve();
  /** The release of the running process. */
  #release: string | undefined;

  /** @param launch the settings for the next start */
  constructor(
    readonly plan: PlannedProcess,
    public launch: Launch,
    private readonly onChange: (changed: SupervisedProcess) => void,
  ) {}

  get state(): ProcessState {
    return this.#state;
  }

  /** Whether the operating system process exists, even if it is paused or stopping. */
  get alive(): boolean {
    return this.#child !== null;
  }

  get record(): ProcessRecord {
    const release = this.alive ? this.#release : this.launch.release;
    return {
      ...this.plan,
      pid: this.#child?.pid ?? null,
      state: this.#state,
      since: this.#since.toISOString(),
      exit: this.#exit,
      ...(release !== undefined && { release }),
    };
  }

  get exitReason(): string {
    if (this.#exit === null) return 'never ran';
    return this.#exit.signal === null ? `exited with code ${this.#exit.code}` : `was killed by ${this.#exit.signal}`;
  }

  /**
   * Resolves when the process listens. If a start is already in progress, waits for that one.
   * @throws CommandError if the process exits first, or times out
   */
  async start(timeoutMs: number): Promise<void> {
    if (this.#state === 'starting') return this.#started;
    assert(this.#child === null, 'the process is not running before it is started');
    const { entry, args, application, logFile } = this.launch;
    const script = application === undefined ? [entry] : ['--enable-source-maps', application];
    const log = openLog(logFile);
    const child = spawn(args === undefined ? process.execPath : entry, args ?? script, {
      env: this.launch.environment,
      // A separate session shields the process from Ctrl-C, so that the supervisor controls the shutdown order.
      detached: true,
      stdio: ['ignore', log, log, 'ipc'],
    });
    closeSync(log);
    this.#child = child;
    this.#release = this.launch.release;
    this.#exit = null;
    this.#exited = new Promise((resolve) => {
      const end = (code: number | null, signal: NodeJS.Signals | null) => {
        this.#child = null;
        this.#exit = { code, signal };
        this.#setState('exited');
        resolve();
      };
      child.on('exit', end);
      // `error` is also emitted when a signal cannot be delivered. Only a process that failed to spawn has no pid.
      child.on('error', () => {
        if (child.pid === undefined) end(null, null);
      });
    });
    this.#started = this.#listening(child, timeoutMs);
    this.#setState('starting');
    await this.#started;
  }

  /**
   * In a cluster that simulates faults, makes a process that warms up leave the CPU to the others until `signal` is aborted. Elsewhere,
   * a quick start and a complete warm-up matter more.
   */
  yieldCpuUntil(signal: AbortSignal): void {
    const { pid, role } = this.record;
    const { TRIPTYCH_FAULTS, TRIPTYCH_WARM_UP } = this.launch.environment;
    const warmsUp = (role === 'store' || role === 'gateway') && TRIPTYCH_WARM_UP !== 'off';
    if (TRIPTYCH_FAULTS === 'on' && warmsUp && pid !== null) void useSpareCpu(pid, signal);
  }

  #listening(child: ChildProcess, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = (what: string) => reject(new CommandError(`${this.plan.name} ${what}; see ${this.launch.logFile}`));
      const timer = setTimeout(() => fail(`did not start within ${timeoutMs / 1000} s`), timeoutMs);
      const onListening = (): void => {
        if (this.#child !== child || this.#state !== 'starting') return;
        clearTimeout(timer);
        this.#setState('running');
        resolve();
      };
      child.on('message', (message) => {
        if ((message as { type?: unknown } | null)?.type === 'listening') onListening();
      });
      if (this.launch.isSilent === true) void this.#accepts(child).then((accepts) => accepts && onListening());
      void this.#exited.then(() => {
        clearTimeout(timer);
        fail(`${this.exitReason} before it was listening`);
      });
    });
  }

  /** Returns true when the port accepts a connection, or false if the process exits first. */
  async #accepts(child: ChildProcess): Promise<boolean> {
    const { host, port } = this.plan;
    const isOpen = (): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connect({ host, port }, () => resolve(true)).on('error', () => resolve(false));
        socket.on('connect', () => socket.destroy());
      });
    await waitUntil(() => this.#child !== child || isOpen(), { intervalMs: CONNECT_EVERY_MS });
    return this.#child === child;
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /**
   * Sends SIGTERM, followed by SIGKILL if the process has not exited after `graceMs`. A gateway also gets its drain time.
   * Resolves when the process has exited.
   */
  async stop(graceMs: number): Promise<'stopped' | 'killed'> {
    const child = this.#child;
    if (child === null) return 'stopped';
    this.#setState('stopping');
    // The process may be paused, possibly by another program.
    child.kill('SIGCONT');
    child.kill('SIGTERM');
    let outcome: 'stopped' | 'killed' = 'stopped';
    const drainMs = this.plan.role === 'gateway' ? Number(this.launch.environment.TRIPTYCH_DRAIN_MS ?? 0) : 0;
    const timer = setTimeout(() => {
      outcome = 'killed';
      child.kill('SIGKILL');
    }, drainMs + graceMs);
    await this.#exited;
    clearTimeout(timer);
    return outcome;
  }

  pause(): void {
    assert(this.#state === 'running', 'only a running process is paused');
    this.#child?.kill('SIGSTOP');
    this.#setState('paused');
  }

  resume(): void {
    assert(this.#state === 'paused', 'only a paused process is resumed');
    this.#child?.kill('SIGCONT');
    this.#setState('running');
  }

  #setState(state: ProcessState): void {
    this.#state = state;
    this.#since = new Date();
    this.onChange(this);
  }
}

function openLog(file: string): number {
  mkdirSync(path.dirname(file), { recursive: true });
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) > LOG_LIMIT_BYTES) renameSync(file, `${file}.1`);
  return openSync(file, 'a', 0o600);
}
