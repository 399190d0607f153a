/**
 * Tracks each node's health from this client's own observations: its connection, its circuits, whether a hedged request recently
 * overtook it, and whether it is silent.
 *
 * Hedging hides a hung node from its circuit: attempts on that node always lose and are cancelled, and a circuit ignores
 * cancelled calls. Every request would then pay the hedge delay. To avoid this, an overtaken node is ranked after the others for
 * a while, and then tried again.
 *
 * A node that is rebuilding is ranked lower in the same way. It serves the slots that it has synced, so its circuit closes halfway
 * through the rebuild, but each write that it coordinates waits behind the rows that it is still storing.
 *
 * A node that does not even respond to probes is silent (see Silence in @app/store) and is ranked last until it responds. Silence
 * is also how the client detects that it is cut off by a partition.
 */
import { type NodeId, PATTERNS, type RingMember, type TriptychError } from '@app/contracts';
import type { Circuit, CircuitRegistry } from '@app/circuit';
import { backgroundCall, Silence } from '@app/store';
import type { Clock } from '@app/time';
import type { Reach } from './attempt-run.js';
import type { NodeStatus } from './coordinator-order.js';
import type { StoreTransport } from './store-transport.js';

/** Circuit names in the registry. Each node has both circuits, because a node with a full disk fails only writes. */
export type StoreDependency = 'store-read' | 'store-write';

export interface NodeHealthOptions {
  readonly transport: StoreTransport;
  readonly circuits: CircuitRegistry;
  readonly clock: Clock;
  readonly memberOf: (node: NodeId) => RingMember | undefined;
  readonly lateForMs: number;
  readonly rebuildingForMs: number;
}

export const SIGN_OF_LIFE = 'sign-of-life';
const SIGN_OF_LIFE_TIMEOUT_MS = 1_000;

interface KnownNode {
  /** Cached to avoid a registry lookup on every call. */
  readonly circuits: { [Dependency in StoreDependency]?: Circuit };
  readonly silence: Silence;
  /** An overtaken or rebuilding node is ranked after the others until this time. */
  lateUntilMs: number;
}

export class NodeHealth implements Reach {
  readonly #nodes = new Map<NodeId, KnownNode>();

  constructor(private readonly options: NodeHealthOptions) {}

  circuit(dependency: StoreDependency, node: NodeId): Circuit {
    return (this.#known(node).circuits[dependency] ??= this.options.circuits.circuit(dependency, node));
  }

  /** @param needed the circuits that must not be open. A write also needs the read circuit. */
  statusOf(member: RingMember, needed: readonly StoreDependency[]): NodeStatus {
    const { node } = member;
    if (this.options.transport.isDown(member)) return 'avoided';
    const { circuits, silence, lateUntilMs } = this.#known(node);
    for (const dependency of needed) {
      if ((circuits[dependency] ?? this.circuit(dependency, node)).state === 'open') return 'avoided';
    }
    if (silence.isProbed && this.#isSilent(node, silence)) return 'avoided';
    return lateUntilMs > 0 && this.options.clock.monotonicMs() < lateUntilMs ? 'late' : 'good';
  }

  asked(node: NodeId, nowMs: number): void {
    this.#known(node).silence.asked(nowMs);
  }

  /** Records a response from the node, including an error response. */
  heard(node: NodeId): void {
    this.#known(node).silence.heard(this.options.clock.monotonicMs());
  }

  failed(node: NodeId, { code, details }: TriptychError): void {
    if (!/^(WIRE|CIRCUIT)_/.test(code)) this.heard(node);
    if (code === 'STORE_NOT_SYNCED' && 'waitingSlots' in details) this.#rankLower(node, this.options.rebuildingForMs);
  }

  outOfReachFromMs(node: NodeId): number {
    const { clock, transport, memberOf } = this.options;
    const member = memberOf(node);
    if (member === undefined || transport.isDown(member)) return -Infinity;
    return this.#known(node).silence.fromMs(clock.monotonicMs());
  }

  doubted(node: NodeId, isAwaited = false, isSaturated = true): void {
    const { clock, transport, memberOf } = this.options;
    const member = memberOf(node);
    const nowMs = clock.monotonicMs();
    const { silence } = this.#known(node);
    if (isAwaited) silence.stillAwaited(nowMs);
    if (member === undefined || !silence.isProbeDue(nowMs, isSaturated)) return;
    silence.probed(nowMs);
    const context = backgroundCall(clock, SIGN_OF_LIFE, SIGN_OF_LIFE_TIMEOUT_MS);
    // A ring request is the cheapest probe, because nodes keep the ring in memory.
    transport
      .call(member, PATTERNS.ring, {}, context)
      .subscribe({ next: () => this.heard(node), error: (error: TriptychError) => this.failed(node, error) });
  }

  stoodStill(lateMs: number): void {
    const nowMs = this.options.clock.monotonicMs();
    for (const { silence } of this.#nodes.values()) silence.stoodStill(lateMs, nowMs);
  }

  overtaken(node: NodeId): void {
    this.#rankLower(node, this.options.lateForMs);
  }

  retain(nodes: readonly NodeId[]): void {
    for (const [node, { circuits }] of [...this.#nodes]) {
      if (nodes.includes(node)) continue;
      this.#nodes.delete(node);
      for (const dependency of Object.keys(circuits)) this.options.circuits.retire(dependency, node);
    }
  }

  /** Returns the nodes that are currently ranked lower because they were overtaken or are rebuilding. */
  late(): readonly NodeId[] {
    const nowMs = this.options.clock.monotonicMs();
    return [...this.#nodes].filter(([, { lateUntilMs }]) => nowMs < lateUntilMs).map(([node]) => node);
  }

  /**
   * Whether the node is silent. Also probes a silent node, because this method is called whenever a request could use the node.
   */
  #isSilent(node: NodeId, silence: Silence): boolean {
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs < silence.fromMs(nowMs)) return false;
    this.doubted(node);
    // In virtual time, the probe may already have completed.
    return silence.isProbed;
  }

  #rankLower(node: NodeId, forMs: number): void {
    const known = this.#known(node);
    known.lateUntilMs = Math.max(known.lateUntilMs, this.options.clock.monotonicMs() + forMs);
  }

  #known(node: NodeId): KnownNode {
    let known = this.#nodes.get(node);
    if (known === undefined) this.#nodes.set(node, (known = { circuits: {}, silence: new Silence(), lateUntilMs: 0 }));
    return known;
  }
}
