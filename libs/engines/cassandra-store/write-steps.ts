/**
 * The steps that all writes share. A write reads its items and the row's head at quorum, plans the change (plan-write.ts), and
 * applies the change as one mutation. The mutation's timestamp is higher than any timestamp that was read, so the mutation wins
 * regardless of clock skew. A retried mutation keeps its timestamp, so it is idempotent. Lightweight transactions would order
 * concurrent writes, but they need four times the round trips and fail more often during an outage. Only conditional
 * writes use them (conditional-write.ts).
 */
import {
  type CallContext,
  CASSANDRA_REMOVALS_KEPT_MS,
  CASSANDRA_RETRY_SHARE,
  type ConsistencyLevel,
  type RowKey,
  SYSTEM_TABLE,
  TriptychError,
} from '@app/contracts';
import { type Achieved, KeyedQueue, type RowReply } from '@app/list-store';
import type { Random } from '@app/time';
import { map, type Observable, of, throwError } from 'rxjs';
import { achievedBy } from './achieved.js';
import { type AtLevel, atLevels, type Levels, readTimeout } from './at-levels.js';
import type { Coordinated, Mutation, RowRead } from './partitions.js';
import type { DatacenterOptions } from './datacenter-sessions.js';
import { cqlLevelOf } from './levels.js';
import type { ListTable } from './list-table.js';
import { timeAfter } from './plan-write.js';
import { writerMark } from './position.js';
import { encodeSeen, type Seen } from './seen.js';
import { Stamps } from './stamps.js';
import { within } from './within.js';
import type { WriteInputs } from './write-plan.js';

export interface WriteStepsOptions extends DatacenterOptions {
  readonly random: Random;
  /** Returns the number of replicas of each list, or null if it is unknown. */
  readonly replicationFactor?: () => number | null;
  /** Returns the minimum time for which Cassandra keeps tombstones. Default: 10 days, which is Cassandra's default. */
  readonly removalsKeptMs?: () => number;
}

export class WriteSteps {
  readonly stamps: Stamps;
  readonly #countingAdds: KeyedQueue;
  readonly #mark: string;
  /** The number of writes that ended with an unknown outcome. */
  uncertainWrites = 0;

  constructor(readonly options: WriteStepsOptions) {
    this.stamps = new Stamps(options.clock);
    this.#countingAdds = new KeyedQueue(options.clock);
    this.#mark = writerMark(options.random);
  }

  /**
   * Reads items before a write. The read uses the write's consistency level, because if nothing needs to change, the response is
   * based on this read alone.
   */
  read(key: RowKey, items: readonly string[], levels: Levels, context: CallContext): Observable<AtLevel<RowRead>> {
    const { partitions, clock } = this.options;
    return atLevels(clock, levels, context.deadlineMs, (consistency, timeoutMs) =>
      partitions.readItems(key, items, { consistency, timeoutMs }),
    );
  }

  /** Serializes adds that need an exact item count, so that each sees the earlier ones. */
  inOrder<T>(isCounting: boolean, { table, row }: RowKey, context: CallContext, work: () => Observable<T>): Observable<T> {
    return isCounting ? this.#countingAdds.take(`${table}/${row}`, this.#leftMs(context), readTimeout, work) : work();
  }

  /** Collects the inputs for planning a write. Reads the whole list only if `isWhole` is set. */
  inputs(
    table: ListTable,
    key: RowKey,
    read: RowRead,
    isWhole: boolean,
    overrides: number,
    seen: Seen,
    level: ConsistencyLevel,
    context: CallContext,
    count = 1,
  ): Observable<WriteInputs> {
    const { partitions, clock } = this.options;
    const inputsOf = (headStamp: number): Omit<WriteInputs, 'places'> => {
      const first = this.stamps.next(Math.max(headStamp, overrides, seen.stamp), count);
      // An erasure's time is stored as a date in the system table. That date must not be later than the clear that follows.
      const nowMs = timeAfter(key.table === SYSTEM_TABLE ? 0 : headStamp, clock.wallMs());
      const rewritesFound = (this.options.datacenterTag?.() ?? null) !== null;
      const hasFields = table.updatable === true && read.hasFields === true;
      return { table, overrides, rewritesFound, hasFields, stamp: first + count - 1, nowMs, mark: this.#mark };
    };
    if (!isWhole) return of({ ...inputsOf(read.head.stamp), places: null });
    const timeoutMs = this.#leftMs(context);
    return partitions.readPlaces(key, { consistency: cqlLevelOf(level), timeoutMs }).pipe(
      within(clock, timeoutMs, readTimeout),
      map(({ head, places }) => ({ ...inputsOf(Math.max(head.stamp, read.head.stamp)), places })),
    );
  }

  /** Returns the reply to a write that would change nothing, according to the preceding read. */
  unchanged(read: RowRead, at: Omit<AtLevel<unknown>, 'value'>, { pending }: Seen): RowReply {
    return { achieved: this.achieved(read, at), seen: encodeSeen({ stamp: read.head.stamp, pending }) };
  }

  mutate(key: RowKey, mutation: Mutation, levels: Levels, context: CallContext): Observable<AtLevel<Coordinated>> {
    // Nothing has been sent yet, so the write is known not to have been applied.
    if (this.#leftMs(context) <= 0) return throwError(readTimeout);
    const late = () => new TriptychError('DEADLINE_EXCEEDED', 'the deadline passed before Cassandra acknowledged the write');
    const { partitions, clock } = this.options;
    return atLevels(
      clock,
      levels,
      context.deadlineMs,
      (consistency, timeoutMs) => partitions.write(key, mutation, { consistency, timeoutMs }),
      late,
    );
  }

  /** An add with an unknown outcome may be retried only if its timestamp is no older than the one returned here. */
  oldestRepeated(): number {
    const { clock, removalsKeptMs = () => CASSANDRA_REMOVALS_KEPT_MS } = this.options;
    return 1_000 * (clock.wallMs() - CASSANDRA_RETRY_SHARE * removalsKeptMs());
  }

  achieved(answered: Coordinated, at: Omit<AtLevel<unknown>, 'value'>): Achieved {
    return achievedBy(answered, at, this.options.replicationFactor?.() ?? null);
  }

  #leftMs({ deadlineMs }: CallContext): number {
    return deadlineMs - this.options.clock.monotonicMs();
  }
}
