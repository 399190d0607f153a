/**
 * Mints dots, the unique ids of operations. A dot consists of an actor (a random id of this node) and a counter. Each row has its
 * own counter per actor, so that contexts compress into intervals.
 *
 * A new counter value must be higher than every value of this actor that the row has applied or that this node has prepared. A
 * prepared delta may be committed hours later (row model, "One operation, many attempts"), so its dot is used up as soon as it is
 * handed out. The minter remembers the dot until the dot is durable in the row. If the local write fails, the row forgets the
 * dot, although other replicas may have acknowledged it (F10).
 *
 * An actor lasts only as long as this in-memory state. The node takes a fresh actor on every start and whenever a row may have
 * lost data. Keeping the actor across clean stops would require every counter to be durable before PREPARE responds.
 */
import { assert, type RowKey } from '@app/contracts';
import { InFlightMap, type Random } from '@app/time';
import { actorIdFrom, COUNTER_MAX, type ActorId, type Dot } from '../../core/causality/dot.js';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { rowId } from './row-records.js';

/**
 * Maximum number of rows with a prepared dot that is not durable yet. Beyond this limit, switching to a fresh actor is cheaper
 * than tracking more rows.
 */
const PREPARED_ROWS_MAX = 100_000;

export class DotMinter {
  #actor: ActorId;
  #prepared = new InFlightMap<string, number>();
  #spare: Dot | null = null;

  constructor(private readonly random: Random) {
    this.#actor = actorIdFrom(random.bytes(8));
  }

  /** Runs a task that mints at most one dot, and gives it `spare` instead: a dot that no delta can bring into the row (F55). */
  reusing<T>(spare: Dot | null, task: () => T): T {
    this.#spare = spare;
    try {
      return task();
    } finally {
      this.#spare = null;
    }
  }

  mint(key: RowKey, context: CausalContext): Dot {
    if (this.#spare !== null) return this.#spare;
    if (this.#prepared.size >= PREPARED_ROWS_MAX) this.renewActor();
    const id = rowId(key);
    const counter = Math.max(context.highest(this.#actor), this.#prepared.get(id) ?? 0) + 1;
    // Only a forged dot uses up a row's counters. Renewing the node's actor would grow the contexts of all other rows too.
    if (counter > COUNTER_MAX) return { actor: actorIdFrom(this.random.bytes(8)), counter: 1 };
    assert(!context.has({ actor: this.#actor, counter }), 'a new dot is not in the context of its row (F10)');
    this.#prepared.set(id, counter);
    return { actor: this.#actor, counter };
  }

  rowDurable(key: RowKey, context: CausalContext): void {
    if (this.#prepared.size === 0) return;
    const id = rowId(key);
    if (context.highest(this.#actor) >= (this.#prepared.get(id) ?? Infinity)) this.#prepared.delete(id);
  }

  get actor(): ActorId {
    return this.#actor;
  }

  /** Switches to a fresh actor, so that a forgotten dot can never be minted again. */
  renewActor(): void {
    this.#actor = actorIdFrom(this.random.bytes(8));
    this.#prepared = new InFlightMap();
  }
}
