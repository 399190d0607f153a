/**
 * Starts a local cluster, records its state, and stops it. Processes start after what they depend on, and stop before it. If one ends
 * before all are ready, the start fails; later it is only recorded.
 */
import type { Server } from 'node:http';
import path from 'node:path';
import { readEnginesFile, writeEnginesFile } from '@app/environment';
import { releaseIn, unlessAborted } from '@app/runtime';
import { assert } from '@app/contracts';
import { tcpNetwork, type WireNetwork } from '@app/wire';
import {
  serveAdmin,
  type Action,
  type ActionOutcome,
  type AdminTarget,
  type TlsCommand,
  CLUSTER_FORMAT,
  writeClusterFile,
  type ClusterRecord,
  type ProcessRecord,
  HOST,
  START_ORDER,
  type ClusterPlan,
  type PlannedProcess,
  type MemberCommand,
  migrationEnvironmentFor,
  readMembers,
  type MembersState,
  readFeatures,
  type Features,
  type TokenRequest,
  type UpgradeCommand,
} from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { environmentOf } from './child-environment.js';
import { ClusterAuth } from '../access/cluster-auth.js';
import { ClusterChanges } from './cluster-changes.js';
import type { ClusterOptions } from './cluster-options.js';
import { openConsole, type Console } from '../console/console.js';
import { enginesAfterStart, engineWarning, firstEngines } from '../data/current-engine.js';
import type { DataDirectory } from '../data/data-directory.js';
import type { GrowingPlan } from '../plan/growing-plan.js';
import { KeptBuilds } from '../restarts/kept-builds.js';
import { lastWords } from './last-words.js';
import { cassandraEnvironmentFor } from '../cassandra/local-cassandra.js';
import { writeMetricsTargets } from './metrics-targets.js';
import { OrphanGuard } from './orphan-guard.js';
import { openClusterDirectory, planStart } from '../plan/prepare-cluster.js';
import { inStages, ProcessActions } from './process-actions.js';
import { startAll } from './start-all.js';
import { serveSupervisorMetrics, type SupervisorMetrics } from './supervisor-metrics.js';
import { SupervisedProcess } from './supervised-process.js';
import { SupervisedTls } from '../restarts/supervised-tls.js';
import { SupervisedUpgrades, type SupervisedUpgradesPorts } from '../restarts/supervised-upgrades.js';
import { processesOf } from './target.js';

const RETURN_TIMEOUT_MS = 300_000;

/** A running cluster. Each `target` is the name of a zone, of a role or of a process. */
export type ClusterHandle = Pick<
  Supervisor,
  | 'clusterId'
  | 'dataDirectory'
  | 'plan'
  | 'processes'
  | 'consoleUrl'
  | 'tvUrl'
  | 'kill'
  | 'start'
  | 'pause'
  | 'resume'
  | 'stop'
  | 'changeMembers'
  | 'members'
  | 'network'
  | 'tokenFor'
  | 'hasAuth'
  | 'hasIdentityProvider'
>;

/** @throws CommandError if the start fails; then nothing is left running */
export async function startCluster(options: ClusterOptions): Promise<ClusterHandle> {
  const supervisor = new Supervisor(options);
  await supervisor.launch();
  return supervisor;
}

export class Supervisor implements AdminTarget {
  readonly #say: (line: string) => void;
  readonly #startTimeoutMs: number;
  readonly #stopTimeoutMs: number;
  readonly #startedAt = new Date().toISOString();
  #directory: DataDirectory | null = null;
  #plan: GrowingPlan | null = null;
  #admin: Server | null = null;
  #metrics: SupervisorMetrics | null = null;
  #console: Console | null = null;
  readonly #auth: ClusterAuth;
  #guard: OrphanGuard | null = null;
  #children: readonly SupervisedProcess[] = [];
  #launching: Promise<void> | null = null;
  #ready = false;
  #recordDue = false;
  #hadBothEngines = false;
  readonly #exited = new Set<string>();
  /** Null if the programs are run in place. */
  #upgrades: SupervisedUpgrades | null = null;
  #tls: SupervisedTls | null = null;
  #changes: ClusterChanges | null = null;
  readonly #actions: ProcessActions;
  #stopped: Promise<void> | null = null;
  /** Aborts the start if a process ends before all are ready, or the cluster is stopped. */
  readonly #interrupt = new AbortController();

