/** Two linked regions whose shipments are all lost, so that only pull rounds move data between them. */
import { assert } from '@app/contracts';
import type { RegionLinkStatus } from '../node/regions/region-parts.js';
import type { SimMessage } from './sim-network.js';
import type { TestCluster } from './test-cluster.js';
import { TestRegions, type TestRegionsOptions } from './test-regions.js';

export class WithoutShipping extends TestRegions {
  readonly us = this.region('us');
  readonly eu = this.region('eu');
  /** Selects further messages between the regions to lose. */
  loses: (message: SimMessage) => boolean = () => false;

  constructor(options: Omit<TestRegionsOptions, 'regions'> = {}) {
    super({ ...options, regions: ['us', 'eu'] });
    this.wan.onDelivery = (message) => message.kind !== 'ship' && !this.loses(message);
  }

  /** Returns what a node of `eu` reports about its link to `us`. */
  linkAt(node = 'a1'): RegionLinkStatus {
    return this.eu.node(node).regions.status().links[0]!;
  }

  /** Advances time until the watermark at a node of `eu` has passed the present. */
  catchUp(node = 'a1', withinMs = 60_000): void {
    const nowMs = this.clock.wallMs();
    for (let waitedMs = 0; (this.linkAt(node).watermarkMs ?? 0) <= nowMs; waitedMs += 250) {
      assert(waitedMs < withinMs, `the watermark did not advance: ${this.linkAt(node).pullProblem}`);
      this.advance(250);
    }
  }
}

/** Loses the messages with which the replicas of a cluster repair each other, and all writes to the node `missing`. */
export function stopLocalRepair(cluster: TestCluster, missing?: string): void {
  const repairs = ['hints', 'tree', 'slots', 'pull', 'push'];
  cluster.network.onDelivery = ({ kind, to }) => !repairs.includes(kind) && !(kind === 'apply' && to === missing);
}
