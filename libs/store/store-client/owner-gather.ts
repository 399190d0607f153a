/**
 * Finds the rows that may hold an item (libs/store/src/node/owners). A page asks every node once, whatever the number of ranges, and
 * is complete as soon as each slot has a quorum of voting replicas. As in a scan, the page ends where the shortest unfinished reply does.
 *
 * Only replies from the same epoch count together (F58). The ring does not tell a client about the new members during a membership
 * change, so the replies do, and the page then starts again.
 */
import {
  type CallContext,
  type NodeId,
  OWNERS_PAGE_MAX,
  type OwnersReply,
  type OwnersRequest,
  PATTERNS,
  type RingMember,
  TriptychError,
} from '@app/contracts';
import type { CandidatePage, CandidatesRequest, IndexedItem, IndexedList, ItemCount, OwnerIndex } from '@app/list-store';
import { indexName, indexNotReady, indexOfRow, replicaSets, type ReplicaSets, ringOf, tokenOf } from '@app/store';
import type { Clock } from '@app/time';
import { catchError, concatMap, defer, EMPTY, expand, map, Observable, of, reduce, throwError } from 'rxjs';
import type { PlacedRing } from './placed-ring.js';
import { isBefore, pageEnd, placed } from './scan-gather.js';
import type { StoreTransport } from './store-transport.js';

export interface OwnerGatherPorts {
  /** @throws TriptychError until the ring is known */
  readonly ring: () => PlacedRing;
  /** Returns the ring's members, with those first that are most likely to respond. */
  readonly preferred: (ring: PlacedRing) => readonly RingMember[];
  readonly transport: StoreTransport;
  readonly clock: Clock;
}

/** The members of one epoch: one set, or two during a membership change. */
interface Layout {
  readonly epoch: number;
  readonly rings: readonly (readonly RingMember[])[];
}

type Replies = ReadonlyMap<NodeId, OwnersReply>;

const CURSOR_PREFIX = 't.';
/** A node is asked for this multiple of its share of a page, so that few pages are short. */
const SHARE_MARGIN = 1.25;
/** Tokens are uniform, so the part of the ring that this many rows cover gives their total within about 3%. */
const SAMPLE_ROWS = 1_000;
const RING_SIZE = 2 ** 64;
/** These errors tell the caller more than the lack of a quorum does. The first that any node has reported applies. */
const TELLING_CODES = ['ACCESS_DENIED', 'REQUEST_INVALID', 'INDEX_NOT_READY', 'TOO_MANY_REQUESTS'] as const;

export class OwnerGather implements OwnerIndex {
  /** What the replies have told beyond each ring. */
  readonly #layouts = new WeakMap<PlacedRing, Layout>();

  constructor(private readonly ports: OwnerGatherPorts) {}

  declare({ table, list }: IndexedList, context: CallContext): Observable<void> {
    const { ring, preferred, transport } = this.ports;
    const ask = ([member, ...others]: readonly RingMember[]): Observable<unknown> =>
      transport.call(member!, PATTERNS.declareIndex, { table, list }, context).pipe(
        catchError((cause: unknown) => {
          const error = explained(cause, list, member!.node);
          return others.length > 0 && error instanceof TriptychError && !isTelling(error) ? ask(others) : throwError(() => error);
        }),
      );
    return defer(() => ask(preferred(ring()))).pipe(map(() => {}));
  }

  candidates({ table, list, item, limit, after }: CandidatesRequest, context: CallContext): Observable<CandidatePage> {
    return defer(() => {
      const row = after?.startsWith(CURSOR_PREFIX) === true ? after.slice(CURSOR_PREFIX.length) : '';
      if (after !== undefined && indexOfRow({ table, row }) !== indexName({ table, list }))
        throw new TriptychError('CURSOR_INVALID', 'the cursor does not belong to this index');
      return this.#gather(this.ports.ring(), { table, list, item, limit, ...(after !== undefined && { after: row }) }, context);
    }).pipe(map((replies) => merged(replies, table, limit)));
  }

  estimate(request: IndexedItem, context: CallContext): Observable<ItemCount> {
    return defer(() => {
      let count = 0;
      const page = (after?: string): Observable<CandidatePage> =>
        this.candidates({ ...request, limit: OWNERS_PAGE_MAX, after }, context);
      return page().pipe(
        expand(({ rows, next }) => ((count += rows.length) > SAMPLE_ROWS || next === undefined ? EMPTY : page(next))),
        reduce((_, last) => last),
        map(({ rows, next }) => {
          const share = next === undefined ? 1 : Number(tokenOf(request.table, rows.at(-1)!)) / RING_SIZE;
          return { count: Math.round(count / share), coverage: 1, missing: [] };
        }),
      );
    });
  }

