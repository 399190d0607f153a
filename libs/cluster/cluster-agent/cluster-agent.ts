/**
 * The part of a gateway or store node that lets operators run the cluster from one place. It keeps a copy of the cluster state,
 * calls the admin ports of other processes, and renews the process's certificate. Requests from devices never depend on it.
 */
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { delayWhen, filter, map, merge, NEVER, Observable, startWith, Subscription, take } from 'rxjs';
import {
  ADMIN_API,
  type AdminCall,
  type AuditEntry,
  callTo,
  type IssuedCertificate,
  type NamedProcess,
  type StateEntries,
} from '@app/admin-api';
import { type CertifiedKey, newManagedAuthority } from '@app/certificates';
import { type CertifiedName, nodeId, type RingMember, TriptychError } from '@app/contracts';
import { ConfigurationError } from '@app/environment';
import { type Clock, pollTimers, type Random, repeat } from '@app/time';
import { NoResponse } from './admin-client.js';
import { type AgentIdentity, createAgentDirectory, openState, readIdentity } from './agent-directory.js';
import type { AgentLog, AgentOptions } from './agent-options.js';
import { type AdminCaller, type AgentPorts, systemPorts } from './agent-ports.js';
import { ReplicaList } from './applications/replica-list.js';
import { ReplicaReports } from './applications/replica-reports.js';
import { replicaView } from './applications/replica-view.js';
import { type ClusterState, GATEWAY_CALLS } from './cluster-state.js';
import { issue, ManagedCertificates } from './managed-certificates.js';
import { credentialWith, isRemoved, processesIn, storesIn } from './principals.js';
import { RegionTrust } from './regions/region-trust.js';
import { change, type CredentialEntry, type StateChanges } from './state-keys.js';
import { StatePulls } from './sync/state-pulls.js';
import { StatePushes } from './sync/state-pushes.js';

/** Each token injects a `ClusterAgent`, or null if there is none. One application can have both roles. */
export const CLUSTER_AGENT = { store: Symbol.for('triptych.store-agent'), gateway: Symbol.for('triptych.gateway-agent') };

const SYNC_INTERVAL_MS = 1_000;
/** Every write is pushed to the store nodes, whereas gateways have to pull. */
const IDLE_SYNC_INTERVAL_MS = { store: 30_000, gateway: 10_000 };
const GATEWAY_PUSH_INTERVAL_MS = 5_000;
/** A copy exits at once, so the original keeps reporting it for long enough that an operator notices. */
const COPY_REPORTED_MS = 3_600_000;
/** A store node can receive the call that removes it. It must then replicate the removal and respond before it exits. */
const EXIT_AFTER_REMOVAL_MS = 5_000;
/** The first certificate normally arrives within a few seconds. */
const FIRST_CERTIFICATE_LATE_MS = 30_000;
/** Keeps an application from exhausting the memory of the store node that calls it. */
const REPLICA_RESPONSE = { responseMaxBytes: 4 * 1024 * 1024 };
const RENEWAL = callTo(ADMIN_API.renewCertificate, { timeoutMs: 3_000 });

export class ClusterAgent {
  readonly state: ClusterState;
  readonly credential: CertifiedKey;
  /** Emits after the managed certificate files have changed. */
  readonly tlsChanges$: Observable<void>;
  /** Emits the reason, once, if this process must exit: it was removed from the cluster, or it is a copy of a running process. */
  readonly expelled$: Observable<string>;
  /** Only a store node uses it. */
  readonly regions: RegionTrust;
  /** The replicas of applications that report to this store node. */
  readonly replicas: ReplicaList;
  /** Null unless this process is a replica of an application. */
  readonly replica: ReplicaReports | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly #client: AdminCaller;
  readonly #files: AgentPorts['files'];
  readonly #pulls: StatePulls;
  readonly #pushes: StatePushes;
  readonly #certificates: ManagedCertificates | null;
  readonly #running = new Subscription();
  readonly #openedAtMs: number;
  #renewal: Promise<void> | null = null;
  #lastFailure = '';
  #recorded = 0;
  #copy: { readonly detail: string; readonly atMs: number } | null = null;