  constructor(private readonly options: ClusterOptions) {
    this.#say = options.say ?? (() => {});
    this.#startTimeoutMs = options.startTimeoutMs ?? 120_000;
    this.#stopTimeoutMs = options.stopTimeoutMs ?? 15_000;
    this.#auth = new ClusterAuth(options.environment ?? process.env);
    this.#actions = new ProcessActions({
      startTimeoutMs: this.#startTimeoutMs,
      stopTimeoutMs: this.#stopTimeoutMs,
      ending: this.#interrupt.signal,
    });
  }

  get clusterId(): string {
    return this.#opened.clusterId;
  }

  get dataDirectory(): string {
    return this.#opened.path;
  }

  get plan(): ClusterPlan {
    return this.#planned.plan;
  }

  get processes(): readonly ProcessRecord[] {
    return this.#children.map(({ record }) => record);
  }

  /** Null without a console. */
  get tvUrl(): string | null {
    return this.#console?.tvUrl ?? null;
  }

  /** Includes the token; null without a console. */
  get consoleUrl(): string | null {
    return this.#console?.url ?? null;
  }

  /** Settles once every gateway is ready. @throws CommandError if the start fails; then nothing is left running */
  async launch(): Promise<void> {
    this.#launching = this.#launch();
    try {
      await this.#launching;
    } catch (error) {
      await this.stop();
      // From the system, such as a full disk: no bug of ours.
      if (error instanceof Error && 'syscall' in error)
        throw new CommandError(`the cluster in ${this.options.dataDirectory} cannot start: ${error.message}`, { cause: error });
      throw error;
    }
  }

  async #launch(): Promise<void> {
    await this.#prepare();
    this.#interrupt.signal.throwIfAborted();
    this.#allowChanges();
    const { plan } = this;
    this.#children = plan.processes.map((child) => this.#childOf(child, plan));
    this.#guard = new OrphanGuard();
    await this.#serve();
    const first = firstEngines(this.clusterId, this.#opened, this.options);
    if (first !== null) writeEnginesFile(this.dataDirectory, first);
    this.#writeFiles();
    await this.#startChildren();
    this.#upgrades?.markServing();
    this.#ready = true;
  }

  async #prepare(): Promise<void> {
    const directory = await openClusterDirectory(this.options, this.#say);
    this.#directory = directory;
    this.#warn(engineWarning(directory, this.options));
    await this.#auth.open(directory.path, directory.clusterId, this.options.auth);
    this.#warn(this.#auth.warning);
    this.#hadBothEngines = directory.previous?.hadBothEngines ?? false;
    for (const name of directory.ended) this.#say(`killed ${name}, which an earlier run had left behind`);
    this.#plan = await planStart(this.options, directory, this.#say);
  }

  #warn(warning: string | null): void {
    if (warning !== null) this.#say(`warning: ${warning}`);
  }

  #allowChanges(): void {
    const { previous, certificates } = this.#opened;
    const restarts = {
      children: () => this.#children,
      actions: this.#actions,
      adminTokenFile: this.adminTokenFile,
      survive: () => this.plan.survive,
    };
    const record = (): void => this.#record();
    this.#upgrades = this.#openUpgrades({ ...restarts, record });
    const mode = this.options.tls ?? previous?.tls ?? 'off';
    this.#tls = new SupervisedTls({
      ...restarts,
      directory: certificates,
      clusterId: this.clusterId,
      mode,
      say: this.#say,
      record,
    });
    const { returnTimeoutMs = RETURN_TIMEOUT_MS } = this.options;
    this.#changes = new ClusterChanges({
      members: this,
      upgrades: this.#upgrades,
      tls: this.#tls,
      returnTimeoutMs,
      ending: this.#interrupt.signal,
    });
  }

  async #serve(): Promise<void> {
    this.#admin = await serveAdmin(this.#opened.adminSocket, this);
    this.#metrics = await serveSupervisorMetrics({
      host: HOST,
      clusterId: this.clusterId,
      release: this.#upgrades?.ownRelease ?? null,
      dataDirectory: this.#opened.path,
      say: this.#say,
    });
    if (this.options.console !== undefined) this.#console = await this.#openConsole(this.options.console, this.plan);
  }

  async #startChildren(): Promise<void> {
    const { signal } = this.#interrupt;
    const { progressIntervalMs = 5_000, cassandra, migration } = this.options;
    const isNew = this.#opened.previous === null && cassandra === undefined && migration === undefined;
    const beforeGateways = async (): Promise<void> => (isNew ? this.options.preload?.(this, signal) : undefined);
    await startAll({
      children: this.#children,
      nodes: this,
      timeoutMs: this.#startTimeoutMs,
      progressIntervalMs,
      beforeGateways,
      say: this.#say,
      signal,
    });
    this.#recordEngines();
    await unlessAborted(this.options.load?.(this, signal) ?? Promise.resolve(), signal);
  }

  #recordEngines(): void {
    // Read again, since `migrate` may have recorded a step during the start.
    const engines = readEnginesFile(this.dataDirectory, this.clusterId);
    if (engines !== null) writeEnginesFile(this.dataDirectory, enginesAfterStart(engines, this.options));
  }

  #openUpgrades(ports: Omit<SupervisedUpgradesPorts, 'kept'>): SupervisedUpgrades | null {
    const { build } = this.options;
    if (build === undefined || releaseIn(build) === null) return null;
    const { builds, previous } = this.#opened;
    return new SupervisedUpgrades({ ...ports, kept: new KeptBuilds(builds, build, previous) });
  }

  #openConsole(directory: string, { consolePort, replicationFactor }: ClusterPlan): Promise<Console> {
    const { clusterId } = this;
    const hasFaults = this.#auth.environment.TRIPTYCH_FAULTS === 'on';
    return openConsole({
      cluster: this,
      clusterId,
      replicationFactor,
      hasFaults,
      host: HOST,
      port: consolePort,
      directory,
      tvDirectory: this.hasIdentityProvider ? null : (this.options.tv ?? null),
      say: this.#say,
    });
  }

  /** @param plan the cluster as this child gets to know it */
  #childOf(child: PlannedProcess, plan: ClusterPlan): SupervisedProcess {
    const launch = {
      ...(this.#upgrades?.programFor(child) ?? { entry: this.options.entries[child.role] }),
      environment: {
        ...environmentOf(child, plan, this.#opened, this.#auth.environment),
        ...this.#tls?.environmentFor(child),
        ...(this.options.cassandra && cassandraEnvironmentFor(child, plan, this.#auth.environment, this.options.cassandra)),
        ...(this.options.migration && migrationEnvironmentFor(child, plan, this.#auth.environment, this.options.migration)),
      },
      isSilent: child.role === 'cassandra',
      logFile: path.join(this.#opened.path, child.name, 'log'),
    };
    return new SupervisedProcess(child, launch, (changed) => this.#onChange(changed));
  }

  #onChange(changed: SupervisedProcess): void {
    const { name } = changed.plan;
    this.#console?.processChanged(changed);
    this.#guard?.watch(this.#children.flatMap(({ record }) => record.pid ?? []));
    if (changed.state === 'exited' && this.#stopped === null) {
      const reason = `${name} ${changed.exitReason}`;
      const { logFile } = changed.launch;
      if (this.#ready) this.#say(reason);
      else this.#interrupt.abort(new CommandError(`${reason} during the start${lastWords(logFile)}; see ${logFile}`));
      this.#exited.add(name);
    }
    if (changed.state === 'running' && this.#exited.delete(name)) this.#say(`${name} is running again`);
    this.#record();
  }

  /** Writes cluster.json once for all changes of this turn, before anybody who awaits them continues. */
  #record(): void {
    if (this.#recordDue) return;
    this.#recordDue = true;
    queueMicrotask(() => {
      this.#recordDue = false;
      this.#tryToWriteFiles();
    });
  }

  #tryToWriteFiles(): void {
    try {
      this.#writeFiles();
    } catch (error) {
      this.#say(`could not write cluster.json: ${(error as Error).message}`);
    }
  }

  #writeFiles(): void {
    writeClusterFile(this.#opened.path, this.status());
    const measured = this.processes.filter(({ role }) => role !== 'cassandra');
    writeMetricsTargets(this.#opened.path, [...measured, ...(this.#metrics === null ? [] : [this.#metrics])]);
  }

  status(): ClusterRecord {
    const {
      plan: { layout, replicationFactor, survive },
      changes,
    } = this.#planned;
    return {
      format: CLUSTER_FORMAT,
      clusterId: this.clusterId,
      ...layout,
      replicationFactor,
      survive,
      ...(changes.added.length + changes.removed.length > 0 && { changes }),
      supervisor:
        this.#admin === null
          ? null
          : {
              pid: process.pid,
              adminSocket: this.#opened.adminSocket,
              startedAt: this.#startedAt,
              ...(this.#console?.tvUrl && { tv: this.#console.tvUrl }),
              ...(this.#console && { console: this.#console.url }),
              ...(this.hasAuth && { auth: true }),
              ...(this.#upgrades && { release: this.#upgrades.ownRelease }),
            },
      ...(this.#upgrades && { builds: this.#upgrades.builds }),
      ...(this.#tls && this.#tls.mode !== 'off' && { tls: this.#tls.mode }),
      ...(this.options.cassandra && { engine: 'cassandra' }),
      ...((this.options.migration || this.#hadBothEngines) && { hadBothEngines: true }),
      ...(this.options.migration && { migration: this.options.migration }),
      processes: this.processes,
    };
  }

  /** Sends SIGKILL; settles once they have ended. */
  readonly kill = (target: string): Promise<readonly ActionOutcome[]> => this.act('kill', target);
  /** Settles once they listen again, on the same ports and data. First waits for a kill or stop of them that is in progress. */
  readonly start = (target: string): Promise<readonly ActionOutcome[]> => this.act('start', target);
  readonly pause = (target: string): Promise<readonly ActionOutcome[]> => this.act('pause', target);
  readonly resume = (target: string): Promise<readonly ActionOutcome[]> => this.act('resume', target);

  /** Stops the target in order, or without one the whole cluster; settles once the processes have ended. */
  async stop(target?: string): Promise<readonly ActionOutcome[]> {
    if (target !== undefined) return this.act('stop', target);
    this.#stopped ??= this.#stop();
    await this.#stopped;
    return [];
  }

  /** Sends SIGKILL to every process; settles once all have ended. */
  async stopAtOnce(): Promise<void> {
    const stopped = this.stop();
    for (const child of this.#children) void child.kill();
    await stopped;
  }

  async #stop(): Promise<void> {
    this.#interrupt.abort(new CommandError('stopped before it was ready'));
    await inStages(START_ORDER.toReversed(), this.#children, (child) => this.#stopOne(child));
    // A start in progress has been aborted by now; close what it opened.
    await this.#launching?.catch(() => {});
    this.#metrics?.close();
    this.#admin?.close();
    this.#admin?.closeAllConnections();
    this.#admin = null;
    await this.#console?.close();
    this.#guard?.close();
    this.#tls?.stop();
    if (this.#children.length > 0) this.#tryToWriteFiles();
    this.#directory?.release();
  }

  async #stopOne(child: SupervisedProcess): Promise<void> {
    if (!child.alive) return;
    const outcome = await child.stop(this.#stopTimeoutMs);
    if (outcome === 'killed') this.#say(`${child.plan.name} did not stop within ${this.#stopTimeoutMs / 1000} s and was killed`);
  }

  // ---- for member-commands.ts: adding and removing store nodes

  get stores(): readonly ProcessRecord[] {
    return this.processes.filter(({ role }) => role === 'store');
  }

  get adminTokenFile(): string {
    return this.#opened.adminTokenFile;
  }

  /** Starts a new store node; settles once it listens. It is not a member yet. */
  async addStore(zone: string): Promise<ProcessRecord> {
    const before = this.plan;
    const planned = await this.#planned.addStore(zone);
    const child = this.#childOf(planned, before);
    this.#children = [...this.#children, child];
    try {
      await child.start(this.#startTimeoutMs);
    } catch (error) {
      await this.removeStore(planned.name);
      throw error;
    }
    return child.record;
  }

  /** Stops a store node for good, but keeps its data directory. */
  async removeStore(name: string): Promise<void> {
    const child = this.#children.find(({ plan }) => plan.name === name);
    if (child === undefined) return;
    await this.#stopOne(child);
    this.#planned.removeStore(name);
    this.#children = this.#children.filter((one) => one !== child);
    this.#console?.processRemoved();
    this.#record();
  }

  /** @throws CommandError, like the next two */
  async changeMembers(command: MemberCommand, say: (line: string) => void): Promise<void> {
    if (this.options.cassandra) throw new CommandError('the lists are in Cassandra, which has its own tools to change its nodes');
    await this.#possibleChanges().changeMembers(command, say);
  }

  async upgrade(command: UpgradeCommand, say: (line: string) => void, left: AbortSignal): Promise<void> {
    await this.#possibleChanges().upgrade(command, say, left);
  }

  async changeTls({ mode }: TlsCommand, say: (line: string) => void, left: AbortSignal): Promise<void> {
    await this.#possibleChanges().changeTls(mode, say, left);
  }

  #possibleChanges(): ClusterChanges {
    this.#requireReady();
    assert(this.#changes !== null, 'a cluster that is ready has been planned');
    return this.#changes;
  }

  /** As the store nodes know them. @throws CommandError if none answers */
  members(): Promise<MembersState> {
    return readMembers(this);
  }

  /** For calls to store nodes, as the catalog loader. */
  readonly network = (): WireNetwork => this.#tls?.network() ?? tcpNetwork();

  get hasAuth(): boolean {
    return this.#auth.issuesTokens;
  }

  get hasIdentityProvider(): boolean {
    return this.#auth.hasIdentityProvider;
  }

  tokenFor(request: TokenRequest): Promise<string> {
    return this.#auth.tokenFor(request);
  }

  async features(): Promise<Features> {
    const features = await readFeatures(this);
    if (features === null) throw new CommandError('no store node answers');
    return features;
  }

  #requireReady(): void {
    if (this.#stopped !== null) throw new CommandError('the cluster is stopping');
    if (!this.#ready) throw new CommandError('the cluster is still starting');
  }

  async act(action: Action, target: string): Promise<readonly ActionOutcome[]> {
    this.#requireReady();
    return this.#actions.act(action, () => {
      const names = new Set(processesOf(target, this.plan.processes).map(({ name }) => name));
      return this.#children.filter(({ plan }) => names.has(plan.name));
    });
  }

  get #planned(): GrowingPlan {
    assert(this.#plan !== null, 'the cluster is planned');
    return this.#plan;
  }

  get #opened(): DataDirectory {
    assert(this.#directory !== null, 'the data directory is open');
    return this.#directory;
  }
}
