/**
 * One process of a host. Its agents, its store node, its request to join and its membership routes are the product's. Its gateway is
 * only an agent that reports whether it is shutting down.
 */
import type { AdminRoute, GatewayReport, StoreReport } from '@app/admin-api';
import {
  type AgentFiles,
  type AgentOptions,
  type ClusterAgent,
  openAgent,
  readIdentity,
  StoreAgent,
  storeAgentRoutes,
} from '@app/cluster-agent';
import { type NodeId, nodeId, zoneId } from '@app/contracts';
import type { Environment } from '@app/environment';
import type { Role, RoleVariables } from '@app/host';
import { sleep } from '@app/runtime';
import { ProcessClock } from '@app/store/testing';
import { memberRoutes } from '../../../apps/favorites-service/src/admin/member-routes.js';
import { ResizeBlocker } from '../../../apps/favorites-service/src/admin/resize-blocker.js';
import { notReadyReason } from '../../../apps/favorites-service/src/health/store-readiness.js';
import { SelfJoin } from '../../../apps/favorites-service/src/membership/self-join.js';
import { rolesIn } from '../../../apps/server/src/workers/worker-layout.js';
import { rivalRoute } from '../../../libs/cluster/cluster-agent/routes/claim-routes.js';
import { entriesRoute } from '../../../libs/cluster/cluster-agent/routes/sync-routes.js';
import type { AdminNetwork } from './admin-network.js';
import type { World } from './world.js';

export interface WorkerHost {
  readonly world: World;
  readonly network: AdminNetwork;
  readonly machine: string;
  readonly zone: string;
  readonly files: AgentFiles;
  /** The configured number of workers. */
  readonly count: number;
  readonly isDraining: boolean;
  readonly isResizeCancelled: boolean;
  onListening(worker: Worker): void;
  onExpelled(worker: Worker): void;
}

export const REGION = 'local';
const SILENT = { info() {}, warn() {} };
const getter = (path: string, handle: () => object): AdminRoute => ({ method: 'GET', path, description: '', handle });
const DRAIN: AdminRoute = { method: 'POST', path: 'drain', description: '', handle: () => ({ isDrained: true }) };

export class Worker {
  readonly agents: ClusterAgent[] = [];
  readonly #clock: ProcessClock;
  readonly #closers: (() => void)[] = [];
  #node: string | null = null;

  constructor(
    private readonly host: WorkerHost,
    readonly number: number,
    readonly roles: RoleVariables,
  ) {
    this.#clock = new ProcessClock(host.world.clock);
    host.world.spawn(this.#start());
  }

  end(how: 'shutDown' | 'crash' | 'powerLoss'): void {
    const { store } = this.host.world;
    if (this.#node !== null && how === 'shutDown') store.node(this.#node).farewell();
    if (this.#node !== null) store[how](this.#node);
    this.#node = null;
    this.#clock.kill();
    for (const close of this.#closers.splice(0)) close();
  }

  async #start(): Promise<void> {
    const { host } = this;
    const { world, network } = host;
    await sleep(world.between(200, 2_000), { clock: this.#clock });
    for (const [role, variables] of rolesIn(this.roles)) {
      const ports = network.portsOf(host.machine, this.#clock, host.files);
      const agent = await openAgent(this.#optionsOf(role, variables), SILENT, ports);
      agent.expelled$.subscribe(() => host.onExpelled(this));
      const own = agent instanceof StoreAgent ? this.#startNode(agent) : [getter('state', () => this.#gatewayReport()), DRAIN];
      const keys = getter('keys', () => ({ tls: null }));
      this.#closers.push(network.listen(agent, [...own, keys, entriesRoute(agent), rivalRoute(agent)]));
      this.agents.push(agent);
    }
    host.onListening(this);
  }

  #optionsOf(role: Role, variables: Environment): AgentOptions {
    const { world, machine, zone, files } = this.host;
    const directory = variables.TRIPTYCH_CLUSTER_DIR!;
    const { clusterId, name } = readIdentity(directory, files)!;
    const address = {
      host: machine,
      port: Number(variables.TRIPTYCH_PORT_WIRE),
      adminPort: Number(variables.TRIPTYCH_PORT_ADMIN),
    };
    return {
      ...{ directory, clusterId, name, role, zone, address, replicationFactor: 3, startedAtMs: world.clock.wallMs() },
      ...{ listenHost: machine, seeds: [], tls: 'off', managesCertificates: false, adminToken: () => '', fileSecrets: () => [] },
    };
  }

  #startNode(agent: StoreAgent): AdminRoute[] {
    const { world, count, files } = this.host;
    const { store, links } = world;
    const { name, zone, address } = agent.options;
    const { host, port } = address;
    links.nodes.set(name, { host, port });
    if (!store.nodes.includes(name))
      store.addMachine({ node: nodeId(name), zone: zoneId(zone), region: REGION, host, port, weight: 1 });
    files.replace(`${this.roles.store!.TRIPTYCH_DATA_DIR}/rows`, '');
    store.start((this.#node = name));
    const join = new SelfJoin(agent, REGION, store.founding.members, count);
    join.start();
    const resize = new ResizeBlocker(store.node(name));
    return [
      getter('state', this.#storeReporter(name, join, resize)),
      ...memberRoutes(store.node(name), REGION, resize),
      ...storeAgentRoutes(agent),
    ];
  }

  #gatewayReport(): GatewayReport {
    return { draining: this.host.isDraining };
  }

  #storeReporter(name: string, join: SelfJoin, resize: ResizeBlocker): () => StoreReport {
    const { host } = this;
    const node = host.world.store.node(name);
    let isMembershipConfirmed = false;
    return () => {
      const { peers, ...store } = node.stats();
      const down = Object.entries(peers).filter(([, { state }]) => state === 'down');
      const storage = host.world.store.engine(name).state;
      isMembershipConfirmed ||= store.membership.adopted.length > 1;
      return {
        ...{ peers, store, replicationFactor: 3, storage: { state: storage, failure: null, durableLsn: 0 }, workers: host.count },
        isResizeCancelled: this.number === 1 && host.isResizeCancelled,
        resizeObstacle: resize.reason,
        notReadyReason: notReadyReason({
          ...{ self: node.id, isDraining: false, storage, certificateProblem: null, isMembershipConfirmed },
          membership: node.members.membership,
          joinFailure: join.failure,
          unavailablePeers: new Map(down.map(([peer]) => [peer as NodeId, 'is unreachable'])),
          isStoreLost: false,
          directoryStatus: store.witness.standing,
          waitingSlots: store.slotSync.waitingSlots,
        }),
      };
    };
  }
}
