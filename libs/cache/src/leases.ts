/**
 * Stores the result of a call to the source without overwriting a later write (Nishtala et al., "Scaling Memcache at Facebook",
 * NSDI 2013, 3.2.1). A lease is the CAS number of an item, taken before the source is called. If the item is missing, memcached
 * creates an empty placeholder. Any set or delete changes the number, and the fill is then ignored.
 */
import { concatMap, defaultIfEmpty, defer, finalize, forkJoin, map, Observable, take, tap } from 'rxjs';
import { type Entry, setCommand } from './entries.js';
import type { Reply } from './reply-parser.js';
import type { Copy } from './topology.js';

export interface Lease {
  /** A lease ends with its connection. */
  readonly copy: Copy;
  readonly cas: string;
  /** Whether this caller created the placeholder. Other callers wait until it is filled or removed. */
  readonly ownsPlaceholder: boolean;
}

export interface Fill<T> {
  readonly key: string;
  readonly ttlSeconds: number;
  readonly leaseSeconds: number;
  /** Returns null if the value must not be stored. */
  readonly entryOf: (value: T) => Entry | null;
}

/** Emits the reply, or null if the command failed. Unsubscribing discards the reply. */
export function ask({ connection }: Copy, line: string, value?: Uint8Array): Observable<Reply | null> {
  return new Observable((subscriber) => {
    const done = (reply: Reply | null): void => {
      subscriber.next(reply);
      subscriber.complete();
    };
    connection.send(line, done, value);
  });
}

export const leaseOf = (copy: Copy, reply: Reply | null): Lease[] =>
  reply === null || reply.cas === '' ? [] : [{ copy, cas: reply.cas, ownsPlaceholder: reply.hasWon && reply.flags === 0 }];

export function release(key: string, leases: readonly Lease[]): void {
  for (const { copy, cas, ownsPlaceholder } of leases) if (ownsPlaceholder) copy.connection.send(`md ${key} C${cas}`, ignore);
}

/**
 * Takes a lease on each of `copies`, calls the source, and stores its first value under those leases and the ones `held`. It
 * does not wait for the writes. If nothing is stored, the leases are released.
 */
export function fill<T>(
  source$: Observable<T>,
  terms: Fill<T>,
  copies: readonly Copy[],
  held: readonly Lease[] = [],
): Observable<T> {
  const { key, ttlSeconds, leaseSeconds } = terms;
  return defer(() => {
    const leases = [...held];
    const takeLease = (copy: Copy): Observable<unknown> =>
      ask(copy, `mg ${key} N${leaseSeconds} c f`).pipe(map((reply) => leases.push(...leaseOf(copy, reply))));
    const store = (value: T): void => {
      const entry = terms.entryOf(value);
      if (entry === null) return;
      for (const { copy, cas } of leases.splice(0))
        copy.connection.send(`${setCommand(key, entry, ttlSeconds)} C${cas}`, ignore, entry.bytes);
    };
    return forkJoin(copies.map(takeLease)).pipe(
      defaultIfEmpty(null),
      concatMap(() => source$),
      take(1),
      tap(store),
      finalize(() => release(key, leases)),
    );
  });
}

export function ignore(): void {}