  #gather(ring: PlacedRing, request: Omit<OwnersRequest, 'epoch'>, context: CallContext): Observable<Replies> {
    const layout = this.#layouts.get(ring) ?? { epoch: ring.reply.epoch, rings: [ring.reply.members] };
    return this.#askAll(ring, layout, request, context).pipe(
      concatMap((outcome) => {
        if (!('rings' in outcome)) return of(outcome);
        this.#layouts.set(ring, outcome);
        return this.#gather(ring, request, context);
      }),
    );
  }

  /** Emits enough replies, or a later layout. */
  #askAll(
    ring: PlacedRing,
    layout: Layout,
    request: Omit<OwnersRequest, 'epoch'>,
    context: CallContext,
  ): Observable<Replies | Layout> {
    const { transport, clock } = this.ports;
    const { replicationFactor } = ring.reply;
    const needed = ring.replicasNeeded('QUORUM');
    const members = new Map(layout.rings.flat().map((member) => [member.node, member]));
    const divisions = layout.rings.map((set) => replicaSets(ringOf(set, replicationFactor)));
    const share = Math.min(1, (SHARE_MARGIN * replicationFactor) / members.size);
    const asked = { ...request, limit: Math.min(OWNERS_PAGE_MAX, Math.ceil(request.limit * share)), epoch: layout.epoch };

    return new Observable((subscriber) => {
      const replies = new Map<NodeId, OwnersReply>();
      const errors: TriptychError[] = [];
      const waiting = new Set(members.keys());
      const voters = (also?: ReadonlySet<NodeId>): number =>
        Math.min(...divisions.map((sets) => fewestVoters(sets, replies, also)));
      const end = (outcome: Replies | Layout): void => {
        subscriber.next(outcome);
        subscriber.complete();
      };
      const fail = (): void => {
        const message = 'too few replicas responded to list every owner';
        const telling = TELLING_CODES.map((wanted) => errors.find(({ code }) => code === wanted)).find((error) => error);
        subscriber.error(telling ?? new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed, alive: voters() }));
      };
      const heard = (node: NodeId): void => {
        waiting.delete(node);
        if (voters() >= needed) end(replies);
        // A node that has yet to respond may know a later layout.
        else if (waiting.size === 0 || (errors.some(isTelling) && voters(waiting) < needed)) fail();
      };
      subscriber.add(clock.after(Math.max(0, context.deadlineMs - clock.monotonicMs()), fail));
      for (const [node, member] of members) {
        const reply$ = transport.call(member, PATTERNS.owners, asked, context) as Observable<OwnersReply>;
        subscriber.add(
          reply$.subscribe({
            next(reply) {
              const { epoch, rings = [] } = reply;
              if (epoch > layout.epoch || (epoch === layout.epoch && rings.length > layout.rings.length))
                return end({ epoch, rings });
              if (epoch === layout.epoch) replies.set(node, reply);
              heard(node);
            },
            error(cause: unknown) {
              const error = explained(cause, request.list, node);
              if (!(error instanceof TriptychError)) return subscriber.error(error);
              errors.push(error);
              heard(node);
            },
          }),
        );
      }
    });
  }
}

const isTelling = ({ code }: TriptychError): boolean => TELLING_CODES.some((telling) => telling === code);

/** 0.4.0 does not know these messages. */
const explained = (error: unknown, list: string, node: NodeId): unknown =>
  error instanceof TriptychError && error.code === 'ROUTE_UNKNOWN'
    ? indexNotReady(list, `the store node ${node} must be upgraded`)
    : error;

/** Returns the lowest number of voters that any slot has. @param also nodes that count for all their slots */
function fewestVoters({ sets, setOfSlot }: ReplicaSets, replies: Replies, also?: ReadonlySet<NodeId>): number {
  const votersOf = (set: number, slot: number): number =>
    sets[set]!.nodes.filter(
      (node) => also?.has(node) === true || (replies.has(node) && replies.get(node)!.unsynced?.[slot] !== 1),
    ).length;
  const isAnyUnsynced = replies.values().some(({ unsynced }) => unsynced !== undefined);
  return Math.min(...(isAnyUnsynced ? setOfSlot.map(votersOf) : sets.map((_, set) => votersOf(set, 0))));
}

function merged(replies: Replies, table: string, limit: number): CandidatePage {
  const all = [...replies.values()];
  const end = pageEnd(all.map(({ rows, more }) => (more ? { table, row: rows.at(-1)! } : null)));
  const found = [...new Set(all.flatMap(({ rows }) => rows))].map((row) => placed({ table, row }));
  const within = found.filter((row) => end === null || !isBefore(end, row)).sort((a, b) => (isBefore(a, b) ? -1 : 1));
  const rows = within.slice(0, limit).map(({ key }) => key.row);
  return end === null && within.length <= limit ? { rows } : { rows, next: CURSOR_PREFIX + rows.at(-1)! };
}
