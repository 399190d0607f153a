/**
 * Keeps the client's copy of the ring up to date. It comes from the seeds at first, then from the members, every few seconds, and at once
 * when a node answers that it does not hold the row. The highest epoch wins. The last good ring stays in use however long nobody answers,
 * because a client that forgets its nodes needs a restart (cassandra-gocql-driver#915).
 *
 * Stores that were restored from copies, or founded anew, can be in a lower epoch. A single node in a lower one may just lag behind, so the
 * ring in use is given up only when a majority of its members describe another one, and none this one. Nodes never return to a lower epoch
 * by themselves.
 *
 * Each refresh starts with another member, so that one that is cut off cannot keep the client on an old ring. The seeds come last, in case
 * the cluster has moved away from all known members.
 */
import { type CallContext, PATTERNS, type RingReply } from '@app/contracts';
import { backoffMs, type Cancel, type Clock, type Random } from '@app/time';
import { Subscription } from 'rxjs';
import { PlacedRing } from './placed-ring.js';
import { addressText, type NodeAddress, type StoreTransport } from './store-transport.js';

export interface RingPolicy {
  readonly refreshMs: number;
  readonly refreshAtMostEveryMs: number;
  readonly requestTimeoutMs: number;
  /** Pause after a round without an answer, ms: starts at the first value and doubles up to the second. */
  readonly retryMs: readonly [number, number];
}

export interface RingViewOptions {
  /** Nodes to ask for the ring at first. */
  readonly seeds: readonly NodeAddress[];
  /** Rings of other clusters are ignored. Absent: the cluster of the first answer. */
  readonly clusterId?: string;
  /** The client's name towards the nodes. */
  readonly nodeName: string;
  readonly transport: StoreTransport;
  readonly clock: Clock;
  readonly random: Random;
  readonly policy: RingPolicy;
  /** Called with the ring in use after each answer, whether or not it changed. */
  readonly onRing?: (ring: PlacedRing) => void;
}

export class RingView {
  #ring: PlacedRing | null = null;
  /** Addresses of members that have described another ring since one last described this one. */
  readonly #dissenters = new Set<string>();
  #lastFailure: string | null = null;
  #failedRounds = 0;
  #rounds = 0;
  #lastRoundAtMs = -Infinity;
  #cancelTimer: Cancel = () => {};
  #asking: Subscription | null = null;
  #running = false;

  constructor(private readonly options: RingViewOptions) {}

  get ring(): PlacedRing | null {
    return this.#ring;
  }

  /** Why the last node asked gave no usable ring; null if it did. */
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

  refresh(): void {
    if (!this.#running || this.#asking !== null) return;
    const { clock, policy } = this.options;
    const waitMs = this.#lastRoundAtMs + policy.refreshAtMostEveryMs - clock.monotonicMs();
    if (waitMs > 0) this.#roundIn(waitMs);
    else this.#round();
  }

  #round(): void {
    this.#cancelTimer();
    this.#lastRoundAtMs = this.options.clock.monotonicMs();
    this.#ask(this.#sources(), 0);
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
    asking.add(clock.after(policy.requestTimeoutMs, () => fail(`no answer within ${policy.requestTimeoutMs} ms`)));
    asking.add(
      transport
        .call(source, PATTERNS.ring, {}, this.#context())
        .subscribe({
          next: (reply) => settle(() => this.#receive(reply as RingReply, sources, at)),
          error: (error: unknown) => fail(error instanceof Error ? error.message : String(error)),
          complete: () => fail('completed without an answer'),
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
    this.#roundIn(this.options.policy.refreshMs);
  }

  /** @throws Error if the ring belongs to another cluster or is unusable; the one in use stays */
  #adopt(reply: RingReply, source: NodeAddress): void {
    const clusterId = this.options.clusterId ?? this.#ring?.reply.clusterId ?? reply.clusterId;
    if (reply.clusterId !== clusterId) throw new Error(`belongs to cluster ${reply.clusterId}, not to ${clusterId}`);
    if (this.#ring === null || reply.epoch > this.#ring.reply.epoch || this.#isGivenUp(this.#ring.reply, reply, source)) {
      this.#ring = new PlacedRing(reply);
      this.#dissenters.clear();
    }
    this.options.onRing?.(this.#ring);
  }

  #isGivenUp({ epoch, members }: RingReply, reply: RingReply, source: NodeAddress): boolean {
    const address = addressText(source);
    if (!members.some((member) => addressText(member) === address)) return false;
    if (reply.epoch === epoch && namesOf(reply.members) === namesOf(members)) this.#dissenters.clear();
    else this.#dissenters.add(address);
    return 2 * this.#dissenters.size > members.length;
  }

  #roundFailed(): void {
    const { policy, random } = this.options;
    this.#roundIn(backoffMs(++this.#failedRounds, ...policy.retryMs, random.fraction()));
  }

  /** Nodes to ask, in order: the members, starting with the next one each time, those that are down last; then the seeds. */
  #sources(): readonly NodeAddress[] {
    const { seeds, transport } = this.options;
    const members: readonly NodeAddress[] = this.#ring?.reply.members ?? [];
    const turn = this.#rounds++ % Math.max(1, members.length);
    const turned = [...members.slice(turn), ...members.slice(0, turn)];
    const known = new Set(members.map(addressText));
    return [
      ...turned.filter((member) => !transport.isDown(member)),
      ...turned.filter((member) => transport.isDown(member)),
      ...seeds.filter((seed) => !known.has(addressText(seed))),
    ];
  }

  #context(): CallContext {
    const { clock, nodeName, policy } = this.options;
    return {
      deadlineMs: clock.monotonicMs() + policy.requestTimeoutMs,
      traceId: `ring-${this.#rounds}`,
      priority: 'background',
      principal: { kind: 'service', name: nodeName },
    };
  }
}

const namesOf = (members: RingReply['members']): string => members.map(({ node }) => node).join();
