/** Tracks the session and the writes of one request. request-contexts.ts reports them to the client. */
import type { Observable } from 'rxjs';
import type { CacheStatus } from '@app/cache';
import { type RowKey, TriptychError } from '@app/contracts';
import {
  type Achieved,
  type BatchItems,
  isUncertainBatch,
  type PendingBatch,
  type PendingWrite,
  type SessionToken,
  type WriteFailure,
} from '@app/list-store';
import type { CallScope, ConsistencyOptions, ReplyMetadata } from '@app/services';
import type { Settings } from '@app/settings';
import type { RequestedLevels } from '../http/consistency-header.js';
import type { HeldResponse } from './held-response.js';
import { RetriedWrites, type TokenSender } from './retried-writes.js';

/** The parts of a request that apply to all of its calls. */
export interface RequestScopeOptions {
  /** The levels that the client requested, if any. */
  readonly levels: RequestedLevels;
  /** The session that the client sent. */
  readonly session: SessionToken;
  /** A snapshot of the settings, which applies for the whole request. */
  readonly settings: Settings;
  /** See `CallScope.isDirect`. Default: false. */
  readonly isDirect?: boolean;
  /** @internal The source of the retry tokens, which are opened only if the request writes. */
  readonly sender?: TokenSender;
  /** @internal See `CallScope.isPage`. */
  readonly isPage?: boolean;
  /** @internal */
  readonly response?: HeldResponse | undefined;
  /** Lists the callers for which the request's tokens and cursors may have been sealed (owners.ts). */
  readonly owners?: () => Iterable<string>;
  /** Whether the client hung up before the response was sent. */
  readonly isAbandoned?: (() => boolean) | undefined;
}

export class RequestScope implements CallScope {
  readonly isDirect: boolean;
  /** The session, including what this request has seen. */
  session: SessionToken;
  /** The consistency of the last write or direct read, or null if there was none. */
  achieved: Achieved | null = null;
  /** Whether the client needs the session even if the request fails. */
  isSessionNeeded = false;
  /** Whether the response has missing or stale parts, and must therefore not be cached. */
  isDegraded = false;
  /** Whether a shared cache may store the response, which must then have no session token. */
  isPublic = false;
  /** Whether the request has scanned or cleared a long list, so that its latency says nothing about congestion. */
  isHeavy = false;
  /** Whether a write rejected the client's retry token. */
  isRetryInvalid = false;
  /** @internal Undefined unless a write has a retry token or an unknown outcome, or is a batch. */
  retried: RetriedWrites | undefined;
  /** How the cache served this request, by application. Undefined if the cache was not used. */
  cacheStatuses: Map<string, CacheStatus> | undefined;
  /** The merged `seen` of each row. The last reply to arrive may be older than the others. */
  #seen: Map<string, Uint8Array> | undefined;
  #values: Map<object, unknown> | undefined;

  constructor(readonly terms: RequestScopeOptions) {
    this.isDirect = terms.isDirect ?? false;
    this.session = terms.session;
  }

  /** @internal */
  get isPage(): boolean {
    return this.terms.isPage ?? true;
  }

  /** @internal */
  beforeResponse<T>(check$: Observable<T>): Observable<T> {
    return this.terms.response?.during(check$) ?? check$;
  }

  /** @internal */
  resumeBatch<T>(batch: RowKey & BatchItems, write: (pending: PendingBatch | undefined) => Observable<T>): Observable<T> {
    return this.#retries().resumeBatch(batch, write);
  }

  /** The request's level overrides the settings, and the settings override the table's default. */
  consistencyOf(action: 'read' | 'write', row: RowKey): ConsistencyOptions {
    const { levels, settings } = this.terms;
    const ofTables: Readonly<Record<string, RequestedLevels>> = action === 'write' ? settings.writeLevels : settings.readLevels;
    const { level, fallback } = levels.level === undefined ? (ofTables[row.table] ?? levels) : levels;
    return { level, fallback, seen: this.session.seenOf(row) };
  }

  /** A handler can still run after a hang-up: if a guard or a pipe kept it waiting, or if it uses promises. */
  checkWrite(): void {
    if (this.terms.isAbandoned?.() === true) throw new TriptychError('WRITE_EXPIRED', 'the client has disconnected');
  }

  pendingOf(row: RowKey, item: string): PendingWrite | undefined {
    return (this.terms.sender?.headers['retry-token'] ? this.#retries() : this.retried)?.pendingOf(row, item);
  }

  recordReply(action: 'read' | 'write', row: RowKey, { achieved, seen }: ReplyMetadata, item?: string): void {
    if (this.isDirect || action === 'write') {
      this.achieved = achieved;
      this.isSessionNeeded = true;
    }
    if (achieved.cache !== undefined) this.recordCacheStatus({ app: 'lists', result: achieved.cache });
    if (item !== undefined) this.retried?.recordSuccess(row, item);
    this.#see(row, seen);
  }

  recordFailure(row: RowKey, error: unknown): void {
    const { code, seen, pending } = (error ?? {}) as Partial<WriteFailure>;
    this.isRetryInvalid ||= code === 'RETRY_TOKEN_INVALID';
    if (pending !== undefined && !isUncertainBatch(error)) this.#retries().recordUncertain(pending);
    if (seen === undefined) return;
    this.isSessionNeeded = true;
    this.#see(row, seen);
  }

  /** For each application, keeps the first result that is not a fresh local hit, or else the last hit. */
  recordCacheStatus(status: CacheStatus): void {
    const statuses = (this.cacheStatuses ??= new Map<string, CacheStatus>());
    if ((statuses.get(status.app)?.result ?? 'hit') === 'hit') statuses.set(status.app, status);
  }

  owners(): Iterable<string> {
    return this.terms.owners?.() ?? [];
  }

  valueFor<T>(key: object, create: () => T): T {
    const values = (this.#values ??= new Map<object, unknown>());
    if (!values.has(key)) values.set(key, create());
    return values.get(key) as T;
  }

  #retries(): RetriedWrites {
    return (this.retried ??= new RetriedWrites(this.terms.sender, this.isDirect));
  }

  /** Adds `seen` to the session. An empty value, which comes from a hosted service that does not track sessions, is ignored. */
  #see(row: RowKey, seen: Uint8Array): void {
    if (seen.length === 0) return;
    this.session = this.session.after(row, this.isDirect ? seen : this.#merged(row, seen));
  }

  #merged({ table, row }: RowKey, seen: Uint8Array): Uint8Array {
    const all = (this.#seen ??= new Map<string, Uint8Array>());
    const before = all.get(`${table}/${row}`);
    const merged = before === undefined ? seen : this.session.memory.merge(before, seen);
    all.set(`${table}/${row}`, merged);
    return merged;
  }
}
