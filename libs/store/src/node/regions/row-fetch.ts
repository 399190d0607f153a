/**
 * Fetches one row from another region while a request waits (G3, G5, G6). A replica there reads the row at a quorum, and returns
 * what this replica lacks. One replica's own copy would not be enough, because that replica may have missed an acknowledged write.
 */
import { concatMap, EMPTY, expand, last, map, Observable, of, takeUntil } from 'rxjs';
import { TriptychError, type CallContext, type ListReply, type ListRequest, type RowKey } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { decodeSeen, encodeSeen, isFingerprint, NOTHING_SEEN, type SeenRow } from '../../core/causality/seen-row.js';
import type { RowKnowledge } from '../../core/row/causal-map.js';
import { decodeDifference, decodeKnowledge, encodeKnowledge, type RowDifference } from '../../core/row/row-difference.js';
import { namesOf } from '../../core/row/row-names.js';
import type { RegionReplyBody, RegionRequestBody } from '../../ports/region-transport.js';
import type { RowStore } from '../rows/row-store.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionAnswers } from './region-answers.js';
import { decoded } from '../input/fields.js';

export interface RowFetchPorts {
  readonly rows: RowStore;
  readonly clock: Clock;
  readonly answers: RegionAnswers;
  /** Coordinates a read in this region, even while the region rejects clients. */
  readonly list: (request: ListRequest, context: CallContext) => Observable<ListReply>;
}

type Fetch = Extract<RegionRequestBody, { kind: 'fetch' }>;
type Fetched = Extract<RegionReplyBody, { kind: 'fetched' }>;

export interface FetchOptions {
  /** A session's state. The region queries more than a quorum if it needs to, as it would for the session itself. */
  readonly seen?: SeenRow;
  readonly level?: 'QUORUM' | 'ALL';
  /** Data that the region must first write to a quorum. */
  readonly difference?: RowDifference | null;
}

export interface RemoteRow {
  /** The knowledge of the replica that responded. */
  readonly knowledge: RowKnowledge;
  readonly onQuorum: CausalContext;
}

interface FetchedPart extends RemoteRow {
  readonly isPartial: boolean;
}

/** How long to wait for one replica before also asking the next: two typical round trips. */
const HEDGE_AFTER_MS = 200;

