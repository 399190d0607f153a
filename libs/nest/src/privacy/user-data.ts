import { Inject, Injectable, Optional } from '@nestjs/common';
import {
  catchError,
  concatMap,
  defer,
  from,
  last,
  map,
  mergeMap,
  type Observable,
  type ObservableInput,
  of,
  retry,
  Subscription,
  tap,
  toArray,
} from 'rxjs';
import { pause } from '@app/circuit';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import {
  type AccessPolicy,
  applicationOfReplica,
  assert,
  BUILT_IN_LIST_TABLES,
  type CallContext,
  ID_PATTERN,
  serviceContext,
  TriptychError,
} from '@app/contracts';
import {
  type Erasure,
  eraseUser,
  type ErasingSession,
  exportUser,
  readSources,
  recordSource,
  rowsOfUser,
  sourceId,
  subjectOf,
} from '@app/privacy';
import type { ScopedContext } from '@app/services';
import type { Clock, Random } from '@app/time';
import { accessDenied, requireAccess } from '../access/policy.js';
import { applicationOf } from '../configuration/package-files.js';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CLOCK, RANDOM } from '../tokens.js';
import { delegatedErasure, delegatedExport } from './delegated-user-data.js';
import { findSharedLists } from './find-shared-lists.js';

/** Data about users that an application keeps outside Triptych. Each method returns a Promise or an Observable. */
export interface UserDataSource {
  /** Produces any JSON value. If it fails, the export fails. */
  export(user: string, context: CallContext): ObservableInput<unknown>;
  /** Runs before the lists are erased, and must be idempotent. If it fails, the caller has to repeat the erase request. */
  erase(user: string, context: CallContext): ObservableInput<unknown>;
}

const CALL_TIMEOUT_MS = 10_000;
const RECORD_RETRY_MAX_MS = 10_000;
const PARTLY_ERASED =
  'so it has erased only its own sources, and no list: send the request to each application that is named here. If none of them has ' +
  'all sources, finish with `triptych users erase --without-sources`';

/** Makes an erasure part of the session of the HTTP request, if there is one. */
const sessionOf = ({ scope }: ScopedContext): ErasingSession | undefined =>
  scope && {
    seenOf: (key) => scope.consistencyOf('write', key).seen,
    record: (key, reply) => scope.recordReply('write', key, reply),
  };

function groupSubject(id: string): string {
  if (typeof id === 'string' && ID_PATTERN.test(id)) return subjectOf({ id, isGroup: true });
  throw new TriptychError('REQUEST_INVALID', `${JSON.stringify(id)} is not a valid group id`);
}

/** Exports and erases users and groups. Import `PrivacyModule` to inject it. */
@Injectable()
export class UserData {
  readonly #sources = new Map<string, UserDataSource>();
  readonly #sourceIds = new Set<string>();
  readonly #recording = new Subscription();

