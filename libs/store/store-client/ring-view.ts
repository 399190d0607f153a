/**
 * Keeps the client's copy of the ring up to date. The ring is first fetched from the seeds. It is then refreshed from the members
 * when a node hints at a later epoch or reports that it does not hold a row. It is also polled: every 30 seconds while hints arrive,
 * and every few seconds while they do not, or while a member is down and may have moved. The highest epoch wins. The last good ring
 * remains in use indefinitely, because a client that forgot its nodes would need a restart (cassandra-gocql-driver#915).
 *
 * Epochs decrease only if the cluster is restored from a backup or bootstrapped again. A single node that reports a lower epoch
 * may just be lagging. The client therefore accepts a lower epoch only after a majority of the current members have reported a
 * different ring, with no member confirming the current ring in between.
 *
 * Each refresh starts with a different member, so that a partitioned node cannot keep the client on an old ring. The seeds are
 * tried last, in case all known members have been replaced or have moved.
 *
 * A member can change its address within an epoch, so responses do not show which of two addresses is newer. The client switches
 * to another address if the current one is unreachable, or if the member itself reports the other address. A node with outdated
 * addresses therefore cannot disrupt a working connection.
 */
import { HEAL_EVERY_MS } from '@app/circuit';
import { type CallContext, PATTERNS, type RingReply, serviceContext } from '@app/contracts';
import { backoffMs, type Cancel, type Clock, pollTimers, type Random } from '@app/time';
import { Subscription } from 'rxjs';
import { PlacedRing } from './placed-ring.js';
import { addressText, type NodeAddress, type StoreTransport } from './store-transport.js';

export interface RingPolicy {
  readonly refreshMs: number;
  readonly refreshAtMostEveryMs: number;
  readonly requestTimeoutMs: number;
  /** Initial and maximum delay after a failed round, in ms. The delay doubles with each failure. */
  readonly retryMs: readonly [number, number];
}

export interface RingViewOptions {
  /** Nodes from which to fetch the initial ring. */
  readonly seeds: readonly NodeAddress[];
  /** Returns the store nodes at their current addresses, from a source other than the ring. They are tried before `seeds`. */
  readonly currentSeeds?: () => readonly NodeAddress[];
  /** Rings from other clusters are ignored. Defaults to the cluster of the first response. */
  readonly clusterId?: string;
  /** The name that the client presents to the nodes. */
  readonly nodeName: string;
  readonly transport: StoreTransport;
  readonly clock: Clock;
  readonly random: Random;
  readonly policy: RingPolicy;
  /** Called with the current ring after each response, even if the ring did not change. */
  readonly onRing?: (ring: PlacedRing) => void;
}

const IDLE_REFRESH_MS = 30_000;

export class RingView {
  #ring: PlacedRing | null = null;
  /** Addresses of the members that have reported a different ring since the current ring was last confirmed. */
  readonly #dissenters = new Set<string>();
  #lastFailure: string | null = null;
  #failedRounds = 0;
  #rounds = 0;
  #lastRoundAtMs = -Infinity;
  #cancelTimer: Cancel = () => {};
  #asking: Subscription | null = null;
  #running = false;
  /** The member to ask first in the next round. */
  #ahead: NodeAddress | undefined;

  /** @param isHinted whether a later epoch would cause a call of `refresh` */
  constructor(
    private readonly options: RingViewOptions,
    private readonly isHinted: () => boolean = () => false,
  ) {}

  get ring(): PlacedRing | null {
    return this.#ring;
  }

  /** Why the last attempt to fetch the ring failed, or null if it succeeded. */
  get lastFailure(): string | null {
    return this.#lastFailure;
  }

