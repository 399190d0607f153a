/**
 * Runs a host as several workers. Each worker is a process with an ordinary store node and gateway, and the gateways share the HTTP
 * port. apps/server/src/workers/README.md gives the reasons for this design.
 */
import type { Logger } from 'pino';
import { gatewayConfiguration, storeConfiguration } from '@app/environment';
import type { Role, RoleVariables } from '@app/host';
import { requireFreePort } from '@app/http';
import { createLogger } from '@app/logging';
import { serveMetrics } from '@app/metrics';
import type { WorkerMessage, WorkerParameters } from '@app/runtime';
import { UsageError } from '@app/terminal';
import { hostMetrics, podNotReadyReasonOf } from './host-metrics.js';
import { Registration } from './registration.js';
import { resize } from './resize.js';
import { furtherWorkersOf, rolesIn, variablesOf } from './worker-layout.js';
import { type WorkerOwner, WorkerProcess, type WorkerStart } from './worker-process.js';

const configurationOf = { store: storeConfiguration, gateway: gatewayConfiguration };

/** Whether the host has further workers on disk, or is configured to run several. */
export const needsSupervisor = ({ store, gateway }: RoleVariables, count: number): boolean =>
  count > 1 || [store, gateway].some((first) => furtherWorkersOf(first).length > 0);

/**
 * Starts the workers. The process exits once they have stopped.
 * @param first what the first worker runs
 * @param isUpgraded returns whether `program` now belongs to another release than this process
 * @throws UsageError if the host cannot have several workers; ConfigurationError; EADDRINUSE
 */
export async function superviseWorkers(
  first: WorkerStart,
  count: number,
  program: string,
  isUpgraded: () => boolean,
): Promise<void> {
  const { application: _, ...variables } = first;
  const configurations = rolesIn(variables).map(([role, environment]) => ({ role, ...configurationOf[role](environment) }));
  const problem = 'a host with several workers needs';
  if (process.platform !== 'linux') throw new UsageError(`${problem} Linux, because they share the HTTP port`);
  for (const configuration of configurations) {
    const { agent, tls, host } = configuration;
    if (agent === undefined) throw new UsageError(`${problem} TRIPTYCH_CLUSTER_DIR and TRIPTYCH_ADMIN_SEEDS`);
    if (tls !== undefined && !agent.managesCertificates)
      throw new UsageError(`${problem} managed certificates, but TRIPTYCH_TLS_DIR is set`);
    if ('httpPort' in configuration) await requireFreePort({ host, port: configuration.httpPort });
  }
  const { role, nodeId: node, zone, logLevel } = configurations[0]!;
  const log = createLogger({ role, node, zone }, logLevel);
  const supervisor = new Supervisor(first, variables, count, program, isUpgraded, log);
  const podNotReadyReason = (): Promise<string | null> => podNotReadyReasonOf((one) => supervisor.workersIn(one));
  for (const { role: served, metrics } of configurations)
    if (metrics !== undefined)
      serveMetrics(metrics, { ...hostMetrics(served, () => supervisor.workersIn(served)), podNotReadyReason, log });
  process.on('SIGTERM', () => supervisor.stop('SIGTERM'));
  for (const event of ['SIGINT', 'disconnect']) process.on(event, () => supervisor.stop('SIGINT'));
}

class Supervisor implements WorkerOwner {
  readonly #workers = new Map<number, WorkerProcess>();
  readonly #stopping = new AbortController();
  #isResizing = false;
  #isResizeCancelled = false;

  constructor(
    private readonly first: WorkerStart,
    private readonly variables: RoleVariables,
    private readonly count: number,
    readonly program: string,
    private readonly isUpgraded: () => boolean,
    readonly log: Logger,
  ) {
    this.#workers.set(1, new WorkerProcess(1, first, this));
    void this.#startWorkers();
  }