  constructor(
    @Inject(StoreConnection) private readonly connection: StoreConnection,
    @Inject(ACCESS_POLICY) private readonly policy: AccessPolicy,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) private readonly random: Random,
    @Optional() @Inject(CLUSTER_AGENT.gateway) private readonly agent?: unknown,
  ) {}

  /**
   * Includes a source in every export, as `external[name]`, and in every erasure that this process performs. The cluster
   * records it as `APPLICATION/NAME`, so that no other process skips it unnoticed. To forward the calls to another
   * application's source, register that full name.
   * @throws InvariantViolation if the name is taken
   */
  register(name: string, source: UserDataSource): void {
    assert(!this.#sources.has(name), `there is already a source of user data named ${name}`);
    this.#sources.set(name, source);
    const id = sourceId(this.#application, name);
    this.#sourceIds.add(id);
    const { connection, clock } = this;
    const recorded$ = defer(() => recordSource(connection.store, id, this.#calls(serviceContext('user-data', Infinity))));
    // Store nodes of 0.4.0 deny this until they are upgraded.
    const delay = (_: unknown, count: number): Observable<unknown> => pause(clock, Math.min(100 * count, RECORD_RETRY_MAX_MS));
    if (!connection.isInMemory) this.#recording.add(recorded$.pipe(retry({ delay })).subscribe());
  }

  /** @internal */
  onModuleDestroy(): void {
    this.#recording.unsubscribe();
  }

  /** Emits the pieces of the user's export, which are read as they are consumed. Fails like `erase`. */
  export(user: string, context: CallContext, level: 'QUORUM' | 'ALL' = 'QUORUM'): Observable<AsyncGenerator<string>> {
    return defer(() => {
      this.#requireAccess('read', user, context);
      return this.#requireAllSources(context, 'so it has exported nothing: use an application that has all sources');
    }).pipe(
      concatMap(() => this.#fromSources((source) => source.export(user, context))),
      map((external) => this.#export(user, context, level, external)),
    );
  }

  /**
   * Emits once the store and all sources have erased the user. Fails with ACCESS_DENIED, or as the store or a source does. If
   * this process lacks a recorded source, it erases its own sources, keeps the lists, and fails with REQUEST_CONFLICT.
   */
  erase(user: string, context: CallContext): Observable<Erasure> {
    return defer(() => {
      this.#requireAccess('write', user, context);
      return this.#fromSources((source) => source.erase(user, context));
    }).pipe(
      // The remaining sources may need the lists to find the user's data.
      concatMap(() => this.#requireAllSources(context, PARTLY_ERASED)),
      concatMap(() => this.#erase(user, context)),
    );
  }

  /** Like `export`, for the shared lists of a group. Consults no source. Fails with REQUEST_INVALID, or ACCESS_DENIED for a device. */
  exportGroup(group: string, context: CallContext): Observable<AsyncGenerator<string>> {
    return this.#group(group, 'read', context).pipe(map((subject) => this.#export(subject, context, 'QUORUM', {})));
  }

  /** Permanently erases the shared lists of a group. Fails like `exportGroup`, or as the store does. */
  eraseGroup(group: string, context: CallContext): Observable<Pick<Erasure, 'erasedAtMs'>> {
    return this.#group(group, 'write', context).pipe(
      concatMap((subject) =>
        this.#erase(subject, { ...serviceContext('groups', Infinity, 'write'), principal: context.principal }),
      ),
      map(({ erasedAtMs }) => ({ erasedAtMs })),
    );
  }

  /** Emits the group's subject once its lists are known. A replica leaves the search to the gateway that it delegates to. */
  #group(id: string, action: 'read' | 'write', { principal }: CallContext): Observable<string> {
    return defer(() => {
      // The policy of one list cannot speak for all lists of the group.
      if (principal.kind === 'device') throw accessDenied(principal, action);
      const [subject, calls] = [groupSubject(id), this.#calls(serviceContext('groups', Infinity))];
      return this.#replica ? [subject] : findSharedLists(this.connection, subject, calls).pipe(map(() => subject));
    });
  }

  #export(
    subject: string,
    context: CallContext,
    level: 'QUORUM' | 'ALL',
    external: Record<string, unknown>,
  ): AsyncGenerator<string> {
    const { connection, clock } = this;
    if (this.#replica) return delegatedExport(this.#replica, subject, level, external);
    return exportUser({ store: connection.store, clock, context: this.#calls(context), level, external }, subject);
  }

  #erase(subject: string, context: CallContext): Observable<Erasure> {
    const { connection, clock, random } = this;
    const { store, migration } = connection;
    const [calls, session] = [this.#calls(context), sessionOf(context)];
    return this.#replica
      ? delegatedErasure(this.#replica, subject, rowsOfUser(store, subject, calls), session)
      : eraseUser({ store, migration, clock, random }, subject, calls, session);
  }

  /** The constructor leaves the agent untyped, to keep it out of the package's declarations. */
  get #replica(): ClusterAgent['replica'] | undefined {
    return (this.agent as ClusterAgent | null | undefined)?.replica;
  }

  #requireAccess(action: 'read' | 'write', user: string, context: CallContext): void {
    // Such an id would name a group or a single list.
    if (/[@/]/.test(user)) throw new TriptychError('REQUEST_INVALID', `${JSON.stringify(user)} is not a valid user id`);
    for (const table of BUILT_IN_LIST_TABLES) requireAccess(this.policy, action, { table, row: user }, context);
  }

  /** The name under which the cluster records the sources of this process. */
  get #application(): string {
    if (this.#replica) return applicationOfReplica(this.connection.wire.identity.name);
    return applicationOf()?.replace(/(?<=.)@.*/, '') ?? 'application';
  }

  /** @param outcome tells the caller what has happened, and what to do */
  #requireAllSources(context: CallContext, outcome: string): Observable<unknown> {
    if (this.connection.isInMemory) return of(null);
    return readSources(this.connection.store, this.#calls(context)).pipe(
      // Store nodes of 0.4.0 deny this read to an application, and have no such records.
      catchError((error: unknown) => {
        if (error instanceof TriptychError && error.code === 'ACCESS_DENIED') return of([]);
        throw error;
      }),
      tap((ids) => {
        const lacking = ids.filter((id) => !this.#sourceIds.has(id)).join(', ');
        if (lacking !== '')
          throw new TriptychError('REQUEST_CONFLICT', `this gateway cannot reach the user data in ${lacking}, ${outcome}`);
      }),
    );
  }

  #fromSources(call: (source: UserDataSource) => ObservableInput<unknown>): Observable<Record<string, unknown>> {
    return from(this.#sources).pipe(
      mergeMap(([name, source]) =>
        from(call(source)).pipe(
          last(null, null),
          map((value) => [name, value ?? null] as const),
        ),
      ),
      toArray(),
      map((entries) => Object.fromEntries(entries)),
    );
  }

  /** Each call has its own deadline, because a long export is read only as fast as the client receives it. */
  #calls({ traceId, span, priority, principal }: CallContext): () => CallContext {
    return () => ({ traceId, span, priority, principal, deadlineMs: this.clock.monotonicMs() + CALL_TIMEOUT_MS });
  }
}
