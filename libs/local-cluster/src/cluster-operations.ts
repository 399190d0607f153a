/**
 * The operations on a running local cluster. Membership changes, upgrades and TLS changes run one at a time, because one
 * operation could otherwise restart or remove a process that another relies on. The only exception is that a membership change
 * can be cancelled while it runs.
 */
import {
  changeMembers,
  type ClusterConnection,
  localNodes,
  type PlannedProcess,
  type StoreProcesses,
  type SupervisorApi,
} from '@app/cluster-admin';
import { CommandError, commandTo, type Output } from '@app/terminal';
import type { ClusterTls } from './access/cluster-tls.js';
import type { ClusterOptions } from './cluster-options.js';
import type { ClusterPlan } from './plan/cluster-plan.js';
import type { GrowingPlan } from './plan/growing-plan.js';
import type { KeptBuilds } from './restarts/kept-builds.js';
import { changeTls } from './restarts/tls-change.js';
import { upgrade, type UpgradeHost } from './restarts/upgrade.js';
import type { RestartContext } from './restarts/zone-restart.js';
import type { Lifecycle } from './startup/lifecycle.js';
import type { Launch } from './supervisor/supervised-process.js';
import type { Supervisor } from './supervisor/supervisor.js';

export type ClusterOperations = Omit<SupervisorApi, 'tokenFor'> & StoreProcesses;

export interface ClusterParts {
  readonly connection: ClusterConnection;
  readonly supervisor: Supervisor;
  readonly layout: GrowingPlan;
  /** Null if the cluster keeps no copies of builds. */
  readonly builds: KeptBuilds | null;
  readonly tls: ClusterTls;
  readonly lifecycle: Lifecycle;
  readonly launchOf: (child: PlannedProcess, plan: ClusterPlan) => Launch;
  /** Updates cluster.json. */
  readonly save: () => void;
}

/** The error message for a conflicting request, keyed by the kind of operation that is already running. */
const BUSY = {
  upgrade: 'an upgrade is in progress: wait until it ends. An interrupted upgrade ends when its zone has restarted',
  tls: 'processes are being restarted to change TLS: wait until that ends',
  members: 'a membership change is in progress: wait until it ends, or cancel it',
  cancel: 'a membership change is being cancelled: wait until that ends',
} as const;
type Kind = keyof typeof BUSY;

export function clusterOperations(
  parts: ClusterParts,
  { cassandra, group, startTimeoutMs, returnTimeoutMs = 300_000 }: ClusterOptions & { readonly startTimeoutMs: number },
): ClusterOperations {
  const { connection: cluster, supervisor, layout, builds, tls, lifecycle, save } = parts;
  const running = new Set<Kind>();
  const exclusively = async (kind: Kind, operation: () => Promise<void>): Promise<void> => {
    lifecycle.requireReady();
    const isMembership = (one: Kind): boolean => one === 'members' || one === 'cancel';
    const conflict = [...running].find((other) => other === kind || !isMembership(kind) || !isMembership(other));
    if (conflict !== undefined) throw new CommandError(BUSY[conflict]);
    running.add(kind);
    await operation().finally(() => running.delete(kind));
  };
  const restartContext = (output: Output, caller: AbortSignal = lifecycle.signal): RestartContext => {
    const signal = AbortSignal.any([caller, lifecycle.signal]);
    return { cluster, processes: () => supervisor.processes, survive: layout.plan.survive, returnTimeoutMs, output, signal };
  };
  const stores: StoreProcesses = {
    async addStore(zone) {
      // Launch the new node with the previous plan, because the node must not appear in its own list of initial members.
      const before = layout.plan;
      const planned = await layout.addStore(zone);
      const child = supervisor.add(planned, parts.launchOf(planned, before));
      await child.start(startTimeoutMs).catch(async (error: unknown) => {
        await stores.removeStore(planned.name);
        throw error;
      });
      return child.record;
    },
    async removeStore(name) {
      const child = supervisor.children.find(({ plan }) => plan.name === name);
      if (child === undefined) return;
      await supervisor.remove(child, () => layout.removeStore(name));
    },
  };
  return {
    ...stores,
    act: async (action, target) => {
      lifecycle.requireReady();
      return supervisor.act(action, target);
    },
    changeMembers: (command, output) =>
      exclusively(command.kind === 'cancel' ? 'cancel' : 'members', async () => {
        if (cassandra) throw new CommandError("the lists are in Cassandra: use Cassandra's tools to change its nodes");
        const ports = { cluster, output, signal: lifecycle.signal };
        await changeMembers({ ...ports, nodes: localNodes(ports, stores) }, command);
      }),
    changeTls: ({ mode }, output, signal) =>
      exclusively('tls', async () => {
        if (group)
          throw new CommandError(
            'all regions must change TLS together: stop the cluster, and start it with --tls or TRIPTYCH_TLS=off',
          );
        await changeTls(restartContext(output, signal), { supervisor, tls, save }, mode);
      }),
    upgrade: (command, output, signal) =>
      exclusively('upgrade', async () => {
        if (builds === null)
          throw new CommandError(`this cluster has no copy of its programs to upgrade: stop it and run ${commandTo('start')}`);
        const inUse = (): Set<string | undefined> =>
          new Set(supervisor.children.flatMap(({ record, launch }) => [record.release, launch.release]));
        const host: UpgradeHost = {
          builds: () => builds.record,
          update: (change) => {
            builds.record = { ...builds.record, ...change };
            save();
          },
          keepBuild: (directory) => builds.add(directory, inUse()),
          restart: (names, release) =>
            supervisor.restart(names, ({ plan: { role }, launch }) =>
              role === 'cache' ? launch : { ...launch, ...builds.programOf(role, release) },
            ),
        };
        await upgrade(restartContext(output, signal), host, command).finally(() => builds.removeUnused(inUse()));
      }),
  };
}