  workersIn(role: Role): WorkerProcess[] {
    return [...this.#workers.values()].filter(({ start }) => start[role] !== undefined);
  }

  /** A second SIGTERM reaches the workers too, and cuts their graceful shutdown short. */
  stop(signal: NodeJS.Signals, exitCode = 0): void {
    this.#stopping.abort();
    const stops = [...this.#workers.values()].map((worker) => worker.stop(signal));
    void Promise.all(stops).then((codes) => process.exit(exitCode || Math.max(...codes)));
  }

  parametersFor({ number }: WorkerProcess): WorkerParameters {
    // While no gateway is ready, one must still listen, so that it can report the reason.
    const isPortOpen = this.workersIn('gateway').some(({ isListening }) => isListening);
    return { count: this.count, listensWhenReady: number > 1 || isPortOpen };
  }

  mayStart(): boolean {
    if (!this.isUpgraded()) return true;
    this.log.error('stopping the host, because a worker must start and another release has been installed');
    this.stop('SIGTERM', 1);
    return false;
  }

  onListening(worker: WorkerProcess): void {
    this.#announceSiblings();
    this.#announceCancellation();
    // The first worker listens only if this host is not a copy of a running host. A copy would revoke the original's workers.
    if (worker.number === 1 && !this.#isResizing) this.#resize();
  }

  /** The kernel gives each listening worker its share of the connections, so an unready one withdraws while another is ready. */
  onReadiness(): void {
    const listening = this.workersIn('gateway').filter(({ isListening }) => isListening);
    const isServed = listening.some(({ isReady }) => isReady);
    for (const worker of listening) worker.send({ type: 'withdraw', isWithdrawn: isServed && !worker.isReady });
  }

  hasStandIn(worker: WorkerProcess): boolean {
    const gateways = this.workersIn('gateway');
    return gateways.includes(worker) && gateways.some((other) => other !== worker && other.isReady && !other.isSilent);
  }

  onUsage(sender: WorkerProcess, message: WorkerMessage): void {
    for (const worker of this.workersIn('gateway')) if (worker !== sender && worker.isListening) worker.send(message);
  }

  /**
   * The host exits if its first worker fails before it listens, or exits with code 2, which means that a restart would not help. A
   * worker that has hung is always restarted.
   */
  onExit({ number, hasListened, hasHung }: WorkerProcess, code: number): boolean {
    this.#announceSiblings();
    this.onReadiness();
    if (number > 1 || hasHung || (hasListened && code !== 2)) return true;
    this.stop('SIGTERM', code);
    return false;
  }

  #announceSiblings(): void {
    const workers = this.workersIn('gateway');
    const pids = workers.flatMap(({ pid }) => pid ?? []);
    for (const worker of workers) worker.send({ type: 'siblings', pids });
  }

  /** The first worker reports the cancellation to `triptych status`, so it must be notified again after it restarts. */
  #announceCancellation(): void {
    if (this.#isResizeCancelled) this.#workers.get(1)!.send({ type: 'resize-cancelled' });
  }

  async #startWorkers(): Promise<void> {
    const starts = new Map<number, RoleVariables>();
    for (const [role, first] of rolesIn(this.variables))
      for (const worker of furtherWorkersOf(first)) {
        // A surplus worker runs only to hand over its rows. Its gateway would fail the host's health checks when it stops.
        if (role === 'gateway' && worker.number > this.count) continue;
        starts.set(worker.number, { ...starts.get(worker.number), [role]: variablesOf(first, worker) });
      }
    for (const [number, roles] of starts) {
      // A worker that was started in only one role, because the other was not registered yet, restarts with both.
      const running = this.#workers.get(number);
      if (running !== undefined && rolesIn(roles).every(([role]) => running.start[role] !== undefined)) continue;
      if (running !== undefined) await running.stop('SIGINT');
      if (this.#stopping.signal.aborted || !this.mayStart()) return;
      this.#workers.set(number, new WorkerProcess(number, { ...roles, application: this.first.application }, this));
    }
  }

  #resize(): void {
    this.#isResizing = true;
    const { signal } = this.#stopping;
    resize({
      count: this.count,
      registrations: Object.fromEntries(rolesIn(this.variables).map(([role, first]) => [role, new Registration(first)])),
      startWorkers: () => this.#startWorkers(),
      stopWorker: async (number) => {
        await this.#workers.get(number)?.stop('SIGINT');
        this.#workers.delete(number);
      },
      onCancelled: () => {
        this.#isResizeCancelled = true;
        this.#announceCancellation();
      },
      log: this.log,
      signal,
    }).catch((error: unknown) => signal.aborted || this.log.error({ err: error }, 'could not change the number of workers'));
  }
}
