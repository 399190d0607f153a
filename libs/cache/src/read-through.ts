/**
 * One read that calls the source on a miss. memcached chooses one caller per zone to call the source. The other callers poll for
 * the result, or get the stale value if there is one.
 */
import {
  AsyncSubject,
  concatMap,
  defer,
  EMPTY,
  expand,
  last,
  map,
  mergeMap,
  NEVER,
  type Observable,
  of,
  race,
  Subject,
  take,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import type { ReadResult } from './cache-status.js';
import { ask, type Fill, ignore, Tickets } from './tickets.js';
import type { Reply } from './reply-parser.js';
import type { Copy, Topology } from './topology.js';

export interface Outcome<T> {
  readonly value: T;
  readonly result: ReadResult;
  readonly ttlSeconds?: number;
}

export interface ReadThroughOptions<T> extends Fill<T> {
  /** The last part of `ttlSeconds`, during which the value is stale. */
  readonly staleSeconds: number;
  readonly quarantineMs: number;
  readonly valueOf: (reply: Reply | null) => T | undefined;
}

const POLL_MS = 10;

export class ReadThrough<T> {
  /** Cache failures never make it fail. */
  readonly outcome$ = new AsyncSubject<Outcome<T>>();
  readonly #waits$ = new Subject<number>();
  readonly #tickets: Tickets<T>;
  #failure: ReadResult = 'unavailable';
  #isCalling = false;
  #isRefreshing = false;
  /** Only the first subscriber calls the source. */
  readonly #call$ = defer(() => {
    if (this.#isCalling) return NEVER;
    this.#isCalling = true;
    return this.source$;
  });

  constructor(
    private readonly topology: Topology,
    private readonly options: ReadThroughOptions<T>,
    private readonly source$: Observable<T>,
  ) {
    this.#tickets = new Tickets(options);
  }

  start(): void {
    const { topology, options } = this;
    const copy = topology.readableCopy(options.key, options.quarantineMs);
    const second = (): Copy | null => copy && topology.readableCopy(options.key, options.quarantineMs, copy.zone);
    const direct$ = this.#waits$.pipe(
      mergeMap((waitMs) => pause(topology.ports.clock, waitMs)),
      take(1),
      concatMap(() => this.#loaded(this.#tickets.fill(this.#call$))),
    );
    const release = (): void => {
      if (!this.#isRefreshing) this.#tickets.release();
    };
    race(direct$, this.#read(copy, second))
      .pipe(tap({ next: release, error: release }))
      .subscribe(this.outcome$);
  }

  /** Calls the source after `waitMs` at the latest, because a node may be slow, or the ticket holder may have crashed. */
  callWithin(waitMs: number): void {
    if (!this.#isCalling) this.#waits$.next(waitMs);
  }

  #read(copy: Copy | null, second: () => Copy | null): Observable<Outcome<T>> {
    if (copy === null) return this.#load(this.#call$);
    return this.#lookUp(copy).pipe(
      concatMap((reply) => {
        if (reply === null) return this.#read(second(), () => null);
        const value = this.options.valueOf(reply);
        copy.zone.count(value !== undefined);
        if (value === undefined) return this.#afterMiss(copy, reply, second());
        if (reply.hasWon) this.#refresh();
        return of(this.#hit(value, copy, reply));
      }),
    );
  }

  /** `R` grants the ticket of an item whose remaining TTL is below the given seconds. */
  #lookUp(copy: Copy): Observable<Reply | null> {
    const { staleSeconds } = this.options;
    return this.#tickets.take(copy, ` R${staleSeconds === 0 ? 0 : staleSeconds + 1} v t`);
  }

  #afterMiss(copy: Copy, miss: Reply, other: Copy | null): Observable<Outcome<T>> {
    this.#failure = 'miss';
    const reply$ = other === null ? of(null) : ask(other, `mg ${this.options.key} v f t`);
    return reply$.pipe(
      concatMap((reply) => {
        const value = this.options.valueOf(reply);
        if (value === undefined) return this.#waitOrLoad(copy, miss);
        // The value is not copied to the first zone, which would renew its TTL and could undo a delete.
        const hit = this.#hit(value, other!, reply!);
        if (hit.result === 'stale' && miss.hasWon) this.#refresh();
        return of(hit);
      }),
    );
  }

  #waitOrLoad(copy: Copy, first: Reply): Observable<Outcome<T>> {
    const poll$ = pause(this.topology.ports.clock, POLL_MS).pipe(concatMap(() => this.#lookUp(copy)));
    return of<Reply | null>(first).pipe(
      expand((reply) => (isReservedByAnother(reply) ? poll$ : EMPTY)),
      last(),
      concatMap((reply): Observable<Outcome<T>> => {
        const value = this.options.valueOf(reply);
        return value === undefined ? this.#load(this.#call$) : of({ value, result: 'collapsed' });
      }),
    );
  }

  #hit(value: T, { zone }: Copy, reply: Reply): Outcome<T> {
    const { staleSeconds } = this.options;
    const ttlSeconds = reply.ttlSeconds - staleSeconds;
    if (staleSeconds > 0 && ttlSeconds <= 0) return { value, result: 'stale', ttlSeconds };
    return { value, result: this.topology.isOwn(zone) ? 'hit' : 'fallback', ttlSeconds };
  }

  /** If the refresh fails, the stale value is served until it expires. */
  #refresh(): void {
    this.#isRefreshing = true;
    this.#load(this.source$).subscribe({ error: ignore });
  }

  #load(source$: Observable<T>): Observable<Outcome<T>> {
    return this.#loaded(this.#tickets.takeAllAndFill(this.topology.copiesOf(this.options.key), source$));
  }

  #loaded(value$: Observable<T>): Observable<Outcome<T>> {
    return value$.pipe(map((value) => ({ value, result: this.#failure })));
  }
}

const isReservedByAnother = (reply: Reply | null): boolean =>
  reply?.status === 'value' && reply.flags === 0 && reply.value.length === 0 && !reply.hasWon;
