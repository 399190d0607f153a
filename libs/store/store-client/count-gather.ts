/**
 * Counts the rows that contain an item by summing the counts from one replica of each range (item-counts.ts in libs/store). There
 * is no coordinator.
 *
 * Each zone holds one replica of every range, so the client first queries all nodes in its own zone. If a node does not respond
 * or has no exact count for a range, the client also queries the replicas of the missing ranges in the next zone. Ranges that are
 * still missing near the deadline are omitted from the sum and listed in the result.
 *
 * During a ring change, nodes may divide the ring into different ranges. Counts from different divisions are never mixed; the
 * division with the best coverage wins.
 */
import {
  type CallContext,
  type CountReply,
  type CountRequest,
  type NodeId,
  type RingMember,
  type SetCount,
  TriptychError,
} from '@app/contracts';
import type { ItemCount } from '@app/list-store';
import type { ReplicaSets } from '@app/store';
import type { Cancel, Clock } from '@app/time';
import { Observable, type Subscriber, Subscription } from 'rxjs';

export interface CountGatherPorts {
  readonly zones: readonly (readonly RingMember[])[];
  readonly ring: ReplicaSets;
  readonly call: (node: RingMember, request: CountRequest, context: CallContext) => Observable<CountReply>;
  readonly clock: Clock;
  /** How long to wait for a zone before also querying the next one, in ms. */
  readonly nextZoneAfterMs: number;
}

/** A partial sum is returned this long before the deadline, so that it reaches the caller in time. */
const ANSWER_BEFORE_DEADLINE_MS = 50;

/** Cold; unsubscribing cancels the calls. Fails with STORE_QUORUM_UNAVAILABLE if no range could be counted. */
export function gatherCount(ports: CountGatherPorts, request: CountRequest, context: CallContext): Observable<ItemCount> {
  return new Observable((subscriber) => {
    const gathering = new Gathering(ports, request, context, subscriber);
    subscriber.add(() => gathering.stop());
    gathering.start();
  });
}

class Gathering {
  readonly #received = new Map<string, Map<string, SetCount>>();
  readonly #calls = new Set<Subscription>();
  #zone = 0;
  #cancelNext: Cancel = () => {};
  #cancelEnd: Cancel = () => {};
  #isOver = false;

  constructor(
    private readonly ports: CountGatherPorts,
    private readonly request: CountRequest,
    private readonly context: CallContext,
    private readonly subscriber: Subscriber<ItemCount>,
  ) {}

  start(): void {
    const { clock } = this.ports;
    this.#cancelEnd = clock.after(Math.max(0, this.context.deadlineMs - ANSWER_BEFORE_DEADLINE_MS - clock.monotonicMs()), () =>
      this.#end(),
    );
    this.#askZone();
  }

  stop(): void {
    this.#isOver = true;
    this.#cancelNext();
    this.#cancelEnd();
    for (const call of this.#calls) call.unsubscribe();
  }

  #askZone(): void {
    this.#cancelNext();
    const { zones, call, clock, nextZoneAfterMs } = this.ports;
    const zone = zones[this.#zone++];
    if (zone === undefined) {
      if (this.#calls.size === 0) this.#end();
      return;
    }
    this.#cancelNext = clock.after(nextZoneAfterMs, () => this.#askZone());
    const asked = zone.filter((member) => this.#isWanted(member.node)).map((member) => ({ member, asking: new Subscription() }));
    // Register all calls first, so that a call that ends synchronously is not mistaken for the last one.
    for (const { asking } of asked) this.#calls.add(asking);
    for (const { member, asking } of asked) {
      asking.add(
        call(member, this.request, this.context).subscribe({
          next: (reply) => this.#receive(reply),
          error: (error: unknown) => this.#ended(asking, error),
          complete: () => this.#ended(asking),
        }),
      );
    }
    if (!this.#isOver && this.#calls.size === 0 && asked.length === 0) this.#askZone();
  }

  #receive(reply: CountReply): void {
    let sets = this.#received.get(reply.ring);
    if (sets === undefined) this.#received.set(reply.ring, (sets = new Map()));
    for (const set of reply.sets) {
      const name = nameOf(set.nodes);
      if (!sets.has(name)) sets.set(name, set);
    }
  }

  #ended(call: Subscription, error?: unknown): void {
    this.#calls.delete(call);
    if (this.#isOver) return;
    if (error !== undefined && !(error instanceof TriptychError)) {
      this.#isOver = true;
      this.subscriber.error(error);
    } else if (slotsIn(this.#best()) === this.ports.ring.setOfSlot.length) this.#end();
    else if (this.#calls.size === 0) this.#askZone();
  }

  /**
   * Whether a node may hold a missing range. Always true if any reply divided the ring in a way that this client does not know.
   */
  #isWanted(node: NodeId): boolean {
    const { name, sets } = this.ports.ring;
    const isDivisionKnown = [...this.#received.keys()].every((division) => division === name);
    const received = this.#received.get(name);
    return !isDivisionKnown || sets.some((set) => set.nodes.includes(node) && received?.has(nameOf(set.nodes)) !== true);
  }

  #best(): ReadonlyMap<string, SetCount> {
    return [...this.#received.values()].reduce((best, sets) => (slotsIn(sets) > slotsIn(best) ? sets : best), NOTHING);
  }

  #end(): void {
    if (this.#isOver) return;
    this.stop();
    const best = this.#best();
    if (best.size === 0) {
      return this.subscriber.error(
        new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no node returned its counts', { needed: 1, alive: 0 }),
      );
    }
    const { sets, setOfSlot } = this.ports.ring;
    const slots = slotsIn(best);
    this.subscriber.next({
      count: [...best.values()].reduce((sum, { count }) => sum + count, 0),
      coverage: slots / setOfSlot.length,
      missing: slots === setOfSlot.length ? [] : sets.filter(({ nodes }) => !best.has(nameOf(nodes))),
    });
    this.subscriber.complete();
  }
}

const NOTHING: ReadonlyMap<string, SetCount> = new Map();
const nameOf = (nodes: readonly NodeId[]): string => nodes.join('\0');
const slotsIn = (sets: ReadonlyMap<string, SetCount>): number => [...sets.values()].reduce((sum, { slots }) => sum + slots, 0);
