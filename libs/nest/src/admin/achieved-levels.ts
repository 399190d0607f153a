/** Counts responses by achieved consistency level and replica count, and counts fallbacks, repairs and hedges. */
import type { ConsistencyLevel } from '@app/contracts';
import type { Achieved } from '@app/list-store';

const REPLICAS_MAX = 9;

export class LevelCount {
  /**
   * Response counts, indexed by the number of replicas that replied in time. Index 0 is used if the store did not report that
   * number.
   */
  readonly direct = new Array<number>(REPLICAS_MAX + 1).fill(0);
  /** The same counts for responses that used the request's fallback level. */
  readonly fallback = new Array<number>(REPLICAS_MAX + 1).fill(0);
  /** Reads that triggered a read repair. */
  repaired = 0;
  /** Reads for which the coordinator queried an extra replica because another one was slow. */
  hedged = 0;
}

export class AchievedLevels {
  readonly byLevel = new Map<ConsistencyLevel, LevelCount>();

  count({ level, replicas, fallback, repaired, hedged }: Achieved): void {
    let counts = this.byLevel.get(level);
    if (counts === undefined) this.byLevel.set(level, (counts = new LevelCount()));
    counts[fallback === true ? 'fallback' : 'direct'][Math.min(replicas?.length ?? 0, REPLICAS_MAX)]!++;
    if (repaired === true) counts.repaired++;
    if (hedged === true) counts.hedged++;
  }
}
