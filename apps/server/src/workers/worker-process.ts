/** Runs one worker as a child process, and restarts it if it exits or hangs. */
import { type ChildProcess, fork } from 'node:child_process';
import type { Logger } from 'pino';
import type { RoleVariables } from '@app/host';
import { WORKER_VARIABLE, type WorkerMessage, type WorkerMessages, type WorkerParameters } from '@app/runtime';
import { backoffMs, type Cancel, type Clock, repeat, systemClock, systemRandom } from '@app/time';
import { mainThreadMs, ticksIfAsleep } from './process-state.js';

/** The first message to a worker. */
export interface WorkerStart extends RoleVariables {
  /** The program to run in place of the built-in gateway. */
  readonly application: string | undefined;
}

export interface WorkerOwner {
  readonly log: Logger;
  /** The program that a worker runs. */
  readonly program: string;
  parametersFor(worker: WorkerProcess): WorkerParameters;
  /** Called just before a worker is restarted. */
  mayStart(): boolean;
  onListening(worker: WorkerProcess): void;
  /** Called when `isReady` has changed. */
  onReadiness(): void;
  /** Returns whether the worker receives HTTP connections that another worker could serve. */
  hasStandIn(worker: WorkerProcess): boolean;
  onUsage(worker: WorkerProcess, message: WorkerMessage): void;
  /** Called if the worker exits without having been stopped. Returns whether to restart it. */
  onExit(worker: WorkerProcess, code: number): boolean;
}

interface WorkerPorts {
  readonly clock: Clock;
  readonly fork: typeof fork;
  readonly ticksIfAsleep: typeof ticksIfAsleep;
  readonly mainThreadMs: typeof mainThreadMs;
}

const RESTART_MS = [250, 30_000] as const;
/** A worker that ran for this long restarts without delay. */
const STEADY_MS = 60_000;
/** The limits below count checks rather than time, so that a pause of the whole host kills no worker. */
const CHECK_EVERY_MS = 750;
/**
 * For how many checks a worker may leave a ping without a response, and for how many of those it may also be asleep and use no
 * CPU time. A hung worker that listens still receives its share of the connections, but one that is running or waiting for a disk
 * may only be overloaded. Recovery blocks the event loop of a starting worker for a time that depends on the table.
 */
const LIMITS = { listening: { silent: 80, asleep: 3 }, starting: { silent: Infinity, asleep: 800 } };
/**
 * A worker is in a busy loop if it has been silent for this many checks, and its main thread has run for this long meanwhile. An
 * overloaded worker responds between its requests, and a worker that waits for a core does not accumulate the time.
 */
const BUSY = { silent: 3, mainThreadMs: 1_800 };
const REPLY_TIMEOUT_MS = 3_000;

export class WorkerProcess {
  isListening = false;
  hasListened = false;
  /** Whether the worker's gateway listens, and has last reported that it is ready. */
  isReady = false;
  /** Whether the latest process was killed because it did not respond. */
  hasHung = false;
  restartCount = 0;
  #child: ChildProcess | undefined;
  #isStopping = false;
  /** Whether the worker has sent nothing since it was pinged. */
  #isAwaited = false;
  #silentCount = 0;
  #failures = 0;
  #lastId = 0;
  #cancelTimer: Cancel = () => {};
  readonly #replies = new Map<number, (text: string | null) => void>();
  readonly #stopped = Promise.withResolvers<number>();

  constructor(
    readonly number: number,
    readonly start: WorkerStart,
    private readonly owner: WorkerOwner,
    private readonly ports: WorkerPorts = { clock: systemClock, fork, ticksIfAsleep, mainThreadMs },
  ) {
    this.#fork();
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Whether the worker has left a ping without a response for a whole check. */
  get isSilent(): boolean {
    return this.#isAwaited && this.#silentCount > 0;
  }

  /** Drops the message if the worker is not running. */
  send(message: WorkerMessage | WorkerStart): void {
    this.#child?.send(message, () => {});
  }

  /** Resolves to undefined if the worker does not respond in time. */
  ask(question: WorkerMessages['ask']['question']): Promise<string | null | undefined> {
    if (this.#child === undefined) return Promise.resolve(undefined);
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      const settle = (text?: string | null): void => {
        cancel();
        this.#replies.delete(id);
        resolve(text);
      };
      const cancel = this.ports.clock.after(REPLY_TIMEOUT_MS, settle);
      this.#replies.set(id, settle);
      this.send({ type: 'ask', id, question });
    });
  }

