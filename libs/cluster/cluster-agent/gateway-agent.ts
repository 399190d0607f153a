/** The agents of the processes that only read the cluster state: gateways with full rights, and the replicas of applications. */
import { merge, type Observable, take } from 'rxjs';
import { ADMIN_API, type AuditEntry, callTo } from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import { guardedFile, type ReplicaIdentity } from './agent-directory.js';
import type { AgentFiles } from './agent-ports.js';
import { applicationText } from './applications/replica-list.js';
import { ReplicaReports } from './applications/replica-reports.js';
import { CertificateRenewal } from './certificate-renewal.js';
import { ClusterAgent } from './cluster-agent.js';
import type { StoreAgent } from './store-agent.js';
import { StatePulls } from './sync/state-pulls.js';
import { patienceIn, type SyncContext } from './sync/sync-context.js';

const IDLE_INTERVAL_MS = 10_000;
/** The interval beside a store node. An idle gateway's pulls are further apart, so it skips none of them. */
const BESIDE_STORE_INTERVAL_MS = 7_000;
const RENEWAL = callTo(ADMIN_API.renewCertificate, { timeoutMs: 3_000 });

export class GatewayAgent extends ClusterAgent {
  readonly #pulls = new StatePulls(this.context);
  #localStore: StoreAgent | null = null;
  protected readonly certificates: CertificateRenewal = new CertificateRenewal(this.context, {
    request: () => this.#pulls.callStore(RENEWAL),
  });
  readonly tlsChanges$: Observable<void> = this.certificates.changes$;
  readonly expelled$: Observable<string> = merge(this.whenRemoved(), this.#pulls.calls.conflict$).pipe(take(1));

  constructor(
    context: SyncContext,
    credential: CertifiedKey,
    private readonly files: AgentFiles,
  ) {
    super(context, credential);
  }

  async start(isFirstStart: boolean): Promise<void> {
    await this.#pulls.start(isFirstStart);
    await this.keepCurrent(IDLE_INTERVAL_MS);
  }

  /** Takes each change directly from the store node in this process, which replaces most pulls. */
  follow(store: StoreAgent): void {
    if (store.options.clusterId !== this.options.clusterId) return;
    this.#localStore = store;
    this.running.add(store.state.changes$.subscribe(() => this.#copyFrom(store)));
  }

  get hasSynced(): boolean {
    return this.#pulls.hasSynced;
  }

  override async readLatest(): Promise<boolean> {
    await this.#pulls.pullFromAll();
    return this.hasSynced;
  }

  override guardedGateways(): string[] {
    const applications = [...this.#pulls.calls.guardedApplications, ...(this.#localStore?.replicas.guardedApplications() ?? [])];
    return [...super.guardedGateways(), ...new Set(applications.map(applicationText))];
  }

  override hasRunOpen(): boolean {
    return this.files.read(guardedFile(this.options.directory)) === null;
  }

  override noteRun(isOpen: boolean): void {
    const file = guardedFile(this.options.directory);
    if (isOpen) this.files.remove(file);
    else if (this.hasRunOpen()) this.files.replace(file, '');
  }

  /** The next pull takes the entry to a store node. */
  record(entry: AuditEntry): void {
    this.#pulls.calls.report(entry);
  }

  protected sync(): Promise<void> | void {
    if (this.#needsPull()) return this.#pulls.pullFromNext();
  }

  protected leave(): Promise<void> {
    return this.#pulls.leave();
  }

  /** Returns false while the local store node learns of changes as soon as this gateway's pulls would, and nothing else needs one. */
  #needsPull(): boolean {
    const store = this.#localStore;
    // In a large cluster, a store node pulls less often than a gateway.
    if (store === null || !store.hasSynced || store.isRemoved || store.isCutOff || patienceIn(this.context) >= 2) return true;
    return (
      this.clock.monotonicMs() - this.#pulls.pulledAtMs >= BESIDE_STORE_INTERVAL_MS ||
      this.state.digestFor('gateway') !== store.state.digestFor('gateway') ||
      Boolean(this.state.get(`process/${this.options.name}`)?.requiresTokens) !== Boolean(this.options.requiresTokens) ||
      this.#pulls.calls.hasReports ||
      this.certificates.needsUpdate
    );
  }

  #copyFrom(store: StoreAgent): void {
    if (this.hasSynced && !this.isRemoved && !store.isRemoved) this.state.merge(store.state.entriesFor('gateway'));
  }
}

/** A replica has no entry in the state. Its directory, which its enrollment has filled, lasts only as long as the process. */
export class ReplicaAgent extends ClusterAgent {
  override readonly replica: ReplicaReports;
  /** A replica enrolls at every start. */
  readonly hasSynced = true;
  protected readonly certificates: CertificateRenewal = new CertificateRenewal(this.context, {
    request: () => this.replica.renewCertificate(),
  });
  readonly tlsChanges$: Observable<void> = this.certificates.changes$;
  readonly expelled$: Observable<string>;

  constructor(
    context: SyncContext,
    credential: CertifiedKey,
    identity: ReplicaIdentity,
    private readonly files: AgentFiles,
  ) {
    super(context, credential);
    this.replica = new ReplicaReports(context, identity);
    this.expelled$ = this.whenRemoved(`the credential ${identity.pass.credentialId} has been revoked`);
  }

  start(): Promise<void> {
    return this.keepCurrent(IDLE_INTERVAL_MS);
  }

  /** As of the enrollment. */
  override guardedGateways(): string[] {
    return [...(this.replica.identity.guardedGateways ?? [])];
  }

  /** An application is not trusted with the audit log. A store node records the calls that it forwards here. */
  record(): void {}

  override async stop(): Promise<void> {
    if (this.running.closed) return;
    await super.stop();
    // Nest ends a process with a signal, after which no exit handler runs.
    this.files.remove(this.options.directory);
  }

  protected sync(): void {
    this.replica.tick();
  }

  protected leave(): Promise<void> {
    return this.replica.leave();
  }
}
