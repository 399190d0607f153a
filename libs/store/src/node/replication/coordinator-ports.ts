/** The ports and helpers shared by the coordinator's components. */
import {
  TriptychError,
  type Achieved,
  type ConsistencyLevel,
  type NodeId,
  type RowKey,
  type RowReply,
  type ZoneId,
} from '@app/contracts';
import { UPDATES_FEATURE, UPSERTS_FEATURE } from '../../core/membership/features.js';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { encodeSeen, type SeenRow } from '../../core/causality/seen-row.js';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { ClusterView, RowPlacement } from '../membership/cluster-view.js';
import type { FailureDetector } from '../membership/failure-detector.js';
import type { EveryRegion } from '../regions/every-region.js';
import type { ForeignSessions } from '../regions/foreign-sessions.js';
import type { Shipping } from '../regions/shipping.js';
import type { DotMinter } from '../rows/dot-minter.js';
import type { HintedHandoff } from './hinted-handoff.js';
import type { QuorumReadPorts } from './quorum-read.js';
import type { QuorumWritePorts } from './quorum-write.js';
import type { WriteAdmission } from '../admission/write-admission.js';

export interface CoordinatorPorts extends QuorumReadPorts, QuorumWritePorts {
  readonly checkWritable: (key: RowKey) => void;
  readonly admission: WriteAdmission;
  readonly hasRegions: () => boolean;
  readonly everyRegion: () => EveryRegion;
  readonly shipping: () => Pick<Shipping, 'needsShipping' | 'ship'>;
  readonly view: Pick<ClusterView, 'zone' | 'zoneOf' | 'placementOf' | 'replicasOf' | 'sparesOf' | 'replicationFactor'>;
  readonly hlc: HybridLogicalClock;
  readonly minter: DotMinter;
  readonly tables: ReadonlyMap<string, TableSchema>;
  readonly requestTable: (table: string) => boolean;
  readonly requestFeature: (feature: string) => boolean;
  readonly inReadOrder: (key: RowKey, others: readonly NodeId[]) => readonly NodeId[];
  readonly sessions: () => ForeignSessions;
  readonly storeAsStandIn: HintedHandoff['storeAsStandIn'];
  readonly detector: QuorumReadPorts['detector'] & Pick<FailureDetector, 'isDown'>;
}

export interface ReplyBasis {
  readonly achieved: Achieved;
  readonly seen: SeenRow;
}

export const replyOf = ({ achieved, seen }: ReplyBasis): RowReply => ({ achieved, seen: encodeSeen(seen) });

/** @throws TriptychError STORE_NOT_REPLICA */
export function placementOf(ports: CoordinatorPorts, key: RowKey): RowPlacement {
  const placement = ports.view.placementOf(key);
  if (placement === null) {
    throw new TriptychError('STORE_NOT_REPLICA', `${ports.self} is not a replica of row ${key.row}`, { node: ports.self });
  }
  return placement;
}

/** @throws TriptychError REQUEST_INVALID, or STORE_TABLE_UNKNOWN until the cluster has activated updates */
export function requireUpdates(ports: CoordinatorPorts, table: string, isUpsert: boolean): void {
  const schema = ports.tables.get(table);
  if (schema?.updatable !== true || schema.siblings !== 'latest')
    throw new TriptychError('REQUEST_INVALID', `table ${table} does not support updates`);
  const feature = isUpsert ? UPSERTS_FEATURE : UPDATES_FEATURE;
  if (ports.requestFeature(feature)) return;
  const message = `${feature} are not active yet: the cluster activates them once every store node is up and supports them`;
  throw new TriptychError('STORE_TABLE_UNKNOWN', message, { table }, { reasonCode: 'table-not-active' });
}

export function sparesOf(ports: CoordinatorPorts, key: RowKey): NodeId[] {
  return ports.view.sparesOf(key).filter((node) => !ports.detector.isDown(node));
}

export function achievedBy(
  ports: CoordinatorPorts,
  level: ConsistencyLevel,
  replicas: readonly NodeId[],
  more: Partial<Achieved> = {},
): Achieved {
  const { self, view } = ports;
  const { zone, replicationFactor } = view;
  const zones: ZoneId[] = [];
  for (const replica of replicas) {
    const its = view.zoneOf(replica);
    if (!zones.includes(its)) zones.push(its);
  }
  const { repaired = false, hedged = false, versions = 0, fallback = false, tokenAhead = false, sloppy = false } = more;
  return {
    level,
    node: self,
    zone,
    replicas,
    zones,
    replicationFactor,
    repaired,
    hedged,
    versions,
    fallback,
    tokenAhead,
    sloppy,
  };
}

export function isQuorum(ports: CoordinatorPorts, votes: number): boolean {
  return votes >= replicasRequired('QUORUM', ports.view.replicationFactor);
}