export class RowFetch {
  constructor(private readonly ports: RowFetchPorts) {
    ports.answers.on('fetch', (request, from, settle, context) => {
      const answering = this.#answer(request, from, context).subscribe({
        next: settle,
        error: (error: Error) => settle(null, error),
      });
      return () => answering.unsubscribe();
    });
  }

  /**
   * Makes this replica's copy of the row include everything that a quorum of `region` has. Fails if the region is down or the
   * deadline passes. Unsubscribing keeps what has already arrived.
   */
  fetch(region: LinkedRegion, { table, row }: RowKey, context: CallContext, options: FetchOptions = {}): Observable<RemoteRow> {
    const { seen, level, difference } = options;
    const session = seen && {
      seen: encodeSeen({
        ...NOTHING_SEEN,
        context: seen.context,
        pending: seen.pending.filter(isFingerprint),
        forgotten: seen.forgotten,
        region: region.tag,
      }),
    };
    const key = namesOf({ table, row });
    const part$ = this.#askAnyReplica(region, context, () => {
      const knowledge = encodeKnowledge(this.ports.rows.header(key));
      const pushed = difference && { difference: region.encode(key, difference) };
      return { kind: 'fetch', table, row, knowledge, ...session, ...pushed, ...(level && { level }) };
    }).pipe(concatMap((reply) => this.#take(key, reply)));
    return part$.pipe(
      expand(({ isPartial }) => (isPartial ? part$ : EMPTY)),
      last(),
      takeUntil(this.#failAtDeadline(region, context)),
    );
  }

  #askAnyReplica(region: LinkedRegion, { deadlineMs }: CallContext, requestOf: () => Fetch): Observable<Fetched> {
    return new Observable((subscriber) => {
      const { clock, answers } = this.ports;
      const request = requestOf();
      const rejection = answers.rowRejection(request);
      if (rejection !== null) throw rejection;
      if (region.isDown) throw new TriptychError('STORE_QUORUM_UNAVAILABLE', `region ${region.name} is unreachable`, NO_QUORUM);
      if (!region.crosses(request.table)) {
        const message = `table ${request.table} is not in use in region ${region.name}, or is defined differently there`;
        throw new TriptychError('STORE_QUORUM_UNAVAILABLE', message, NO_QUORUM);
      }
      const unasked = [...region.replicasOf(request)];
      let unanswered = unasked.length;
      let cancelHedge: Cancel = () => {};
      const askNext = (): void => {
        cancelHedge();
        const node = unasked.shift();
        if (node === undefined) return;
        cancelHedge = clock.after(HEDGE_AFTER_MS, askNext);
        const asking = region.ask(node, request, deadlineMs - clock.monotonicMs(), (reply, cause) => {
          if (reply?.kind === 'fetched') {
            subscriber.next(reply);
            subscriber.complete();
          } else if (--unanswered > 0) askNext();
          else {
            const message = `no replica in region ${region.name} could read the row`;
            subscriber.error(new TriptychError('STORE_QUORUM_UNAVAILABLE', message, NO_QUORUM, { cause }));
          }
        });
        subscriber.add(asking);
      };
      askNext();
      return () => cancelHedge();
    });
  }

  #take(key: RowKey, reply: Fetched): Observable<FetchedPart> {
    const difference = reply.difference && decodeDifference(reply.difference);
    const part = {
      knowledge: decodeKnowledge(reply.knowledge),
      onQuorum: decodeSeen(reply.seen).context,
      isPartial: difference?.kind === 'deltas' && difference.isPartial,
    };
    return difference === null ? of(part) : this.#apply(key, difference).pipe(map(() => part));
  }

  /** Emits once the difference is durable on this replica. */
  #apply(key: RowKey, difference: RowDifference): Observable<void> {
    return new Observable((subscriber) =>
      this.ports.rows.applyDifference(key, difference, (error) => {
        if (error !== undefined) return subscriber.error(error);
        subscriber.next();
        subscriber.complete();
      }),
    );
  }

  #failAtDeadline({ name }: LinkedRegion, { deadlineMs }: CallContext): Observable<never> {
    const { clock } = this.ports;
    return new Observable((subscriber) =>
      clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), () =>
        subscriber.error(new TriptychError('STORE_READ_TIMEOUT', `region ${name} did not deliver the row in time`)),
      ),
    );
  }

  #answer(request: Fetch, from: LinkedRegion, context: CallContext): Observable<Fetched> {
    const { rows, answers, list } = this.ports;
    const { table, row, seen, level, difference: pushed } = request;
    const rejection = answers.rowRejection(request);
    if (rejection !== null) throw rejection;
    const read$ = list({ table, row, limit: 1, level: level === 'ALL' ? 'ALL' : 'QUORUM', ...(seen && { seen }) }, context);
    // The first read also establishes that this node is a replica of the row, with a vote.
    const apply = (bytes: Uint8Array) =>
      this.#apply(namesOf(request), decoded('the difference', bytes, decodeDifference)).pipe(concatMap(() => read$));
    return read$.pipe(
      concatMap((reply) => (pushed === undefined ? of(reply) : apply(pushed))),
      map((reply) => {
        const key = namesOf(request);
        const difference = rows.difference(key, decodeKnowledge(request.knowledge));
        const knowledge = encodeKnowledge(rows.header(key));
        return { kind: 'fetched', knowledge, seen: reply.seen, difference: difference && from.encode(key, difference) };
      }),
    );
  }
}

const NO_QUORUM = { needed: 1, alive: 0 };
