/**
 * Connects a prepared cluster to its supervisor. Every change of a process goes from the supervisor to the console, the lifecycle and
 * cluster.json. If several regions run together, each is one of these clusters.
 */
import { adminToken } from '@app/admin-api';
import {
  type ClusterConnection,
  type ClusterRecord,
  connectCluster,
  type ProcessRecord,
  type SupervisorApi,
} from '@app/cluster-admin';
import { type Console, openConsole } from '@app/console-server';
import { unlessAborted } from '@app/runtime';
import type { ClusterTls } from './access/cluster-tls.js';
import { serveAdmin } from './admin-socket.js';
import { type ClusterOperations, clusterOperations } from './cluster-operations.js';
import type { ClusterOptions, DataLoader } from './cluster-options.js';
import { clusterRecorder, type ClusterRecorder, recordOf } from './data/cluster-recorder.js';
import { recordServingEngine } from './data/current-engine.js';
import { watchBackups } from './monitoring/backup-events.js';
import { HOST } from './plan/cluster-plan.js';
import { launcherOf } from './plan/launcher.js';
import type { PreparedCluster } from './plan/prepare-cluster.js';
import type { LocalRegion } from './regions/region-group.js';
import type { Lifecycle } from './startup/lifecycle.js';
import { gatewaysReady, startProcesses } from './startup/start-processes.js';
import type { SupervisedProcess } from './supervisor/supervised-process.js';
import { Supervisor } from './supervisor/supervisor.js';

export type ResolvedOptions = ClusterOptions & Required<Pick<ClusterOptions, 'output' | 'startTimeoutMs' | 'stopTimeoutMs'>>;

/** The timeout is short, because the development loop does not pick up the next save while it waits. */
const RESTART_READY_MS = 10_000;

export class SupervisedCluster implements LocalRegion {
  readonly name: string;
  readonly clusterId: string;
  readonly dataDirectory: string;
  readonly tls: ClusterTls;
  readonly supervisor: Supervisor;
  readonly connection: ClusterConnection;
  readonly operations: ClusterOperations;
  readonly #recorder: ClusterRecorder;
  /** Null unless the supervisor's socket is open. */
  #supervisorRecord: ClusterRecord['supervisor'] = null;
  #console: Console | null = null;

