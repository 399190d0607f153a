/**
 * Devices that edit one list together. They mostly update a few fields of two items, and sometimes set, move or remove an item.
 * Some of their COMMITs are lost or arrive late. One device ignores all tokens.
 *
 * The devices of UPSERTING_USER mostly upsert, and continue with a new item every few beats. In a seed with batches, they
 * also clear the list.
 */
import { type CallContext, type Operation as StoreOperation, writeTimeoutMs } from '@app/contracts';
import type { Operation, WriteOperation } from '@app/history';
import { type PendingBatch, type PendingWrite, type RowReply, UncertainBatch, type WriteFailure } from '@app/list-store';
import { favorites } from '@app/store/testing';
import { setOf, updateOf, upsertOf } from '../../../libs/contracts/list-store/testing/field-operations.js';
import type { BatchWorld } from './batches.js';
import { shownOf } from './device.js';
import { between } from './fault.js';
import { REQUEST_TIMEOUT_MS } from './final-checks.js';
import { LATE_COMMIT_MS, LOSES_COMMITS, LOST_COMMIT_TIMEOUT_MS, type Gateway } from './gateway.js';

export const UPSERTING_USER = 'progress';
const UPSERTED = { items: Array.from({ length: 60 }, (_, at) => `u${at}`), eachMs: 2_000 };
const CLEAR_SHARE = 0.08;
const LOST_CLEAR_SHARE = 0.3;
const ITEMS = ['e1', 'e2'];
const FIELDS = [['a'], ['b'], ['c'], ['a', 'b']];
/** The devices act on a common beat, so that their operations overlap. */
const BEAT_MS = 500;
const JITTER_MS: readonly [number, number] = [0.01, 8];

/** @param prefix distinguishes the devices of a restored cluster */
export function beginEditing(users: readonly string[] = [], worldOf: () => BatchWorld, prefix = 'editor'): void {
  for (const user of users)
    for (const number of [0, 1, 2]) new EditingDevice(worldOf(), user, `${prefix}-${user}-${number}`, number > 0).act();
}

class EditingDevice {
  #seen: Uint8Array | undefined;
  #sessionNumber = 0;
  #lastValue = 0;
  #lastEndMs = 0;
  readonly #absent = new Set<string>();
  readonly #retries: (() => void)[] = [];

  constructor(
    private readonly world: BatchWorld,
    private readonly user: string,
    private readonly name: string,
    private readonly hasTokens: boolean,
  ) {}

