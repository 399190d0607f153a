/** A named set of keys with one codec and one default TTL. EVCache calls this an application. */
import { defaultIfEmpty, defer, forkJoin, from, isObservable, map, Observable, throwIfEmpty } from 'rxjs';
import { captureAsyncContext } from '@app/time';
import { inCallerContext, runningIn } from '@app/caller-context';
import { withDeadline } from '@app/circuit';
import { assert } from '@app/contracts';
import type { CacheStatus, ReadCounts, ReadResult } from './cache-status.js';
import { type Codec, jsonCodec } from './codecs.js';
import { type Entry, entryOf, secondsOf, setCommand, storedKey, valueOf } from './entries.js';
import { ask, type Fill, ignore, Tickets } from './tickets.js';
import { ReadThrough } from './read-through.js';
import type { Reply } from './reply-parser.js';
import { type Copy, NAME_PATTERN, type Topology } from './topology.js';

/** The key prefix, lifetimes (in ms) and codec of a set of keys, for `ZonedCache.app`. */
export interface CacheAppOptions<T> {
  /** The prefix of the keys, and a label in metrics. 1 to 64 characters from A-Z a-z 0-9 . _ ~ - */
  readonly name: string;
  /** The default TTL, from one second to 30 days. memcached counts whole seconds, so an entry can expire a second early. */
  readonly ttlMs: number;
  /** How long an entry is kept after `ttlMs`. `fetch` serves it while one caller refreshes it. Default: 0. */
  readonly staleMs?: number;
  /**
   * How long reads skip a node after an outage, in which it may have missed sets and deletes. With `ttlMs + staleMs`, its
   * outdated entries expire first. Default: 0.
   */
  readonly quarantineMs?: number;
  /** Default: `jsonCodec`. */
  readonly codec?: Codec<T>;
}

/** Loads a value. Only the first value of an Observable is used. */
type Source<T> = () => Observable<T> | PromiseLike<T>;

/** Limits how long `CacheApp.fetch` waits for the cache and the source, and which values it stores. */
export interface FetchOptions<T> {
  /** The source is cancelled after this many ms, and the fetch fails with DEADLINE_EXCEEDED. Default: 2,000. */
  readonly timeoutMs?: number;
  /** How long to wait for the cache, or for another process's call to the source, before calling the source, in ms. Default: `timeoutMs`. */
  readonly waitMs?: number;
  /** Whether to store a value. Default: all values except undefined. */
  readonly when?: (value: T) => boolean;
}

/** A value from `fetch` or `lookUp`, with how the read was served. Pass it to `cacheStatusHeader`. */
export interface Fetched<T> extends CacheStatus {
  readonly value: T;
}

/** The zones that did and did not confirm a write. A zone in `failed` may keep the old value until its expiry. */
export interface Written {
  readonly confirmed: readonly string[];
  readonly failed: readonly string[];
}

const SOURCE_TIMEOUT_MS = 2_000;

/**
 * Every method returns a cold Observable that emits once. A failure of the cache is never an error: a read misses, and a write
 * lists the zone as failed. Unsubscribing discards the result, but a write still takes effect. A key can be any string.
 */
export class CacheApp<T> {
  readonly name: string;
  /** Cumulative number of reads, by result. */
  readonly reads: ReadCounts = { hit: 0, fallback: 0, stale: 0, collapsed: 0, miss: 0, rejected: 0, unavailable: 0 };
  readonly #ttlMs: number;
  readonly #staleSeconds: number;
  readonly #quarantineMs: number;
  readonly #codec: Codec<T>;
  /** The fetches in progress, by stored key. */
  readonly #flights = new Map<string, ReadThrough<T>>();

  /** @throws InvariantViolation if an option is invalid */
  constructor(
    private readonly topology: Topology,
    { name, ttlMs, staleMs = 0, quarantineMs = 0, codec = jsonCodec }: CacheAppOptions<T>,
  ) {
    assert(NAME_PATTERN.test(name ?? ''), `the name of the cache application ${JSON.stringify(name)} must match ${NAME_PATTERN}`);
    assert(staleMs >= 0, `staleMs of the cache application ${name} must not be negative`);
    assert(quarantineMs >= 0, `quarantineMs of the cache application ${name} must not be negative`);
    this.name = name;
    this.#ttlMs = ttlMs;
    this.#staleSeconds = secondsOf(ttlMs + staleMs) - secondsOf(ttlMs);
    this.#quarantineMs = quarantineMs;
    this.#codec = codec;
  }

