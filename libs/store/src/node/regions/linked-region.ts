/**
 * One node's knowledge of a linked region: its ring, the tables that it uses, and which of its nodes respond. This knowledge is
 * kept in memory only, and is rebuilt from the link's contacts after a restart.
 *
 * Calls bypass PeerCalls, because local epochs, clocks and failure verdicts must not depend on another region (G8).
 */
import { Subscription } from 'rxjs';
import { isOverflowRow, TriptychError, type NodeId, type RowKey } from '@app/contracts';
import { repeat, type Cancel, type Clock, type Random } from '@app/time';
import { featureOf, OVERFLOW_FEATURE, ROW_FEATURES } from '../../core/membership/features.js';
import type { Contact, RegionLink } from '../../core/membership/membership.js';
import { decodeMembership } from '../../core/membership/membership-record.js';
import { isJoining } from '../../core/regions/region-change.js';
import { regionTagOf } from '../../core/regions/region-tag.js';
import { firstTokenOfSlot } from '../../core/ring/token-allocator.js';
import type { TokenRing } from '../../core/ring/token-ring.js';
import type { Delta } from '../../core/row/delta.js';
import { encodeDifference, type RowDifference } from '../../core/row/row-difference.js';
import { namesOf } from '../../core/row/row-names.js';
import type { RegionReply, RegionRequest, RegionTransport } from '../../ports/region-transport.js';
import { backgroundCall } from '../ask-peer.js';
import { ringsOf } from '../membership/cluster-view.js';
import { asStoreError, failureOf } from '../store-error.js';

export interface LinkedRegionPorts {
  readonly storeId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: RegionTransport;
  /** Maps each table that this region uses to its schema hash. */
  readonly ownTables: () => Readonly<Record<string, string>>;
  readonly onRing: (ring: RegionRing) => void;
}

export interface RegionRing {
  readonly epoch: number;
  /** The old and the new ring during a membership change, otherwise one ring. */
  readonly rings: readonly TokenRing[];
  readonly replicationFactor: number;
  readonly isJoining: boolean;
  /** Maps each table that the region uses to its schema hash. */
  readonly tables: Readonly<Record<string, string>>;
  /** Those of ROW_FEATURES that the region has activated. */
  readonly features?: readonly string[];
  /** The region's own links. */
  readonly links: readonly RegionLink[];
}

export type SettleRegionReply = (reply: RegionReply | null, error?: TriptychError) => void;

const CHECK_EVERY_MS = 250;
/** A region is probed only after this much silence, so a busy link carries no probes. */
const PROBE_AFTER_MS = 1_000;
const PROBE_TIMEOUT_MS = 3_000;
const DOWN_AFTER_MS = 3_000;
/** How long a node is avoided after a call to it has failed. */
const AVOID_MS = 5_000;
/** Addresses and tables can change without a new epoch, so the ring is fetched again at this interval. */
const RING_MAX_AGE_MS = 60_000;
const RING_MAX_AGE_WITH_DOWN_NODE_MS = 10_000;

export class LinkedRegion {
  readonly clusterId: string;
  readonly tag: number;
  #link: RegionLink;
  #ring: RegionRing | null = null;
  #contacts: readonly Contact[] = [];
  #problem: string | null = null;
  #heardAtMs = -Infinity;
  #learntAtMs = -Infinity;
  #probeCount: number;
  readonly #failedAtMs = new Map<NodeId, number>();
  readonly #probes = new Subscription();
  readonly #cancelChecks: Cancel;

