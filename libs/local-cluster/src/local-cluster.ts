/** Assembles a local cluster: data directory, plan, supervisor, operations, and the servers that give access to them. */
import { adminToken } from '@app/admin-api';
import { type Action, type ClusterConnection, type ClusterRecord, connectCluster } from '@app/cluster-admin';
import { type Console, openConsole } from '@app/console-server';
import { releaseIn, unlessAborted } from '@app/runtime';
import { plainOutput } from '@app/terminal';
import { openAuth } from './access/cluster-auth.js';
import { ClusterTls } from './access/cluster-tls.js';
import { serveAdmin } from './admin-socket.js';
import { clusterOperations } from './cluster-operations.js';
import type { ClusterOptions, DataLoader } from './cluster-options.js';
import { clusterRecorder, recordOf } from './data/cluster-recorder.js';
import { recordFirstEngines, recordServingEngine } from './data/current-engine.js';
import { watchBackups } from './monitoring/backup-events.js';
import { serveSupervisorMetrics } from './monitoring/supervisor-metrics.js';
import { HOST } from './plan/cluster-plan.js';
import { launcherOf } from './plan/launcher.js';
import { openClusterDirectory, planStart } from './plan/prepare-cluster.js';
import { KeptBuilds } from './restarts/kept-builds.js';
import { Lifecycle } from './startup/lifecycle.js';
import { gatewaysReady, startProcesses } from './startup/start-processes.js';
import { Supervisor } from './supervisor/supervisor.js';

/** The timeout is short, because the development loop does not pick up the next save while it waits. */
const RESTART_READY_MS = 10_000;

export type ClusterHandle = Awaited<ReturnType<typeof assemble>>;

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
  const output = options.output ?? plainOutput(() => {});
  const lifecycle = new Lifecycle(options.dataDirectory, output.print);
  return lifecycle.orStop(() => assemble({ ...options, output }, lifecycle));
}

