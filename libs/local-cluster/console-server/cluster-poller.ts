/**
 * Surveys the cluster as `triptych status` does, and reads each replica's copy of a list. Polling is simpler than
 * streaming, because the nodes keep no state for viewers. It is also cheap: one poll a second costs less than a user request.
 */
import { ADMIN_API, type AdminEndpoint, callTo, type GatewayState, type StoreNodeState } from '@app/admin-api';
import type { ConsoleList, ReplicaRow, RingMember } from '@app/contracts';
import { tokenOf, TokenRing } from '@app/store';
import type { Clock } from '@app/time';
import {
  type AdminConnection,
  type ClusterRecord,
  POLL_TIMEOUT_MS,
  pollProcesses,
  type ProcessRecord,
  surveyCluster,
} from '@app/cluster-admin';
import { ClusterHealth } from './cluster-health.js';
import type { ClusterSnapshot } from './process-states.js';

/** A process that is waiting for the cluster to bootstrap reports only that it is not ready. */
const hasStarted = <State extends GatewayState | StoreNodeState>(report: Partial<State>): report is State => 'store' in report;

export class ClusterPoller {
  #ring: TokenRing | null = null;
  #epoch = -1;
  /** Each member's share of all copies, from 0 to 1. A drained member has 0. */
  shares: ReadonlyMap<string, number> = new Map();

  /** @param record the cluster as it was last described */
  constructor(
    private readonly connection: AdminConnection,
    public record: ClusterRecord,
    private readonly clock: Clock,
  ) {}

  /** Does not fail: if the cluster cannot be reached, no process has a report. */
  async poll(): Promise<ClusterSnapshot & { readonly health: ClusterHealth }> {
    const failure = await this.connection.status().then(
      (record) => void (this.record = record),
      (error: Error) => error.message,
    );
    const { record } = this;
    // The counters are read now, however long the poll then waits for a silent process.
    const time = { atMs: this.clock.wallMs(), monotonicMs: this.clock.monotonicMs() };
    if (failure !== undefined) {
      const health = new ClusterHealth({ record, stores: new Map(), gateways: new Map() }, failure);
      return { ...time, gateways: {}, stores: {}, health };
    }
    const running = this.#running('gateway');
    const [survey, services, replicas] = await Promise.all([
      surveyCluster({ status: async () => record, admin: this.connection.admin }),
      this.#states(running, ADMIN_API.services),
      // The survey omits the traffic of an application's replicas.
      this.#states(
        running.filter(({ replicaOf }) => replicaOf !== undefined),
        ADMIN_API.gatewayState,
      ),
    ]);
    const gateways = Object.fromEntries(
      [...survey.gateways].flatMap(([name, surveyed]) => {
        const state = replicas.get(name) ?? surveyed;
        return hasStarted(state) && 'requests' in state ? [[name, { ...state, services: services.get(name) }]] : [];
      }),
    );
    const stores = Object.fromEntries([...survey.stores].flatMap(([name, state]) => (hasStarted(state) ? [[name, state]] : [])));
    return { ...time, gateways, stores, health: new ClusterHealth(survey) };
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
    const call = callTo(ADMIN_API.row, { parameters: { table: 'favorites', row: user }, timeoutMs: POLL_TIMEOUT_MS });
    const row = store === undefined ? null : await this.connection.admin(store, call).catch(() => null);
    return { node, zone, row };
  }

  async #states<T>(processes: readonly ProcessRecord[], from: AdminEndpoint<T>): Promise<Map<string, T>> {
    const states = await pollProcesses(this.connection, processes, from);
    return new Map(states.flatMap((state, i) => (state === null ? [] : [[processes[i]!.name, state]])));
  }

  #running(role: ProcessRecord['role']): ProcessRecord[] {
    return this.record.processes.filter((process) => process.role === role && process.state === 'running');
  }
}