  constructor(
    link: RegionLink,
    private readonly ports: LinkedRegionPorts,
  ) {
    this.clusterId = link.clusterId;
    this.tag = regionTagOf(link.clusterId);
    this.#link = link;
    this.#probeCount = Math.floor(ports.random.fraction() * link.contacts.length);
    this.#connect();
    this.#cancelChecks = repeat(
      ports.clock,
      () => CHECK_EVERY_MS,
      () => this.#check(),
    );
  }

  get name(): string {
    return this.#link.name;
  }

  /** Null until a node of the region has responded. */
  get ring(): RegionRing | null {
    return this.#ring;
  }

  /** The addresses in use: those that the region last reported, unless the link has been given others since. */
  get contacts(): readonly Contact[] {
    return this.#contacts;
  }

  get isDown(): boolean {
    return this.#ring === null || this.ports.clock.monotonicMs() - this.#heardAtMs > DOWN_AFTER_MS;
  }

  /** The reason why the region is down, or null if it is up. */
  get problem(): string | null {
    return this.isDown ? (this.#problem ?? 'no node has responded yet') : null;
  }

  isNodeDown(node: NodeId): boolean {
    const { clock, transport } = this.ports;
    return transport.isDown(this.clusterId, node) || clock.monotonicMs() - (this.#failedAtMs.get(node) ?? -Infinity) < AVOID_MS;
  }

  /** Returns whether rows of the table are exchanged: both regions must use it, with the same merge rules. */
  crosses(table: string): boolean {
    const hash = this.#ring?.tables[table];
    return typeof hash === 'string' && hash === this.ports.ownTables()[table];
  }

  /** Returns whether the region can store the deltas. It activates their features once it learns that this region has done so. */
  accepts(key: RowKey, deltas: readonly Delta[]): boolean {
    const has = (feature: string | null): boolean => feature === null || this.#ring?.features?.includes(feature) === true;
    return deltas.map(featureOf).every(has) && (!isOverflowRow(key) || has(OVERFLOW_FEATURE));
  }

  /** @throws TriptychError STORE_QUORUM_UNAVAILABLE if the region cannot store the difference yet */
  encode(key: RowKey, difference: RowDifference): Uint8Array {
    if (this.accepts(key, difference.kind === 'deltas' ? difference.deltas : difference.snapshot.versions))
      return encodeDifference(difference);
    const lacking = isOverflowRow(key) ? OVERFLOW_FEATURE : 'field updates or upserts';
    throw new TriptychError('STORE_QUORUM_UNAVAILABLE', `region ${this.name} has not activated ${lacking}`, {
      needed: 1,
      alive: 0,
    });
  }

  /** Returns the replica sets that must each reach a quorum: two during a membership change, and none until the ring is known. */
  setsOf(slot: number): readonly (readonly NodeId[])[] {
    const token = firstTokenOfSlot(slot);
    return (this.#ring?.rings ?? []).map((ring) => ring.replicas(token).map(({ node }) => node));
  }

  /** Returns the nodes of all replica sets in ring order, except that nodes that seem to be down come last. */
  replicasOf(key: RowKey): readonly NodeId[] {
    const nodes = [...new Set(this.setsOf(namesOf(key).slot).flat())];
    return nodes.sort((a, b) => Number(this.isNodeDown(a)) - Number(this.isNodeDown(b)));
  }

  /** Sends one request. `settle` is called once, never synchronously, and not after unsubscribing. */
  ask(node: NodeId, request: RegionRequest, timeoutMs: number, settle: SettleRegionReply): Subscription {
    const { clock, transport } = this.ports;
    return transport.call(this.clusterId, node, request, backgroundCall(clock, 'region', timeoutMs)).subscribe({
      next: (reply) => {
        this.#heardAtMs = clock.monotonicMs();
        this.#failedAtMs.delete(node);
        this.#epochSeen(reply.epoch);
        settle(reply);
      },
      error: (thrown) => {
        const error = asStoreError(thrown);
        if (error.code === 'STORE_EPOCH_OLD') this.#epochSeen(Number(error.details['epoch']));
        else if (error.code.startsWith('WIRE_') || error.code === 'ACCESS_DENIED') {
          this.#failedAtMs.set(node, clock.monotonicMs());
          this.#problem = error.message;
        }
        settle(null, error);
      },
    });
  }

  /** Adopts the link's record from a later local epoch. */
  update(link: RegionLink): void {
    const hasMoved = JSON.stringify(link.contacts) !== JSON.stringify(this.#link.contacts);
    this.#link = link;
    if (!hasMoved) return;
    this.#connect(link.contacts);
    // The record may have been made from a node that did not know the current addresses of its peers yet.
    this.#learntAtMs = -Infinity;
  }

  stop(): void {
    this.#cancelChecks();
    this.#probes.unsubscribe();
    this.ports.transport.reach(this.clusterId, []);
  }

  #epochSeen(epoch: number): void {
    if (epoch > (this.#ring?.epoch ?? 0)) this.#learntAtMs = -Infinity;
  }

  /** Probes the nodes in turn. During silence it does not wait for earlier probes, so that one dead node cannot hide the rest. */
  #check(): void {
    const nowMs = this.ports.clock.monotonicMs();
    const live = this.#contacts.filter(({ node }) => !this.isNodeDown(node));
    const maxAgeMs = live.length < this.#contacts.length ? RING_MAX_AGE_WITH_DOWN_NODE_MS : RING_MAX_AGE_MS;
    const needsRing = nowMs - this.#learntAtMs > maxAgeMs;
    if (!needsRing && nowMs - this.#heardAtMs < PROBE_AFTER_MS) return;
    const candidates = live.length > 0 ? live : this.#contacts;
    const { node } = candidates[this.#probeCount++ % candidates.length]!;
    this.#probes.add(
      this.ask(node, { kind: needsRing ? 'ring' : 'ping' }, PROBE_TIMEOUT_MS, (reply) => {
        if (reply?.kind === 'ring') this.#problem = failureOf(() => this.#learn(reply))?.message ?? this.#problem;
      }),
    );
  }

  #learn({ storeId, membership: bytes, contacts, tables }: Extract<RegionReply, { kind: 'ring' }>): void {
    if (storeId !== this.ports.storeId) {
      this.#problem = `the region has the store id ${storeId}, but this region has ${this.ports.storeId}`;
      return;
    }
    const membership = decodeMembership(bytes);
    const { epoch, replicationFactor, regions } = membership;
    const known = this.#ring;
    if (epoch < (known?.epoch ?? 0)) return;
    this.#learntAtMs = this.ports.clock.monotonicMs();
    this.#connect(contacts);
    if (epoch === known?.epoch && JSON.stringify(tables) === JSON.stringify(known.tables)) return;
    this.#ring = {
      epoch,
      rings: ringsOf(membership),
      replicationFactor,
      isJoining: isJoining({ clusterId: this.clusterId, storeId }, membership),
      tables,
      features: ROW_FEATURES.filter((feature) => membership.features?.includes(feature)),
      links: regions?.links ?? [],
    };
    this.ports.onRing(this.#ring);
  }

  #connect(contacts = this.#link.contacts): void {
    this.#contacts = contacts;
    this.ports.transport.reach(this.clusterId, contacts);
  }
}
