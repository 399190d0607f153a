/** Kills, stops, starts, pauses and resumes processes: kills and pauses all at once, as the loss of a zone would, the rest in order. */
import { type Action, type ActionOutcome, START_ORDER } from '@app/cluster-admin';
import type { SupervisedProcess } from './supervised-process.js';

export interface ActionLimits {
  readonly startTimeoutMs: number;
  readonly stopTimeoutMs: number;
  /** Aborted when the whole cluster stops, after which nothing is started. */
  readonly ending: AbortSignal;
}

/** Processes that a start must skip, because they were killed or stopped after it began. */
type Superseded = Map<SupervisedProcess, 'killed' | 'stopped'>;

export class ProcessActions {
  /** Kills and stops in progress, with their processes. */
  readonly #endings = new Map<Promise<unknown>, readonly SupervisedProcess[]>();
  readonly #starts = new Set<Superseded>();

  constructor(private readonly limits: ActionLimits) {}

  /**
   * Settles once every process is in the requested state or has failed to reach it; outcomes are in the order of the processes. A start
   * first waits for kills and stops of the same processes, and skips those that are killed or stopped later.
   * @param choose called again after that wait, to leave out processes that were removed in the meantime
   */
  async act(action: Action, choose: () => readonly SupervisedProcess[]): Promise<ActionOutcome[]> {
    if (action === 'start') return this.#start(choose);
    const chosen = choose();
    const acting = this.#act(action, chosen);
    if (action === 'kill' || action === 'stop') {
      for (const overruled of this.#starts)
        for (const child of chosen) overruled.set(child, action === 'kill' ? 'killed' : 'stopped');
      const forget = () => this.#endings.delete(acting);
      this.#endings.set(acting, chosen);
      acting.then(forget, forget);
    }
    return acting;
  }

  async #start(choose: () => readonly SupervisedProcess[]): Promise<ActionOutcome[]> {
    const overruled: Superseded = new Map();
    this.#starts.add(overruled);
    try {
      const chosen = choose();
      await Promise.allSettled(
        [...this.#endings].flatMap(([ending, children]) => (children.some((child) => chosen.includes(child)) ? [ending] : [])),
      );
      return await this.#act('start', choose(), overruled);
    } finally {
      this.#starts.delete(overruled);
    }
  }

  async #act(action: Action, chosen: readonly SupervisedProcess[], overruled: Superseded = new Map()): Promise<ActionOutcome[]> {
    const outcomes = new Map<SupervisedProcess, ActionOutcome>();
    const one = async (child: SupervisedProcess) => {
      const [done, text] = await actOnOne(action, child, this.limits, overruled);
      outcomes.set(child, { name: child.plan.name, done, text });
    };
    if (action === 'start') await inStages(START_ORDER, chosen, one);
    else if (action === 'stop') await inStages(START_ORDER.toReversed(), chosen, one);
    else await Promise.all(chosen.map(one));
    return chosen.flatMap((child) => outcomes.get(child) ?? []);
  }
}

/** Runs the action on one role after the other, and on all processes of a role at once. */
export async function inStages(
  order: typeof START_ORDER,
  children: readonly SupervisedProcess[],
  action: (child: SupervisedProcess) => Promise<void>,
): Promise<void> {
  for (const role of order) {
    await Promise.all(children.filter(({ plan }) => plan.role === role).map(action));
  }
}

async function actOnOne(
  action: Action,
  child: SupervisedProcess,
  limits: ActionLimits,
  overruled: Superseded,
): Promise<[done: boolean, text: string]> {
  const { state } = child;
  switch (action) {
    case 'kill':
      if (!child.alive) return [true, 'was not running'];
      await child.kill();
      return [true, 'killed'];
    case 'stop':
      if (!child.alive) return [true, 'was not running'];
      return [true, await child.stop(limits.stopTimeoutMs)];
    case 'start':
      if (child.alive && state !== 'starting') return [state === 'running', `is ${state}`];
      if (limits.ending.aborted) return [false, 'not started: the cluster is stopping'];
      // The later command wins.
      if (overruled.has(child)) return [true, `not started: ${overruled.get(child)} meanwhile`];
      return child.start(limits.startTimeoutMs).then(
        () => [true, 'started'],
        (error: Error) => [false, error.message],
      );
    case 'pause':
      if (!child.alive) return [true, 'was not running'];
      if (state === 'running') child.pause();
      return state === 'running' ? [true, 'paused'] : [state === 'paused', `is ${state}`];
    case 'resume':
      if (state !== 'paused') return [true, 'was not paused'];
      child.resume();
      return [true, 'resumed'];
  }
}
