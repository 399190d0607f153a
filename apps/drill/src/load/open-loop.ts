/** Runs a plan: hands each arrival to a device when it is due, and reports the results. */
import type { Clock, SeededRandom } from '@app/time';
import { arrivals } from './arrivals.js';
import type { FollowedWrites } from './followed-writes.js';
import type { LoadPlan } from './load-plan.js';
import type { Population } from './population.js';
import type { Sample } from './sample.js';

export interface OpenLoopPorts {
  readonly plan: LoadPlan;
  readonly population: Population;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly followed?: FollowedWrites | undefined;
  readonly onSample: (sample: Sample) => void;
}

export class OpenLoop {
  inFlight = 0;
  sent = 0;
  #isOver = false;
  #isStopped = false;

  constructor(private readonly ports: OpenLoopPorts) {}

  /** @param done called when the last operation has succeeded or failed */
  start(done: () => void, startMs = this.ports.clock.monotonicMs()): void {
    const { plan, clock, random } = this.ports;
    const due = arrivals(plan, random);
    let next = due.next();
    const settle = (): void => {
      if (this.#isOver && this.inFlight === 0) done();
    };
    const step = (): void => {
      if (this.#isStopped) next = { done: true, value: undefined };
      // Start everything that is due by now. Arrivals are never dropped because the generator was late.
      while (next.done !== true && startMs + next.value <= clock.monotonicMs()) {
        this.#arrive(startMs + next.value, settle);
        next = due.next();
      }
      if (next.done === true) {
        this.#isOver = true;
        settle();
      } else clock.after(Math.max(0, startMs + next.value - clock.monotonicMs()), step);
    };
    step();
  }

  /** Starts no further operations. */
  stop(): void {
    this.#isStopped = true;
  }

  #arrive(dueMs: number, settle: () => void): void {
    const { population, plan, random, onSample, clock } = this.ports;
    const { device, action, release } = population.next();
    const isReadBack = action.kind === 'add' && device.profile.kind === 'roaming' && random.fraction() < plan.readBackShare;
    if (!population.owns(device)) return release();
    this.sent++;
    this.inFlight++;
    const finish = (sample: Sample): void => {
      onSample(sample);
      release();
      this.inFlight--;
      settle();
    };
    const follow = this.ports.followed?.begin(device, action);
    device.perform(action, dueMs, (sample) => {
      follow?.(sample);
      if (!isReadBack || !sample.ok) return finish(sample);
      onSample(sample);
      device.perform({ kind: 'list' }, clock.monotonicMs(), finish);
    });
  }
}
