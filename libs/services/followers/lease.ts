/**
 * Divides the parts of the ring among a follower's processes, and stores their progress (F45). The store has no compare-and-set, so
 * each process writes its claims into its own item, and then reads the others. Of two processes that claim a part, at least one
 * sees the other (Lamport's one-bit mutual exclusion, 1986). As in Kubernetes' leader election, an item expires when a reader has
 * seen it unchanged for long enough, so wall clocks do not matter.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { catchError, concatMap, defer, EMPTY, ignoreElements, merge, type Observable, tap } from 'rxjs';
import { type CallContext, FOLLOWER_PARTS, type Item, type Operation, type RowKey } from '@app/contracts';
import { type ListStore, readList, type WriteFailure } from '@app/list-store';
import type { Clock, Random } from '@app/time';

const EXPIRY_MS = 15_000;
/** Shorter than the expiry, because clocks run at different rates. */
const VALID_MS = 13_000;
const PARTS = Array.from({ length: FOLLOWER_PARTS }, (_, part) => part);

export interface LeasePorts {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly row: RowKey;
  /** Starts the names of this follower's items. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly context: () => CallContext;
}

interface Member {
  readonly beat: number;
  readonly claims: readonly number[];
}

export class Lease {
  /** No other process holds these parts while `isValid`. */
  held: readonly number[] = [];
  /** Whether the next renewal changes nothing. */
  isSettled = false;
  readonly #name: string;
  #wanted: readonly number[] = [];
  #beat = 0;
  #validUntilMs: number;
  /** The session, so that a renewal overrides an earlier one that arrives late. */
  #seen: Uint8Array | undefined;
  #members = new Map<string, Member & { readonly sinceMs: number }>();
  #items = new Map<string, Uint8Array>();

  constructor(private readonly ports: LeasePorts) {
    this.#name = `member.${Buffer.from(ports.random.bytes(8)).toString('hex')}`;
    this.#validUntilMs = ports.clock.monotonicMs() + VALID_MS;
  }

  /** Once false, it stays false, so others can safely remove an expired item. */
  get isValid(): boolean {
    return this.ports.clock.monotonicMs() < this.#validUntilMs;
  }

  /** Emits once `held` is up to date. Fails with the errors of the store. */
  renew(): Observable<unknown> {
    const { store, row, clock, context } = this.ports;
    return defer(() => {
      const beganMs = clock.monotonicMs();
      const member: Member = { beat: ++this.#beat, claims: this.#wanted };
      return this.#write(this.#name, { kind: 'add', value: encode(member) }, this.#seen).pipe(
        tap({ next: ({ seen }) => (this.#seen = seen), error: ({ seen }: WriteFailure) => (this.#seen = seen ?? this.#seen) }),
        concatMap(() => readList(store, row, context)),
        concatMap((items) => {
          if (!this.isValid) return EMPTY;
          this.#validUntilMs = beganMs + VALID_MS;
          const expired = this.#observe(items, beganMs);
          this.#divide(member.claims);
          return merge([null], ...expired.map((name) => this.#attempt(name, { kind: 'remove' })));
        }),
      );
    });
  }

  /** Returns what the last renewal found under the name. */
  saved(name: string): unknown {
    const bytes = this.#items.get(name);
    return bytes && decode(bytes);
  }

  /** Ignores failures, because older progress only repeats deliveries. */
  save(name: string, progress: unknown): Observable<never> {
    const [value, stored] = [encode(progress), this.#items.get(name)];
    return stored !== undefined && value.equals(stored) ? EMPTY : this.#attempt(name, { kind: 'add', value });
  }

  end(): void {
    this.#validUntilMs = -Infinity;
  }

  /** Lets others take over without waiting for the expiry. */
  release(): Observable<never> {
    this.end();
    return this.#attempt(this.#name, { kind: 'remove' });
  }

  /** Returns the names of the expired members. */
  #observe(items: readonly Item[], beganMs: number): string[] {
    const { prefix, clock } = this.ports;
    this.#items = new Map(
      items.filter(({ item }) => item.startsWith(prefix)).map(({ item, value }) => [item.slice(prefix.length), value]),
    );
    const before = this.#members;
    const expired: string[] = [];
    this.#members = new Map();
    for (const name of this.#items.keys()) {
      if (!name.startsWith('member.') || name === this.#name) continue;
      const { beat = 0, claims = [] } = (this.saved(name) ?? {}) as Partial<Member>;
      const sinceMs = before.get(name)?.beat === beat ? before.get(name)!.sinceMs : clock.monotonicMs();
      if (beganMs - sinceMs > EXPIRY_MS) expired.push(name);
      else this.#members.set(name, { beat, claims, sinceMs });
    }
    return expired;
  }

  #divide(claimed: readonly number[]): void {
    const names = [this.#name, ...this.#members.keys()].sort();
    const isFree = (part: number): boolean => ![...this.#members.values()].some(({ claims }) => claims.includes(part));
    this.#wanted = PARTS.filter((part) => names[part % names.length] === this.#name);
    this.held = this.#wanted.filter((part) => this.held.includes(part) || (claimed.includes(part) && isFree(part)));
    this.isSettled = this.held.length === this.#wanted.length && this.held.length === claimed.length;
  }

  #write(name: string, operation: Operation, seen?: Uint8Array): ReturnType<ListStore['write']> {
    const { store, row, prefix, context } = this.ports;
    return defer(() =>
      store.write({ ...row, item: prefix + name, operation, level: 'QUORUM', ...(seen && { seen }) }, context()),
    );
  }

  #attempt(name: string, operation: Operation): Observable<never> {
    return this.#write(name, operation).pipe(
      ignoreElements(),
      catchError(() => EMPTY),
    );
  }
}

/** A position names every node, and must fit into one value. */
const encode = (value: unknown): Buffer => deflateRawSync(JSON.stringify(value));

function decode(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(inflateRawSync(bytes).toString());
  } catch {
    return undefined;
  }
}
