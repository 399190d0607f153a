/**
 * A network in virtual time. Messages take time and can be lost, duplicated, held back or cut off, for each direction of a link. A call
 * to a stopped process is refused at once; over a cut link it fails at its deadline. The same seed and calls give the same
 * deliveries.
 */
import { Observable, type Subscription } from 'rxjs';
import { PATTERNS, TriptychError, type CallContext } from '@app/contracts';
import type { SeededRandom, SimClock } from '@app/time';
import type { PeerReply, PeerRequest, PeerTransport } from '../ports/transport.js';

export interface LinkQuality {
  /** One-way latency, drawn for each message between these two, ms. */
  readonly latencyMs: readonly [number, number];
  /** Probability that a message is lost, 0 to 1. */
  readonly loss: number;
  /** Probability that a request arrives twice, 0 to 1. */
  readonly duplication: number;
}

export const GOOD_LINK: LinkQuality = { latencyMs: [0.2, 1], loss: 0, duplication: 0 };

/** How a process answers calls. */
export type CallHandler = (pattern: string, payload: unknown, context: CallContext) => Observable<unknown>;

/** `kind` is a peer message's ('apply', or 'applied' for its reply), else the call's pattern. */
export interface SimMessage {
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly isReply: boolean;
}

/** Waits for a stopped process, oldest first. */
type Backlog = (() => void)[];

/** Returns true for messages to hold back until `release`, so that a test can order deliveries by hand. */
export type HoldRule = (message: SimMessage) => boolean;

export class SimNetwork {
  quality: LinkQuality = GOOD_LINK;
  hold: HoldRule | null = null;
  /**
   * Called for each message on arrival; if it returns false, the message is lost. Tests use it to count messages, compare runs and
   * inject faults.
   */
  onDelivery: ((message: SimMessage) => boolean | void) | null = null;
  readonly #handlers = new Map<string, CallHandler>();
  readonly #cut = new Set<string>();
  readonly #links = new Map<string, LinkQuality>();
  readonly #stopped = new Map<string, Backlog>();
  #openCalls = 0;
  #held: (() => void)[] = [];

  constructor(
    private readonly clock: SimClock,
    private readonly random: SeededRandom,
  ) {}

  /** Starts a process with this name. */
  up(name: string, handler: CallHandler): void {
    this.#handlers.set(name, handler);
  }

  /** Ends the process: new calls to it are refused, and its replies are lost. */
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

  mend(from: string, to: string): void {
    this.#cut.delete(`${from}>${to}`);
    this.#links.delete(`${from}>${to}`);
  }

  /** Changes the quality of one direction of a link. */
  degrade(from: string, to: string, quality: LinkQuality): void {
    this.#links.set(`${from}>${to}`, quality);
  }

  /** Restores all links. A stopped process stays stopped. */
  heal(): void {
    this.#cut.clear();
    this.#links.clear();
  }

  /** Stops the process, as SIGSTOP does: messages to it wait, and so do the timeouts of its own calls. */
  stop(name: string): void {
    if (!this.#stopped.has(name)) this.#stopped.set(name, []);
  }

  /** Continues a stopped process, which receives everything at once. */
  goOn(name: string): void {
    const backlog = this.#stopped.get(name) ?? [];
    this.#stopped.delete(name);
    for (const task of backlog) this.clock.after(0, task);
  }

  /** Calls in flight, for leak tests. */
  get openCalls(): number {
    return this.#openCalls;
  }

  /** Delivers the messages held back, in the order in which they were sent. */
  release(): void {
    this.hold = null;
    const held = this.#held;
    this.#held = [];
    for (const deliver of held) deliver();
  }

  /** The transport of the store node named `from`. */
  transportOf(from: string): PeerTransport {
    return {
      call: (to, request: PeerRequest, context) => this.call(from, to, PATTERNS.peer, request, context) as Observable<PeerReply>,
      isDown: (node) => !this.isUp(node),
    };
  }

  /** Like a call on the wire: cold, one reply or error by the deadline. Unsubscribing stops the handler. */
  call(from: string, to: string, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return new Observable((subscriber) => {
      const caller = this.#handlers.get(from);
      const running: Subscription[] = [];
      let isRefused = false;
      // A reply must not reach a process that was restarted meanwhile.
      const isOver = (): boolean => subscriber.closed || this.#handlers.get(from) !== caller;
      const fail = (code: 'WIRE_UNREACHABLE' | 'WIRE_CONNECTION_LOST' | 'WIRE_DEADLINE'): void => {
        if (isOver()) subscriber.unsubscribe();
        else subscriber.error(new TriptychError(code, `${from} to ${to}: ${code}`));
      };
      const deliver = (): void => {
        const handler = this.#handlers.get(to);
        if (isRefused) return;
        if (handler === undefined) {
          // WIRE_UNREACHABLE says that the request had no effect, which must also be true of its duplicates.
          isRefused = running.length === 0;
          const code = isRefused ? 'WIRE_UNREACHABLE' : 'WIRE_CONNECTION_LOST';
          return this.#send({ from: to, to: from, kind: 'refusal', isReply: true }, () => fail(code));
        }
        const answer = handler(pattern, payload, context).subscribe({
          next: (reply) => {
            if (this.#handlers.get(to) !== handler) return;
            this.#send({ from: to, to: from, kind: kindOf(reply, pattern), isReply: true }, () => {
              if (isOver()) return;
              subscriber.next(reply);
              subscriber.complete();
            });
          },
          error: (error: unknown) => {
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
      this.#openCalls++;
      return () => {
        this.#openCalls--;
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

  /** Runs the task now, or once its process continues. */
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
