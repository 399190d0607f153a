/**
 * Ships each write to the linked regions, and commits the writes that they ship here. The coordinator of a client's COMMIT puts
 * the write in an outbox for each region. The receiver commits it at QUORUM, with its own hints for replicas that are down, and
 * never forwards it. A write is therefore sent once to each region.
 *
 * The receiver applies no limit to the length of a list, because the write has already been acknowledged.
 */
import type { Observable } from 'rxjs';
import { assert, type CallContext, type RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { decodeShipment, encodeWrite, type ShippedWrite } from '../../core/regions/shipment.js';
import type { Delta } from '../../core/row/delta.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowStore } from '../rows/row-store.js';
import type { LinkedRegion } from './linked-region.js';
import { Outbox, type OutboxStats } from './outbox.js';
import type { RegionAnswers } from './region-answers.js';
import type { RegionLinks } from './region-links.js';
import { rethrowViolation } from '../store-error.js';
import { decoded } from '../input/fields.js';

export interface ShippingPorts {
  readonly links: RegionLinks;
  readonly answers: RegionAnswers;
  readonly view: Pick<ClusterView, 'self' | 'replicasOf'>;
  readonly rows: Pick<RowStore, 'latestHeader'>;
  readonly clock: Clock;
  /** See Commits.commitShipped. Works even while the region rejects clients. */
  readonly commitShipped: (write: ShippedWrite, context: CallContext) => Observable<unknown>;
}

const FLUSH_TIMEOUT_MS = 2_000;
const FLUSH_CHECK_MS = 20;

export class Shipping {
  readonly #outboxes = new Map<LinkedRegion, Outbox>();

  constructor(private readonly ports: ShippingPorts) {
    this.#linksChanged();
    ports.links.onChange(() => this.#linksChanged());
    ports.answers.on('ship', ({ shipment }, _from, settle, context) =>
      this.#receive(decoded('the shipment', shipment, decodeShipment), context, (failed) => settle({ kind: 'shipped', failed })),
    );
  }

  /**
   * Call this before the deltas are applied locally. If this replica already has them, the COMMIT is a hedge or a retry, and its
   * first coordinator ships the write. Pull rounds cover the case that the first coordinator has died.
   */
  needsShipping(key: RowKey, deltas: readonly Delta[]): boolean {
    const { links, rows } = this.ports;
    if (this.#outboxes.size === 0 || links.isRegional(key)) return false;
    const { context } = rows.latestHeader(key);
    return !deltas.every(({ dot }) => context.has(dot));
  }

  /** Queues a write for every linked region that can store it. Pull rounds deliver it to the others later. */
  ship(key: RowKey, deltas: readonly Delta[]): void {
    const { view } = this.ports;
    const { table, row } = key;
    const bytes = encodeWrite({ key, deltas });
    // Each local replica prefers a different replica in the other region, which spreads the work there.
    const lane = view.replicasOf(key).filter((node) => node < view.self).length;
    for (const [region, outbox] of this.#outboxes) if (region.accepts(key, deltas)) outbox.add({ table, row }, bytes, lane);
  }

  /** Waits until the outboxes of all reachable regions are empty, or for two seconds. For graceful shutdown. */
  flush(done: () => void, leftMs = FLUSH_TIMEOUT_MS): void {
    if (leftMs <= 0 || ![...this.#outboxes.values()].some(({ isBusy }) => isBusy)) return done();
    this.ports.clock.after(FLUSH_CHECK_MS, () => this.flush(done, leftMs - FLUSH_CHECK_MS));
  }

  /** @param region a region that is currently linked */
  stats(region: LinkedRegion): OutboxStats {
    return this.#outboxes.get(region)!.stats();
  }

  stop(): void {
    for (const outbox of this.#outboxes.values()) outbox.stop();
  }

  #linksChanged(): void {
    const { links, clock } = this.ports;
    for (const region of links.all) if (!this.#outboxes.has(region)) this.#outboxes.set(region, new Outbox(region, clock));
    for (const [region, outbox] of this.#outboxes) {
      if (links.all.includes(region)) continue;
      outbox.stop();
      this.#outboxes.delete(region);
    }
  }

  /** @param settle receives the indexes of the writes that did not reach a quorum */
  #receive(writes: readonly ShippedWrite[], context: CallContext, settle: (failed: readonly number[]) => void): void {
    const { answers, commitShipped } = this.ports;
    const failed: number[] = [];
    let unsettled = writes.length + 1;
    const settled = (failedIndex?: number): void => {
      assert(unsettled > 0, 'each shipped write is settled once');
      if (failedIndex !== undefined) failed.push(failedIndex);
      if (--unsettled === 0) settle(failed);
    };
    writes.forEach((write, index) => {
      if (answers.rowRejection(write.key) !== null) return settled(index);
      commitShipped(write, context).subscribe({
        complete: () => settled(),
        error: (error: unknown) => {
          rethrowViolation(error);
          settled(index);
        },
      });
    });
    settled();
  }
}
