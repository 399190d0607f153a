/**
 * An in-process transport whose nodes share one MemoryRows, so the replicas always agree. A script decides each call's delay and
 * result, and whether a COMMIT takes effect. Every call is logged with its outcome.
 */
import {
  type Achieved,
  type AddAllRequest,
  type CallContext,
  type CommitAllRequest,
  type CommitRequest,
  type ConsistencyLevel,
  type ErrorCode,
  type ErrorDetails,
  type GetRequest,
  type ListRequest,
  type NodeId,
  PATTERNS,
  type PrepareRequest,
  type RingMember,
  type RingReply,
  type RowKey,
  TriptychError,
  WATCH_BEAT_MS,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import { MemoryRows } from '@app/list-store/testing';
import type { Cancel, SimClock } from '@app/time';
import { Observable, type Subscriber } from 'rxjs';
import { SIGN_OF_LIFE } from '../node-health.js';
import { addressText, type NodeAddress, type StoreTransport } from '../store-transport.js';

/** The scripted outcome of a call. It succeeds unless `error` is set, and never ends on its own if `hangs` is set. */
export interface Behaviour {
  /** Delay before the response or error, in ms. */
  readonly afterMs?: number;
  readonly error?: TriptychError;
  readonly hangs?: true;
  /**
   * When a COMMIT takes effect, in ms after sending. By default, it takes effect with a successful response, and never if the
   * call fails.
   */
  readonly takesEffectAfterMs?: number | 'never';
}

export interface SentCall {
  readonly node: NodeId;
  readonly pattern: string;
  readonly payload: unknown;
  readonly context: CallContext;
  readonly atMs: number;
  /** 'open' while in flight, and 'cancelled' if the caller unsubscribed. */
  end: 'open' | 'answered' | 'failed' | 'cancelled';
  endedAtMs: number | null;
}

export class ScriptedTransport implements StoreTransport {
  readonly log: SentCall[] = [];
  readonly down = new Set<NodeId>();
  /** Nodes that ignore probes. All others, even if slow or hung, respond to probes instantly. Probes are not logged. */
  readonly silent = new Set<NodeId>();
  readonly rows: MemoryRows;
  /** The actual membership. Nodes also report this ring unless `tells` is overridden. */
  ring: RingReply;
  tells: (node: NodeId) => unknown = () => this.ring;
  /** Called for each call, in order. By default, every call succeeds immediately. */
  script: (call: SentCall) => Behaviour = () => ({});

  constructor(
    readonly clock: SimClock,
    ring: RingReply,
    options: { readonly maxItems?: number } = {},
  ) {
    this.ring = ring;
    this.rows = new MemoryRows({ maxItems: options.maxItems ?? 10_000, wallMs: () => clock.wallMs() });
  }

  /** Number of calls in flight. */
  get open(): number {
    return this.log.filter(({ end }) => end === 'open').length;
  }

  sent(pattern: string): SentCall[] {
    return this.log.filter((call) => call.pattern === pattern);
  }

  isDown(node: NodeAddress): boolean {
    const member = this.#memberAt(node);
    return member !== undefined && this.down.has(member.node);
  }

  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return new Observable((subscriber) => {
      const member = this.#memberAt(to);
      const node = member?.node ?? (addressText(to) as NodeId);
      if (context.traceId === SIGN_OF_LIFE) {
        if (!this.silent.has(node)) subscriber.next(this.ring);
        return;
      }
      const call: SentCall = { node, pattern, payload, context, atMs: this.clock.monotonicMs(), end: 'open', endedAtMs: null };
      this.log.push(call);
      const end = (how: SentCall['end']): boolean => {
        if (call.end !== 'open') return false;
        call.end = how;
        call.endedAtMs = this.clock.monotonicMs();
        return true;
      };
      subscriber.add(() => end('cancelled'));
      const behaviour =
        member === undefined ? { error: new TriptychError('WIRE_UNREACHABLE', 'connection refused') } : this.script(call);
      const { afterMs = 0, error, hangs, takesEffectAfterMs } = behaviour;
      const settle = (): void => {
        if (call.end !== 'open') return;
        if (error !== undefined) {
          end('failed');
          return subscriber.error(error);
        }
        if (pattern === PATTERNS.watch) return this.#watch(payload as WatchRequest, subscriber);
        const answer = this.#answer(member!, pattern, payload, takesEffectAfterMs === undefined);
        end(answer instanceof TriptychError ? 'failed' : 'answered');
        if (answer instanceof TriptychError) return subscriber.error(answer);
        subscriber.next(answer);
        subscriber.complete();
      };
      // The write takes effect even if the call is cancelled, because a node finishes a write that it has started.
      if (pattern === PATTERNS.commit && typeof takesEffectAfterMs === 'number') {
        this.clock.after(takesEffectAfterMs, () => this.rows.apply(payload as CommitRequest, (payload as CommitRequest).delta));
      }
      if (hangs) return;
      if (afterMs === 0) settle();
      else subscriber.add(this.clock.after(afterMs, settle));
    });
  }

  /** Sends events like a real node: immediately, on each change, and on each heartbeat. */
  #watch(request: WatchRequest, subscriber: Subscriber<unknown>): void {
    let { seen } = request;
    const sendEvent = (): void => {
      const event = this.rows.eventSince(request, seen) ?? { kind: 'changes', changes: [], seen: this.rows.seenAfter(request) };
      seen = event.seen;
      subscriber.next((event.kind === 'full' ? { ...event, more: false } : event) satisfies WatchEvent);
    };
    let cancel: Cancel = () => {};
    const beat = (): void => {
      cancel = this.clock.after(WATCH_BEAT_MS, beat);
      sendEvent();
    };
    subscriber.add(this.rows.onChange(request, sendEvent));
    subscriber.add(() => cancel());
    beat();
  }

  #answer(member: RingMember, pattern: string, payload: unknown, takesEffect: boolean): unknown {
    const achieved = this.#achieved(member, (payload as { level?: ConsistencyLevel }).level ?? 'QUORUM');
    try {
      switch (pattern) {
        case PATTERNS.ring:
          return this.tells(member.node);
        case PATTERNS.prepare:
          return { ...this.rows.prepare(payload as PrepareRequest), achieved };
        case PATTERNS.commit:
          if (takesEffect) this.rows.apply(payload as CommitRequest, (payload as CommitRequest).delta);
          return { achieved, seen: this.rows.seenAfter(payload as CommitRequest) };
        case PATTERNS.prepareAll:
          return {
            ...this.rows.prepareAll(payload as AddAllRequest),
            achieved,
            seen: this.rows.seenAfter(payload as AddAllRequest),
          };
        case PATTERNS.commitAll: {
          const { deltas, ...row } = payload as CommitAllRequest;
          if (takesEffect) for (const delta of deltas) this.rows.apply(row, delta);
          return { achieved, seen: this.rows.seenAfter(row) };
        }
        case PATTERNS.list:
          return { ...this.rows.list(payload as ListRequest), achieved, seen: this.rows.seenAfter(payload as ListRequest) };
        case PATTERNS.get:
          return { items: this.rows.get(payload as GetRequest), achieved, seen: this.rows.seenAfter(payload as GetRequest) };
        default:
          return new TriptychError('REQUEST_INVALID', `unknown message pattern: ${pattern}`);
      }
    } catch (error) {
      if (error instanceof TriptychError) return error;
      throw error;
    }
  }

  #achieved({ node, zone }: RingMember, level: ConsistencyLevel): Achieved {
    const { replicationFactor, members } = this.ring;
    const replicas = [...new Set([node, ...members.slice(0, replicationFactor).map((member) => member.node)])];
    const zones = [...new Set([zone, ...members.slice(0, replicationFactor).map((member) => member.zone)])];
    return { level, node, zone, replicas, zones, replicationFactor, ...PLAIN };
  }

  #memberAt(address: NodeAddress): RingMember | undefined {
    return this.ring.members.find((member) => addressText(member) === addressText(address));
  }
}

/** Returns the names of a row's stored items, in order. */
export function itemsOf(transport: ScriptedTransport, key: RowKey): string[] {
  return transport.rows.list({ ...key, limit: 500, level: 'QUORUM' }).items.map(({ item }) => item);
}

/** The `achieved` flags of an uneventful reply. */
export const PLAIN = { repaired: false, hedged: false, versions: 1, fallback: false, tokenAhead: false, sloppy: false };

export const failing = (code: ErrorCode, afterMs = 0, details: ErrorDetails = {}): Behaviour => ({
  afterMs,
  error: new TriptychError(code, code, details),
});

/** Builds a script from a table with keys like "a1 list" or "a1". Other calls succeed immediately. */
export const scripted =
  (table: Readonly<Record<string, Behaviour>>) =>
  ({ node, pattern }: SentCall): Behaviour =>
    table[`${node} ${pattern.slice('store.'.length)}`] ?? table[node] ?? {};
