/** Starts, stops and signals the processes of a local cluster. It never restarts a process on its own. */
import type { Action, ActionOutcome, PlannedProcess, ProcessControl, ProcessRecord } from '@app/cluster-admin';
import { START_ORDER } from '../plan/cluster-plan.js';
import { OrphanGuard } from './orphan-guard.js';
import { type Launch, SupervisedProcess } from './supervised-process.js';
import { processesOf } from './target.js';

export interface SupervisorOptions {
  /** How long a process may take to listen. */
  readonly startTimeoutMs: number;
  /** How long a process may take to exit after SIGTERM, before it is killed. */
  readonly stopTimeoutMs: number;
  /** Called when a process changes its state, and with null after one is removed. */
  readonly onChange: (child: SupervisedProcess | null) => void;
  readonly warn: (line: string) => void;
}

interface PendingStart {
  /** The processes to skip, because a later command killed or stopped them. */
  readonly superseded: Map<SupervisedProcess, 'killed' | 'stopped'>;
  /** Aborted once every process of the command has started or failed to, or a later command takes any process out of service. */
  readonly yielding: AbortController;
}

export class Supervisor implements ProcessControl {
  #children: readonly SupervisedProcess[] = [];
  #isClosing = false;
  readonly #guard = new OrphanGuard();
  /** Kills and stops in progress, with their processes. */
  readonly #pendingStops = new Map<Promise<unknown>, readonly SupervisedProcess[]>();
  readonly #pendingStarts = new Set<PendingStart>();

  constructor(private readonly options: SupervisorOptions) {}

  get children(): readonly SupervisedProcess[] {
    return this.#children;
  }

  get processes(): readonly ProcessRecord[] {
    return this.#children.map(({ record }) => record);
  }

  /** Adds a process without starting it. */
  add(plan: PlannedProcess, launch: Launch): SupervisedProcess {
    const child = new SupervisedProcess(plan, launch, () => {
      this.#guard.watch(this.processes.flatMap(({ pid }) => pid ?? []));
      this.options.onChange(child);
    });
    this.#children = [...this.#children, child];
    return child;
  }

  /** Stops a process and forgets it. `onStopped` runs before the removal is reported. */
  async remove(child: SupervisedProcess, onStopped: () => void): Promise<void> {
    await this.#stopOrWarn(child);
    onStopped();
    this.#children = this.#children.filter((other) => other !== child);
    this.options.onChange(null);
  }

