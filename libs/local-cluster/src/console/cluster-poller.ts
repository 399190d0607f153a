/**
 * Reads the state of every running process, and one list from each of its replicas, over their admin ports. Polling beats a
 * stream from each node here: a node would have to keep state for every viewer, and one answer a second costs it less than a request.
 */
import type { ConsoleList, HeldRow, ReplicaRow, RingMember } from '@app/contracts';
import { tokenOf, TokenRing } from '@app/store';
import type { Clock } from '@app/time';
import { adminCall, type ProcessRecord } from '@app/cluster-admin';
import type { GatewayState, ClusterSnapshot, StoreState } from './process-states.js';
import type { WiredCluster } from './zone-faults.js';

/** A paused process accepts the connection and never answers. */
const ANSWER_TIMEOUT_MS = 800;

export class ClusterPoller {
  #ring: TokenRing | null = null;
  #epoch = -1;
  /** The share of all copies that each member holds, 0 to 1; 0 for a drained member. */
  shares: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly cluster: WiredCluster,
    private readonly clock: Clock,
  ) {}

  async poll(): Promise<ClusterSnapshot> {
    const [gateways, stores] = await Promise.all([this.#states<GatewayState>('gateway'), this.#states<StoreState>('store')]);
    return { atMs: this.clock.wallMs(), monotonicMs: this.clock.monotonicMs(), gateways, stores };
  }

  /** Sets the members whose ring decides which nodes hold a list. */
  updateRing(epoch: number, members: readonly RingMember[], replicationFactor: number): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    const weighing = members.filter(({ weight }) => weight > 0);
    this.#ring = weighing.length === 0 ? null : new TokenRing(weighing, replicationFactor);
    const held = new Map(this.#ring?.ownership().map(({ member, share }) => [member.node, share]));
    this.shares = new Map(members.map(({ node }) => [node, held.get(node) ?? 0]));
  }

  async list(user: string): Promise<ConsoleList> {
    const replicas = this.#ring?.replicas(tokenOf('favorites', user)) ?? [];
    const rows = await Promise.all(replicas.map(({ node, zone }) => this.#rowAt(node, zone, user)));
    return { user, replicas: rows.sort((a, b) => (a.zone < b.zone ? -1 : 1)) };
  }

  async #rowAt(node: string, zone: string, user: string): Promise<ReplicaRow> {
    const store = this.#running('store').find(({ name }) => name === node);
    const row = store === undefined ? null : await this.#ask<HeldRow>(store, `rows/favorites/${encodeURIComponent(user)}`);
    return { node, zone, row };
  }

  async #states<T>(role: ProcessRecord['role']): Promise<Record<string, T>> {
    const told = await Promise.all(
      this.#running(role).map(async (process) => [process.name, await this.#ask<T>(process, 'state')] as const),
    );
    return Object.fromEntries(told.flatMap(([name, state]) => (state === null ? [] : [[name, state]])));
  }

  #running(role: ProcessRecord['role']): ProcessRecord[] {
    return this.cluster.processes.filter((process) => process.role === role && process.state === 'running');
  }

  #ask<T>(process: ProcessRecord, path: string): Promise<T | null> {
    return adminCall<T>(this.cluster.adminTokenFile, process, { method: 'GET', path, timeoutMs: ANSWER_TIMEOUT_MS }).catch(
      () => null,
    );
  }
}
