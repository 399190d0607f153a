/**
 * Decides on whose account a client's call runs, counts it, applies the operator's limits, and passes it to that tenant's queue
 * (fair-queue.ts). A tenant is an application with a credential. For processes without one, each declared list is a tenant, and all
 * other tables together are one.
 */
import { finalize, type Observable } from 'rxjs';
import {
  applicationOfReplica,
  type CallContext,
  FOLLOWER_PRINCIPAL,
  type ListRights,
  type RowKey,
  type RowRequest,
  SYSTEM_TABLE,
  TriptychError,
} from '@app/contracts';
import { type Clock, RateLimit } from '@app/time';
import type { Peer } from '@app/wire';
import type { SystemRowOf } from '../../core/row/system-rows.js';
import type { WriteAdmission } from '../../node/admission/write-admission.js';
import { ROW_WATCH_LIMITS } from '../../node/rows/row-watch.js';
import { type ListSizes, NAMES_MAX, OTHER_LISTS, usageNameOf } from '../../node/summary/list-sizes.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import type { CallKind } from './call-costs.js';
import { CallCounter } from './call-counter.js';
import { FairQueue } from './fair-queue.js';
import { FollowerRate } from './follower-rate.js';
import type { StoreUsage } from './store-usage.js';

/** The node counts as shared for this long after it has worked for two tenants in succession. */
const CONTENTION_MS = 60_000;
/** An application may hold this many watches for each one that the node still has room for. */
const WATCHES_PER_FREE = 4;
const RATE_BURST_MS = 1_000;
const BUILT_IN = '';

export interface ApplicationLimits {
  /** On each node. */
  readonly callsPerSecond?: number;
  /** For the whole cluster, before replication. */
  readonly maxBytes?: number;
}

export interface TenantsPorts {
  readonly clock: Clock;
  readonly admission: Pick<WriteAdmission, 'quotaRejection'>;
  readonly sizes: Pick<ListSizes, 'bytes' | 'emptyRows' | 'isComplete'>;
  readonly systemRowOf: SystemRowOf;
  /** See `StoreUsage.ringShare`. */
  readonly ringShare: () => number;
}

interface Tenant {
  readonly id: string;
  readonly application: string | null;
  /** Separate, so that reads never wait for a slow disk. */
  readonly reads: FairQueue;
  readonly writes: FairQueue;
  /** Yields to the other two. Its window always applies, because the requests may come through other coordinators. */
  readonly followers: FairQueue;
  readonly rate: RateLimit;
  readonly counters: Map<string, CallCounter>;
  /** The lists that its most recent credential may write. */
  writable: readonly string[];
  watchCount: number;
}

export class Tenants {
  readonly #tenants = new Map<string, Tenant>();
  readonly #byRights = new WeakMap<ListRights, Tenant>();
  readonly #contention = { untilMs: -Infinity };
  #limits: ReadonlyMap<string, ApplicationLimits> = new Map();
  #last: Tenant | null = null;
  #counterCount = 0;
  #watchCount = 0;

  constructor(private readonly ports: TenantsPorts) {}

