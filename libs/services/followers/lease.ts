/**
 * Divides the parts of the ring among a follower's processes, and stores their progress (F45). The store has no compare-and-set, so
 * each process writes its claims into its own item, and then reads the others. Of two processes that claim a part, at least one
 * sees the other (Lamport's one-bit mutual exclusion, 1986). As in Kubernetes' leader election, an item expires when a reader has
 * seen it unchanged for long enough, so wall clocks do not matter.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { catchError, concatMap, defer, EMPTY, ignoreElements, merge, type Observable, of } from 'rxjs';
import { type CallContext, FOLLOWER_PARTS, type Item, type Operation, type RowKey, type TriptychError } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import type { Clock, Random } from '@app/time';

const EXPIRY_MS = 15_000;
/** Shorter than the expiry, because clocks run at different rates. */
const VALID_MS = 13_000;
/** The nodes have long dropped the journals of a follower that has written nothing for this long. */
const ABANDONED_MS = 24 * 3_600_000;
const REMOVALS_PER_RENEWAL = 16;
const PARTS = Array.from({ length: FOLLOWER_PARTS }, (_, part) => part);

export interface LeasePorts {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly row: RowKey;
  /** `FOLLOWER.STORE.`, which starts the names of this follower's items. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly context: () => CallContext;
  readonly onFailure: (error: unknown) => void;
}

/** The value of the item `member.ID.GENERATION`. */
interface Member {
  readonly beat: number;
  readonly claims: readonly number[];
}

export class Lease {
  /** No other process holds these parts while `isValid`. */
  held: readonly number[] = [];
  /** Whether the next renewal changes nothing. */
  isSettled = false;
  readonly #id: string;
  /** Null while this process is a spare, which has no item. */
  #claims: readonly number[] | null = [];
  /** New claims get a new item, so that no late write can replace or remove them. */
  #generation = 0;
  #beat = 0;
  #validUntilMs: number;
  #members = new Map<string, Member & { readonly id: string; readonly sinceMs: number; readonly isLive: boolean }>();
  #items = new Map<string, Uint8Array>();

  constructor(private readonly ports: LeasePorts) {
    this.#id = Buffer.from(ports.random.bytes(8)).toString('hex');
    this.#validUntilMs = ports.clock.monotonicMs() + VALID_MS;
  }

  /** Once false, it stays false, so others can safely remove an expired item. */
  get isValid(): boolean {
    return this.ports.clock.monotonicMs() < this.#validUntilMs;
  }

  /** Emits once `held` is up to date. Fails with the errors of the store. */
  renew(): Observable<unknown> {
    const { store, row, prefix, clock, context } = this.ports;
    return defer(() => {
      const beganMs = clock.monotonicMs();
      return this.#writeClaims().pipe(
        concatMap(() => readList(store, row, context)),
        concatMap((items) => {
          if (!this.isValid) return EMPTY;
          this.#validUntilMs = beganMs + VALID_MS;
          const obsolete = [...this.#observe(items, beganMs), ...abandonedIn(items, prefix, clock.wallMs())];
          this.#divide();
          return merge([null], this.#remove(obsolete.slice(0, REMOVALS_PER_RENEWAL)));
        }),
      );
    });
  }

  /** Returns what the last renewal found under the name. */
  saved(name: string): unknown {
    const bytes = this.#items.get(name);
    return bytes && decode(bytes);
  }

  /** Only reports a failure, because older progress just repeats deliveries. */
  save(name: string, progress: unknown): Observable<never> {
    const [value, stored] = [encode(progress), this.#items.get(name)];
    return stored !== undefined && value.equals(stored) ? EMPTY : this.#attempt(this.ports.prefix + name, { kind: 'add', value });
  }

  end(): void {
    this.#validUntilMs = -Infinity;
  }

  /** Lets others take over without waiting for the expiry. */
  release(): Observable<never> {
    this.end();
    const own = new Set([this.#name, ...this.#items.keys()].filter((name) => name.startsWith(`member.${this.#id}.`)));
    return this.#remove([...own].map((name) => this.ports.prefix + name));
  }

  get #name(): string {
    return `member.${this.#id}.${this.#generation}`;
  }

  #writeClaims(): Observable<unknown> {
    if (this.#claims === null) return of(null);
    const member: Member = { beat: ++this.#beat, claims: this.#claims };
    return this.#write(this.ports.prefix + this.#name, { kind: 'add', value: encode(member) }).pipe(
      catchError((error: TriptychError) => {
        if (error.code !== 'LIST_FULL') throw error;
        // A spare still removes the obsolete items.
        this.#claims = null;
        this.ports.onFailure(error);
        return of(null);
      }),
    );
  }

  /** Returns the items of expired members, and of this process's earlier claims. */
  #observe(items: readonly Item[], beganMs: number): string[] {
    const { prefix, clock } = this.ports;
    this.#items = new Map(
      items.filter(({ item }) => item.startsWith(prefix)).map(({ item, value }) => [item.slice(prefix.length), value]),
    );
    const before = this.#members;
    const obsolete: string[] = [];
    this.#members = new Map();
    for (const name of this.#items.keys()) {
      const [kind, id = ''] = name.split('.');
      if (kind !== 'member' || name === this.#name) continue;
      const { beat = 0, claims = [] } = (this.saved(name) ?? {}) as Partial<Member>;
      const sinceMs = before.get(name)?.beat === beat ? before.get(name)!.sinceMs : clock.monotonicMs();
      const isLive = id !== this.#id && beganMs - sinceMs <= EXPIRY_MS;
      if (!isLive) obsolete.push(prefix + name);
      this.#members.set(name, { id, beat, claims, sinceMs, isLive });
    }
    return obsolete;
  }

  #divide(): void {
    const claimed = this.#claims;
    const others = [...this.#members.values()].filter(({ isLive }) => isLive);
    const ids = [...new Set([this.#id, ...others.map(({ id }) => id)])].sort();
    const isFree = (part: number): boolean => !others.some(({ claims }) => claims.includes(part));
    const wanted = PARTS.filter((part) => ids[part % ids.length] === this.#id);
    this.held = wanted.filter((part) => claimed?.includes(part) && (this.held.includes(part) || isFree(part)));
    this.#claims = wanted.length === 0 ? null : wanted;
    const isChanged = this.#claims?.join() !== claimed?.join();
    if (isChanged) this.#generation++;
    this.isSettled = !isChanged && this.held.length === wanted.length;
  }

  #write(item: string, operation: Operation): Observable<unknown> {
    const { store, row, context } = this.ports;
    return defer(() => store.write({ ...row, item, operation, level: 'QUORUM' }, context()));
  }

  #remove(items: readonly string[]): Observable<never> {
    return merge(...items.map((item) => this.#attempt(item, { kind: 'remove' })));
  }

  #attempt(item: string, operation: Operation): Observable<never> {
    return this.#write(item, operation).pipe(
      ignoreElements(),
      catchError((error: unknown) => {
        this.ports.onFailure(error);
        return EMPTY;
      }),
    );
  }
}

/** Returns the items of followers that were renamed or removed, or whose cluster is gone. */
function abandonedIn(items: readonly Item[], ownPrefix: string, nowMs: number): string[] {
  const others = items.filter(({ item }) => !item.startsWith(ownPrefix));
  return [...Map.groupBy(others, ({ item }) => item.split('.', 2).join()).values()]
    .filter((group) => group.every(({ writtenAtMs }) => nowMs - writtenAtMs > ABANDONED_MS))
    .flatMap((group) => group.map(({ item }) => item));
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
