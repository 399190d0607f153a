/**
 * A simple model to compare the store with: a shopping cart as Dynamo's clients keep it. A version is the whole cart with a vector
 * clock. A write replaces the versions that its context covers, and concurrent versions are merged into the union of their items.
 * A clock with more than `clockEntriesMax` entries drops its oldest, as Dynamo does.
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.4 and 6.3.
 */
export interface CartVersion {
  readonly items: ReadonlySet<string>;
  /** Counter and time of the last write, by node. */
  readonly clock: ReadonlyMap<string, { readonly counter: number; readonly at: number }>;
}

type Clock = CartVersion['clock'];

const EMPTY: CartVersion = { items: new Set(), clock: new Map() };

const descends = (younger: Clock, older: Clock): boolean =>
  [...older].every(([node, { counter }]) => (younger.get(node)?.counter ?? 0) >= counter);

export class UnionCart {
  readonly #versions = new Map<string, readonly CartVersion[]>();
  #writes = 0;

  constructor(
    readonly replicas: readonly string[],
    private readonly clockEntriesMax = Infinity,
  ) {
    for (const replica of replicas) this.#versions.set(replica, []);
  }

  /** Reads at one replica: returns the union of its versions. */
  read(replica: string): CartVersion {
    const versions = this.#versions.get(replica)!;
    const clock = new Map<string, { counter: number; at: number }>();
    for (const version of versions) {
      for (const [node, entry] of version.clock) if (entry.counter > (clock.get(node)?.counter ?? 0)) clock.set(node, entry);
    }
    return versions.length === 0 ? EMPTY : { items: new Set(versions.flatMap(({ items }) => [...items])), clock };
  }

  items(replica: string): string[] {
    return [...this.read(replica).items].sort();
  }

  /** Number of entries in the largest clock. */
  get largestClock(): number {
    return Math.max(...[...this.#versions.values()].flat().map(({ clock }) => clock.size));
  }

  /**
   * Reads the cart from a replica, edits it, and writes it back.
   * @param coordinator the node whose clock entry is incremented
   */
  change(replica: string, edit: (items: Set<string>) => void, coordinator = replica): void {
    const { items, clock } = this.read(replica);
    const edited = new Set(items);
    edit(edited);
    const moved = new Map(clock);
    moved.set(coordinator, { counter: (clock.get(coordinator)?.counter ?? 0) + 1, at: ++this.#writes });
    if (moved.size > this.clockEntriesMax) {
      const [[oldest]] = [...moved].sort(([, a], [, b]) => a.at - b.at) as [[string, unknown]];
      moved.delete(oldest);
    }
    this.#versions.set(replica, [{ items: edited, clock: moved }]);
  }

  add(replica: string, item: string): void {
    this.change(replica, (items) => items.add(item));
  }

  remove(replica: string, item: string): void {
    this.change(replica, (items) => items.delete(item));
  }

  /** Exchanges the versions of these replicas. A version is dropped if another one descends from it. */
  exchange(...replicas: readonly string[]): void {
    const all = replicas.flatMap((replica) => this.#versions.get(replica)!);
    const kept = all.filter(
      (version, i) =>
        !all.some(
          (other, j) => i !== j && descends(other.clock, version.clock) && (!descends(version.clock, other.clock) || j < i),
        ),
    );
    for (const replica of replicas) this.#versions.set(replica, kept);
  }
}
