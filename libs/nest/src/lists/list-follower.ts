/** Connects a team's handler to a Follower, for the lifetime of the application. */
import type { ModuleMetadata, OnApplicationBootstrap, OnModuleDestroy, OnModuleInit, Provider, Type } from '@nestjs/common';
import { concatMap, from, isObservable, lastValueFrom, merge, type Observable, of } from 'rxjs';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { applicationOfReplica, assert, FOLLOWER_PRINCIPAL, LIST_NAME_PATTERN, serviceContext } from '@app/contracts';
import { Follower, type FollowerSource, ScanFeed } from '@app/followers';
import { followableList, isListDeclaration, type ListEntry } from '@app/services';
import { type Clock, systemRandom } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG, type Log } from '../tokens.js';
import { FollowerStart } from './follower-start.js';
import { followedLimits } from './list-limits.js';

/** Keeps something outside the store, such as a table or a search index, in step with a list. See `ListsModule.follow`. */
export interface ListFollower<Value = unknown> {
  /**
   * Receives an owner's whole current list: at first for every owner with items, and then after each change and once a day. The call has
   * succeeded when its result completes, and is retried if it fails or takes a minute. It must be safe to repeat.
   * @param owner the id of a user, or of a group for a shared list
   * @param items in list order; empty if the list was cleared or its owner was erased. A value that does not fit the schema is null.
   */
  reconcile(owner: string, items: readonly ListEntry<Value>[]): Observable<unknown> | PromiseLike<unknown> | void;
  /**
   * Returns the owners for which you hold data, in one or more arrays. The first pass and the daily pass reconcile each,
   * even if its list is empty or the store no longer knows it. Return an empty array if you hold none.
   */
  knownOwners(): Observable<readonly string[]> | PromiseLike<readonly string[]> | readonly string[];
}

export interface FollowerOptions {
  /** 1 to 40 characters of a-z, 0-9 and -, starting with a letter. A new name starts again from every owner. */
  readonly name: string;
  /** A singleton provider. */
  readonly follower: Type<ListFollower>;
  /** The modules that export the follower. Without them, it is created here, and can inject only global providers. */
  readonly imports?: ModuleMetadata['imports'];
}

const READ_TIMEOUT_MS = 5_000;
const SCAN_REST_MS = 10_000;
const WARN_EVERY_MS = 10_000;

interface Registration {
  readonly running: Pick<Follower<unknown>, 'stop'>;
  readonly startup: FollowerStart;
}

/** The followers of each application, by its connection. Two with one name would each get only some of the owners. */
const registered = new WeakMap<object, Map<string, Registration>>();
const stopped = new WeakMap<object, Promise<unknown>>();

/** Stops all followers of the application together. Nest destroys one module at a time, so their drains would add up. */
function stopFollowers(connection: object): Promise<unknown> {
  if (!stopped.has(connection)) {
    const followers = [...registered.get(connection)!.values()];
    for (const { startup } of followers) startup.cancel();
    const stops = followers.map(({ running }) => running.stop());
    stopped.set(connection, lastValueFrom(merge(...stops), { defaultValue: undefined }));
  }
  return stopped.get(connection)!;
}

export function followerProviders(
  declaration: { readonly name: string },
  { name, follower, imports }: FollowerOptions,
): Provider[] {
  const { table, suffix, schema, readerOf } = followableList(declaration);
  assert(
    typeof name === 'string' && LIST_NAME_PATTERN.test(name),
    `the follower name ${JSON.stringify(name)} must be 1 to 40 characters of a-z 0-9 -, starting with a letter`,
  );
  const id = `${name}/${table}${suffix}`;
  const runner: Provider = {
    provide: Symbol(`the follower ${name}`),
    inject: [follower, StoreConnection, CLOCK, LOG, { token: CLUSTER_AGENT.gateway, optional: true }],
    useFactory(
      handler: ListFollower,
      connection: StoreConnection,
      clock: Clock,
      log: Log,
      agent?: ClusterAgent | null,
    ): OnModuleInit & OnApplicationBootstrap & OnModuleDestroy {
      const followers = registered.get(connection) ?? new Map();
      assert(!followers.has(id), `the list ${declaration.name} has two followers named ${name}`);
      for (const method of ['reconcile', 'knownOwners'] as const)
        assert(typeof handler[method] === 'function', `the follower ${name} needs the method ${method}`);
      const context = () => serviceContext(FOLLOWER_PRINCIPAL, clock.monotonicMs() + READ_TIMEOUT_MS);
      const limits = isListDeclaration(declaration) ? followedLimits(connection, clock, declaration) : undefined;
      const read = readerOf(connection.store, clock, connection.usesCassandra === true, limits);
      const warning = (message: string): ((details: object) => void) => {
        let warnedAtMs = -Infinity;
        return (details) => {
          if (clock.monotonicMs() - warnedAtMs < WARN_EVERY_MS) return;
          warnedAtMs = clock.monotonicMs();
          log.warn({ list: declaration.name, follower: name, ...details }, message);
        };
      };
      const warnOfFailure = warning('a follower failed; will retry');
      const warnOfValue = warning("a stored value does not fit the follower's schema, and is delivered as null");
      const running = new Follower<readonly ListEntry<unknown>[]>({
        name,
        application: agent?.replica ? applicationOfReplica(connection.wire.identity.name) : null,
        list: { table, suffix },
        source: () => sourceOf(connection, clock),
        standby: connection.migration && (() => sourceOf(connection, clock, connection.standbyEngine?.())),
        schema,
        read: (owner, onUnreadable) =>
          read(owner, context, () => {
            warnOfValue({ owner });
            onUnreadable();
          }),
        // The follower may compare the items later, so a handler that modifies them gets a copy.
        handle: (owner, items) => outcomeOf(handler.reconcile(owner, structuredClone(items))),
        knownOwners: () => outcomeOf(handler.knownOwners()) as Observable<readonly string[]>,
        onFailure: (err, owner) => warnOfFailure({ owner, err }),
        clock,
        random: systemRandom,
      });
      const startup = new FollowerStart({
        name,
        list: { table, suffix },
        source: () => sourceOf(connection, clock),
        sharesNames: !agent?.replica && connection.isInMemory !== true,
        start: () => running.start(),
        clock,
        log,
      });
      registered.set(connection, followers.set(id, { running, startup }));
      return {
        onModuleInit: () => startup.check(),
        onApplicationBootstrap: () => startup.start(),
        onModuleDestroy: () => stopFollowers(connection),
      };
    },
  };
  const singletonCheck: Provider = {
    provide: Symbol(`the scope of the follower ${name}`),
    inject: [StoreConnection],
    useFactory: (connection: StoreConnection) => ({
      onModuleInit: () => assert(registered.get(connection)?.has(id) === true, `the follower ${name} must not be request-scoped`),
    }),
  };
  return [...(imports === undefined ? [follower] : []), runner, singletonCheck];
}

function sourceOf(
  connection: StoreConnection,
  clock: Clock,
  store = connection.servingEngine?.() ?? connection.memoryStore,
): FollowerSource {
  assert(store !== undefined, 'this store does not support followers');
  return { store, feed: store.changes ?? new ScanFeed(store, clock, connection.isInMemory ? 0 : SCAN_REST_MS) };
}

/** An async method may return an Observable, which does nothing unless it is subscribed. */
const outcomeOf = (result: unknown): Observable<unknown> =>
  isObservable(result)
    ? result
    : from(Promise.resolve(result)).pipe(concatMap((value) => (isObservable(value) ? value : of(value))));
