/**
 * A phone and a TV take turns at one item, with every kind of write that the list supports. Both always send their tokens. Many
 * first attempts are lost, and are retried a few turns later. The devices then continue with a new item, because the writes of
 * unknown outcome that an item collects would soon explain any result.
 */
import { map, type Observable } from 'rxjs';
import type { CallContext, Item, Operation as StoreOperation, TriptychError } from '@app/contracts';
import type { Operation, WriteOperation } from '@app/history';
import type { ListStore, PendingBatch, PendingWrite, RowReply } from '@app/list-store';
import { favorites } from '@app/store/testing';
import { setOf, updateOf } from '../../../libs/contracts/list-store/testing/field-operations.js';
import type { BatchWorld } from './batches.js';
import { shownOf } from './device.js';
import { between } from './fault.js';
import { REQUEST_TIMEOUT_MS } from './final-checks.js';
import { LOSES_COMMITS, LOST_COMMIT_TIMEOUT_MS } from './gateway.js';

const PAUSE_MS: readonly [number, number] = [1, 500];
const FIELDS = [['a'], ['b'], ['a', 'b']];
const LOST_ADD_SHARE = 0.7;
const LOST_SHARE = 0.15;

interface Member {
  readonly world: BatchWorld;
  readonly name: string;
  sessionNumber: number;
  seen?: Uint8Array | undefined;
}

/** The retry token of a single write or of a batch, whichever the call takes. */
type Pending = PendingWrite & PendingBatch;
type RowRequest = ReturnType<typeof favorites> & { level: 'QUORUM'; seen: Uint8Array | undefined; pending: Pending | undefined };

interface Write {
  readonly member: Member;
  readonly recorded: readonly WriteOperation[];
  readonly call: (
    store: ListStore,
    rowRequest: RowRequest,
    context: CallContext,
  ) => Observable<RowReply & { item?: Item | null }>;
  readonly pending?: Pending;
}

export function beginHouseholds(users: readonly string[] = [], worldOf: () => BatchWorld): void {
  const memberOf = (name: string): Member => ({ world: worldOf(), name, sessionNumber: 0 });
  for (const user of users) new Household(user, [memberOf(`${user}-phone`), memberOf(`${user}-tv`)]).act();
}

class Household {
  readonly #items: string[] = [];
  readonly #unfinished: Write[] = [];
  #turns: (StoreOperation['kind'] | 'read')[] = [];
  #lastValue = 0;

  constructor(
    private readonly user: string,
    private readonly members: readonly [Member, Member],
  ) {}

