/**
 * Starts a local cluster in three steps: plan, listen and launch. They are separate, because regions that run together must each
 * finish one step before any begins the next. If a step fails, the cluster stops and releases everything.
 */
import type { ActionOutcome, ClusterConnection, ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { plainOutput } from '@app/terminal';
import type { ClusterAuth } from './access/cluster-auth.js';
import type { ClusterOperations } from './cluster-operations.js';
import type { ClusterOptions, DataLoader } from './cluster-options.js';
import { recordFirstEngines } from './data/current-engine.js';
import type { ClusterPlan } from './plan/cluster-plan.js';
import { prepareCluster, type PreparedCluster } from './plan/prepare-cluster.js';
import type { LocalRegion, RegionGroup } from './regions/region-group.js';
import { Lifecycle } from './startup/lifecycle.js';
import { SupervisedCluster } from './supervised-cluster.js';

/** @param target a zone, a role, a process or a region */
type ProcessAction = (target: string) => Promise<readonly ActionOutcome[]>;

export interface ClusterHandle extends ClusterAuth, ClusterOperations {
  readonly clusterId: string;
  readonly storeId: string;
  readonly dataDirectory: string;
  readonly connection: ClusterConnection;
  /** All regions that run together, including this one. */
  readonly regions: readonly LocalRegion[];
  readonly plan: ClusterPlan;
  readonly processes: readonly ProcessRecord[];
  /** The URLs are null before `listen`, and if the cluster does not serve that page. */
  readonly consoleUrl: string | null;
  readonly tvUrl: string | null;
  /** Returns the current content of cluster.json. */
  readonly status: () => ClusterRecord;

  /** Opens the console and the supervisor's socket. */
  readonly listen: () => Promise<void>;
  /**
   * Starts the processes, and resolves when every gateway is ready and the data is loaded.
   * @param preload runs once the store nodes are listening, instead of `options.preload`
   */
  readonly launch: (preload?: DataLoader) => Promise<void>;
  /** Restarts all gateways at once with a custom program. Returns the reason for a failure, or null once they are ready. */
  readonly restartGateways: (application: string) => Promise<string | null>;

  readonly kill: ProcessAction;
  readonly start: ProcessAction;
  readonly pause: ProcessAction;
  readonly resume: ProcessAction;
  /** Stops the target gracefully. Without a target, stops the whole cluster. */
  readonly stop: (target?: string) => Promise<readonly ActionOutcome[]>;
  /** Stops the cluster with SIGKILL. */
  readonly stopAtOnce: () => Promise<void>;
}

/**
 * Starts a cluster, and resolves when every gateway is ready.
 * @throws CommandError if the start fails, in which case nothing is left running
 */
export async function startCluster(options: ClusterOptions): Promise<ClusterHandle> {
  const cluster = await openCluster(options);
  await cluster.launch();
  return cluster;
}

/** Does the first half of `startCluster`, so that the caller can stop the cluster during `launch`. No process is started yet. */
export async function openCluster(options: ClusterOptions): Promise<ClusterHandle> {
  const cluster = await planLocalCluster(options);
  await cluster.listen();
  return cluster;
}

/** Does the first half of `openCluster`. The TV page needs the ports of every region before any region can `listen`. */
export function planLocalCluster(options: ClusterOptions): Promise<ClusterHandle> {
  const { output = plainOutput(() => {}), startTimeoutMs = 120_000, stopTimeoutMs = 15_000, group } = options;
  const lifecycle = new Lifecycle(options.dataDirectory, output.print);
  return lifecycle.orStop(async () => {
    const prepared = await prepareCluster(options, lifecycle, output.print);
    const cluster = new SupervisedCluster(prepared, { ...options, output, startTimeoutMs, stopTimeoutMs }, lifecycle);
    group?.regions.push(cluster);
    recordFirstEngines(prepared.directory, options);
    return handleOf(cluster, prepared, lifecycle, group);
  });
}

function handleOf(
  cluster: SupervisedCluster,
  { auth, directory, layout }: PreparedCluster,
  lifecycle: Lifecycle,
  group: RegionGroup | undefined,
): ClusterHandle {
  const { clusterId, dataDirectory, connection, supervisor } = cluster;
  const act: ClusterHandle['act'] = group === undefined ? cluster.act : (action, target) => group.act(action, target, cluster);
  const api = { ...auth, ...cluster.operations, act };
  return {
    ...api,
    clusterId,
    storeId: directory.storeId ?? clusterId,
    dataDirectory,
    connection,
    regions: group?.regions ?? [cluster],
    get plan() {
      return layout.plan;
    },
    get processes() {
      return cluster.processes;
    },
    get consoleUrl() {
      return cluster.consoleUrl;
    },
    get tvUrl() {
      return cluster.tvUrl;
    },
    status: () => cluster.status(),
    listen: () => lifecycle.orStop(() => cluster.listen(api)),
    launch: (preload) => lifecycle.orStop(() => cluster.launch(preload)),
    restartGateways: (application) => cluster.restartGateways(application),
    kill: (target) => act('kill', target),
    start: (target) => act('start', target),
    pause: (target) => act('pause', target),
    resume: (target) => act('resume', target),
    stop: (target) => (target === undefined ? lifecycle.stop().then(() => []) : act('stop', target)),
    stopAtOnce: async () => {
      await Promise.all([lifecycle.stop(), ...supervisor.children.map((child) => child.kill())]);
    },
  };
}