  /** Reads the local zone, and then one other zone. Emits undefined on a miss. */
  get(key: string): Observable<T | undefined> {
    return new Observable((subscriber) =>
      this.#read(this.#keyOf(key), undefined, subscriber, (value) => {
        subscriber.next(value);
        subscriber.complete();
      }),
    );
  }

  /** Like `get`, but skips values for which `accept` returns false or throws, and reports how the read was served. */
  lookUp(key: string, accept?: (value: T) => boolean): Observable<Fetched<T | undefined>> {
    return new Observable((subscriber) =>
      this.#read(this.#keyOf(key), accept, subscriber, (value, result) => {
        subscriber.next({ app: this.name, result, value });
        subscriber.complete();
      }),
    );
  }

  /** Reads many keys, pipelined to each node. The map contains the keys that were found. */
  getBulk(keys: readonly string[]): Observable<Map<string, T>> {
    return new Observable((subscriber) => {
      const found = new Map<string, T>();
      let remaining = keys.length + 1;
      const countDown = (): void => {
        if (--remaining > 0) return;
        subscriber.next(found);
        subscriber.complete();
      };
      for (const key of keys) {
        this.#read(this.#keyOf(key), undefined, subscriber, (value) => {
          if (value !== undefined) found.set(key, value);
          countDown();
        });
      }
      countDown();
    });
  }

  /** Like `get`, but also resets the entry's TTL in every zone. */
  getAndTouch(key: string, ttlMs = this.#ttlMs): Observable<T | undefined> {
    return defer(() => {
      const stored = this.#keyOf(key);
      const line = `mg ${stored} T${this.#lifetimeOf(ttlMs)}`;
      for (const { connection } of this.topology.copiesOf(stored)) connection.send(line, ignore);
      return this.get(key);
    });
  }

  /** Writes to all zones. A value of more than 1,000,000 bytes deletes the entry instead, and every zone is listed as failed. */
  set(key: string, value: T, ttlMs = this.#ttlMs): Observable<Written> {
    return defer(() => {
      const stored = this.#keyOf(key);
      assert(value !== undefined, 'undefined cannot be stored, because it means a miss');
      const entry = entryOf(stored, value, this.#codec);
      if (entry !== null) return this.#write(stored, setCommand(stored, entry, this.#lifetimeOf(ttlMs)), entry.bytes);
      return this.delete(key).pipe(map(({ confirmed, failed }) => ({ confirmed: [], failed: [...confirmed, ...failed] })));
    });
  }

  /** Deletes in all zones. A `fetch` that is already calling the source does not store its result. */
  delete(key: string): Observable<Written> {
    return defer(() => {
      const stored = this.#keyOf(key);
      return this.#write(stored, `md ${stored}`);
    });
  }

  /**
   * Reads a key, and on a miss calls `source` and stores its first value in all zones. Concurrent misses in a zone share one call,
   * even across processes, so the call continues when a caller unsubscribes. Fails only if the source fails or `when` throws.
   * `source` runs in the async context of the caller that passed it, so the key must name everything that it reads from there.
   */
  fetch(key: string, source: Source<T>, options: FetchOptions<T> = {}): Observable<Fetched<T>> {
    return defer(() => {
      const stored = this.#keyOf(key);
      const { timeoutMs = SOURCE_TIMEOUT_MS, waitMs = timeoutMs, when } = options;
      const joined = this.#flights.get(stored);
      const flight = joined ?? this.#startFlight(stored, source, timeoutMs, when);
      flight.callWithin(waitMs);
      return flight.outcome$.pipe(
        inCallerContext,
        map((outcome) => {
          const result = joined !== undefined && outcome.result === 'miss' ? 'collapsed' : outcome.result;
          this.reads[result]++;
          return { ...outcome, app: this.name, result };
        }),
      );
    });
  }

  /**
   * Subscribes to `source$` without sharing it, and stores its result in all zones unless the key is written concurrently.
   * @param select returns the value to store, or undefined to store nothing
   */
  refill<R>(key: string, source$: Observable<R>, select: (result: R) => T | undefined): Observable<R> {
    return defer(() => {
      const stored = this.#keyOf(key);
      return new Tickets(this.#fillOf(stored, SOURCE_TIMEOUT_MS, select)).takeAllAndFill(
        this.topology.copiesOf(stored),
        inCallerContext(source$),
      );
    });
  }

  #keyOf(key: string): string {
    return storedKey(this.topology.keyPrefix + this.name, key);
  }

  /** Returns the lifetime in seconds, including the stale period. */
  #lifetimeOf(ttlMs: number): number {
    return secondsOf(1_000 * (secondsOf(ttlMs) + this.#staleSeconds));
  }

  /** This is the hot path, so it uses callbacks instead of operators. */
  #read(
    key: string,
    accept: ((value: T) => boolean) | undefined,
    caller: { readonly closed: boolean },
    done: (value: T | undefined, result: ReadResult) => void,
  ): void {
    let failure: ReadResult = 'unavailable';
    const read = (copy: Copy | null, isFirst: boolean): void => {
      if (copy === null) {
        this.reads[failure]++;
        return done(undefined, failure);
      }
      copy.connection.send(`mg ${key} v f`, (reply) => {
        if (caller.closed) return;
        const value = valueOf(key, reply, this.#codec);
        if (reply !== null && failure === 'unavailable') {
          copy.zone.count(value !== undefined);
          failure = 'miss';
        }
        if (value !== undefined && (accept === undefined || accepts(accept, value))) {
          const result = this.topology.isOwn(copy.zone) ? 'hit' : 'fallback';
          this.reads[result]++;
          return done(value, result);
        }
        if (value !== undefined) failure = 'rejected';
        read(isFirst ? this.topology.readableCopy(key, this.#quarantineMs, copy.zone) : null, false);
      });
    };
    read(this.topology.readableCopy(key, this.#quarantineMs), true);
  }

  #write(key: string, line: string, value?: Uint8Array): Observable<Written> {
    // Later callers must not join a call to the source that began before this write.
    this.#flights.delete(key);
    const zones = this.topology.zones.map(({ name }) => name);
    const send = (copy: Copy): Observable<string[]> =>
      ask(copy, line, value).pipe(map((reply) => (reply ? [copy.zone.name] : [])));
    return forkJoin(this.topology.copiesOf(key).map(send)).pipe(
      map((results) => results.flat()),
      defaultIfEmpty<string[], string[]>([]),
      map((confirmed) => ({ confirmed, failed: zones.filter((zone) => !confirmed.includes(zone)) })),
    );
  }

  #startFlight(key: string, source: Source<T>, timeoutMs: number, when: FetchOptions<T>['when']): ReadThrough<T> {
    const { clock } = this.topology.ports;
    assert(timeoutMs > 0 && timeoutMs <= 3_600_000, `timeoutMs must be positive and at most one hour, not ${timeoutMs} ms`);
    // The timer of a caller that joins later can start the source.
    const value$ = runningIn(
      captureAsyncContext(),
      defer(() => call(source)),
    );
    const source$ = defer(() => value$.pipe(withDeadline(clock, clock.monotonicMs() + timeoutMs), throwIfEmpty()));
    const readOptions = {
      ...this.#fillOf(key, timeoutMs, (value: T) => (when?.(value) === false ? undefined : value)),
      staleSeconds: this.#staleSeconds,
      quarantineMs: this.#quarantineMs,
      valueOf: (reply: Reply | null) => valueOf(key, reply, this.#codec),
    };
    const flight = new ReadThrough(this.topology, readOptions, source$);
    const land = (): void => {
      if (this.#flights.get(key) === flight) this.#flights.delete(key);
    };
    // This subscription comes first, so that an immediate retry starts a new fetch.
    flight.outcome$.subscribe({ next: land, error: land });
    this.#flights.set(key, flight);
    flight.start();
    return flight;
  }

  #fillOf<R>(key: string, timeoutMs: number, select: (result: R) => T | undefined): Fill<R> {
    const entryOfResult = (result: R): Entry | null => {
      try {
        const value = select(result);
        return value === undefined ? null : entryOf(key, value, this.#codec);
      } catch {
        // A value that cannot be selected or encoded is returned but not stored.
        return null;
      }
    };
    const ttlSeconds = this.#lifetimeOf(this.#ttlMs);
    return { key, ttlSeconds, ticketSeconds: Math.ceil(timeoutMs / 1_000) + 1, entryOf: entryOfResult };
  }
}

/** This runs in a socket's callback, where an exception would crash the process. */
function accepts<T>(accept: (value: T) => boolean, value: T): boolean {
  try {
    return accept(value);
  } catch {
    return false;
  }
}

/** RxJS would also accept a string or an array, whose first element would then be stored. */
function call<T>(source: Source<T>): Observable<T> {
  const expected = 'the source of a fetch must be a function that returns an Observable or a Promise';
  assert(typeof source === 'function', expected);
  const result = source();
  assert(isObservable(result) || 'then' in Object(result), expected);
  return from(result);
}
