/**
 * Orders the replicas that a coordinator asks: the nearest first, unless it is much slower than another (core/snitch/replica-order.ts).
 *
 * A replica that is passed over gets no reads, so its recovery would go unnoticed. It is therefore sent a digest request in the
 * background, one per heartbeat whatever the traffic, and moves back up when it answers fast enough. Heartbeats cannot show that: they
 * touch no storage, so a replica with slow reads still answers them quickly.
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

  constructor(private readonly ports: DynamicSnitchPorts) {}

  order(key: RowKey, nearestFirst: readonly NodeId[]): readonly NodeId[] {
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

  /** Called at each heartbeat: lets the replicas that were passed over show that they have recovered. */
  probe(): void {
    const { clock, ask } = this.ports;
    for (const [node, key] of this.#passedOver)
      ask(node, key, { kind: 'digest' }, backgroundCall(clock, 'snitch', PROBE_TIMEOUT_MS), () => {});

    this.#passedOver.clear();
  }
}
