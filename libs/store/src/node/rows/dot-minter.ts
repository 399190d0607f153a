/**
 * Mints dots, each exactly once. Counters run per actor and row, so that contexts stay intervals. The next counter is above everything the
 * row has applied from this actor, and above everything prepared here: a prepared delta may come back hours later (row model, 3b), so its
 * dot is spent as soon as it is handed out. The minter remembers it until the row has it on disk. If the disk fails during that write, the
 * row forgets the dot, though other replicas may have acknowledged it (F10).
 *
 * An actor lives as long as this memory. Every start, and any doubt about what a row held, takes a fresh one. To keep it over clean stops,
 * every counter would have to be on disk before PREPARE answers.
 */
import type { RowKey } from '@app/contracts';
import { InFlightMap, type Random } from '@app/time';
import { actorIdFrom, type ActorId, type Dot } from '../../core/causality/dot.js';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { rowId } from './row-records.js';

/** Rows with a prepared dot that is not on disk yet. Above this, a fresh actor costs less than remembering. */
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

  /** Continues as a fresh actor, so that no dot this memory may have forgotten is minted again. */
  renewActor(): void {
    this.#actor = actorIdFrom(this.random.bytes(8));
    this.#prepared = new InFlightMap();
  }
}
