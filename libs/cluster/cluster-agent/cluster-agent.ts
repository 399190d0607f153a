/**
 * The part of a process that lets operators run the cluster from one place. It keeps a copy of the cluster state, calls the admin
 * ports of other processes, and renews the process's certificate. Requests from devices never depend on it.
 *
 * This class has what all processes share. The three kinds differ in how far the cluster trusts them, and each has its own class, so
 * that code which holds a gateway's agent cannot try to write. open-agent.ts chooses the class.
 *
 *                   receives                   writes   certificate
 *     StoreAgent    the whole state            yes      signs its own
 *     GatewayAgent  the entries for gateways   no       asks a store node
 *     ReplicaAgent  its application's view     no       asks a store node, with its pass
 */
import { delayWhen, filter, map, Observable, startWith, Subscription, take } from 'rxjs';
import type { AdminCall, AuditEntry, Caller, NamedProcess } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import { nodeId, type RingMember, TriptychError } from '@app/contracts';
import { type Clock, pollTimers, type Random, repeat } from '@app/time';
import { NoResponse } from './admin-client.js';
import type { AgentLog, AgentOptions } from './agent-options.js';
import type { ReplicaReports } from './applications/replica-reports.js';
import type { CertificateRenewal } from './certificate-renewal.js';
import type { ClusterState } from './cluster-state.js';
import { callerWith, isRemoved, processesIn, storesIn } from './principals.js';
import type { SyncContext } from './sync/sync-context.js';

/** The tokens inject a `StoreAgent` and a `ClusterAgent`, or null if there is none. One application can have both roles. */
export const CLUSTER_AGENT = { store: Symbol.for('triptych.store-agent'), gateway: Symbol.for('triptych.gateway-agent') };

export const SYNC_INTERVAL_MS = 1_000;
/** A copy exits at once, so the original keeps reporting it for long enough that an operator notices. */
const COPY_REPORTED_MS = 3_600_000;
/** A store node can receive the call that removes it. It must then replicate the removal and respond before it exits. */
const EXIT_AFTER_REMOVAL_MS = 5_000;

export interface Callee extends Pick<NamedProcess, 'address' | 'key'> {
  readonly limits?: Pick<AdminCall, 'responseMaxBytes'>;
}

export abstract class ClusterAgent {
  readonly options: AgentOptions;
  readonly state: ClusterState;
  readonly log: AgentLog;
  readonly clock: Clock;
  readonly random: Random;
  /** Null unless this process is a replica of an application. */
  readonly replica: ReplicaReports | null = null;
  /** Emits after the managed certificate files have changed. */
  abstract readonly tlsChanges$: Observable<void>;
  /** Emits the reason, once, if this process must exit: it was removed from the cluster, or it is a copy of a running process. */
  abstract readonly expelled$: Observable<string>;
  /** Whether a store node has accepted this process since it started. */
  abstract readonly hasSynced: boolean;
  protected abstract readonly certificates: CertificateRenewal;
  /** Holds the timers and subscriptions until `stop`. */
  protected readonly running = new Subscription();
  #hasLoggedRemoval = false;
  #copy: { readonly detail: string; readonly atMs: number } | null = null;

  constructor(
    protected readonly context: SyncContext,
    readonly credential: CertifiedKey,
  ) {
    this.options = context.options;
    this.state = context.state;
    this.log = context.log;
    this.clock = context.clock;
    this.random = context.random;
  }

  /** Only `openAgent` calls this. */
  abstract start(isFirstStart: boolean): Promise<void>;

  /** Adds an entry to the audit log without waiting for other nodes, so that operators can still act during an outage. */
  abstract record(entry: AuditEntry): void;

  /** Runs the next round of updating this copy of the state. */
  protected abstract sync(): Promise<void> | void;

  /** Tells the store nodes that this process is stopping. */
  protected abstract leave(): Promise<void>;

  /** The fingerprint of this process's key. */
  get key(): string {
    return this.context.client.key;
  }

  /** Whether an operator has removed this process from the cluster. */
  get isRemoved(): boolean {
    return isRemoved(this.state, this.key);
  }

  /** Whether this process requires TLS on its wire connections, and has not yet received its first certificate. */
  get awaitsCertificate(): boolean {
    return this.certificates.awaitsFirst;
  }

  /** Returns the conditions that need an operator. */
  problems(): { readonly kind: string; readonly detail: string }[] {
    const copy = this.#copy;
    const { problem } = this.certificates;
    return [
      ...(copy === null || this.clock.wallMs() - copy.atMs > COPY_REPORTED_MS ? [] : [{ kind: 'copy', detail: copy.detail }]),
      ...(problem === null ? [] : [{ kind: 'certificate', detail: problem }]),
    ];
  }

  copyFound(detail: string): void {
    this.#copy = { detail, atMs: this.clock.wallMs() };
  }

