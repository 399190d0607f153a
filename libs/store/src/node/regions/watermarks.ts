/**
 * Computes this region's replication watermark for each linked region, from the round times that the local nodes report (G7).
 * The receiving region holds the watermark, so it remains known after the other region is lost.
 *
 * A report is treated like the acknowledgement of a write, and expires within LONGEST_WRITE_MS. A node that loses its data after
 * reporting waits that long before it syncs, so its sync includes whatever the report was counted for (row model, F9c).
 */
import { Subscription } from 'rxjs';
import { type NodeId, WATERMARK_REPORT_VALID_MS } from '@app/contracts';
import type { Clock } from '@app/time';
import { watermarkOf } from '../../core/regions/watermark.js';
import { replicaSets } from '../../core/ring/replica-sets.js';
import type { RoundReport } from '../../ports/transport.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';

export interface WatermarksPorts {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly send: SendToPeer;
  readonly ownReports: () => readonly RoundReport[];
}

const POLL_EVERY_MS = 2_000;
/** Progress stays below 1 until the watermark exists. */
const ALMOST_DONE = 0.99;

export class Watermarks {
  readonly #heard = new Map<NodeId, { askedAtMs: number; layout: string; reports: readonly RoundReport[] }>();
  readonly #calls = new Subscription();
  #polledAtMs = -Infinity;

  constructor(private readonly ports: WatermarksPorts) {}

  /** Returns a time in Unix milliseconds: this region has everything that the other one acknowledged before it. May be null. */
  of(clusterId: string): number | null {
    const { rings, replicationFactor } = this.ports.view;
    const reports = this.#reportsOn(clusterId);
    return watermarkOf(rings, replicationFactor, (node) => reports.get(node)?.roundAtMs ?? null);
  }

  /** Returns how much of the other region has been copied, from 0 to 1. It is 1 exactly when the watermark exists. */
  progress(clusterId: string): number {
    if (this.of(clusterId) !== null) return 1;
    const reports = [...this.#reportsOn(clusterId).values()];
    return Math.min(ALMOST_DONE, reports.reduce((sum, { progress }) => sum + progress, 0) / Math.max(1, reports.length));
  }

  /** Asks all peers for their reports, unless it has done so recently. */
  poll(): void {
    const { view, clock, send } = this.ports;
    const askedAtMs = clock.monotonicMs();
    if (askedAtMs - this.#polledAtMs < POLL_EVERY_MS) return;
    this.#polledAtMs = askedAtMs;
    const layout = this.#layout();
    for (const peer of this.#heard.keys()) if (!view.isMember(peer)) this.#heard.delete(peer);
    for (const peer of view.peers)
      this.#calls.add(
        send(peer, { kind: 'rounds' }, backgroundCall(clock, 'watermark', POLL_EVERY_MS), (reply) => {
          if (reply?.kind === 'rounds') this.#heard.set(peer, { askedAtMs, layout, reports: reply.reports });
        }),
      );
  }

  stop(): void {
    this.#calls.unsubscribe();
  }

  /** Identifies which nodes hold which slots. A report says nothing about slots that its node has gained since. */
  #layout(): string {
    return this.ports.view.rings.map((ring) => replicaSets(ring).name).join();
  }

  #reportsOn(clusterId: string): Map<NodeId, RoundReport> {
    const { view, clock, ownReports } = this.ports;
    const [nowMs, current] = [clock.monotonicMs(), this.#layout()];
    const found = new Map<NodeId, RoundReport>();
    const add = (node: NodeId, reports: readonly RoundReport[]): void => {
      for (const report of reports) if (report.clusterId === clusterId) found.set(node, report);
    };
    add(view.self, ownReports());
    for (const [peer, { askedAtMs, layout, reports }] of this.#heard)
      if (layout === current && nowMs - askedAtMs < WATERMARK_REPORT_VALID_MS) add(peer, reports);
    return found;
  }
}
