/** The agent of a store node. It writes the cluster state, signs certificates, and serves replicas and linked regions. */
import { isDeepStrictEqual } from 'node:util';
import { merge, type Observable, take } from 'rxjs';
import type { AuditEntry, Caller, IssuedCertificate, StateEntries } from '@app/admin-api';
import { newManagedAuthority } from '@app/certificates';
import type { CertifiedName } from '@app/contracts';
import { ReplicaList } from './applications/replica-list.js';
import { replicaView } from './applications/replica-view.js';
import { CertificateRenewal } from './certificate-renewal.js';
import { type Callee, ClusterAgent, SYNC_INTERVAL_MS } from './cluster-agent.js';
import { GATEWAY_CALLS } from './cluster-state.js';
import { issue } from './managed-certificates.js';
import { credentialWith } from './principals.js';
import { RegionTrust } from './regions/region-trust.js';
import { change, type CredentialEntry, type StateChanges } from './state-keys.js';
import { StatePulls } from './sync/state-pulls.js';
import { StatePushes } from './sync/state-pushes.js';

/** Every write is pushed to the store nodes, so they need to pull less often than gateways. */
const IDLE_INTERVAL_MS = 30_000;
const GATEWAY_PUSH_INTERVAL_MS = 5_000;
/** Keeps an application from exhausting the memory of the store node that calls it. */
const REPLICA_RESPONSE = { responseMaxBytes: 4 * 1024 * 1024 };

export class StoreAgent extends ClusterAgent {
  readonly #pulls = new StatePulls(this.context);
  readonly #pushes = new StatePushes(this.context);
  #recorded = 0;
  protected readonly certificates: CertificateRenewal = new CertificateRenewal(this.context, {
    sign: (name) => this.issue([name]),
  });
  /** The replicas of applications that report to this store node. */
  readonly replicas: ReplicaList = new ReplicaList(this.state, this.clock);
  readonly regions: RegionTrust = new RegionTrust(this, this.context.client);
  readonly tlsChanges$: Observable<void> = merge(this.certificates.changes$, this.regions.changes$);
  readonly expelled$: Observable<string> = merge(this.whenRemoved(), this.#pulls.calls.conflict$).pipe(take(1));

  async start(isFirstStart: boolean): Promise<void> {
    await this.#pulls.start(isFirstStart);
    if (!this.isRemoved) this.#register();
    this.every(SYNC_INTERVAL_MS, () => this.isRemoved || this.regions.tick());
    await this.keepCurrent(IDLE_INTERVAL_MS);
    this.running.add(this.state.changes$.subscribe(() => this.regions.applyState()));
    this.every(GATEWAY_PUSH_INTERVAL_MS, () => void this.#pushes.pushToNextGateway(), IDLE_INTERVAL_MS);
  }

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

  /**
   * Reads the state from a majority of the store nodes, so that this copy has every acknowledged write. Call it before a write that
   * depends on the current value. Otherwise a node that is cut off would overwrite a newer value when it returns.
   * @throws TriptychError STORE_QUORUM_UNAVAILABLE
   */
  refresh(): Promise<void> {
    return this.#pulls.refresh();
  }

  /**
   * Changes the state, and resolves once a majority of the store nodes has stored the change.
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

  /** Signs a certificate for the wire. Returns null if the cluster does not manage its certificates. */
  issue(names: readonly (CertifiedName | string)[]): IssuedCertificate | null {
    return this.options.managesCertificates ? issue(this.state, names, this.clock.wallMs()) : null;
  }

  record(entry: AuditEntry): void {
    this.#append('audit', entry);
  }

  /**
   * Audits the use of a reusable secret.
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

  override callerWith(key: string): Caller {
    const replica = this.replicas.withKey(key);
    return replica === undefined ? super.callerWith(key) : { name: replica.name, role: 'application', key };
  }

  protected override calleeNamed(name: string): Callee | undefined {
    const process = super.calleeNamed(name);
    if (process !== undefined) return process;
    const replica = this.replicas.all().find((one) => one.name === name);
    return replica && { ...replica, limits: REPLICA_RESPONSE };
  }

  protected sync(): Promise<void> {
    return this.#pulls.pullFromNext();
  }

  protected leave(): Promise<void> {
    return this.#pulls.leave();
  }

  /** Puts this node's address into the state, and a CA if the cluster needs one. */
  #register(): void {
    const { state } = this;
    const { clusterId, name, role, zone, address, seeds, managesCertificates } = this.options;
    const held = state.get(`process/${name}`);
    const own = { ...(held?.key === this.key && held), role, zone, key: this.key, address };
    // If this name is registered with another key, overwrite the entry only if the process has seeds. Without seeds, the other
    // key belongs to a host that joined at the same time and took the name.
    if ((held?.key === this.key || seeds.length > 0) && !isDeepStrictEqual(own, held)) state.set(change(`process/${name}`, own));
    if (managesCertificates && state.get('authorities') === undefined)
      state.setDefault('authorities', [newManagedAuthority(clusterId)]);
  }

  #append(prefix: 'audit' | `enrollment/${string}`, entry: AuditEntry): void {
    // The counter keeps the order of calls within one millisecond.
    const id = `${entry.at} ${entry.via} ${String(this.#recorded++).padStart(9, '0')}`;
    this.write(change(`${prefix}/${id}`, entry)).catch(() => {});
  }
}
