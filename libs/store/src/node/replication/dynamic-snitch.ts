/**
 * Orders the replicas for a read: nearest first, unless the nearest is much slower than another (core/snitch/replica-order.ts).
 *
 * A demoted replica gets no reads, so its recovery would go unnoticed. It is therefore probed with one background digest request
 * per heartbeat, regardless of traffic, and is promoted once it responds quickly enough. Heartbeats themselves cannot show
 * recovery, because they touch no storage and stay fast even when reads are slow.
 */
import type { NodeId, RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { rankByLatency } from '../../core/snitch/replica-order.js';
import type { LatencyTracker } from './latency-tracker.js';
import { backgroundCall, type AskPeer } from '../ask-peer.js';

export interface DynamicSnitchPorts {
  readonly clock: Clock;
  readonly latencies: LatencyTracker;
  readonly ask: AskPeer;
  readonly isDown: (node: NodeId) => boolean;
  readonly isSuspect: (node: NodeId) => boolean;
}

const PROBE_TIMEOUT_MS = 1_000;

export class DynamicSnitch {
  readonly #passedOver = new Map<NodeId, RowKey>();
  #previous: (RowKey & { readonly replicas: readonly NodeId[] }) | undefined;

  constructor(private readonly ports: DynamicSnitchPorts) {}

  /** @param replicas nearest first */
  order(key: RowKey, replicas: readonly NodeId[]): readonly NodeId[] {
    const nearestFirst = this.#likePrevious(key, replicas);
    const { latencies, isDown, isSuspect } = this.ports;
    const up = nearestFirst.filter((node) => !isDown(node));
    const ordered = rankByLatency(up, (node) => (isSuspect(node) ? Infinity : latencies.latencyMs(node)));
    if (ordered === up && up.length === nearestFirst.length) return nearestFirst;
    up.forEach((node, place) => {
      if (ordered.indexOf(node) > place) this.#passedOver.set(node, { table: key.table, row: key.row });
    });
    return ordered.length === nearestFirst.length
      ? ordered
      : [...ordered, ...nearestFirst.filter((node) => !ordered.includes(node))];
  }

  /**
   * A page reads several lists of one user together. If they have the same replicas, all use the order of the first list, so that
   * their digest requests share a packet, and the page waits for only one peer.
   */
  #likePrevious({ table, row }: RowKey, replicas: readonly NodeId[]): readonly NodeId[] {
    const previous = this.#previous;
    if (previous?.row !== row || previous.table === table) {
      this.#previous = { table, row, replicas };
      return replicas;
    }
    const areSame = previous.replicas.length === replicas.length && replicas.every((node) => previous.replicas.includes(node));
    return areSame ? previous.replicas : replicas;
  }

  /** Probes the demoted replicas to detect their recovery. Called on each heartbeat. */
  probe(): void {
    const { clock, ask } = this.ports;
    for (const [node, key] of this.#passedOver)
      ask(node, key, { kind: 'digest' }, backgroundCall(clock, 'snitch', PROBE_TIMEOUT_MS), () => {});

    this.#passedOver.clear();
  }
}
