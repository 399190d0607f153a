/** The mixed workload at a fixed rate, in measured and unmeasured periods. Between periods, background work ends at full speed. */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { type OpenLoopResult, runOpenLoop } from '../../test/support/load/timed-load.js';
import type { Bench } from '../bench.js';
import type { Workload } from '../comparison/workload.js';
import type { Server } from '../targets.js';

const LOOK_EVERY_MS = 1_000;
const WORK_MAX_SECONDS = 600;

export interface Period extends OpenLoopResult {
  readonly name: string;
}

/** Defaults: all hosts and all users. */
interface Target {
  readonly urls?: readonly string[];
  readonly userCount?: number;
}

export class SteadyLoad {
  readonly periods: Period[] = [];
  /** Closes idle connections before the gateways do. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 4_000 });

  constructor(
    private readonly bench: Bench,
    private readonly server: Pick<Server, 'urls'>,
    private readonly workload: Workload,
    private readonly onPeriod: (period: Period) => void,
  ) {}

  /**
   * Measures until `work` ends or the time limit is reached, and then waits for `work` without a load.
   * @param lengths multiplies the time limit
   */
  async measure(name: string, work: Promise<unknown>, target: Target = {}, lengths = 1): Promise<void> {
    this.periods.push({ name, ...(await this.#send(work, lengths * this.bench.size.housekeepingSeconds, target)) });
    this.onPeriod(this.periods.at(-1)!);
  }

  async sendDuring(work: Promise<unknown>, target: Target = {}): Promise<void> {
    await this.#send(work, WORK_MAX_SECONDS, target);
  }

  async #send(work: Promise<unknown>, seconds: number, target: Target): Promise<OpenLoopResult> {
    const users = { first: 0, count: target.userCount ?? this.workload.userCount };
    const next = this.workload.mixed(target.urls ?? this.server.urls, users, users);
    const perSecond = this.bench.size.housekeepingPerSecond;
    let isOver = false;
    const sending = runOpenLoop({ perSecond, seconds, next, agent: this.#agent, goesOn: () => !isOver });
    await work.finally(() => (isOver = true));
    return sending;
  }
}

/** @throws Error if the condition does not hold within ten minutes */
export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + 1_000 * WORK_MAX_SECONDS;
  while (!(await holds())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for ${String(holds)}`);
    await delay(LOOK_EVERY_MS);
  }
}
