/**
 * Polls the admin ports for the state of every running process, and for each replica's copy of a list. Polling is simpler than
 * streaming, because the nodes keep no state for viewers. It is also cheap: one poll a second costs less than a user request.
 */
import { ADMIN_API, type AdminCall, type AdminEndpoint, callTo, type GatewayState, type StoreNodeState } from '@app/admin-api';
import type { ConsoleList, ReplicaRow, RingMember } from '@app/contracts';
import { tokenOf, TokenRing } from '@app/store';
import type { Clock } from '@app/time';
import type { AdminConnection, ProcessControl, ProcessRecord } from '@app/cluster-admin';
import type { ClusterSnapshot } from './process-states.js';

/** The timeout is needed because a paused process accepts connections but never responds. */
export const RESPONSE_TIMEOUT_MS = 800;

/** A process that is waiting for the cluster to bootstrap reports only that it is not ready. */
const hasStarted = <State extends GatewayState | StoreNodeState>(report: Partial<State>): report is State => 'store' in report;

export class ClusterPoller {
  #ring: TokenRing | null = null;
  #epoch = -1;
  /** Each member's share of all copies, from 0 to 1. A drained member has 0. */
  shares: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly connection: Pick<AdminConnection, 'admin'>,
    private readonly cluster: Pick<ProcessControl, 'processes'>,
    private readonly clock: Clock,
    private readonly timeoutMs: number = RESPONSE_TIMEOUT_MS,
  ) {}

  async poll(): Promise<ClusterSnapshot> {
    const [states, services, nodes] = await Promise.all([
      this.#states('gateway', ADMIN_API.gatewayState),
      this.#states('gateway', ADMIN_API.services),
      this.#states('store', ADMIN_API.storeState),
    ]);
    const gateways = Object.fromEntries(
      Object.entries(states).flatMap(([name, state]) =>
        hasStarted(state) ? [[name, { ...state, services: services[name] }]] : [],
      ),
    );
    const stores = Object.fromEntries(
      Object.entries(nodes).flatMap(([name, state]) => (hasStarted(state) ? [[name, state]] : [])),
    );
    return { atMs: this.clock.wallMs(), monotonicMs: this.clock.monotonicMs(), gateways, stores };
  }

  /** Updates the ring that determines the replicas of a list. */
  updateRing(epoch: number, members: readonly RingMember[], replicationFactor: number): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    const weighted = members.filter(({ weight }) => weight > 0);
    this.#ring = weighted.length === 0 ? null : new TokenRing(weighted, replicationFactor);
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
    const call = callTo(ADMIN_API.row, { parameters: { table: 'favorites', row: user }, timeoutMs: this.timeoutMs });
    const row = store === undefined ? null : await this.#get(store, call);
    return { node, zone, row };
  }

  async #states<T>(role: ProcessRecord['role'], from: AdminEndpoint<T>): Promise<Record<string, T>> {
    const call = callTo(from, { timeoutMs: this.timeoutMs });
    const states = await Promise.all(
      this.#running(role).map(async (process) => [process.name, await this.#get(process, call)] as const),
    );
    return Object.fromEntries(states.flatMap(([name, state]) => (state === null ? [] : [[name, state]])));
  }

  #running(role: ProcessRecord['role']): ProcessRecord[] {
    return this.cluster.processes.filter((process) => process.role === role && process.state === 'running');
  }

  #get<T>(process: ProcessRecord, call: AdminCall<T>): Promise<T | null> {
    return this.connection.admin(process, call).catch(() => null);
  }
}
