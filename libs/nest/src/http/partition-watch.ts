/**
 * Notices that this gateway's zone has been cut off, or its machine paused, by reading from a quorum at intervals. The reads
 * continue while the gateway has no connections, because the kernel does not report a connection whose handshake a cut interrupted.
 */
import { catchError, concatMap, EMPTY, repeat, type Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { type GetRequest, serviceContext, WRITE_BUDGET } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { SETTINGS_ROW } from '@app/settings';
import type { Clock } from '@app/time';

const { partitionMinMs, probePauseMs } = WRITE_BUDGET;
/** TCP's first retransmission delay on a new connection, at most, and its longest one (RFC 6298). */
const FIRST_RETRANSMISSION_MS = 3_000;
const LONGEST_RETRANSMISSION_MS = 120_000;

/** Times are monotonic, in ms. */
export class PartitionWatch {
  #reachedQuorumMs = -Infinity;
  /** The latest partition. Partitions that follow each other closely count as one, because retransmissions can span them. */
  #beganMs = -Infinity;
  #endedMs = -Infinity;
  #retransmittingUntilMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /** Reads until the result is unsubscribed. */
  start(store: Pick<ListStore, 'get'>, gatewayName: string): Subscription {
    const { clock } = this;
    // Each gateway reads a different row, which does not exist, so that the reads spread over the store nodes.
    const request: GetRequest = { table: SETTINGS_ROW.table, row: `probe-${gatewayName}`, items: ['none'], level: 'QUORUM' };
    this.#reachedQuorumMs = clock.monotonicMs();
    return pause(clock, probePauseMs)
      .pipe(
        concatMap(() => store.get(request, serviceContext('probe', clock.monotonicMs() + partitionMinMs))),
        catchError(() => EMPTY),
        repeat(),
      )
      .subscribe(() => this.#reachedQuorum(clock.monotonicMs()));
  }

  /** Whether a connection that has been silent since `sinceMs` may have been cut. */
  mayHaveCut(sinceMs: number, nowMs: number): boolean {
    return nowMs - sinceMs >= partitionMinMs && (this.#mayBePartitioned(nowMs) || sinceMs < this.#endedMs);
  }

  /** Whether a connection that is established now may have begun its handshake before a partition ended. */
  mayHaveCutHandshake(nowMs: number): boolean {
    return this.#mayBePartitioned(nowMs) || nowMs < this.#retransmittingUntilMs;
  }

  /** Also true if the partition has ended since the last read failed. */
  #mayBePartitioned(nowMs: number): boolean {
    return nowMs - this.#reachedQuorumMs >= partitionMinMs;
  }

  #reachedQuorum(nowMs: number): void {
    if (this.#mayBePartitioned(nowMs)) {
      if (this.#reachedQuorumMs >= this.#retransmittingUntilMs) this.#beganMs = this.#reachedQuorumMs;
      this.#endedMs = nowMs;
      // TCP doubles its delay, so the next retransmission comes within about the time that has already passed.
      this.#retransmittingUntilMs = nowMs + Math.min(nowMs - this.#beganMs + FIRST_RETRANSMISSION_MS, LONGEST_RETRANSMISSION_MS);
    }
    this.#reachedQuorumMs = nowMs;
  }
}
