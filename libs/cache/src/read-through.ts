/**
 * One read that calls the source on a miss. memcached chooses one caller per zone to call the source. The other callers poll for
 * the result, or get the stale value if there is one.
 */
import { concatMap, defer, EMPTY, expand, last, map, type Observable, of, race, share } from 'rxjs';
import { pause } from '@app/circuit';
import type { ReadResult } from './cache-status.js';
import { ask, type Fill, fill, ignore, type Lease, leaseOf, release } from './leases.js';
import type { Reply } from './reply-parser.js';
import type { Copy, Topology } from './topology.js';

export interface Outcome<T> {
  readonly value: T;
  readonly result: ReadResult;
  readonly ttlSeconds?: number;
}

export interface ReadTerms<T> extends Fill<T> {
  /** The last part of `ttlSeconds`, during which the value is stale. */
  readonly staleSeconds: number;
  readonly waitMs: number;
  readonly quarantineMs: number;
  readonly valueOf: (reply: Reply | null) => T | undefined;
}

const POLL_MS = 10;

export class ReadThrough<T> {
  constructor(
    private readonly topology: Topology,
    private readonly terms: ReadTerms<T>,
    private readonly source$: Observable<T>,
  ) {}

  /** Fails only if the source fails. */
  run(): Observable<Outcome<T>> {
    const { key, quarantineMs } = this.terms;
    const copy = this.topology.readableCopy(key, quarantineMs);
    const second = (): Copy | null => copy && this.topology.readableCopy(key, quarantineMs, copy.zone);
    return this.#read(copy, second);
  }

  #read(copy: Copy | null, second: () => Copy | null): Observable<Outcome<T>> {
    // Write-only zones are still filled.
    if (copy === null) return this.#load([], 'unavailable', (each) => each.zone.isWriteOnly);
    return this.#lookUp(copy).pipe(
      concatMap((reply) => {
        if (reply === null) return this.#read(second(), () => null);
        const value = this.terms.valueOf(reply);
        copy.zone.count(value !== undefined);
        if (value === undefined) return this.#afterMiss(copy, reply, second());
        if (reply.hasWon) this.#refresh(leaseOf(copy, reply));
        return of(this.#hit(value, copy, reply));
      }),
    );
  }

  /** `N` grants the lease of a missing item, and `R` the lease of an item with less than that many seconds to live. */
  #lookUp(copy: Copy): Observable<Reply | null> {
    const { key, leaseSeconds, staleSeconds } = this.terms;
    return ask(copy, `mg ${key} N${leaseSeconds} R${staleSeconds === 0 ? 0 : staleSeconds + 1} v f c t`);
  }

  #afterMiss(copy: Copy, miss: Reply, other: Copy | null): Observable<Outcome<T>> {
    const leases = leaseOf(copy, miss);
    const reply$ = other === null ? of(null) : ask(other, `mg ${this.terms.key} v f t`);
    return reply$.pipe(
      concatMap((reply) => {
        const value = this.terms.valueOf(reply);
        if (value === undefined) return isLeasedToAnother(miss) ? this.#wait(copy, leases) : this.#load(leases, 'miss');
        // The value is not copied to the first zone, which would renew its TTL and could undo a delete.
        const hit = this.#hit(value, other!, reply!);
        if (hit.result === 'stale' && miss.hasWon) this.#refresh(leases);
        else release(this.terms.key, leases);
        return of(hit);
      }),
    );
  }

  /** The holder of the lease may have died, so after `waitMs` this caller calls the source too, and takes the earlier result. */
  #wait(copy: Copy, leases: readonly Lease[]): Observable<Outcome<T>> {
    const { clock } = this.topology.ports;
    let held = leases;
    const load$ = defer(() => this.#load(held, 'miss')).pipe(share());
    const poll$ = pause(clock, POLL_MS).pipe(concatMap(() => this.#lookUp(copy)));
    const polled$ = poll$.pipe(
      expand((reply) => (reply !== null && isLeasedToAnother(reply) ? poll$ : EMPTY)),
      last(),
      concatMap((reply): Observable<Outcome<T>> => {
        const value = this.terms.valueOf(reply);
        if (value !== undefined) return of({ value, result: 'collapsed' });
        held = leaseOf(copy, reply);
        return load$;
      }),
    );
    return race(polled$, pause(clock, this.terms.waitMs).pipe(concatMap(() => load$)));
  }

  #hit(value: T, { zone }: Copy, reply: Reply): Outcome<T> {
    const { staleSeconds } = this.terms;
    const ttlSeconds = reply.ttlSeconds - staleSeconds;
    if (staleSeconds > 0 && ttlSeconds <= 0) return { value, result: 'stale', ttlSeconds };
    return { value, result: this.topology.isOwn(zone) ? 'hit' : 'fallback', ttlSeconds };
  }

  /** If the refresh fails, the stale value is served until it expires. */
  #refresh(held: readonly Lease[]): void {
    this.#load(held, 'miss').subscribe({ error: ignore });
  }

  #load(held: readonly Lease[], result: ReadResult, isWanted: (copy: Copy) => boolean = () => true): Observable<Outcome<T>> {
    const isHeld = ({ zone }: Copy): boolean => held.some(({ copy }) => copy.zone === zone);
    const others = this.topology.copiesOf(this.terms.key).filter((copy) => isWanted(copy) && !isHeld(copy));
    return fill(this.source$, this.terms, others, held).pipe(map((value) => ({ value, result })));
  }
}

const isLeasedToAnother = ({ status, flags, hasWon }: Reply): boolean => status === 'value' && flags === 0 && !hasWon;