async function assemble(options: ClusterOptions & Required<Pick<ClusterOptions, 'output'>>, lifecycle: Lifecycle) {
  const { output, cassandra, migration, group, build, startTimeoutMs = 120_000, stopTimeoutMs = 15_000 } = options;
  const { print } = output;
  const { signal } = lifecycle;
  const directory = await openClusterDirectory(options, print);
  lifecycle.onStop(() => directory.release());
  const { clusterId, path: dataDirectory, previous, adminSocket } = directory;
  const auth = await openAuth(directory, options.environment ?? process.env, options.auth, print);
  const layout = await planStart(options, directory, print);
  const builds = build !== undefined && releaseIn(build) !== null ? new KeptBuilds(directory.builds, build, previous) : null;
  const tls = new ClusterTls({ directory: directory.certificates, clusterId }, options.tls ?? previous?.tls ?? 'off', print);
  lifecycle.onStop(() => tls.close());
  if (options.hasCache && tls.mode !== 'off') print(`warning: TLS does not cover the local caches, which listen on ${HOST}`);
  const metrics = await serveSupervisorMetrics({ clusterId, release: builds?.ownRelease ?? null, dataDirectory, print });
  lifecycle.onStop(() => metrics.close());

  let self: ClusterRecord['supervisor'] = null;
  let webConsole: Console | undefined;
  const status = (): ClusterRecord => recordOf({ ...parts, directory }, options, self);
  const recorder = clusterRecorder(dataDirectory, status, metrics, print);
  const supervisor: Supervisor = new Supervisor({
    startTimeoutMs,
    stopTimeoutMs,
    warn: print,
    onChange: (child) => {
      webConsole?.processChanged(child && { ...child.record, exitReason: child.exitReason });
      if (child !== null) lifecycle.processChanged(child);
      recorder.schedule();
    },
  });
  lifecycle.onStop(() => supervisor.close());

  const { variablesOf, launchOf } = launcherOf({ directory, supervisor, builds, tls, inherited: auth.environment }, options);
  const parts = { supervisor, layout, builds, tls, lifecycle, launchOf, save: recorder.schedule };
  for (const child of layout.plan.processes) supervisor.add(child, launchOf(child, layout.plan));
  lifecycle.onStop(() => {
    self = null;
    recorder.tryWrite();
  });

  const gateway = layout.plan.processes.find(({ role }) => role === 'gateway')!;
  const connection: ClusterConnection = {
    ...connectCluster(dataDirectory, auth.environment),
    // Omits the migration variables, so that the catalog is loaded into the store nodes.
    variables: () => variablesOf(gateway, layout.plan),
    status: async () => status(),
  };
  const own = clusterOperations({ ...parts, connection }, { ...options, startTimeoutMs });
  const region = {
    name: layout.plan.region,
    clusterId,
    tls,
    dataDirectory,
    connection,
    act: own.act,
    get processes() {
      return supervisor.processes;
    },
    get consoleUrl() {
      return webConsole?.url ?? null;
    },
    get tvUrl() {
      return webConsole?.tvUrl ?? null;
    },
  };
  group?.regions.push(region);
  const act: typeof own.act = group === undefined ? own.act : (name, target) => group.act(name, target, region);
  const operations = { ...own, act, tokenFor: auth.tokenFor };
  const action = (name: Action) => (target: string) => operations.act(name, target);

  recordFirstEngines(directory, options);
  const serveConsole = async (pages: string): Promise<void> => {
    const opened = await openConsole({
      connection,
      control: region,
      regions: group?.console,
      issuer: auth,
      adminToken: adminToken(directory.adminTokenFile),
      hasFaults: auth.environment.TRIPTYCH_FAULTS === 'on',
      address: { host: HOST, port: layout.plan.consolePort },
      directory: pages,
      tvDirectory: auth.hasIdentityProvider ? null : (options.tv ?? null),
      warn: print,
    });
    webConsole = opened;
    lifecycle.onStop(() => opened.close());
    lifecycle.onStop(watchBackups(dataDirectory, opened.announce));
  };
  const listen = async (): Promise<void> => {
    if (options.console !== undefined) await serveConsole(options.console);
    lifecycle.onStop(await serveAdmin(adminSocket, connection, operations));
    self = {
      pid: process.pid,
      adminSocket,
      startedAt: new Date().toISOString(),
      ...(webConsole?.tvUrl && { tv: webConsole.tvUrl }),
      ...(webConsole && { console: webConsole.url }),
      ...(auth.hasAuth && { auth: true }),
      ...(builds && { release: builds.ownRelease }),
    };
    recorder.write();
    // Cleanup steps run in reverse order. This one is registered last, so that the servers stay up until all processes have
    // stopped.
    lifecycle.onStop(() => supervisor.close());
  };

  const firstLoad = previous === null && !cassandra && !migration ? options.preload : undefined;
  const launch = async (preload: DataLoader | undefined): Promise<void> => {
    const beforeGateways = async (): Promise<void> => preload?.({ ...auth, connection }, signal);
    const { children } = supervisor;
    await startProcesses({ children, connection, timeoutMs: startTimeoutMs, beforeGateways, output, signal });
    recordServingEngine(directory, options);
    // The migration copies the catalog from Cassandra. Sample films loaded into the store nodes would appear at the cutover.
    const load = migration?.from === 'cassandra' ? undefined : options.load;
    await unlessAborted(load?.({ ...auth, connection }, signal) ?? Promise.resolve(), signal);
    builds?.markServing();
    recorder.schedule();
    lifecycle.markReady();
  };
  /** Restarts all gateways at once with a custom program. Returns the reason for a failure, or null once they are ready. */
  const restartGateways = async (application: string): Promise<string | null> => {
    const names = supervisor.processes.flatMap(({ name, role }) => (role === 'gateway' ? name : []));
    const restart = (): Promise<string | null> => supervisor.restart(names, (child) => ({ ...child.launch, application }));
    return (
      (await lifecycle.withoutReports(names, restart)) ??
      gatewaysReady({ children: supervisor.children, connection, timeoutMs: RESTART_READY_MS, output, signal }).then(
        () => null,
        (error: Error) => error.message,
      )
    );
  };
  return {
    ...auth,
    ...operations,
    clusterId,
    storeId: directory.storeId ?? clusterId,
    dataDirectory,
    connection,
    status,
    /** All regions that run together, including this one. */
    regions: group?.regions ?? [region],
    kill: action('kill'),
    start: action('start'),
    pause: action('pause'),
    resume: action('resume'),
    get consoleUrl() {
      return region.consoleUrl;
    },
    get tvUrl() {
      return region.tvUrl;
    },
    get plan() {
      return layout.plan;
    },
    get processes() {
      return supervisor.processes;
    },
    /** Opens the console and the supervisor's socket. */
    listen: () => lifecycle.orStop(listen),
    /** @param beforeGateways runs once the store nodes are listening, instead of `options.preload` */
    launch: (beforeGateways = firstLoad) => lifecycle.orStop(() => launch(beforeGateways)),
    restartGateways,
    /** Gracefully stops a zone, a role or a process. Without a target, stops the whole cluster. */
    stop: (target?: string) => (target === undefined ? lifecycle.stop().then(() => []) : operations.act('stop', target)),
    /** Stops the cluster with SIGKILL. */
    stopAtOnce: async () => void (await Promise.all([lifecycle.stop(), ...supervisor.children.map((child) => child.kill())])),
  };
}
