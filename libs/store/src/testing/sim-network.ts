/**
 * A simulated network in virtual time. In each direction of a link, messages have latency and can be lost, duplicated, held back,
 * stalled or blocked. A call to a process that is down fails fast; a call over a cut link fails at its deadline. The same seed and calls
 * produce the same deliveries.
 */
import { Observable, type Subscription } from 'rxjs';
import { InvariantViolation, PATTERNS, TriptychError, type CallContext } from '@app/contracts';
import type { SeededRandom, SimClock } from '@app/time';
import type { RegionReply, RegionTransport } from '../ports/region-transport.js';
import type { PeerReply, PeerRequest, PeerTransport } from '../ports/transport.js';

export interface LinkQuality {
  /** Range of the one-way latency in ms. Each message draws its own value. */
  readonly latencyMs: readonly [number, number];
  /** Probability that a message is lost, 0 to 1. */
  readonly loss: number;
  /** Probability that a request arrives twice, 0 to 1. */
  readonly duplication: number;
}

export const GOOD_LINK: LinkQuality = { latencyMs: [0.2, 1], loss: 0, duplication: 0 };

/** Handles the calls to one process. */
export type CallHandler = (pattern: string, payload: unknown, context: CallContext, from: string) => Observable<unknown>;

/** `kind` is the peer message's kind (such as 'apply', or 'applied' for its reply), or the pattern for other calls. */
export interface SimMessage {
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly isReply: boolean;
}

/** Tasks waiting for a paused process or a stalled link, oldest first. */
type Backlog = (() => void)[];

/** Returns true for messages to hold back until `release`, so that a test can control the delivery order. */
export type HoldRule = (message: SimMessage) => boolean;

export class SimNetwork {
  quality: LinkQuality = GOOD_LINK;
  hold: HoldRule | null = null;
  /** Called as each message arrives; returning false drops it. Used to count messages, compare runs and inject faults. */
  onDelivery: ((message: SimMessage) => boolean | void) | null = null;
  readonly #handlers = new Map<string, CallHandler>();
  readonly #cut = new Set<string>();
  /** The messages that wait in each stalled link. */
  readonly #stalled = new Map<string, Backlog>();
  readonly #links = new Map<string, LinkQuality>();
  readonly #stopped = new Map<string, Backlog>();
  /** Returns, for each call that has not been unsubscribed, whether it still counts. */
  readonly #openCalls = new Set<() => boolean>();
  #held: (() => void)[] = [];

  constructor(
    private readonly clock: SimClock,
    private readonly random: SeededRandom,
  ) {}

  /** Registers a running process under `name`. */
  up(name: string, handler: CallHandler): void {
    this.#handlers.set(name, handler);
  }

  /** Ends a process. New calls to it fail, and its pending replies are lost. */
  down(name: string): void {
    this.#handlers.delete(name);
  }

  isUp(name: string): boolean {
    return this.#handlers.has(name);
  }