  get #session(): string {
    return `${this.name}.${this.#sessionNumber}`;
  }

  act(): void {
    const { random, history, profile, lostRegions = [] } = this.world;
    if (random.fraction() < 0.35) return this.#read();
    // After the loss of a region, a retry can be a new operation.
    const retry = random.fraction() < 0.15 && lostRegions.length === 0 ? this.#retries.shift() : undefined;
    if (retry !== undefined) return retry();
    const upserts = this.user === UPSERTING_USER;
    const common = { session: this.#session, user: this.user, level: 'QUORUM' } as const;
    const { items, eachMs } = UPSERTED;
    if (upserts && profile.writesBatches && random.fraction() < CLEAR_SHARE)
      return this.#clear(items.map((film) => history.beginWrite({ ...common, kind: 'remove', film })));
    const film = upserts ? items[Math.floor(this.#lastEndMs / eachMs) % items.length]! : random.pick(ITEMS);
    const [value, chance] = [`${this.name}/${++this.#lastValue}`, random.fraction()];
    const write = (operation: StoreOperation, more: Partial<WriteOperation> = {}): void =>
      this.#send(history.beginWrite({ ...common, kind: operation.kind, film, ...more }), operation);
    if ((this.#absent.delete(film) && !upserts) || chance < 0.05) return write(setOf({ value }), { value });
    if (chance < 0.1) return write({ kind: 'move', placement: random.pick(['first', 'last'] as const) });
    if (chance < 0.25 && film !== ITEMS[1]) return write({ kind: 'remove' });
    const fields = Object.fromEntries(random.pick(FIELDS).map((name) => [name, value]));
    if (upserts && chance > 0.4) return write(upsertOf(fields, {}), { fields, isUpsert: true });
    write(updateOf(fields), { fields });
  }

  #send(recorded: WriteOperation, operation: StoreOperation, pending?: PendingWrite): void {
    const { world } = this;
    const { random, profile } = world;
    const { store } = this.#gatewayFor(recorded);
    const request = { ...favorites(this.user), item: recorded.film, operation, level: 'QUORUM' } as const;
    const losesCommit = this.hasTokens && random.fraction() < profile.habits.delaysCommit;
    const note = (item: PendingWrite['result']): void => {
      if (operation.kind === 'update') recorded.appliedTo = shownOf([item], profile).values![recorded.film];
      else recorded.position = item?.position;
    };
    store.write({ ...request, pending, seen: this.#seen }, this.#writeContext(losesCommit)).subscribe({
      next: (reply) => {
        note(reply.item);
        this.#end(recorded, 'acknowledged', reply);
      },
      error: ({ code, applied, pending: left, seen }: WriteFailure) => {
        if (code === 'ITEM_NOT_FOUND') this.#absent.add(recorded.film);
        this.#end(recorded, applied === 'unknown' || left !== undefined ? 'unknown' : 'refused');
        if (left === undefined) return;
        note(left.result);
        if (this.hasTokens) {
          this.#seen = seen ?? this.#seen;
          this.#retries.push(() => this.#send(recorded, left.operation, left));
        } else if (operation.kind === 'update' && profile.plainUsers !== undefined)
          recorded.settledByMs = recorded.endMs! + REQUEST_TIMEOUT_MS;
        if (!losesCommit) return;
        world.after(between(random, LATE_COMMIT_MS), () => {
          const late = { ...request, pending: { ...left, basis: undefined } };
          if (world.isHarming) store.write(late, world.context(REQUEST_TIMEOUT_MS)).subscribe({ error: () => undefined });
        });
      },
    });
  }

  /** @param removals one for each item that the list can have */
  #clear(removals: readonly WriteOperation[], pending?: PendingBatch): void {
    const { world } = this;
    const { store } = this.#gatewayFor(...removals);
    const request = { ...favorites(this.user), level: 'QUORUM' } as const;
    const losesCommit = this.hasTokens && world.random.fraction() < LOST_CLEAR_SHARE;
    const end = (outcome: Operation['outcome'], reply?: RowReply): void => {
      world.count(`editing clear: ${outcome}`);
      this.#end(removals[0]!, outcome, reply);
      for (const removal of removals.slice(1)) world.history.ended(removal, outcome, removals[0]!.keptToken);
    };
    store.clear({ ...request, pending, seen: this.#seen }, this.#writeContext(losesCommit)).subscribe({
      next: (reply) => end('acknowledged', reply),
      error: (error: unknown) => {
        if (!(error instanceof UncertainBatch)) return end('refused');
        end('unknown');
        if (!this.hasTokens) return;
        this.#seen = error.seen ?? this.#seen;
        this.#retries.push(() => this.#clear(removals, error.pending));
        world.after(between(world.random, LATE_COMMIT_MS), () => {
          const late = { ...request, pending: error.pending };
          if (world.isHarming) store.clear(late, world.context(REQUEST_TIMEOUT_MS)).subscribe({ error: () => undefined });
        });
      },
    });
  }

  #writeContext(losesCommit: boolean): CallContext {
    return losesCommit
      ? { ...this.world.context(LOST_COMMIT_TIMEOUT_MS), traceId: LOSES_COMMITS }
      : this.world.context(writeTimeoutMs(REQUEST_TIMEOUT_MS));
  }

  #read(): void {
    const { world, user } = this;
    const level = world.random.pick(['QUORUM', 'QUORUM', 'SESSION'] as const);
    const read = world.history.beginRead({ session: this.#session, user, level });
    const { store } = this.#gatewayFor(read);
    store
      .list({ ...favorites(user), level, limit: 100, seen: this.#seen }, world.context(REQUEST_TIMEOUT_MS))
      .subscribe({
        next: (reply) => this.#end(Object.assign(read, shownOf(reply.items, world.profile)), 'acknowledged', reply),
        error: () => this.#end(read, 'refused'),
      });
  }

  #gatewayFor(...operations: readonly Operation[]): Gateway {
    const { random, clients, history } = this.world;
    const gateway = random.pick(clients.filter(({ isFrozen }) => !isFrozen));
    for (const operation of operations) history.sentTo(operation, gateway.region);
    return gateway;
  }

  #end(operation: Operation, outcome: Operation['outcome'], reply?: RowReply): void {
    const { world } = this;
    if (reply !== undefined && this.hasTokens) this.#seen = reply.seen;
    if (reply?.achieved.tokenAhead === true) this.#sessionNumber++;
    world.history.ended(operation, outcome, this.hasTokens && operation.session === this.#session);
    this.#lastEndMs = operation.endMs!;
    world.count(`editing ${'isUpsert' in operation ? 'upsert' : operation.kind}: ${outcome}`);
    const pauseMs = world.random.fraction() < 0.3 ? 0 : BEAT_MS - (operation.endMs! % BEAT_MS);
    world.after(pauseMs + between(world.random, JITTER_MS), () => world.isHarming && this.act());
  }
}
