/**
 * Serves sessions whose token comes from another region (G3). "A quorum has it" is true of only one region, so a token names that
 * region. A request with a foreign token begins with a local quorum read. If the result does not cover the token, the row is
 * fetched from the token's region and read again. The token then belongs to this region.
 *
 * If the fetch fails, the request is served from local data with `tokenAhead`. Failing instead would make the session unusable for
 * as long as its old region is down, which is exactly when devices fail over. Other local replicas are not queried: they are
 * no more likely to have the data, and one of them may be down.
 *
 * A token that names no region may come from any of them, including this one. It was issued before the first link, has evicted the
 * row, or has retried a write in a second region. All other regions are queried, and then the local rules apply (F19).
 */
import { catchError, defaultIfEmpty, forkJoin, map, of } from 'rxjs';
import { FETCH_TIMEOUT_MS, type CallContext, type RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { Fingerprint, isShownToInclude } from '../../core/causality/abridged-context.js';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { isForeign, NOTHING_SEEN, type SeenRow } from '../../core/causality/seen-row.js';
import type { ClientCall } from '../replication/client-call.js';
import type { QuorumAnswer } from '../replication/quorum-read.js';
import type { ResolvedRequest } from '../replication/resolved-request.js';
import type { RowStore } from '../rows/row-store.js';
import type { RegionLinks } from './region-links.js';
import type { RowFetch } from './row-fetch.js';
import { rethrowViolation } from '../store-error.js';

export interface ForeignSessionsPorts {
  readonly links: RegionLinks;
  readonly fetch: RowFetch;
  readonly rows: RowStore;
  readonly clock: Clock;
}

type Use<T> = (answer: QuorumAnswer<T>) => void;

/** Raises a read of any level to at least a quorum, and requires nothing else. */
const ANY_QUORUM: SeenRow = { ...NOTHING_SEEN, forgotten: 'on-quorum' };
/** The time that a fetch leaves for the rest of the request, or half of what remains if that is less. */
const RESERVE_MS = 150;

export class ForeignSessions {
  constructor(private readonly ports: ForeignSessionsPorts) {}

  /** This region's tag, or undefined while tokens name no region. */
  get tag(): number | undefined {
    const { links } = this.ports;
    return links.isLinked ? links.own.tag : undefined;
  }

  isForeign(seen: SeenRow): boolean {
    const { own, isLinked } = this.ports.links;
    return isForeign(seen, own.tag, isLinked);
  }

  /** Returns whether a read for this request must use `read`, because it may need another region. */
  mayFetch(key: RowKey, { seen, isBasis }: ResolvedRequest): boolean {
    const { links, rows } = this.ports;
    return isBasis ? links.isLinked && !this.#includes(key, rows.header(key).context, seen) : this.isForeign(seen);
  }

  #includes(key: RowKey, context: CausalContext, seen: SeenRow): boolean {
    return isShownToInclude(context, seen, () => this.ports.rows.recentDeltas(key));
  }

  /** Makes the session belong to this region. Call it only if the session is not foreign, or after `read`. */
  adopted({ seen }: ResolvedRequest): SeenRow {
    const region = this.tag;
    // The token of a map from an earlier release names its region, but records no adds (G4).
    const recent = seen.recent ?? (region === undefined ? undefined : []);
    return seen.region === region && seen.recent === recent ? seen : { ...seen, region, recent };
  }

  /** Returns the session to which a COMMIT adds its write. A foreign session will then span two regions, so it names neither. */
  beforeCommit(resolved: ResolvedRequest): SeenRow {
    return this.isForeign(resolved.seen) ? { ...resolved.seen, region: undefined } : this.adopted(resolved);
  }

  /** @param readLocally reads the row in this region for the given session, and fails `call` if it cannot */
  read<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    { seen, isBasis }: ResolvedRequest,
    context: CallContext,
    readLocally: (seen: SeenRow, use: Use<T>) => void,
    use: Use<T>,
  ): void {
    const fingerprint = Fingerprint.of(seen);
    const isCovered = ({ row }: QuorumAnswer<T>): boolean =>
      row.context.covers(fingerprint?.listed ?? seen.context) && !fingerprint?.exceeds(row.context);
    const isComplete = ({ row }: QuorumAnswer<T>): boolean => this.#includes(key, row.context, seen);
    // A restore or lost disks can remove a basis from its own region after it has reached another.
    const home = isBasis ? undefined : seen.region;
    readLocally(ANY_QUORUM, (first) => {
      if (isComplete(first)) return use(first);
      this.#fetch(call, key, seen, home, context, (isFetched) => {
        if (isFetched && home === undefined) return readLocally({ ...seen, forgotten: atLeastQuorum(seen) }, use);
        readLocally(ANY_QUORUM, (answer) => {
          const isSessionAhead = isFetched ? !isCovered(answer) : !isComplete(answer);
          // A region that has not responded may have the basis (G5).
          use({ ...answer, isSessionAhead: isSessionAhead && !isBasis });
        });
      });
    });
  }

  /** Fetches the row from the region with the tag `home`, or from all regions. Reports whether each of them delivered it. */
  #fetch(
    call: ClientCall<unknown>,
    key: RowKey,
    seen: SeenRow,
    home: number | undefined,
    context: CallContext,
    settle: (isFetched: boolean) => void,
  ): void {
    const { links, clock } = this.ports;
    const regions = links.all.filter(({ tag }) => home === undefined || tag === home);
    const nowMs = clock.monotonicMs();
    const leftMs = context.deadlineMs - nowMs;
    const until = { ...context, deadlineMs: nowMs + Math.min(FETCH_TIMEOUT_MS, Math.max(leftMs - RESERVE_MS, leftMs / 2)) };
    const fetches = regions.map((region) =>
      this.ports.fetch.fetch(region, key, until, { seen }).pipe(
        map(() => true),
        catchError((error: unknown) => {
          rethrowViolation(error);
          return of(false);
        }),
      ),
    );
    const fetching = forkJoin(fetches)
      .pipe(defaultIfEmpty([false]))
      .subscribe((results) => call.attempt(() => settle(results.every(Boolean))));
    // If no region could be asked, the next step has already begun and registered its own cancellation.
    if (!fetching.closed) call.onCancel(() => fetching.unsubscribe());
  }
}

const atLeastQuorum = ({ forgotten }: SeenRow): SeenRow['forgotten'] => (forgotten === 'nothing' ? 'on-quorum' : forgotten);
