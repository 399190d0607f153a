/** One complete copy of the cache, sharded over the nodes of a zone. */
import type { CacheNode, CacheNodeState } from './cache-node.js';
import { Ketama } from './ketama.js';

export interface Lookups {
  readonly hits: number;
  readonly misses: number;
}

/** This process's cumulative lookup counts. A second lookup after a miss in another zone is not counted. */
export interface CacheZoneState extends Lookups {
  readonly zone: string;
  readonly isWriteOnly: boolean;
  /** The lookups of the last 30 to 40 seconds. */
  readonly recent: Lookups;
  readonly nodes: readonly CacheNodeState[];
}

export const SAMPLE_EVERY_MS = 10_000;
const SAMPLES = 4;

export class CacheZone {
  isWriteOnly = false;
  #nodes: readonly CacheNode[] = [];
  #ring!: Ketama<CacheNode>;
  #hits = 0;
  #misses = 0;
  #samples: readonly Lookups[] = [{ hits: 0, misses: 0 }];

  constructor(readonly name: string) {}

  /** Only an operator changes the ring. If failures changed it, a key could have a stale value on a second node. */
  assign(nodesByLabel: ReadonlyMap<string, CacheNode>): void {
    this.#nodes = [...nodesByLabel.values()];
    this.#ring = new Ketama(nodesByLabel);
  }

  /** Returns the node that owns the point, or null unless its circuit is closed. */
  nodeAt(point: number): CacheNode | null {
    const node = this.#ring.ownerOf(point);
    return node.circuit === 'closed' ? node : null;
  }

  count(isHit: boolean): void {
    if (isHit) this.#hits++;
    else this.#misses++;
  }

  sample(): void {
    this.#samples = [...this.#samples, { hits: this.#hits, misses: this.#misses }].slice(-SAMPLES);
  }

  state(): CacheZoneState {
    const [hits, misses, oldest] = [this.#hits, this.#misses, this.#samples[0]!];
    const recent = { hits: hits - oldest.hits, misses: misses - oldest.misses };
    return {
      zone: this.name,
      isWriteOnly: this.isWriteOnly,
      hits,
      misses,
      recent,
      nodes: this.#nodes.map((node) => node.state()),
    };
  }
}