  act(): void {
    const { random, profile, lostRegions = [] } = this.members[0].world;
    // After the loss of a region, a retry can be a new operation.
    if (lostRegions.length > 0) this.#unfinished.length = 0;
    if (this.#unfinished.length > 0 && (this.#turns.length === 1 || random.fraction() < 0.1))
      return this.#send(this.#unfinished.splice(random.below(this.#unfinished.length), 1)[0]!, false);
    const isFirst = this.#turns.length === 0;
    if (isFirst) {
      const usual = profile.isSet && random.fraction() < 0.5 ? 'update' : 'remove';
      const turn = () => random.pick([usual, usual, usual, usual, 'add', 'remove', 'move', 'read'] as const);
      const more = Array.from({ length: random.below(3) + (usual === 'update' ? 2 : 0) }, turn);
      this.#turns = ['add', random.pick(['add', usual] as const), ...more, 'read'];
      this.#items.push(`h${this.#items.length}`);
    }
    const [member, kind] = [random.pick(this.members), this.#turns.shift()!];
    if (kind === 'read') return this.#read(member);
    this.#send(this.#begin(member, kind), random.fraction() < (kind === 'add' && !isFirst ? LOST_ADD_SHARE : LOST_SHARE));
  }

  #begin(member: Member, kind: StoreOperation['kind']): Write {
    const { random, history, profile } = member.world;
    const [item, value, chance] = [this.#items.at(-1)!, `${this.user}/${++this.#lastValue}`, random.fraction()];
    const common = { kind, session: sessionOf(member), device: member.name, user: this.user, level: 'QUORUM' } as const;
    const write = (call: Write['call'], more: Partial<WriteOperation> = {}, films = [item]): Write => ({
      member,
      call,
      recorded: films.map((film) => history.beginWrite({ ...common, film, ...more })),
    });
    const single =
      (operation: StoreOperation): Write['call'] =>
      (store, rowRequest, context) =>
        store.write({ ...rowRequest, item, operation }, context);
    const placement = random.pick(['first', 'last'] as const);
    if (kind === 'move') return write(single({ kind, placement }));
    if (kind === 'update') {
      const fields = Object.fromEntries(random.pick(FIELDS).map((name) => [name, value]));
      return write(single(updateOf(fields)), { fields });
    }
    if (kind === 'remove') {
      if (chance < 0.08) return write((store, rowRequest, context) => store.clear(rowRequest, context), {}, this.#items);
      return write(
        chance < 0.3
          ? (store, rowRequest, context) => store.writeAll({ ...rowRequest, remove: [item] }, context)
          : single({ kind }),
      );
    }
    const add = setOf({ value }) as StoreOperation & { kind: 'add' };
    const more = profile.isSet ? { value } : {};
    if (chance < 0.2) return write(single({ ...add, placement }), { ...more, hasPlacement: true });
    if (chance < 0.7) return write(single(add), more);
    const batch: Write['call'] = (store, rowRequest, context) =>
      store.writeAll({ ...rowRequest, add: [{ item, value: add.value }] }, context).pipe(
        map((reply) => {
          if (reply.results[0]!.result === 'rejected') throw reply.results[0]!.error;
          return reply;
        }),
      );
    return write(batch, more);
  }

  #send(write: Write, losesCommit: boolean): void {
    const { member, recorded, call, pending } = write;
    const { world } = member;
    const first = recorded[0]!;
    const { store, region, clock } = world.random.pick(world.clients);
    for (const operation of recorded) world.history.sentTo(operation, region);
    if (first.lost?.retriedMs === Infinity) first.lost = { ...first.lost, retriedMs: clock.monotonicMs() };
    const context = losesCommit
      ? { ...world.context(LOST_COMMIT_TIMEOUT_MS), traceId: LOSES_COMMITS }
      : world.context(REQUEST_TIMEOUT_MS);
    const note = (item: Item | null = null): void => {
      if (first.kind === 'update') first.appliedTo = shownOf([item], world.profile).values![first.film];
      else first.position = item?.position;
    };
    call(store, { ...favorites(this.user), level: 'QUORUM', seen: member.seen, pending }, context).subscribe({
      next: (reply) => {
        note(reply.item);
        this.#end(member, recorded, 'acknowledged', reply);
      },
      error: ({ code, pending: left, seen }: TriptychError & { pending?: Pending; seen?: Uint8Array }) => {
        world.count(`household write failed: ${code}`);
        this.#end(member, recorded, left === undefined ? 'refused' : 'unknown');
        if (left === undefined) return;
        note(left.result);
        member.seen = seen ?? member.seen;
        const skippedRead = left.delta !== undefined && left.basis === undefined;
        if (losesCommit) first.lost = { failedMs: first.endMs!, retriedMs: Infinity, skippedRead };
        this.#unfinished.push({ ...write, pending: left });
      },
    });
  }

  #read(member: Member): void {
    const { world, seen } = member;
    const read = world.history.beginRead({ session: sessionOf(member), user: this.user, level: 'QUORUM' });
    const { store, region } = world.random.pick(world.clients);
    world.history.sentTo(read, region);
    store
      .list({ ...favorites(this.user), level: 'QUORUM', limit: 500, seen }, world.context(REQUEST_TIMEOUT_MS))
      .subscribe({
        next: (reply) => this.#end(member, [Object.assign(read, shownOf(reply.items, world.profile))], 'acknowledged', reply),
        error: () => this.#end(member, [read], 'refused'),
      });
  }

  #end(member: Member, operations: readonly Operation[], outcome: Operation['outcome'], reply?: RowReply): void {
    const { world } = member;
    member.seen = reply?.seen ?? member.seen;
    if (reply?.achieved.tokenAhead === true) member.sessionNumber++;
    for (const operation of operations) world.history.ended(operation, outcome, operation.session === sessionOf(member));
    world.count(`household ${operations[0]!.kind}: ${outcome}`);
    world.after(between(world.random, PAUSE_MS), () => world.isHarming && this.act());
  }
}

const sessionOf = ({ name, sessionNumber }: Member): string => `${name}.${sessionNumber}`;
