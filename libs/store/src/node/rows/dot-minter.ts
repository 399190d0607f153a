/**
 * Mints unique dots. Each row has its own counter per actor, so that contexts compress into intervals. The next counter is higher
 * than any that the row has applied from this actor, and than any prepared on this node. A prepared delta may be committed hours
 * later (row model, "One operation, many attempts"), so its dot is spent as soon as it is handed out. The minter remembers the
 * dot until it is durable in the row, because a failed local write makes the row forget a dot that other replicas may have
 * acknowledged (F10).
 *
 * An actor lasts only as long as this in-memory state. The node takes a fresh actor on every start and whenever a row may have
 * lost data. Keeping the actor across clean stops would require every counter to be durable before PREPARE responds.
 */
import type { RowKey } from '@app/contracts';
import { InFlightMap, type Random } from '@app/time';
import { actorIdFrom, type ActorId, type Dot } from '../../core/causality/dot.js';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { rowId } from './row-records.js';

/**
 * Maximum number of rows with a prepared dot that is not durable yet. Beyond this, a fresh actor is cheaper than tracking them.
 */
const PREPARED_ROWS_MAX = 100_000;

export class DotMinter {
  #actor: ActorId;
  #prepared = new InFlightMap<string, number>();

  constructor(private readonly random: Random) {
    this.#actor = actorIdFrom(random.bytes(8));
  }

  mint(key: RowKey, context: CausalContext): Dot {
    if (this.#prepared.size >= PREPARED_ROWS_MAX) this.renewActor();
    const id = rowId(key);
    const counter = Math.max(context.highest(this.#actor), this.#prepared.get(id) ?? 0) + 1;
    this.#prepared.set(id, counter);
    return { actor: this.#actor, counter };
  }

  rowDurable(key: RowKey, context: CausalContext): void {
    if (this.#prepared.size === 0) return;
    const id = rowId(key);
    if (context.highest(this.#actor) >= (this.#prepared.get(id) ?? Infinity)) this.#prepared.delete(id);
  }

  /** Switches to a fresh actor, so that a forgotten dot can never be minted again. */
  renewActor(): void {
    this.#actor = actorIdFrom(this.random.bytes(8));
    this.#prepared = new InFlightMap();
  }
}