  /** Returns the processes that have not been removed, sorted by name. */
  processes(): NamedProcess[] {
    return [...processesIn(this.state)];
  }

  /** Names the gateways that last ran with access control, and the applications that run with it. */
  guardedGateways(): string[] {
    return processesIn(this.state).flatMap(({ name, requiresTokens, workerOf }) => (requiresTokens && !workerOf ? name : []));
  }

  /** Whether this is a gateway that last ran without access control. It may continue to, so that a restart locks nobody out. */
  hasRunOpen(): boolean {
    return false;
  }

  /** Records the result of `hasRunOpen` for the next start. */
  noteRun(_isOpen: boolean): void {}

  /** Updates this copy of the state. Resolves to `hasSynced`. */
  readLatest(): Promise<boolean> {
    return Promise.resolve(this.hasSynced);
  }

  /** Returns the current addresses of the store nodes' wire ports. */
  storeAddresses(): Pick<RingMember, 'node' | 'host' | 'port'>[] {
    return storesIn(this.state).map(({ name, address: { host, port } }) => ({ node: nodeId(name), host, port }));
  }

  /** Returns the keys for tokens and cursors, in hexadecimal. The first one signs. */
  tokenSecrets(): readonly string[] {
    return this.state.get('token-secrets') ?? this.options.fileSecrets();
  }

  /** Identifies the owner of a key that was presented on the admin port. */
  callerWith(key: string): Caller {
    return callerWith(this.state, key);
  }

  /**
   * Calls the admin port of a process, which can be this one.
   * @throws TriptychError with the process's problem; ITEM_NOT_FOUND if it is unknown; SERVICE_UNREACHABLE if it does not respond
   */
  async call<T>(name: string, call: AdminCall<T>, headers?: Readonly<Record<string, string>>): Promise<T> {
    const callee = this.calleeNamed(name);
    if (callee === undefined) throw new TriptychError('ITEM_NOT_FOUND', `the cluster has no process ${JSON.stringify(name)}`);
    const { address, key, limits } = callee;
    if (address === null)
      throw new TriptychError('SERVICE_UNREACHABLE', `${name} has never been started`, {}, { reasonCode: 'never-started' });
    // A host cannot always reach its own advertised address.
    const host = name === this.options.name ? '127.0.0.1' : address.host;
    try {
      const target = { host, port: address.adminPort, isTrusted: (shown: string) => shown === key };
      return await this.context.client.call(target, { ...call, ...limits }, headers);
    } catch (error) {
      throw error instanceof NoResponse ? new TriptychError('SERVICE_UNREACHABLE', `${name} at ${error.message}`) : error;
    }
  }

  async stop(): Promise<void> {
    if (this.running.closed) return;
    this.running.unsubscribe();
    await this.leave();
    this.context.client.close();
    await this.state.saved();
  }

  /** Called by Nest. */
  onApplicationShutdown(): Promise<void> {
    return this.stop();
  }

  protected calleeNamed(name: string): Callee | undefined {
    return processesIn(this.state).find((process) => process.name === name);
  }

  /** Emits the reason once, a few seconds after this process has learned of its removal. */
  protected whenRemoved(
    reason = `${this.options.name} was removed from the cluster: to use this machine again, delete its data directory and add it as a new host`,
  ): Observable<string> {
    return this.state.changes$.pipe(
      startWith(undefined),
      filter(() => this.isRemoved),
      delayWhen(() => new Observable((due) => this.clock.after(EXIT_AFTER_REMOVAL_MS, () => due.next(null)))),
      map(() => reason),
      take(1),
    );
  }

  /** Keeps the state and the certificate files current until `stop`. Resolves after the first update of those files. */
  protected keepCurrent(idleIntervalMs: number): Promise<void> {
    const { state, clock, log } = this;
    const changed = (): void => {
      clock.activity?.note();
      void this.certificates.update();
      void state.saved().then((reason) => reason === null || log.warn({ reason }, 'cannot save the cluster state; will retry'));
    };
    this.running.add(state.changes$.subscribe(changed));
    this.every(SYNC_INTERVAL_MS, () => void this.#tick(), idleIntervalMs);
    return this.certificates.update();
  }

  protected every(intervalMs: number, task: () => void, idleIntervalMs?: number): void {
    this.running.add(repeat(pollTimers(this.clock, idleIntervalMs), () => intervalMs, task));
  }

  async #tick(): Promise<void> {
    if (this.state.saveFailure !== null) this.state.save();
    if (!this.isRemoved) await this.sync();
    else if (!this.#hasLoggedRemoval) {
      this.#hasLoggedRemoval = true;
      this.log.warn({}, 'this process was removed from the cluster, and can no longer serve requests');
    }
    if (!this.running.closed && this.certificates.needsUpdate) await this.certificates.update();
  }
}