  /**
   * Resolves when every process of the target has reached the requested state, or has failed to. Starts and stops follow the
   * dependency order. The other actions affect all processes at once, as a zone failure would.
   * @throws CommandError if the target is unknown
   */
  async act(action: Action, target: string): Promise<ActionOutcome[]> {
    return this.#actOn(
      action,
      processesOf(target, this.processes).map(({ name }) => name),
    );
  }

  /**
   * Stops processes and starts them with new settings. Returns null if all of them started, and otherwise the reason that one did
   * not.
   */
  async restart(names: readonly string[], launchOf: (child: SupervisedProcess) => Launch): Promise<string | null> {
    // Set before the stop, so that a concurrent `start` command also uses the new settings.
    for (const child of this.#named(names)) child.launch = launchOf(child);
    await this.#actOn('stop', names);
    return (await this.#actOn('start', names)).find(({ done }) => !done)?.text ?? null;
  }

  /** Stops all processes in reverse dependency order. Later starts are rejected. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await inStages(START_ORDER.toReversed(), this.#children, (child) => this.#stopOrWarn(child));
    this.#guard.close();
  }

  #named(names: readonly string[]): SupervisedProcess[] {
    return this.#children.filter(({ plan }) => names.includes(plan.name));
  }

  async #stopOrWarn(child: SupervisedProcess): Promise<void> {
    const { stopTimeoutMs, warn } = this.options;
    if ((await child.stop(stopTimeoutMs)) === 'killed')
      warn(`${child.plan.name} did not stop within ${stopTimeoutMs / 1000} s and was killed`);
  }

  #actOn(action: Action, names: readonly string[]): Promise<ActionOutcome[]> {
    if (action === 'start') return this.#start(names);
    if (action !== 'resume') for (const start of this.#pendingStarts) start.yielding.abort();
    const children = this.#named(names);
    const outcomes = this.#apply(action, children);
    if (action === 'kill' || action === 'stop') {
      for (const start of this.#pendingStarts)
        for (const child of children) start.superseded.set(child, action === 'kill' ? 'killed' : 'stopped');
      const forget = (): boolean => this.#pendingStops.delete(outcomes);
      this.#pendingStops.set(outcomes, children);
      outcomes.then(forget, forget);
    }
    return outcomes;
  }

  /** Waits for earlier kills and stops of the same processes. A later kill or stop takes precedence over this start. */
  async #start(names: readonly string[]): Promise<ActionOutcome[]> {
    const start: PendingStart = { superseded: new Map(), yielding: new AbortController() };
    this.#pendingStarts.add(start);
    try {
      const earlier = [...this.#pendingStops].filter(([, children]) => children.some(({ plan }) => names.includes(plan.name)));
      await Promise.allSettled(earlier.map(([stop]) => stop));
      return await this.#apply('start', this.#named(names), start);
    } finally {
      this.#pendingStarts.delete(start);
      start.yielding.abort();
    }
  }

  async #apply(action: Action, children: readonly SupervisedProcess[], start?: PendingStart): Promise<ActionOutcome[]> {
    const outcomes = new Map<SupervisedProcess, ActionOutcome>();
    const applyTo = async (child: SupervisedProcess): Promise<void> => {
      const [done, text] = await this.#applyTo(child, action, start);
      outcomes.set(child, { name: child.plan.name, done, text });
    };
    if (action === 'start') await inStages(START_ORDER, children, applyTo);
    else if (action === 'stop') await inStages(START_ORDER.toReversed(), children, applyTo);
    else await Promise.all(children.map(applyTo));
    return children.map((child) => outcomes.get(child)!);
  }

  async #applyTo(child: SupervisedProcess, action: Action, start?: PendingStart): Promise<[done: boolean, text: string]> {
    const { state } = child;
    if (!child.alive && action !== 'start' && action !== 'resume') return [true, 'was not running'];
    switch (action) {
      case 'kill':
        await child.kill();
        return [true, 'killed'];
      case 'stop':
        return [true, await child.stop(this.options.stopTimeoutMs)];
      case 'start':
        if (child.alive && state !== 'starting') return [state === 'running', `is ${state}`];
        if (this.#isClosing) return [false, 'not started: the cluster is stopping'];
        return this.#startChild(child, start!);
      case 'pause':
        if (state !== 'running') return [state === 'paused', `is ${state}`];
        child.pause();
        return [true, 'paused'];
      case 'resume':
        if (state !== 'paused') return [true, 'was not paused'];
        child.resume();
        return [true, 'resumed'];
    }
  }

  #startChild(child: SupervisedProcess, { superseded, yielding }: PendingStart): Promise<[done: boolean, text: string]> {
    if (superseded.has(child)) return Promise.resolve([true, `not started: ${superseded.get(child)} meanwhile`]);
    const isNew = !child.alive;
    const started = child.start(this.options.startTimeoutMs);
    const isNeeded = this.processes.some(
      ({ role, zone, state }) => role === 'store' && zone !== child.plan.zone && state !== 'running',
    );
    // A store node's first seconds are as expensive as its warm-up, so it keeps yielding while its zone's gateway starts.
    if (isNew && !isNeeded && !yielding.signal.aborted) child.yieldCpuUntil(yielding.signal);
    return started.then(
      () => [true, 'started'],
      (error: Error) => [false, error.message],
    );
  }
}

/** Runs the action on one role at a time, and on all processes of that role at once. */
async function inStages(
  order: typeof START_ORDER,
  children: readonly SupervisedProcess[],
  action: (child: SupervisedProcess) => Promise<void>,
): Promise<void> {
  for (const role of order) await Promise.all(children.filter(({ plan }) => plan.role === role).map(action));
}