  start(): void {
    if (this.#running) return;
    this.#running = true;
    this.#round();
  }

  stop(): void {
    this.#running = false;
    this.#cancelTimer();
    this.#asking?.unsubscribe();
    this.#asking = null;
  }

  /** @param ahead a member that is known to have a later ring */
  refresh(ahead?: NodeAddress): void {
    this.#ahead = ahead ?? this.#ahead;
    if (!this.#running || this.#asking !== null) return;
    const { clock, policy } = this.options;
    const waitMs = this.#lastRoundAtMs + policy.refreshAtMostEveryMs - clock.monotonicMs();
    if (waitMs > 0) this.#roundIn(waitMs);
    else this.#round();
  }

  #round(): void {
    this.#cancelTimer();
    this.#lastRoundAtMs = this.options.clock.monotonicMs();
    const first = this.#ahead === undefined ? [] : [this.#ahead];
    this.#ahead = undefined;
    this.#ask([...first, ...this.#sources()], 0);
  }

  /** No event tells that a member is down, so the timer keeps its interval, and only the message is saved. */
  #pollLater(): void {
    const { clock, policy, transport } = this.options;
    this.#cancelTimer();
    this.#cancelTimer = pollTimers(clock, IDLE_REFRESH_MS).after(policy.refreshMs, () => {
      const isInDoubt = this.#dissenters.size > 0 || this.#ring!.reply.members.some((member) => transport.isDown(member));
      const isRecent = clock.monotonicMs() - this.#lastRoundAtMs < HEAL_EVERY_MS - policy.refreshMs / 2;
      if (isRecent && !isInDoubt && this.isHinted()) this.#pollLater();
      else this.#round();
    });
  }

  #roundIn(delayMs: number): void {
    this.#cancelTimer();
    this.#cancelTimer = this.options.clock.after(delayMs, () => this.#round());
  }

  #ask(sources: readonly NodeAddress[], at: number): void {
    const source = sources[at];
    if (source === undefined) return this.#roundFailed();
    const { clock, policy, transport } = this.options;
    const asking = new Subscription();
    this.#asking = asking;
    const settle = (then: () => void): void => {
      if (asking.closed) return;
      asking.unsubscribe();
      this.#asking = null;
      then();
    };
    const fail = (reason: string): void =>
      settle(() => {
        this.#lastFailure = `${addressText(source)}: ${reason}`;
        this.#ask(sources, at + 1);
      });
    asking.add(clock.after(policy.requestTimeoutMs, () => fail(`no response within ${policy.requestTimeoutMs} ms`)));
    asking.add(
      transport
        .call(source, PATTERNS.ring, {}, this.#context())
        .subscribe({
          next: (reply) => settle(() => this.#receive(reply as RingReply, sources, at)),
          error: (error: unknown) => fail(error instanceof Error ? error.message : String(error)),
          complete: () => fail('completed the call without a response'),
        }),
    );
  }

  #receive(reply: RingReply, sources: readonly NodeAddress[], at: number): void {
    try {
      this.#adopt(reply, sources[at]!);
    } catch (error) {
      this.#lastFailure = `${addressText(sources[at]!)}: ${(error as Error).message}`;
      return this.#ask(sources, at + 1);
    }
    this.#lastFailure = null;
    this.#failedRounds = 0;
    if (this.#ahead === undefined) this.#pollLater();
    else this.refresh();
  }

  /** @throws Error if the ring is unusable or belongs to another cluster. The current ring is then kept. */
  #adopt(reply: RingReply, source: NodeAddress): void {
    const clusterId = this.options.clusterId ?? this.#ring?.reply.clusterId ?? reply.clusterId;
    if (reply.clusterId !== clusterId) throw new Error(`belongs to cluster ${reply.clusterId}, not ${clusterId}`);
    if (this.#ring === null || reply.epoch > this.#ring.reply.epoch || this.#isGivenUp(this.#ring.reply, reply, source)) {
      this.#ring = new PlacedRing(reply);
      this.#dissenters.clear();
    } else if (reply.epoch === this.#ring.reply.epoch) {
      this.#ring = this.#withNewAddresses(this.#ring, reply, source);
    }
    this.options.onRing?.(this.#ring);
  }

  #withNewAddresses(ring: PlacedRing, reply: RingReply, source: NodeAddress): PlacedRing {
    const members = ring.reply.members.map((member) => {
      const { host, port } = reply.members.find(({ node }) => node === member.node) ?? member;
      if (host === member.host && port === member.port) return member;
      return source.node === member.node || this.options.transport.isDown(member) ? { ...member, host, port } : member;
    });
    return members.every((member, at) => member === ring.reply.members[at]) ? ring : new PlacedRing({ ...ring.reply, members });
  }

  #isGivenUp({ epoch, members }: RingReply, reply: RingReply, source: NodeAddress): boolean {
    const address = addressText(source);
    // A restored cluster may have fewer workers, so each host counts once.
    const hosts = members.filter(({ workerOf }) => workerOf === undefined);
    if (!hosts.some((member) => addressText(member) === address)) return false;
    if (reply.epoch === epoch && namesOf(reply.members) === namesOf(members)) this.#dissenters.clear();
    else this.#dissenters.add(address);
    return 2 * this.#dissenters.size > hosts.length;
  }

  #roundFailed(): void {
    const { policy, random } = this.options;
    this.#roundIn(backoffMs(++this.#failedRounds, ...policy.retryMs, random.fraction()));
  }

  /** Returns the nodes to try: reachable members in rotating order, then members that are down, then the seeds. */
  #sources(): readonly NodeAddress[] {
    const { seeds, currentSeeds, transport } = this.options;
    const members: readonly NodeAddress[] = this.#ring?.reply.members ?? [];
    const round = this.#rounds++;
    const turned = rotated(members, round);
    const isNew = (seed: NodeAddress): boolean =>
      !members.some((member) => addressText(member) === addressText(seed) && (seed.node ?? member.node) === member.node);
    return [
      ...turned.filter((member) => !transport.isDown(member)),
      ...turned.filter((member) => transport.isDown(member)),
      ...[...rotated(currentSeeds?.() ?? [], round), ...seeds].filter(isNew),
    ];
  }

  #context(): CallContext {
    const { clock, nodeName, policy } = this.options;
    return { ...serviceContext(nodeName, clock.monotonicMs() + policy.requestTimeoutMs), traceId: `ring-${this.#rounds}` };
  }
}

function rotated<T>(items: readonly T[], round: number): T[] {
  const first = round % Math.max(1, items.length);
  return [...items.slice(first), ...items.slice(0, first)];
}

const namesOf = (members: RingReply['members']): string => members.map(({ node }) => node).join();