  /** Adds the planned processes to the supervisor, without starting them. */
  constructor(
    private readonly prepared: PreparedCluster,
    private readonly options: ResolvedOptions,
    private readonly lifecycle: Lifecycle,
  ) {
    const { directory, auth, layout, builds, tls, metrics } = prepared;
    const { startTimeoutMs, stopTimeoutMs, output } = options;
    this.name = layout.plan.region;
    this.clusterId = directory.clusterId;
    this.dataDirectory = directory.path;
    this.tls = tls;
    this.#recorder = clusterRecorder(directory.path, () => this.status(), metrics, output.print);

    const supervisor = new Supervisor({
      startTimeoutMs,
      stopTimeoutMs,
      warn: output.print,
      onChange: (child) => this.#processChanged(child),
    });
    this.supervisor = supervisor;
    lifecycle.onStop(() => supervisor.close());
    const { variablesOf, launchOf } = launcherOf({ directory, supervisor, builds, tls, inherited: auth.environment }, options);
    for (const child of layout.plan.processes) supervisor.add(child, launchOf(child, layout.plan));
    lifecycle.onStop(() => {
      this.#supervisorRecord = null;
      this.#recorder.tryWrite();
    });

    const gateway = layout.plan.processes.find(({ role }) => role === 'gateway')!;
    this.connection = {
      ...connectCluster(directory.path, auth.environment),
      // Omits the migration variables, so that the catalog is loaded into the store nodes.
      variables: () => variablesOf(gateway, layout.plan),
      status: async () => this.status(),
    };
    this.operations = clusterOperations(
      { ...prepared, connection: this.connection, supervisor, lifecycle, launchOf, save: this.#recorder.schedule },
      options,
    );
  }

  get processes(): readonly ProcessRecord[] {
    return this.supervisor.processes;
  }

  get consoleUrl(): string | null {
    return this.#console?.url ?? null;
  }

  get tvUrl(): string | null {
    return this.#console?.tvUrl ?? null;
  }

  readonly act: LocalRegion['act'] = (action, target) => this.operations.act(action, target);

  status(): ClusterRecord {
    return recordOf({ ...this.prepared, supervisor: this.supervisor }, this.options, this.#supervisorRecord);
  }

  /** Opens the console, serves `api` on the supervisor's socket, and records both in cluster.json. */
  async listen(api: SupervisorApi): Promise<void> {
    const { directory, auth, builds } = this.prepared;
    if (this.options.console !== undefined) await this.#openConsole(this.options.console);
    this.lifecycle.onStop(await serveAdmin(directory.adminSocket, this.connection, api));
    this.#supervisorRecord = {
      pid: process.pid,
      adminSocket: directory.adminSocket,
      startedAt: new Date().toISOString(),
      ...(this.tvUrl && { tv: this.tvUrl }),
      ...(this.consoleUrl && { console: this.consoleUrl }),
      ...(auth.hasAuth && { auth: true }),
      ...(builds && { release: builds.ownRelease }),
    };
    this.#recorder.write();
    // Cleanup steps run in reverse order. This one is registered last, so that the servers stay up until all processes have
    // stopped.
    this.lifecycle.onStop(() => this.supervisor.close());
  }

  /** See `ClusterHandle.launch`. */
  async launch(preload?: DataLoader): Promise<void> {
    const { directory, auth, builds } = this.prepared;
    const { connection, options } = this;
    const { cassandra, migration, output, startTimeoutMs: timeoutMs } = options;
    const { signal } = this.lifecycle;
    const run = async (loader: DataLoader | undefined): Promise<void> => loader?.({ ...auth, connection }, signal);
    const hasNewStore = directory.previous === null && !cassandra && !migration;
    const beforeGateways = (): Promise<void> => run(preload ?? (hasNewStore ? options.preload : undefined));

    await startProcesses({ children: this.supervisor.children, connection, timeoutMs, beforeGateways, output, signal });
    recordServingEngine(directory, options);
    // The migration copies the catalog from Cassandra. Sample films loaded into the store nodes would appear at the cutover.
    await unlessAborted(run(migration?.from === 'cassandra' ? undefined : options.load), signal);
    builds?.markServing();
    this.#recorder.schedule();
    this.lifecycle.markReady();
  }

  /** See `ClusterHandle.restartGateways`. */
  async restartGateways(application: string): Promise<string | null> {
    const { supervisor, connection, lifecycle } = this;
    const names = supervisor.processes.flatMap(({ name, role }) => (role === 'gateway' ? name : []));
    const failure = await lifecycle.withoutReports(names, () =>
      supervisor.restart(names, (child) => ({ ...child.launch, application })),
    );
    if (failure !== null) return failure;
    const wait = { timeoutMs: RESTART_READY_MS, output: this.options.output, signal: lifecycle.signal };
    return gatewaysReady({ children: supervisor.children, connection, ...wait }).then(
      () => null,
      (error: Error) => error.message,
    );
  }

  /** @param child null if a process has been removed */
  #processChanged(child: SupervisedProcess | null): void {
    this.#console?.processChanged(child && { ...child.record, exitReason: child.exitReason });
    if (child !== null) this.lifecycle.processChanged(child);
    this.#recorder.schedule();
  }

  async #openConsole(pages: string): Promise<void> {
    const { directory, auth, layout } = this.prepared;
    const { connection, options, lifecycle } = this;
    const opened = await openConsole({
      connection,
      control: this,
      regions: options.group?.console,
      issuer: auth,
      adminToken: adminToken(directory.adminTokenFile),
      hasFaults: auth.environment.TRIPTYCH_FAULTS === 'on',
      address: { host: HOST, port: layout.plan.consolePort },
      directory: pages,
      tvDirectory: auth.hasIdentityProvider ? null : (options.tv ?? null),
      warn: options.output.print,
    });
    this.#console = opened;
    lifecycle.onStop(() => opened.close());
    lifecycle.onStop(watchBackups(directory.path, opened.announce));
  }
}
