/** Clusters of different sizes in virtual time, with the same number of rows and writes per node. */
import { TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { VALUE } from './films.js';
import { OPERATIONS, type Passed, Traffic } from './traffic.js';

const ZONES = ['a', 'b', 'c'];
const USERS_PER_NODE = 10;
/** Time for the nodes to build their Merkle trees, get witnesses for their directories, and discover each other. */
const WARM_UP_SECONDS = 15;

/** The request kinds of each background mechanism. */
export const BACKGROUND = {
  gossip: ['gossip', 'learn'],
  'anti-entropy': ['tree', 'leaves'],
  heartbeats: ['ping'],
  witnesses: ['witness'],
  confirmations: ['confirm'],
} as const;
export type Mechanism = keyof typeof BACKGROUND;

/**
 * Each second, a node sends heartbeats to six quiet peers and its log position to six. It confirms its one
 * add to two replicas. Requests and responses both count.
 */
export const MOST_MESSAGES = { heartbeats: 12, witnesses: 12, confirmations: 4 } as const;

export class GrowingCluster {
  readonly #cluster: TestCluster;
  readonly #traffic: Traffic;
  readonly #random = new SeededRandom(5);
  readonly #users: number;
  #added = 0;

  /** @param nodes a multiple of three */
  constructor(readonly nodes: number) {
    this.#cluster = new TestCluster({ seed: 3, zones: ZONES, nodesPerZone: nodes / ZONES.length });
    this.#users = nodes * USERS_PER_NODE;
    for (let user = 0; user < this.#users; user++) this.#add(`user-${user}`);
    this.#traffic = new Traffic(this.#cluster);
    this.run(WARM_UP_SECONDS);
  }

  /** Advances time, with one add per second and node. */
  run(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      const untilMs = this.#cluster.clock.monotonicMs() + 1_000;
      for (let add = 0; add < this.nodes; add++) this.#add(this.#anyUser());
      this.#cluster.advance(Math.max(0, untilMs - this.#cluster.clock.monotonicMs()));
    }
  }

  /** Returns the average traffic per operation, over many rows. */
  perOperation(kind: 'add' | 'list', count: number): Passed {
    this.#traffic.reset();
    for (let operation = 0; operation < count; operation++) {
      if (kind === 'add') this.#add(this.#anyUser());
      else this.#cluster.list(this.#anyUser(), { limit: 50 });
    }
    this.#cluster.advance(100);
    return each(this.#traffic.of(OPERATIONS), count);
  }

  /** Returns the background traffic per node and second, while adds continue. */
  background(seconds: number): Readonly<Record<Mechanism, Passed>> {
    this.#traffic.reset();
    this.run(seconds);
    const passed = Object.entries(BACKGROUND).map(([mechanism, kinds]) => [
      mechanism,
      each(this.#traffic.of(kinds), this.nodes * seconds),
    ]);
    return Object.fromEntries(passed) as Record<Mechanism, Passed>;
  }

  #add(user: string): void {
    this.#cluster.add(user, `film-${this.#added++}`, { value: VALUE.toString() });
  }

  #anyUser = (): string => `user-${this.#random.below(this.#users)}`;
}

const each = ({ messages, bytes }: Passed, of: number): Passed => ({ messages: messages / of, bytes: bytes / of });