  /** Replaces all limits. The keys are the names of applications. */
  setLimits(limits: ReadonlyMap<string, ApplicationLimits>): void {
    this.#limits = limits;
    const nowMs = this.ports.clock.monotonicMs();
    for (const { id, rate } of this.#tenants.values()) rate.setRate(limits.get(id)?.callsPerSecond ?? Infinity, nowMs);
  }

  /**
   * Runs `begin` when the call's queue has room. Fails with TOO_MANY_REQUESTS if the call has waited too long. Subscribe
   * synchronously. A watch counts from now on, so it must be subscribed to.
   * @throws TriptychError LIST_FULL, WATCH_LIMIT
   */
  admit<Request extends RowRequest, T>(
    kind: CallKind<Request>,
    request: Request,
    { deadlineMs, priority, principal }: CallContext,
    { name, rights }: Pick<Peer, 'name' | 'rights'>,
    begin: () => Observable<T>,
  ): Observable<T> {
    // The node rejects such a request.
    if (typeof request?.table !== 'string' || typeof request.row !== 'string' || request.row.length > MAX_KEY_BYTES)
      return begin();
    const { table, row } = request;
    const { step } = kind;
    const isWrite = step === 'prepare' || step === 'commit';
    const system = this.ports.systemRowOf(request);
    // A write that can fill a disk counts like any other.
    const isSystem = system !== undefined && (!isWrite || system.isAdmittedAtReserve);
    // System rows must never wait: they carry the settings, and the probes for partitions.
    if (isSystem && rights === undefined) return begin();
    const list = isSystem ? SYSTEM_TABLE : usageNameOf(request);
    const owner =
      rights === undefined ? this.#ofList(list, table) : (this.#byRights.get(rights) ?? this.#ofReplica(name, rights));
    const counter = owner.counters.get(list) ?? this.#addCounter(owner, list);
    const nowMs = this.ports.clock.monotonicMs();
    const rowId = `${table}/${row}`;
    // The background scheduler paces imports. A batch ends with the same message as an import, but must release its share.
    if (kind.isImport && rights === undefined && priority === 'background' && !owner.writes.awaitsCommit(rowId)) {
      if (step !== 'commit') counter.count(nowMs);
      return begin();
    }
    // An application that is held back must still follow the settings and the erasures.
    const tenant = isSystem ? this.#tenant(`${owner.id}/system`, null) : owner;
    if (!isSystem && tenant !== this.#last) {
      if (this.#last !== null) this.#contention.untilMs = nowMs + CONTENTION_MS;
      this.#last = tenant;
    }
    if (isWrite && rights !== undefined) this.#checkQuota(kind, request, owner.id, rights, counter, nowMs);
    if (step === 'watch') this.#checkWatches(owner, counter, nowMs);
    const { item, everyRegion } = request as { item?: string; everyRegion?: true };
    const isFar = request.level === 'EACH_QUORUM' || everyRegion === true;
    const call = { step, cost: kind.cost(request), rowId, item, isFar, deadlineMs, counter, begin };
    const isFollower = priority === 'background' && !isSystem && principal.name === FOLLOWER_PRINCIPAL;
    const reply$ = (isWrite ? tenant.writes : isFollower ? tenant.followers : tenant.reads).run(call, nowMs);
    if (step !== 'watch') return reply$;
    this.#countWatch(owner, counter, 1);
    return reply$.pipe(finalize(() => this.#countWatch(owner, counter, -1)));
  }

  /** Notes the work of this node as a replica, because another tenant may use only other coordinators. */
  servedPeer(key: RowKey): void {
    const last = this.#last;
    if (last === null || typeof key.row !== 'string') return;
    if (last.id === BUILT_IN && last.counters.has(key.table)) return;
    if (this.ports.systemRowOf(key)?.isAdmittedAtReserve === true) return;
    const list = usageNameOf(key);
    // Peers do not name their caller. Many tenants use the built-in lists, but a declared list usually has one.
    if (list === key.table ? last.id !== BUILT_IN : !last.counters.has(list))
      this.#contention.untilMs = this.ports.clock.monotonicMs() + CONTENTION_MS;
  }

  usage(): Required<StoreUsage> {
    const { clock, sizes, ringShare } = this.ports;
    const tenants = [...this.#tenants.values()];
    return {
      calls: tenants.flatMap(({ counters }) => [...counters.values()].map((counter) => counter.usage(clock.monotonicMs()))),
      listBytes: sizes.isComplete ? Object.fromEntries(sizes.bytes) : null,
      emptyRows: sizes.isComplete ? Object.fromEntries(sizes.emptyRows) : null,
      ringShare: ringShare(),
      applications: tenants.flatMap(({ application: name, writable }) =>
        name === null ? [] : { name, bytes: this.#bytesOf(writable), maxBytes: this.#limits.get(name)?.maxBytes ?? null },
      ),
    };
  }

  #bytesOf(lists: readonly string[]): number {
    return lists.reduce((sum, list) => sum + (this.ports.sizes.bytes.get(list) ?? 0), 0);
  }

  #checkQuota<Request extends RowRequest>(
    kind: CallKind<Request>,
    request: Request,
    application: string,
    rights: ListRights,
    counter: CallCounter,
    nowMs: number,
  ): void {
    const maxBytes = this.#limits.get(application)?.maxBytes;
    if (maxBytes === undefined) return;
    const quota = { maxBytes, heldBytes: this.#bytesOf(rights.write), ringShare: this.ports.ringShare() };
    const rejection = this.ports.admission.quotaRejection(request, quota, () => kind.addsData!(request));
    if (rejection === null) return;
    counter.count(nowMs);
    counter.rejected++;
    throw rejection;
  }

  #checkWatches({ id, watchCount }: Tenant, counter: CallCounter, nowMs: number): void {
    if (id === BUILT_IN || watchCount < WATCHES_PER_FREE * (ROW_WATCH_LIMITS.watchesPerNode - this.#watchCount)) return;
    counter.count(nowMs);
    counter.rejected++;
    throw new TriptychError('WATCH_LIMIT', 'this application has too many listeners', { atNode: this.#watchCount });
  }

  #countWatch(tenant: Tenant, counter: CallCounter, change: number): void {
    this.#watchCount += change;
    tenant.watchCount += change;
    counter.watches += change;
  }

  #ofList(list: string, table: string): Tenant {
    const id = list === table ? BUILT_IN : `/${list}`;
    return (
      this.#tenants.get(id) ?? this.#tenant(id === BUILT_IN || this.#counterCount < NAMES_MAX ? id : `/${OTHER_LISTS}`, null)
    );
  }

  #ofReplica(name: string, rights: ListRights): Tenant {
    const application = applicationOfReplica(name);
    const tenant = this.#tenant(application, application);
    tenant.writable = rights.write;
    this.#byRights.set(rights, tenant);
    return tenant;
  }

  #tenant(id: string, application: string | null): Tenant {
    const known = this.#tenants.get(id);
    if (known !== undefined) return known;
    const rate = new RateLimit(this.#limits.get(id)?.callsPerSecond ?? Infinity, RATE_BURST_MS);
    const { clock } = this.ports;
    const reads = new FairQueue(clock, rate, this.#contention);
    const writes = new FairQueue(clock, rate, this.#contention);
    const tenant: Tenant = {
      id,
      application,
      reads,
      writes,
      followers: new FairQueue(clock, new FollowerRate(rate), { untilMs: Infinity }, [reads, writes]),
      rate,
      counters: new Map(),
      writable: [],
      watchCount: 0,
    };
    this.#tenants.set(id, tenant);
    return tenant;
  }

  #addCounter({ application, counters }: Tenant, list: string): CallCounter {
    const name = this.#counterCount++ < NAMES_MAX ? list : OTHER_LISTS;
    if (!counters.has(name)) counters.set(name, new CallCounter(application, name));
    return counters.get(name)!;
  }
}
