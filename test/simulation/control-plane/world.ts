/** What the parts of one simulated deployment share: time, chance, the store nodes, the links between hosts, and the trace. */
import { testCluster, type TestCluster } from '@app/store/testing';
import { repeat, SeededRandom, type SimClock } from '@app/time';
import { Links } from './links.js';

export type Rule =
  | 'quorum-lost'
  | 'untrue-verdict'
  | 'unreachable-member'
  | 'change-never-ends'
  | 'state-diverges'
  | 'add-lost'
  | 'exception';

export interface Violation {
  readonly rule: Rule;
  readonly what: string;
}

export class World {
  readonly store: TestCluster;
  readonly clock: SimClock;
  /** Separate from the store's generator, so that a seed keeps its plan when the store's code changes. */
  readonly random: SeededRandom;
  readonly links = new Links();
  readonly trace: string[] = [];
  /** The first violation, which ends the run. */
  violation: Violation | null = null;

  constructor(seed: number, hostsPerZone: number, isSyncSlow: boolean) {
    this.store = testCluster({ seed, nodesPerZone: hostsPerZone, survive: 'zone' });
    this.clock = this.store.clock;
    this.random = new SeededRandom(~seed);
    this.store.network.onDelivery = (message) => this.links.passesOnWire(message);
    if (isSyncSlow) this.#slowDownSyncs();
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  between(least: number, most: number): number {
    return least + this.random.below(most - least + 1);
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(durationMs, resolve));
  }

  note(event: string): void {
    this.trace.push(`${(this.nowMs / 1_000).toFixed(3).padStart(9)} ${event}`);
  }

  violate(rule: Rule, what: string): void {
    this.violation ??= { rule, what };
  }

  /** Runs a task in the background. An error ends the run. */
  spawn(task: Promise<unknown>): void {
    task.catch((error: Error) => this.violate('exception', error.stack ?? error.message));
  }

  /**
   * Advances time until `isOver` or a violation. The control plane uses promises. All of them run before the next task does, and
   * nothing else is waited for, so the order of events depends only on the seed.
   */
  async run(isOver: () => boolean): Promise<void> {
    do await new Promise((resolve) => process.nextTick(resolve));
    while (this.violation === null && !isOver() && this.clock.step());
  }

  /** The lists are tiny, so a node would fetch its rows at once. With a limit that is lifted only now and then, it takes seconds. */
  #slowDownSyncs(): void {
    const { store, clock } = this;
    let ticks = 0;
    const limit = (name: string): void => store.node(name).setRebuildRate(ticks % 10 === 9 ? 1e9 : 20);
    store.onStart = limit;
    repeat(
      clock,
      () => 1_000,
      () => {
        ticks++;
        for (const name of store.nodes) if (store.isUp(name)) limit(name);
      },
    );
  }
}
