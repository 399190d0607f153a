/** The state of one request: its cache, the lookup batches of each user, its session, and the rows that it may read. */
import { type Observable, tap } from 'rxjs';
import { type Collapser, RequestCache } from '@app/circuit';
import type { AccessPolicy, RowKey } from '@app/contracts';
import type { SessionToken } from '@app/list-store';
import type { Bookmark, ConsistencyOptions, Favorite, Rating, ReplyMetadata } from '@app/services';
import type { Clock } from '@app/time';
import { requireAccess } from '../access/policy.js';
import type { RequestedLevels } from '../http/consistency-header.js';
import { type Call, consistencyFor, levelsFor } from '../http/request-context.js';

/** Enough for a few lookups for each of several hundred films. Larger pages should use the batch methods. */
const CACHE = { entriesMax: 4_000, valuesMax: 1 };

export type Lookups<T> = Collapser<string, T | null>;

export interface UserLookups {
  readonly favorites: Lookups<Favorite>;
  readonly bookmarks: Lookups<Bookmark>;
  readonly ratings: Lookups<Rating>;
}

export class RequestState {
  readonly cache = new RequestCache<string>(CACHE);
  readonly startMs: number;
  readonly #lookups = new Map<string, UserLookups>();
  readonly #allowed = new Set<string>();
  /**
   * For each row, the merged `seen` of all replies. Merging is needed because the last reply to arrive may be older than the
   * others.
   */
  readonly #seen = new Map<string, Uint8Array>();
  #session: SessionToken;

  constructor(
    readonly call: Call,
    private readonly ports: { readonly accessPolicy: AccessPolicy; readonly clock: Clock },
  ) {
    this.#session = call.session;
    this.startMs = ports.clock.monotonicMs();
  }

  /** The session, including what this request has seen. */
  get session(): SessionToken {
    return this.#session;
  }

  /** @throws ACCESS_DENIED */
  requireRead(row: RowKey): void {
    const name = `${row.table}/${row.row}`;
    if (this.#allowed.has(name)) return;
    requireAccess(this.ports.accessPolicy, 'read', row, this.call.context);
    this.#allowed.add(name);
  }

  consistencyOf(row: RowKey): ConsistencyOptions {
    return consistencyFor(row, this.call, this.#session);
  }

  levelsOf(row: RowKey): RequestedLevels {
    return levelsFor(row, this.call);
  }

  /** Merges each reply's `seen` into the session. An empty `seen`, which some hosted services return, is ignored. */
  recordSeen<R extends ReplyMetadata>(row: RowKey): (source$: Observable<R>) => Observable<R> {
    return tap(({ seen }) => {
      if (seen.length === 0) return;
      const name = `${row.table}/${row.row}`;
      const before = this.#seen.get(name);
      const together = before === undefined ? seen : this.#session.memory.merge(before, seen);
      this.#seen.set(name, together);
      this.#session = this.#session.after(row, together);
    });
  }

  lookupsOf(user: string, make: () => UserLookups): UserLookups {
    const known = this.#lookups.get(user) ?? make();
    this.#lookups.set(user, known);
    return known;
  }
}
