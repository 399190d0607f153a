/**
 * Divides the parts of the ring among a follower's processes, and stores their progress (F45). The store has no compare-and-set, so
 * each process writes its claims into its own item, and then reads the others. Of two processes that claim a part, at least one
 * sees the other (Lamport's one-bit mutual exclusion, 1986). As in Kubernetes' leader election, an item expires when a reader has
 * seen it unchanged for long enough, so wall clocks do not matter. A process claims only the free parts that are assigned to it.
 */
import { catchError, concatMap, defer, EMPTY, ignoreElements, merge, type Observable, of } from 'rxjs';
import {
  type CallContext,
  type Item,
  LEASE_EXPIRY_MS,
  LEASE_RENEW_MS,
  LEASE_VALID_MS,
  type Operation,
  type RowKey,
  type TriptychError,
} from '@app/contracts';
import { decodeProgress, encodeProgress, type ListStore, readList } from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { assign, type Member, PARTS } from './assignment.js';

/** A member that has missed its renewals for this long gets no further parts, because it is probably dead. */
const SILENT_MS = 5_000;
/** An expired item stays until the successors have written their claims. A newcomer would otherwise find the row empty. */
const REMOVED_AFTER_MS = LEASE_EXPIRY_MS + LEASE_RENEW_MS;
/** The nodes have long dropped the journals of a follower that has written nothing for this long. */
const ABANDONED_MS = 24 * 3_600_000;
/** Half of what a store node allows. Until then, a stopped follower keeps its progress, and so its lag and its alert. */
const CROWDED_ITEMS = 128;
const REMOVALS_PER_RENEWAL = 16;

export type OwnState = Exclude<Member['state'], 'fixed'>;

export interface LeasePorts {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly row: RowKey;
  /** `FOLLOWER.STORE.`, which starts the names of this follower's items. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly context: () => CallContext;
  readonly onFailure: (error: unknown) => void;
  readonly state: () => OwnState;
  /** Whether the process has run for too short a time to take parts from a live one. */
  readonly isNewcomer: () => boolean;
  /** Returns ms since 1970, or undefined while the zones have not agreed. */
  readonly agreedMs: () => number | undefined;
}

/** The value of the item `member.ID.GENERATION`. */
interface Claim {
  /** Makes each renewal change the value. */
  readonly beat: number;
  readonly claims: readonly number[];
  /** 0.4.0 omits it. */
  readonly state?: OwnState | undefined;
}

/** The item of another process. */
interface SeenClaim extends Omit<Claim, 'beat'> {
  readonly id: string;
  readonly generation: number;
  readonly silentMs: number;
}

export class Lease {
  /** No other process holds these parts while `isValid`. A part stays until `giveUp`. */
  held: readonly number[] = [];
  /** The parts that this process should hold. */
  wanted: readonly number[] = [];
  /** Whether the next renewal changes nothing. */
  isSettled = false;
  readonly #id: string;
  /** Null while this process is a spare, which has no item. */
  #claims: readonly number[] | null = null;
  /** New claims get a new item, so that no late write can replace or remove them. */
  #generation = 0;
  #beat = 0;
  #validUntilMs: number;
  /** The row at the last renewal, by item. `sinceMs` is when this process first saw the value. */
  #items = new Map<string, Pick<Item, 'value' | 'writtenAtMs'> & { readonly sinceMs: number }>();
  /** The parts that were claimed by a process that has died, or that runs 0.4.0 and so never waits for its calls. */
  readonly #unclean = new Set<number>();