  /** Cuts one direction of a link. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  /**
   * Cuts one direction of a link as TCP experiences it. The messages are not lost, but arrive when the link is restored, even if
   * their calls have ended long before.
   */
  stall(from: string, to: string): void {
    if (!this.#stalled.has(`${from}>${to}`)) this.#stalled.set(`${from}>${to}`, []);
  }

  /** Discards the messages that wait in a stalled link, as the reset of a connection does. */
  reset(from: string, to: string): void {
    this.#stalled.get(`${from}>${to}`)?.splice(0);
  }

  repair(from: string, to: string): void {
    this.#unstall(`${from}>${to}`);
    this.#cut.delete(`${from}>${to}`);
    this.#links.delete(`${from}>${to}`);
  }

  /** Changes the quality of one direction of a link. */
  degrade(from: string, to: string, quality: LinkQuality): void {
    this.#links.set(`${from}>${to}`, quality);
  }

  /** Restores all links. Paused processes remain paused. */
  heal(): void {
    for (const link of [...this.#stalled.keys()]) this.#unstall(link);
    this.#cut.clear();
    this.#links.clear();
  }

  /** Pauses a process, like SIGSTOP. Its incoming messages and the timeouts of its own calls are deferred. */
  stop(name: string): void {
    if (!this.#stopped.has(name)) this.#stopped.set(name, []);
  }

  /** Resumes a paused process, which receives its whole backlog at once. */
  goOn(name: string): void {
    const backlog = this.#stopped.get(name) ?? [];
    this.#stopped.delete(name);
    for (const task of backlog) this.clock.after(0, task);
  }

  /** Number of calls in flight, for leak tests. */
  get openCalls(): number {
    return [...this.#openCalls].filter((counts) => counts()).length;
  }

  /** Delivers the messages held back, in the order in which they were sent. */
  release(): void {
    this.hold = null;
    const held = this.#held;
    this.#held = [];
    for (const deliver of held) deliver();
  }

  /** Returns the transport for the store node named `from`. */
  transportOf(from: string): PeerTransport {
    return {
      call: (to, request: PeerRequest, context) => this.call(from, to, PATTERNS.peer, request, context) as Observable<PeerReply>,
      isDown: (node) => !this.isUp(node),
    };
  }

  /** Returns the transport for the store node named `from`, on a network whose processes are named `cluster/node`. */
  regionTransportOf(from: string): RegionTransport {
    const reached = new Map<string, readonly string[]>();
    // As on a real network, a node cannot be called until its address is known.
    const nameOf = (region: string, node: string): string => (reached.get(region)?.includes(node) ? `${region}/${node}` : '');
    return {
      call: (region, node, request, context) =>
        this.call(from, nameOf(region, node), PATTERNS.region, request, context) as Observable<RegionReply>,
      isDown: (region, node) => !this.isUp(nameOf(region, node)),
      reach: (region, contacts) =>
        void reached.set(
          region,
          contacts.map(({ node }) => node),
        ),
    };
  }

  /** Behaves like a wire call: it is cold, and emits one reply or an error by the deadline. Unsubscribing stops the handler. */
  call(from: string, to: string, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return new Observable((subscriber) => {
      const caller = this.#handlers.get(from);
      const running: Subscription[] = [];
      let isRefused = false;
      // A reply must not reach a caller that has restarted in the meantime.
      const isOver = (): boolean => subscriber.closed || this.#handlers.get(from) !== caller;
      const fail = (code: 'WIRE_UNREACHABLE' | 'WIRE_CONNECTION_LOST' | 'WIRE_DEADLINE'): void => {
        if (isOver()) subscriber.unsubscribe();
        else subscriber.error(new TriptychError(code, `${from} to ${to}: ${code}`));
      };
      const deliver = (): void => {
        const handler = this.#handlers.get(to);
        if (isRefused) return;
        if (handler === undefined) {
          // WIRE_UNREACHABLE guarantees that the request had no effect, so none of its duplicates may run either.
          isRefused = running.length === 0;
          const code = isRefused ? 'WIRE_UNREACHABLE' : 'WIRE_CONNECTION_LOST';
          return this.#send({ from: to, to: from, kind: 'refusal', isReply: true }, () => fail(code));
        }
        const answer = handler(pattern, payload, context, from).subscribe({
          next: (reply) => {
            if (this.#handlers.get(to) !== handler) return;
            this.#send({ from: to, to: from, kind: kindOf(reply, pattern), isReply: true }, () => {
              if (isOver()) return;
              subscriber.next(reply);
              subscriber.complete();
            });
          },
          error: (error: unknown) => {
            // A real server stops its process, so the run ends too.
            if (error instanceof InvariantViolation)
              return void this.clock.after(0, () => {
                throw error;
              });
            if (this.#handlers.get(to) !== handler) return;
            this.#send({ from: to, to: from, kind: 'error', isReply: true }, () => {
              if (!isOver()) subscriber.error(error);
            });
          },
        });
        running.push(answer);
      };
      this.#send({ from, to, kind: kindOf(payload, pattern), isReply: false }, deliver);
      const late = (): void => this.#awake(from, () => fail('WIRE_DEADLINE'));
      const cancelDeadline = this.clock.after(Math.max(0, context.deadlineMs - this.clock.monotonicMs()), late);
      // A process that dies after the deadline can no longer unsubscribe.
      const counts = (): boolean => !isOver() || this.clock.monotonicMs() < context.deadlineMs;
      this.#openCalls.add(counts);
      return () => {
        this.#openCalls.delete(counts);
        cancelDeadline();
        for (const answer of running) answer.unsubscribe();
      };
    });
  }

  #send(message: SimMessage, deliver: () => void): void {
    const link = `${message.from}>${message.to}`;
    const quality = this.#links.get(link) ?? this.quality;
    if (this.#cut.has(link) || this.random.fraction() < quality.loss) return;
    const arrive = (): void => {
      // The link may have been cut while the message was in flight.
      if (this.#cut.has(link)) return;
      const stalled = this.#stalled.get(link);
      if (stalled !== undefined) return void stalled.push(arrive);
      this.#awake(message.to, () => {
        if (this.onDelivery?.(message) !== false) deliver();
      });
    };
    if (this.hold?.(message) === true) {
      this.#held.push(() => this.clock.after(0, arrive));
      return;
    }
    const [least, most] = quality.latencyMs;
    const latency = (): number => least + (most - least) * this.random.fraction();
    this.clock.after(latency(), arrive);
    if (!message.isReply && this.random.fraction() < quality.duplication) this.clock.after(latency() * 3, arrive);
  }

  #unstall(link: string): void {
    for (const arrive of this.#stalled.get(link) ?? []) this.clock.after(0, arrive);
    this.#stalled.delete(link);
  }

  /** Runs the task now, or when its process resumes. */
  #awake(name: string, task: () => void): void {
    const backlog = this.#stopped.get(name);
    if (backlog === undefined) task();
    else backlog.push(task);
  }
}

function kindOf(payload: unknown, pattern: string): string {
  const kind = (payload as { kind?: unknown } | null)?.kind;
  return typeof kind === 'string' ? kind : pattern;
}