  /** Resolves to the exit code once the worker has exited. */
  stop(signal: NodeJS.Signals): Promise<number> {
    this.#isStopping = true;
    if (this.#child === undefined) this.#end(0);
    else this.#child.kill(signal);
    return this.#stopped.promise;
  }

  #end(code: number): void {
    this.#cancelTimer();
    this.#stopped.resolve(code);
  }

  #fork(): void {
    const { owner } = this;
    const env = { ...process.env, [WORKER_VARIABLE]: JSON.stringify(owner.parametersFor(this)) };
    // The structured clone keeps the variables that are undefined, which the worker must delete from its environment.
    const child = (this.#child = this.ports.fork(owner.program, [], { env, serialization: 'advanced' }));
    const startedMs = this.ports.clock.monotonicMs();
    child.on('message', (message: WorkerMessage | { readonly type: 'listening' }) => {
      this.#isAwaited = false;
      if (message.type === 'listening') this.#onListening();
      else if (message.type === 'reply') this.#replies.get(message.id)?.(message.text);
      else if (message.type === 'usage') owner.onUsage(this, message);
      else if (message.type === 'readiness') this.#onReadiness(message.isReady);
    });
    child.on('error', (error) => owner.log.error({ worker: this.number, err: error }, 'could not run a worker'));
    child.on('close', (code, signal) => {
      [this.#child, this.isListening, this.isReady] = [undefined, false, false];
      // A worker that is still loading has no signal handlers yet.
      if (this.#isStopping) return this.#end(code ?? (signal === 'SIGTERM' || signal === 'SIGINT' ? 0 : 1));
      this.#cancelTimer();
      if (!owner.onExit(this, code ?? 1)) return;
      this.#failures = this.ports.clock.monotonicMs() - startedMs > STEADY_MS ? 1 : this.#failures + 1;
      const restartInMs = Math.round(backoffMs(this.#failures, ...RESTART_MS, systemRandom.fraction()));
      owner.log.error({ worker: this.number, code, signal, restartInMs }, 'a worker has exited');
      this.#cancelTimer = this.ports.clock.after(restartInMs, () => {
        if (!owner.mayStart()) return;
        this.restartCount++;
        this.#fork();
      });
    });
    this.send(this.start);
    this.hasHung = false;
    this.#isAwaited = false;
    this.#killIfHung(child);
  }

  #onListening(): void {
    if (this.isListening) return;
    this.isListening = this.hasListened = true;
    this.owner.onListening(this);
  }

  #onReadiness(isReady: boolean): void {
    this.isReady = isReady;
    this.owner.onReadiness();
  }

  #killIfHung(child: ChildProcess): void {
    const ranMs = (): number => (child.pid === undefined ? 0 : this.ports.mainThreadMs(child.pid));
    let [asleepCount, ranBeforeMs] = [0, 0];
    let lastTicks: number | null = null;
    const ping = (): void => this.send({ type: 'ask', id: 0, question: 'ping' });
    const check = (): void => {
      if (!this.#isAwaited) {
        [this.#silentCount, asleepCount, lastTicks, ranBeforeMs] = [0, 0, null, ranMs()];
        this.#isAwaited = true;
        return ping();
      }
      ping();
      const ticks = child.pid === undefined ? null : this.ports.ticksIfAsleep(child.pid);
      const silentCount = ++this.#silentCount;
      asleepCount = ticks === null ? 0 : ticks === lastTicks ? asleepCount + 1 : 1;
      lastTicks = ticks;
      const limits = LIMITS[this.isListening ? 'listening' : 'starting'];
      // A worker that is stopping may be waiting for its threads to close the store.
      const isBlocked = asleepCount >= limits.asleep && !(this.#isStopping && this.isListening);
      // If all workers compute, as they do for a scheduled job, killing them would make the outage longer.
      const isLooping =
        this.isListening &&
        !this.#isStopping &&
        silentCount >= BUSY.silent &&
        ranMs() - ranBeforeMs >= BUSY.mainThreadMs &&
        this.owner.hasStandIn(this);
      if (silentCount < limits.silent && !isBlocked && !isLooping) return;
      this.owner.log.error({ worker: this.number }, 'killing an unresponsive worker');
      this.hasHung = true;
      child.kill('SIGKILL');
    };
    this.#cancelTimer = repeat(this.ports.clock, () => CHECK_EVERY_MS, check);
  }
}