  constructor(private readonly ports: LeasePorts) {
    this.#id = Buffer.from(ports.random.bytes(8)).toString('hex');
    this.#validUntilMs = ports.clock.monotonicMs() + LEASE_VALID_MS;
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
      return this.#writeClaims().pipe(
        concatMap(() => readList(store, row, context)),
        concatMap((items) => {
          if (!this.isValid) return EMPTY;
          this.#validUntilMs = beganMs + LEASE_VALID_MS;
          this.#observe(items);
          const obsolete = [...this.#obsoleteClaims(beganMs), ...this.#abandoned(beganMs)];
          this.#divide(this.#claimsOfOthers(beganMs));
          return merge([null], this.#remove(obsolete.slice(0, REMOVALS_PER_RENEWAL)));
        }),
      );
    });
  }

  /** The next renewal withdraws the claim. Call this only between renewals. */
  giveUp(part: number): void {
    this.held = this.held.filter((other) => other !== part);
    this.#claim(this.#claims?.filter((other) => other !== part) ?? null);
  }

  /** Returns whether this process has seen the part left with calls in progress, since it last asked. */
  takeUnclean(part: number): boolean {
    return this.#unclean.delete(part);
  }

  /** Returns what the last renewal found under the name. */
  saved(name: string): unknown {
    const bytes = this.#items.get(this.ports.prefix + name)?.value;
    return bytes && decodeProgress(bytes);
  }

  /** Returns when that was written, by the clock of a store node. */
  savedAtMs(name: string): number | undefined {
    return this.#items.get(this.ports.prefix + name)?.writtenAtMs;
  }

  /**
   * Emits once the progress is stored, or if the row is full, which must not stop the deliveries. Only reports a failure, because
   * older progress just repeats deliveries.
   */
  save(name: string, progress: unknown): Observable<unknown> {
    const [value, stored] = [encodeProgress(progress), this.#items.get(this.ports.prefix + name)?.value];
    return stored !== undefined && value.equals(stored)
      ? of(null)
      : this.#attempt(this.ports.prefix + name, { kind: 'add', value });
  }

  end(): void {
    this.#validUntilMs = -Infinity;
  }

  /** Lets others take over without waiting for the expiry. */
  release(): Observable<never> {
    this.end();
    const own = [...this.#items.keys()].filter((item) => item.startsWith(this.#ownPrefix));
    return this.#remove([...new Set(this.#claims === null ? own : [this.#ownItem, ...own])]);
  }

  get #ownPrefix(): string {
    return `${this.ports.prefix}member.${this.#id}.`;
  }

  get #ownItem(): string {
    return `${this.#ownPrefix}${this.#generation}`;
  }

  #claim(claims: readonly number[] | null): void {
    if (claims?.join() !== this.#claims?.join()) this.#generation++;
    this.#claims = claims;
  }

  #writeClaims(): Observable<unknown> {
    if (this.#claims === null) return of(null);
    const claim: Claim = { beat: ++this.#beat, claims: this.#claims, state: this.ports.state() };
    return this.#write(this.#ownItem, { kind: 'add', value: encodeProgress(claim) }).pipe(
      catchError((error: TriptychError) => {
        if (error.code !== 'LIST_FULL') throw error;
        // A spare still removes the obsolete items.
        this.#claim(null);
        this.ports.onFailure(error);
        return of(null);
      }),
    );
  }

  #observe(items: readonly Item[]): void {
    const [before, nowMs] = [this.#items, this.ports.clock.monotonicMs()];
    this.#items = new Map(
      items.map(({ item, value, writtenAtMs }) => {
        const known = before.get(item);
        const sinceMs = known !== undefined && Buffer.compare(known.value, value) === 0 ? known.sinceMs : nowMs;
        return [item, { value, writtenAtMs, sinceMs }];
      }),
    );
  }

  /** Returns the items of expired members, and of this process's earlier claims. */
  #obsoleteClaims(beganMs: number): string[] {
    return [...this.#items].flatMap(([item, { sinceMs }]) => {
      if (item.startsWith(this.#ownPrefix)) return item === this.#ownItem ? [] : item;
      return item.startsWith(`${this.ports.prefix}member.`) && beganMs - sinceMs > REMOVED_AFTER_MS ? item : [];
    });
  }

  /** Returns the items of followers that were renamed or removed, or whose cluster is gone. A date alone could be wrong. */
  #abandoned(beganMs: number): string[] {
    const nowMs = this.ports.agreedMs();
    if (nowMs === undefined || this.#items.size <= CROWDED_ITEMS) return [];
    const others = [...this.#items].filter(([item]) => !item.startsWith(this.ports.prefix));
    return [...Map.groupBy(others, ([item]) => item.split('.', 2).join()).values()]
      .filter((group) =>
        group.every(([, { writtenAtMs, sinceMs }]) => beganMs - sinceMs > LEASE_EXPIRY_MS && nowMs - writtenAtMs > ABANDONED_MS),
      )
      .flatMap((group) => group.map(([item]) => item));
  }

  #claimsOfOthers(beganMs: number): SeenClaim[] {
    const { prefix } = this.ports;
    return [...this.#items].flatMap(([item, { value, sinceMs }]) => {
      const [kind, id = '', generation] = item.slice(prefix.length).split('.');
      if (!item.startsWith(prefix) || kind !== 'member' || id === this.#id) return [];
      const { claims = [], state } = (decodeProgress(value) ?? {}) as Partial<Claim>;
      return { id, generation: Number(generation), claims, state, silentMs: beganMs - sinceMs };
    });
  }

  #divide(seen: readonly SeenClaim[]): void {
    const live = seen.filter(({ silentMs }) => silentMs <= LEASE_EXPIRY_MS);
    for (const claim of seen)
      if (claim.state === undefined || !live.includes(claim)) for (const part of claim.claims) this.#unclean.add(part);
    const [claimed, generation] = [this.#claims, this.#generation];
    const others = membersOf(live);
    const hasTakers = others.some(({ state }) => state === 'healthy' || state === 'failing');
    // 0.4.0 divides the parts anew whenever an item comes or goes, and takes the free ones itself.
    const mustWait =
      claimed === null && (live.some(({ state }) => state === undefined) || (hasTakers && this.ports.isNewcomer()));
    const holders = mustWait ? [] : assign([...others, { id: this.#id, claims: claimed ?? [], state: this.ports.state() }]);
    const isFree = (part: number): boolean => !others.some(({ claims }) => claims.includes(part));
    const isWanted = (part: number): boolean => holders[part] === this.#id;
    this.wanted = PARTS.filter(isWanted);
    this.held = (claimed ?? []).filter((part) => this.held.includes(part) || (isWanted(part) && isFree(part)));
    const claims = PARTS.filter(
      (part) => this.held.includes(part) || (isWanted(part) && (claimed?.includes(part) || isFree(part))),
    );
    this.#claim(claims.length + this.wanted.length === 0 ? null : claims);
    const expiresSoon = live.some(({ silentMs }) => silentMs > LEASE_EXPIRY_MS - LEASE_RENEW_MS);
    this.isSettled = generation === this.#generation && this.held.join() === this.wanted.join() && !expiresSoon;
  }

  #write(item: string, operation: Operation): Observable<unknown> {
    const { store, row, context } = this.ports;
    return defer(() => store.write({ ...row, item, operation, level: 'QUORUM' }, context()));
  }

  #remove(items: readonly string[]): Observable<never> {
    return merge(...items.map((item) => this.#attempt(item, { kind: 'remove' }))).pipe(ignoreElements());
  }

  #attempt(item: string, operation: Operation): Observable<unknown> {
    return this.#write(item, operation).pipe(
      catchError((error: TriptychError) => {
        this.ports.onFailure(error);
        return error.code === 'LIST_FULL' ? of(null) : EMPTY;
      }),
    );
  }
}

/** A process has several items until it has removed those of its earlier claims. */
function membersOf(live: readonly SeenClaim[]): Member[] {
  return [...Map.groupBy(live, ({ id }) => id)].map(([id, items]) => {
    const { state = 'fixed', silentMs } = items.reduce((a, b) => (b.generation > a.generation ? b : a));
    return { id, claims: items.flatMap(({ claims }) => claims), state: silentMs > SILENT_MS ? 'fixed' : state };
  });
}
