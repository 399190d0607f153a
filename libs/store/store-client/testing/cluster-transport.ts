/**
 * Connects a client to a simulated cluster whose nodes fail like real ones. A crash breaks the calls in flight and refuses new
 * connections. A stopped process (SIGSTOP) queues requests and handles them when it resumes, even if they were cancelled.
 */
import { type CallContext, type NodeId, PATTERNS, TriptychError } from '@app/contracts';
import { answerOf, type TestCluster } from '@app/store/testing';
import { Observable, type Subscriber } from 'rxjs';
import type { NodeAddress, StoreTransport } from '../store-transport.js';

interface Call {
  readonly node: NodeId;
  readonly subscriber: Subscriber<unknown>;
  readonly serve: () => void;
}

const ONE_WAY_MS = 0.5;

export class ClusterTransport implements StoreTransport {
  readonly #calls = new Set<Call>();
  readonly #stopped = new Map<string, Call[]>();
  readonly #dead = new Set<string>();
  /** The calls made, formatted like "a1 store.commit". */
  readonly log: string[] = [];
  /** Injects a connection loss. Return true to lose the response, false to lose the request, or null to lose nothing. */
  lose: (pattern: string, payload: unknown) => boolean | null = () => null;

  constructor(readonly cluster: TestCluster) {}

  isDown({ node }: NodeAddress): boolean {
    return this.#dead.has(node!);
  }

  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return new Observable((subscriber) => {
      const node = to.node!;
      this.log.push(`${node} ${pattern}`);
      const losing = this.lose(pattern, payload);
      const call: Call = { node, subscriber, serve: () => this.#serve(call, pattern, payload, context, losing === true) };
      this.#calls.add(call);
      subscriber.add(() => this.#calls.delete(call));
      this.#later(() => {
        if (losing === false) return this.#fail(call, 'WIRE_CONNECTION_LOST');
        if (this.#dead.has(node)) return this.#fail(call, 'WIRE_UNREACHABLE');
        const waiting = this.#stopped.get(node);
        if (waiting !== undefined) waiting.push(call);
        else call.serve();
      });
    });
  }

  /** Simulates SIGKILL. */
  crash(node: string): void {
    this.#dead.add(node);
    this.#stopped.delete(node);
    this.cluster.crash(node);
    for (const call of [...this.#calls]) if (call.node === node) this.#fail(call, 'WIRE_CONNECTION_LOST');
  }

  start(node: string): void {
    this.cluster.start(node);
    this.#dead.delete(node);
  }

  /** Simulates SIGSTOP for clients only. The node still responds to its peers. */
  stop(node: string): void {
    if (!this.#dead.has(node) && !this.#stopped.has(node)) this.#stopped.set(node, []);
  }

  /** Simulates SIGCONT. */
  goOn(node: string): void {
    const waiting = this.#stopped.get(node) ?? [];
    this.#stopped.delete(node);
    for (const call of waiting) call.serve();
  }

  #serve(call: Call, pattern: string, payload: unknown, context: CallContext, loseAnswer: boolean): void {
    const answer$ = answerOf(this.cluster.node(call.node), pattern, payload, context);
    const answering = answer$.subscribe({
      next: (value) =>
        this.#later(() => {
          if (loseAnswer) return this.#fail(call, 'WIRE_CONNECTION_LOST');
          if (pattern === PATTERNS.watch) return this.#emit(call, value);
          call.subscriber.next(value);
          call.subscriber.complete();
        }),
      error: (error: unknown) => this.#later(() => call.subscriber.error(error)),
    });
    call.subscriber.add(answering);
  }

  /** Emits a stream event, or queues it while the process is stopped. */
  #emit(call: Call, value: unknown): void {
    const waiting = this.#stopped.get(call.node);
    if (waiting === undefined) call.subscriber.next(value);
    else waiting.push({ ...call, serve: () => call.subscriber.next(value) });
  }

  #fail({ subscriber, node }: Call, code: 'WIRE_UNREACHABLE' | 'WIRE_CONNECTION_LOST'): void {
    subscriber.error(new TriptychError(code, `the connection to ${node} failed`, { node }));
  }

  #later(task: () => void): void {
    this.cluster.clock.after(ONE_WAY_MS, task);
  }
}
