/**
 * Completes the writes of a coordinator that has failed. If its zone fails in the middle of a write, a single replica may be left
 * with the only copy. A later removal can miss that copy, and repair would then bring the item back.
 *
 * A coordinator therefore numbers its writes, and confirms each one that has reached its quorum. A replica that gets no
 * confirmation in time relays the write to the row's other replicas. An abandoned write thus reaches a quorum soon or never
 * takes effect. Confirmations are piggybacked on the next write to the same replica, so a busy cluster sends no extra messages.
 */
import { type NodeId, type RowKey, WRITE_BUDGET } from '@app/contracts';
import { afterReading, type Cancel, type Clock, InFlightMap } from '@app/time';
import type { ActorId } from '../../core/causality/dot.js';
import { encodeHint } from '../../core/hints/hint-record.js';
import { knob } from '../../core/knob.js';
import { encodeDelta, type Delta } from '../../core/row/delta.js';
import type { WriteTracking } from '../../ports/transport.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { SentDelta } from './hint-queue.js';

const { confirmWithinMs: CONFIRM_WITHIN_MS, relayAfterMs: RELAY_AFTER_MS } = WRITE_BUDGET;
/** Writes that are due within this time are relayed together. */
const RELAY_TOGETHER_MS = 25;
const RELAY_TIMEOUT_MS = 1_000;
const MESSAGE_MAX_BYTES = 256 * 1024;

export interface WriteRelayPorts {
  readonly clock: Clock;
  readonly view: Pick<ClusterView, 'self' | 'replicasOf'>;
  readonly send: SendToPeer;
  readonly isDown: (node: NodeId) => boolean;
  readonly storeHints: (node: NodeId, key: RowKey, deltas: readonly SentDelta[]) => void;
}

/** The coordinator's side. */
export class WriteConfirmations {
  #lastSerial: number;
  readonly #waiting = new Map<NodeId, { readonly serials: number[]; readonly dueMs: number }>();
  #cancelTimer: Cancel | null = null;
  #isStopped = false;

  /** @param actor is random. It seeds the serial numbers, so that replicas need not track them per coordinator. */
  constructor(
    private readonly ports: WriteRelayPorts,
    actor: ActorId,
  ) {
    this.#lastSerial = Number.parseInt(actor.slice(0, 8), 16);
  }

  nextSerial(): number {
    return ++this.#lastSerial;
  }

  /** Returns what to send to a replica with a write, which includes the pending confirmations for that replica. */
  trackingFor(node: NodeId, serial: number): WriteTracking {
    const confirmed = this.#waiting.get(node)?.serials ?? [];
    this.#waiting.delete(node);
    return { serial, confirmed };
  }

  confirm(serial: number, replicas: readonly NodeId[]): void {
    const { clock } = this.ports;
    for (const node of replicas) {
      const waiting = this.#waiting.get(node);
      if (waiting !== undefined) waiting.serials.push(serial);
      else this.#waiting.set(node, { serials: [serial], dueMs: clock.monotonicMs() + CONFIRM_WITHIN_MS });
    }
    if (!this.#isStopped) this.#cancelTimer ??= clock.after(CONFIRM_WITHIN_MS, this.#sendDue);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  readonly #sendDue = (): void => {
    const { clock, view, send, isDown } = this.ports;
    const nowMs = clock.monotonicMs();
    this.#cancelTimer = null;
    for (const [node, { serials, dueMs }] of this.#waiting) {
      if (dueMs > nowMs + 1) {
        this.#cancelTimer = clock.after(dueMs - nowMs, this.#sendDue);
        return;
      }
      this.#waiting.delete(node);
      if (!isDown(node)) send(node, { kind: 'ping', from: view.self, confirmed: serials }, relayCall(clock), () => {});
    }
  };
}

interface Unconfirmed {
  readonly serial: number;
  readonly key: RowKey;
  readonly deltas: readonly Delta[];
  readonly dueMs: number;
}

interface Relayed extends SentDelta {
  readonly key: RowKey;
}

/** The replica's side. */
export class WriteRelay {
  /** Number of writes relayed since startup. */
  relayedCount = 0;
  readonly #unconfirmed = new InFlightMap<number, Unconfirmed>();
  #cancelTimer: Cancel | null = null;
  #isStopped = false;

  constructor(private readonly ports: WriteRelayPorts) {}

  received(key: RowKey, deltas: readonly Delta[], { serial, confirmed }: WriteTracking): void {
    const { clock } = this.ports;
    const nowMs = clock.monotonicMs();
    this.confirmed(confirmed);
    this.#unconfirmed.set(serial, { serial, key, deltas, dueMs: nowMs + RELAY_AFTER_MS });
    if (!this.#isStopped) this.#cancelTimer ??= afterReading(clock, nowMs, RELAY_AFTER_MS, this.#relayDue);
  }

  confirmed(serials: readonly number[]): void {
    for (const serial of serials) this.#unconfirmed.delete(serial);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  readonly #relayDue = (): void => {
    const { clock, view } = this.ports;
    const nowMs = clock.monotonicMs();
    const byReplica = new Map<NodeId, Relayed[]>();
    this.#cancelTimer = null;
    for (const { serial, key, deltas, dueMs } of this.#unconfirmed.values()) {
      if (dueMs > nowMs + RELAY_TOGETHER_MS) {
        this.#cancelTimer = afterReading(clock, nowMs, dueMs - nowMs, this.#relayDue);
        break;
      }
      this.#unconfirmed.delete(serial);
      this.relayedCount++;
      const relayed = deltas.map((delta) => ({ key, delta, bytes: encodeDelta(delta) }));
      for (const node of view.replicasOf(key)) {
        if (node === view.self) continue;
        if (!byReplica.has(node)) byReplica.set(node, []);
        byReplica.get(node)!.push(...relayed);
      }
    }
    for (const [node, relayed] of byReplica) for (const page of pagesOf(relayed)) this.#send(node, page);
  };

  /** Sends the deltas as hints, without storing them first. Only those that the replica does not accept are stored. */
  #send(node: NodeId, page: readonly Relayed[]): void {
    const { clock, send, storeHints } = this.ports;
    const hints = page.map(({ key, bytes }) => encodeHint({ key, delta: bytes }));
    send(node, { kind: 'hints', hints }, relayCall(clock), (reply) => {
      for (const relayed of reply?.kind === 'taken' ? reply.refused.flatMap((at) => page[at] ?? []) : page)
        storeHints(node, relayed.key, [relayed]);
    });
  }
}

const relayCall = (clock: Clock) => ({ ...backgroundCall(clock, 'write-relay', RELAY_TIMEOUT_MS), priority: 'write' }) as const;

function* pagesOf(relayed: readonly Relayed[]): Generator<readonly Relayed[]> {
  for (let start = 0; start < relayed.length;) {
    let end = start;
    for (let byteCount = 0; end < relayed.length && byteCount < knob(MESSAGE_MAX_BYTES); end++)
      byteCount += relayed[end]!.bytes.length;
    yield relayed.slice(start, end);
    start = end;
  }
}