  /**
   * Opens the directory, and starts to replicate the state. On its first start, a process waits briefly for a store node, so that
   * it begins with the cluster's keys.
   * @throws ConfigurationError if the directory belongs to another process, or is a copy of the directory of a running one;
   *   CommandError if its files cannot be used
   */
  static async open(options: AgentOptions, log: AgentLog, ports: AgentPorts = systemPorts): Promise<ClusterAgent> {
    const stored = readIdentity(options.directory, ports.files);
    const agent = new ClusterAgent(options, ownIdentity(options, stored, ports), log, ports);
    if (agent.replica !== null) return agent.#start().then(() => agent);
    const conflict = stored === null ? null : await agent.#pulls.claimBeforeStart();
    if (conflict !== null) {
      await agent.stop();
      throw new ConfigurationError(conflict);
    }
    const firstPull = agent.#pulls.pullFromAny();
    if (stored === null) await firstPull;
    await agent.#start();
    return agent;
  }

  private constructor(
    readonly options: AgentOptions,
    { credential, replica }: AgentIdentity,
    readonly log: AgentLog,
    { clock, random, files, clientOf }: AgentPorts,
  ) {
    const { directory, clusterId, role, name, managesCertificates } = options;
    this.credential = credential;
    this.clock = clock;
    this.random = random;
    this.#files = files;
    this.#openedAtMs = clock.monotonicMs();
    // A process with seeds can enroll again, so it may start with an empty state if state.json is missing or damaged.
    this.state = openState(directory, clock, { mayStartEmpty: options.seeds.length > 0, files });
    this.#client = clientOf(credential, options.sockets);
    const context = { options, state: this.state, client: this.#client, log, clock, random };
    this.#pulls = new StatePulls(context);
    this.#pushes = new StatePushes(context);
    this.replicas = new ReplicaList(this.state, clock);
    this.replica = replica === undefined ? null : new ReplicaReports(context, replica);
    this.#certificates = managesCertificates
      ? new ManagedCertificates(path.join(directory, 'tls'), { clusterId, role, name }, this.state, clock)
      : null;
    this.regions = new RegionTrust(this, this.#client);
    this.tlsChanges$ = merge(this.#certificates?.changes$ ?? NEVER, this.regions.changes$);
    const removal$ = this.state.changes$.pipe(
      startWith(undefined),
      filter(() => this.isRemoved),
      delayWhen(() => new Observable((due) => clock.after(EXIT_AFTER_REMOVAL_MS, () => due.next(null)))),
      map(() =>
        replica
          ? `the credential ${replica.pass.credentialId} has been revoked`
          : `${name} was removed from the cluster: to use this machine again, delete its data directory and add it as a new host`,
      ),
    );
    this.expelled$ = merge(removal$, this.#pulls.calls.conflict$).pipe(take(1));
  }

  /** The fingerprint of this process's key. */
  get key(): string {
    return this.#client.key;
  }

  /** Whether a store node has accepted this process since it started. */
  get hasSynced(): boolean {
    return this.#pulls.hasSynced;
  }

  /**
   * Whether this store node has lost contact with a majority of the store nodes. It notices within a few seconds, or within about
   * half a minute in a large cluster.
   */
  get isCutOff(): boolean {
    return this.#pulls.isCutOff;
  }

  /** Whether an operator has removed this process from the cluster. */
  get isRemoved(): boolean {
    return isRemoved(this.state, this.key);
  }

  /** Whether this process requires TLS on its wire connections, and has not yet received its first certificate. */
  get awaitsCertificate(): boolean {
    return this.options.tls === 'required' && this.#certificates?.hasPlaceholder === true;
  }

  /** Returns the conditions that need an operator. */
  problems(): { readonly kind: string; readonly detail: string }[] {
    const copy = this.#copy;
    const isLate = this.awaitsCertificate && this.clock.monotonicMs() - this.#openedAtMs > FIRST_CERTIFICATE_LATE_MS;
    return [
      ...(copy === null || this.clock.wallMs() - copy.atMs > COPY_REPORTED_MS ? [] : [{ kind: 'copy', detail: copy.detail }]),
      ...(isLate
        ? [
            {
              kind: 'certificate',
              detail: `this process has not received its first certificate: ${this.#lastFailure || 'no CA is known'}`,
            },
          ]
        : []),
    ];
  }

  copyFound(detail: string): void {
    this.#copy = { detail, atMs: this.clock.wallMs() };
  }

  /** Returns the processes that have not been removed, sorted by name. */
  processes(): NamedProcess[] {
    return [...processesIn(this.state)];
  }

  /** Returns the current addresses of the store nodes' wire ports. */
  storeAddresses(): Pick<RingMember, 'node' | 'host' | 'port'>[] {
    return storesIn(this.state).map(({ name, address: { host, port } }) => ({ node: nodeId(name), host, port }));
  }

  /** Returns the keys for tokens and cursors, in hexadecimal. The first one signs. */
  tokenSecrets(): readonly string[] {
    return this.state.get('token-secrets') ?? this.options.fileSecrets();
  }

  /**
   * Reads the state from a majority of the store nodes, so that this copy has every acknowledged write. Call it before a write that
   * depends on the current value. Otherwise a node that is cut off would overwrite a newer value when it returns.
   * @throws TriptychError STORE_QUORUM_UNAVAILABLE
   */
  refresh(): Promise<void> {
    return this.#pulls.refresh();
  }

  /**
   * Changes the state, and resolves once a majority of the store nodes has stored the change. Only a store node can write.
   * @throws TriptychError STORE_WRITE_UNCERTAIN. The change then remains on this node, and is replicated when the others return.
   */
  write(changes: StateChanges): Promise<void> {
    return this.#pushes.write(changes);
  }

  /** Sends the current state to every process, and returns the names of those that have not stored it within the timeout. */
  untilApplied(timeoutMs: number): Promise<string[]> {
    const views = this.replicas.all().map((one) => [one, this.viewFor(credentialWith(this.state, one.credentialId)!)] as const);
    return this.#pushes.untilApplied(timeoutMs, new Map(views));
  }

  /** Returns the part of the state that the holder of a credential may have. */
  viewFor(credential: CredentialEntry): StateEntries {
    return replicaView(this.state, this.tokenSecrets(), credential);
  }

  /**
   * Calls the admin port of a process, which can be this one.
   * @throws TriptychError with the process's problem; ITEM_NOT_FOUND if it is unknown; SERVICE_UNREACHABLE if it does not respond
   */
  async call<T>(name: string, call: AdminCall<T>, headers?: Readonly<Record<string, string>>): Promise<T> {
    const member = this.processes().find((process) => process.name === name);
    const { address, key } = member ?? this.replicas.all().find((replica) => replica.name === name) ?? {};
    if (address === undefined) throw new TriptychError('ITEM_NOT_FOUND', `the cluster has no process ${JSON.stringify(name)}`);
    if (address === null)
      throw new TriptychError('SERVICE_UNREACHABLE', `${name} has never been started`, {}, { reasonCode: 'never-started' });
    // A host cannot always reach its own advertised address.
    const host = name === this.options.name ? '127.0.0.1' : address.host;
    try {
      const target = { host, port: address.adminPort, isTrusted: (shown: string) => shown === key };
      return await this.#client.call(target, member ? call : { ...call, ...REPLICA_RESPONSE }, headers);
    } catch (error) {
      throw error instanceof NoResponse ? new TriptychError('SERVICE_UNREACHABLE', `${name} at ${error.message}`) : error;
    }
  }

  /** Signs a certificate for the wire, on a store node. Returns null if the cluster does not manage its certificates. */
  issue(names: readonly (CertifiedName | string)[]): IssuedCertificate | null {
    return this.#certificates === null ? null : issue(this.state, names, this.clock.wallMs());
  }

  /** Adds an entry to the audit log without waiting for other nodes, so that operators can still act during an outage. */
  record(entry: AuditEntry): void {
    if (this.options.role === 'gateway') return this.#pulls.calls.report(entry);
    this.#append('audit', entry);
  }

  /**
   * Audits the use of a reusable secret, on a store node.
   * @param group the application, or the admin token
   */
  recordEnrollment(group: string, by: string, call: string): void {
    this.log.info({ by, call }, 'a process enrolled');
    const at = new Date(this.clock.wallMs()).toISOString();
    this.#append(`enrollment/${group}`, { at, by, via: this.options.name, call, outcome: 'done' });
  }

  /** Audits a call that a gateway says it has received. Such entries displace only each other. */
  recordGatewayCall(entry: AuditEntry): void {
    this.#append(GATEWAY_CALLS, entry);
  }

  #append(prefix: 'audit' | `enrollment/${string}`, entry: AuditEntry): void {
    // The counter keeps the order of calls within one millisecond.
    const id = `${entry.at} ${entry.via} ${String(this.#recorded++).padStart(9, '0')}`;
    this.write(change(`${prefix}/${id}`, entry)).catch(() => {});
  }

  async stop(): Promise<void> {
    if (this.#running.closed) return;
    this.#running.unsubscribe();
    await (this.replica ?? this.#pulls).leave();
    this.#client.close();
    // Nest ends a process with a signal, after which no exit handler runs.
    if (this.replica !== null) this.#files.remove(this.options.directory);
  }

  /** Called by Nest. */
  onApplicationShutdown(): Promise<void> {
    return this.stop();
  }

  async #start(): Promise<void> {
    const { state, clock } = this;
    const { clusterId, name, role, zone, address, seeds } = this.options;
    if (role === 'store' && !this.isRemoved) {
      const held = state.get(`process/${name}`);
      const own = { ...(held?.key === this.key && held), role, zone, key: this.key, address };
      // If this name is registered with another key, overwrite the entry only if the process has seeds. Without seeds, the other
      // key belongs to a host that joined at the same time and took the name.
      if ((held?.key === this.key || seeds.length > 0) && !isDeepStrictEqual(own, held))
        state.set(change(`process/${name}`, own));
      if (this.#certificates !== null && state.get('authorities') === undefined)
        state.setDefault('authorities', [newManagedAuthority(clusterId)]);
    }
    let hasLoggedRemoval = false;
    const tick = async (): Promise<void> => {
      if (state.saveFailure !== null) state.save();
      if (!this.isRemoved) await (this.replica ? this.replica.tick() : this.#pulls.pullFromNext());
      else if (!hasLoggedRemoval) {
        hasLoggedRemoval = true;
        this.log.warn({}, 'this process was removed from the cluster, and can no longer serve requests');
      }
      if (this.#certificates?.isDue || this.#lastFailure !== '') await this.#updateCertificates();
    };
    this.#running.add(state.changes$.subscribe(() => clock.activity?.note()));
    this.#running.add(state.changes$.subscribe(() => void this.#updateCertificates()));
    if (role === 'store') this.#running.add(state.changes$.subscribe(() => this.regions.applyState()));
    if (role === 'store')
      this.#running.add(
        repeat(
          pollTimers(clock),
          () => SYNC_INTERVAL_MS,
          () => this.isRemoved || this.regions.tick(),
        ),
      );
    this.#running.add(
      repeat(
        pollTimers(clock, IDLE_SYNC_INTERVAL_MS[role]),
        () => SYNC_INTERVAL_MS,
        () => void tick(),
      ),
    );
    if (role === 'store')
      this.#running.add(
        repeat(
          pollTimers(clock, IDLE_SYNC_INTERVAL_MS[role]),
          () => GATEWAY_PUSH_INTERVAL_MS,
          () => void this.#pushes.pushToNextGateway(),
        ),
      );
    this.#running.add(
      state.changes$.subscribe(
        () => state.saveFailure && this.log.warn({ reason: state.saveFailure }, 'cannot save the cluster state; will retry'),
      ),
    );
    await this.#updateCertificates();
  }

  /** On a store node, this completes synchronously. */
  async #updateCertificates(): Promise<void> {
    const certificates = this.#certificates;
    const { clusterId, role, name } = this.options;
    if (certificates === null || this.#running.closed) return;
    try {
      const isDue = certificates.isDue && !this.isRemoved;
      certificates.write(isDue && role === 'store' ? this.issue([{ clusterId, role, name }]) : null);
      if (isDue && role === 'gateway') {
        this.#renewal ??= (this.replica?.renewCertificate() ?? this.#pulls.callStore(RENEWAL))
          .then((renewed) => certificates.write(renewed))
          .finally(() => (this.#renewal = null));
        await this.#renewal;
      }
      this.#lastFailure = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastFailure) this.log.warn({ reason: message }, 'cannot update the certificates; will retry');
      this.#lastFailure = message;
    }
  }
}

function ownIdentity(
  { directory, clusterId, name, role }: AgentOptions,
  stored: AgentIdentity | null,
  { clock, files, newCredential }: AgentPorts,
): AgentIdentity {
  if (stored === null) {
    const identity = { clusterId, name, role, credential: newCredential(clock.wallMs()) };
    createAgentDirectory(directory, identity, {}, files);
    return identity;
  }
  if (stored.clusterId === clusterId && stored.name === name && stored.role === role) return stored;
  throw new ConfigurationError(
    `${directory} belongs to the ${stored.role} ${stored.name} of the cluster ${stored.clusterId}: every process needs its own TRIPTYCH_CLUSTER_DIR`,
  );
}
