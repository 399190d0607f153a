/** Creates the components that connect a store node to other regions (libs/store/src/node/regions/README.md), and wires them together. */
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import type { Contact } from '../../core/membership/membership.js';
import type { RegionIdentity } from '../../core/regions/region-change.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { RowPeerPorts, SendToPeer } from '../ask-peer.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { Witness } from '../membership/witness.js';
import type { RowRebuild } from '../repair/row-rebuild.js';
import type { RowTree } from '../repair/row-tree.js';
import type { SlotSync } from '../repair/slot-sync.js';
import type { OutboxStats } from './outbox.js';
import { Shipping, type ShippingPorts } from './shipping.js';
import { EveryRegion } from './every-region.js';
import { ForeignSessions } from './foreign-sessions.js';
import { PullSource } from './pull-source.js';
import { RegionAnswers } from './region-answers.js';
import { RegionChanges } from './region-changes.js';
import { RegionLinks, type RegionLinksPorts } from './region-links.js';
import { RegionPulls, type PullStats } from './region-pulls.js';
import type { RoundTimes } from './round-times.js';
import { RowFetch, type RowFetchPorts } from './row-fetch.js';
import type { TableWalker } from '../walk/table-walker.js';
import type { Scheduler } from '../../ports/scheduler.js';
import type { Containment } from '../containment.js';

export interface RegionPartsPorts extends RegionLinksPorts, RowPeerPorts {
  readonly containment: Containment;
  readonly engine: StorageEngine;
  readonly scheduler: Scheduler;
  readonly walker: TableWalker;
  readonly send: SendToPeer;
  readonly isDown: (node: NodeId) => boolean;
  readonly members: ClusterMembers;
  readonly list: RowFetchPorts['list'];
  readonly slotSync: SlotSync;
  readonly tree: RowTree;
  readonly rebuild: RowRebuild;
  readonly witness: Witness;
  readonly hlc: HybridLogicalClock;
  readonly roundTimes: RoundTimes;
  readonly commitShipped: ShippingPorts['commitShipped'];
}

export type RegionState = 'joining' | 'serving';

export interface RegionsStatus extends RegionIdentity {
  readonly state: RegionState;
  readonly epoch: number;
  /** The addresses at which other regions reach this region's nodes. */
  readonly contacts: readonly Contact[];
  readonly links: readonly RegionLinkStatus[];
}

export interface RegionLinkStatus extends OutboxStats, PullStats {
  readonly name: string;
  readonly clusterId: string;
  readonly reachable: boolean;
  /** Why the region is unreachable, or null. */
  readonly problem: string | null;
  /** Null until the region has responded. */
  readonly state: RegionState | null;
}

export class RegionParts {
  readonly links: RegionLinks;
  readonly answers: RegionAnswers;
  readonly changes: RegionChanges;
  readonly shipping: Shipping;
  readonly pulls: RegionPulls;
  readonly fetch: RowFetch;
  readonly sessions: ForeignSessions;
  readonly everyRegion: EveryRegion;

  constructor(private readonly ports: RegionPartsPorts) {
    const links = (this.links = new RegionLinks(ports));
    this.answers = new RegionAnswers(links, ports.view);
    this.shipping = new Shipping({ ...ports, links, answers: this.answers });
    this.fetch = new RowFetch({ ...ports, answers: this.answers });
    this.everyRegion = new EveryRegion({ ...ports, links, fetch: this.fetch });
    this.sessions = new ForeignSessions({ ...ports, links, fetch: this.fetch });
    new PullSource({ ...ports, links, answers: this.answers }).serve();
    const { watermarks } = (this.pulls = new RegionPulls({ ...ports, links }));
    this.changes = new RegionChanges({ ...ports, links, hasWatermark: ({ clusterId }) => watermarks.of(clusterId) !== null });
  }

  /** Returns an error if clients must not use the row yet (G9). Processes read the table of the regional rows in order to start. */
  clientRejection(key: RowKey, isRead: boolean): TriptychError | null {
    const { links } = this;
    if (!links.isJoining || links.isRegional(key)) return null;
    if (isRead && this.ports.tables.get(key.table)?.regionalRows !== undefined) return null;
    const message = `region ${links.own.name} is joining, and serves clients only after it has copied the other regions`;
    return new TriptychError('STORE_NOT_SYNCED', message, { node: this.ports.view.self }, { reasonCode: 'region-joining' });
  }

  status(): RegionsStatus {
    const { own, view } = this.ports;
    return {
      ...own,
      state: stateOf(this.links),
      epoch: view.epoch,
      contacts: view.contacts,
      links: this.links.all.map((region) => ({
        name: region.name,
        clusterId: region.clusterId,
        reachable: !region.isDown,
        problem: region.problem,
        state: region.ring && stateOf(region.ring),
        ...this.shipping.stats(region),
        ...this.pulls.stats(region),
      })),
    };
  }

  stop(): void {
    this.changes.stop();
    this.shipping.stop();
    this.pulls.stop();
    this.links.stop();
  }
}

const stateOf = ({ isJoining }: { readonly isJoining: boolean }): RegionState => (isJoining ? 'joining' : 'serving');
