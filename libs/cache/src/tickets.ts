/**
 * Stores the result of a call to the source without overwriting a later write (Nishtala et al., "Scaling Memcache at Facebook",
 * NSDI 2013, 3.2.1). A ticket (the paper's lease) is the CAS number of an item, taken before the source is called. If the item is missing, memcached
 * creates an empty placeholder. Any set or delete changes the number, and the fill is then ignored.
 */
import { concatMap, defaultIfEmpty, defer, finalize, forkJoin, Observable, take, tap } from 'rxjs';
import type { CacheZone } from './cache-zone.js';
import type { OnReply } from './connection.js';
import { type Entry, setCommand } from './entries.js';
import type { Reply } from './reply-parser.js';
import type { Copy } from './topology.js';

interface Ticket {
  /** A ticket is valid only on this connection. */
  readonly copy: Copy;
  readonly cas: string;
  /** Whether this caller created the placeholder. Other callers wait until it is filled or removed. */
  readonly ownsPlaceholder: boolean;
}

export interface Fill<T> {
  readonly key: string;
  readonly ttlSeconds: number;
  readonly ticketSeconds: number;
  /** Returns null if the value must not be stored. */
  readonly entryOf: (value: T) => Entry | null;
}

/**
 * Emits the reply, or null if the command failed.
 * @param onUnused receives a reply that arrives after the timeout, or after unsubscription
 */
export function ask({ connection }: Copy, line: string, value?: Uint8Array, onUnused?: OnReply): Observable<Reply | null> {
  return new Observable((subscriber) => {
    const done = (reply: Reply | null): void => {
      if (subscriber.closed) return onUnused?.(reply);
      subscriber.next(reply);
      subscriber.complete();
    };
    connection.send(line, done, value, onUnused);
  });
}

/** The tickets of one call to the source. Every placeholder that they create is either filled or removed. */
export class Tickets<T> {
  /** Null for a zone that was queried but granted no ticket. */
  readonly #held = new Map<CacheZone, Ticket | null>();

  constructor(private readonly options: Fill<T>) {}

  /** @param flags additional flags for `mg`, each preceded by a space */
  take(copy: Copy, flags = ''): Observable<Reply | null> {
    const { key, ticketSeconds } = this.options;
    const ticketOf = (reply: Reply | null): Ticket | null =>
      reply === null || reply.cas === '' ? null : { copy, cas: reply.cas, ownsPlaceholder: reply.hasWon && reply.flags === 0 };
    return ask(copy, `mg ${key} N${ticketSeconds} c f${flags}`, undefined, (reply) => this.#release(ticketOf(reply))).pipe(
      tap((reply) => this.#held.set(copy.zone, ticketOf(reply))),
    );
  }

  /** Takes a ticket in each zone that has not been queried, calls `fill`, and releases the tickets that remain. */
  takeAllAndFill(copies: readonly Copy[], source$: Observable<T>): Observable<T> {
    return forkJoin(copies.filter(({ zone }) => !this.#held.has(zone)).map((copy) => this.take(copy))).pipe(
      defaultIfEmpty(null),
      concatMap(() => this.fill(source$)),
      finalize(() => this.release()),
    );
  }

  /** Calls the source, and stores its first value under the tickets that were held before the call. Does not wait for the writes. */
  fill(source$: Observable<T>): Observable<T> {
    return defer(() => {
      const earlier = [...this.#held.values()];
      return source$.pipe(
        take(1),
        tap((value) => this.#store(value, earlier)),
      );
    });
  }

  release(): void {
    for (const ticket of this.#held.values()) this.#release(ticket);
    this.#held.clear();
  }

  #store(value: T, tickets: readonly (Ticket | null)[]): void {
    const { key, ttlSeconds, entryOf } = this.options;
    const entry = entryOf(value);
    if (entry === null) return;
    for (const ticket of tickets.filter((each) => each !== null)) {
      const { copy, cas } = ticket;
      if (this.#held.get(copy.zone) === ticket) this.#held.set(copy.zone, null);
      const done: OnReply = (reply) => {
        if (reply === null) this.#release(ticket);
      };
      copy.connection.send(`${setCommand(key, entry, ttlSeconds)} C${cas}`, done, entry.bytes);
    }
  }

  #release(ticket: Ticket | null): void {
    if (ticket?.ownsPlaceholder) ticket.copy.connection.send(`md ${this.options.key} C${ticket.cas}`, ignore);
  }
}

export function ignore(): void {}
