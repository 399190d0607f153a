/**
 * Serves sessions that move between datacenters. A head's stamp proves nothing about another datacenter's writes: a local write
 * can raise it while an earlier remote write is still on its way. A token therefore names its datacenter.
 *
 * A request with any other token first reads the whole row at EACH_QUORUM, and Cassandra's read repair leaves the result on a local
 * quorum. If that read fails, the request is served from local data with `tokenAhead`. It is not repeated at ALL
 * (read-covering.ts), which would fail for as long as a datacenter is down.
 */
import { hash } from 'node:crypto';
import { type CallContext, FETCH_TIMEOUT_MS } from '@app/contracts';
import type { ListStoreRequest, RowReply } from '@app/list-store';
import type { Clock } from '@app/time';
import { catchError, concatMap, defer, map, type Observable, of } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { Partitions } from './partitions.js';
import { ANY_LIST_MAX_ITEMS } from './read-page.js';
import { decodeSeen, digestIn, encodeSeen, withDigest } from './seen.js';
import { within } from './within.js';

export interface DatacenterOptions {
  readonly partitions: Partitions;
  readonly clock: Clock;
  /** Returns the tag of the local datacenter if the keyspace also has replicas in another one, and otherwise null. */
  readonly datacenterTag?: () => number | null;
}

export const datacenterTagOf = (name: string): number => hash('md5', name, 'buffer').readUInt32BE(0);

/** Calls `serve` with a session that the local datacenter can honor, and makes the reply's session belong to it. */
export function inDatacenter<Request extends ListStoreRequest, Reply extends RowReply>(
  options: DatacenterOptions,
  request: Request,
  context: CallContext,
  serve: (request: Request) => Observable<Reply>,
): Observable<Reply> {
  const tag = options.datacenterTag?.() ?? null;
  if (tag === null) return serve(request);
  const seen = decodeSeen(request.seen);
  if (request.seen === undefined || seen.datacenter === tag) return serve(request).pipe(map((reply) => adopted(reply, tag)));
  return catchUp(options, request, seen.stamp, context).pipe(
    concatMap((isCovered) => {
      // The session's missing writes may arrive at any time, so its next writes must override them.
      const local = isCovered ? seen : { ...seen, stamp: 0, pending: Math.max(seen.stamp, seen.pending) };
      return serve({ ...request, seen: encodeSeen(local) }).pipe(
        map((reply) => adopted(isCovered ? reply : { ...reply, achieved: { ...reply.achieved, tokenAhead: true } }, tag)),
      );
    }),
  );
}

/** Emits whether a local quorum now has everything that any datacenter has acknowledged, including the write with `stamp`. */
function catchUp(
  { partitions, clock }: DatacenterOptions,
  key: ListStoreRequest,
  stamp: number,
  { deadlineMs }: CallContext,
): Observable<boolean> {
  return defer(() => {
    const timeoutMs = Math.min(FETCH_TIMEOUT_MS, (deadlineMs - clock.monotonicMs()) / 2);
    return partitions
      .readRow(key, ANY_LIST_MAX_ITEMS, { consistency: 'EACH_QUORUM', timeoutMs })
      .pipe(within(clock, timeoutMs, readTimeout));
  }).pipe(
    map(({ head }) => head.stamp >= stamp),
    catchError(() => of(false)),
  );
}

function adopted<Reply extends RowReply>(reply: Reply, datacenter: number): Reply {
  const seen = encodeSeen({ ...decodeSeen(reply.seen), datacenter });
  const digest = digestIn(reply.seen);
  return { ...reply, seen: digest === null ? seen : withDigest(seen, digest) };
}
