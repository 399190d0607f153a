/**
 * Replicates the cluster state. Every second, each process pulls from the next store node in turn, and reports its own address in
 * the same call. A store node also pushes its writes at once.
 */
import { ReplaySubject } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { type Address, textOfAddresses } from '@app/environment';
import { unlessAborted, waitUntil } from '@app/runtime';
import { type AdminCall, type AdminClient, NoResponse } from './admin-client.js';
import type { AgentLog, AgentOptions } from './agent-options.js';
import type { ClusterState, StateEntries } from './cluster-state.js';
import { enroll } from './enrollment.js';
import { processesIn, type StartedProcess, storesIn } from './principals.js';
import { change, type AuditEntry, type ProcessAddress, type StateChanges } from './state-keys.js';

export interface SyncRequest {
  readonly digest: string;
  /** Null if the caller is a transient gateway that is stopping. */
  readonly address: ProcessAddress | null;
  readonly startedAtMs: number;
  /** The calls that a gateway has audited. Only store nodes write to the state. */
  readonly audit: readonly AuditEntry[];
}

export interface SyncReply {
  /** Absent if the caller's copy is the same. */
  readonly entries?: StateEntries;
  readonly mustClaim?: true;
}

/** See routes/claim-routes.ts. */
interface Claim extends Pick<AgentOptions, 'address' | 'startedAtMs'> {
  /** Whether the process has yet to open its ports. */
  readonly isStarting: boolean;
}

export interface ClaimReply {
  /** Why the caller must not run, and the remedy. Null if the address is now the caller's. */
  readonly conflict: string | null;
}

const TIMEOUT_MS = 3_000;
const CLAIM_TIMEOUT_MS = 2_000;
const LEAVE_TIMEOUT_MS = 500;
const PUSH_AGAIN_MS = 200;
const AUDIT_BATCH_MAX = 50;

export class StateSync {
  /** Whether a store node has responded since this process started. */
  hasSynced = false;
  /** Whether the last attempt to reach a majority of the store nodes failed. */
  isCutOff = false;
  /** Emits the reason if this process turns out to be a copy of another one that is running. */
  readonly conflict$ = new ReplaySubject<string>(1);
  #turn = 0;
  #gatewayTurn = 0;
  #lastReached: Address | null = null;
  readonly #busy = new Set<string>();
  readonly #warned = new Set<string>();
  readonly #audit: AuditEntry[] = [];

  constructor(
    private readonly options: AgentOptions,
    private readonly state: ClusterState,
    private readonly client: AdminClient,
    private readonly log: AgentLog,
  ) {}

  /** Asks whether this process may start. Resolves to the reason if it is a copy, and to null if it is not or no store node responds. */
  claimBeforeStart(): Promise<string | null> {
    return Promise.any(this.#sources().map((source) => this.#claim(source, true))).catch(() => null);
  }

  /** Pulls from all store nodes, and resolves as soon as one has responded or all have failed. */
  async pullFromAll(): Promise<void> {
    await Promise.any(this.#sources().map((source) => this.#pull(source))).catch(() => {});
  }

  async pullFromNext(): Promise<void> {
    if (!this.hasSynced) await this.pullFromAll();
    const sources = this.#sources();
    const hasFailed =
      sources.length > 0 &&
      (await this.#pull(sources[this.#turn++ % sources.length]!).then(
        () => false,
        () => true,
      ));
    if (this.options.role === 'store' && (hasFailed || this.isCutOff)) await this.refresh().catch(() => {});
  }

  /**
   * Pushes the state to the next gateway in turn. Gateways normally pull the state, but a gateway cannot pull if every store node
   * changed its address while the gateway was down.
   */
  pushToNextGateway(): void {
    const gateways = processesIn(this.state).filter(
      (one): one is StartedProcess => one.role === 'gateway' && one.address !== null,
    );
    if (gateways.length > 0) void this.#push(gateways[this.#gatewayTurn++ % gateways.length]!, this.state.entriesFor('gateway'));
  }

  /** Queues a gateway's audit entry for the next pull. */
  report(entry: AuditEntry): void {
    if (this.#audit.length < AUDIT_BATCH_MAX) this.#audit.push(entry);
  }

  /** Deletes the entry of a transient gateway. If that fails, an operator can remove the gateway. */
  async leave(): Promise<void> {
    if (this.#lastReached === null || !this.state.get(`process/${this.options.name}`)?.isTransient) return;
    await this.#exchange(this.#lastReached, null, LEAVE_TIMEOUT_MS).catch(() => {});
  }

  /** Calls the store node that responded last. */
  callStore<T>(call: AdminCall): Promise<T> {
    if (this.#lastReached === null) return Promise.reject(new NoResponse('no store node has responded yet', 'unsent'));
    return this.client.call({ ...this.#lastReached, isTrusted: this.#isStoreKey }, call);
  }

  /** See `ClusterAgent.refresh`. */
  async refresh(): Promise<void> {
    const failed = await this.#withMajority(async ({ name, address: { host, adminPort: port } }) => {
      if (name !== this.options.name) await this.#exchange({ host, port }, this.options.address, TIMEOUT_MS);
    });
    this.isCutOff = failed !== null;
    if (failed !== null)
      throw new TriptychError(
        'STORE_QUORUM_UNAVAILABLE',
        `${this.options.name} needs a majority of the store nodes, but cannot reach ${failed}`,
      );
  }

  /** See `ClusterAgent.write`. */
  async write(changes: StateChanges): Promise<void> {
    const changed = this.state.set(changes);
    // Earlier entries are sent too, so that no node receives a new key without the revocation that caused it.
    const earlier = Object.entries(this.state.entriesFor('store')).filter(([key]) => !key.startsWith('audit/'));
    const entries = { ...Object.fromEntries(earlier), ...changed };
    const failed = await this.#withMajority(async (store) => {
      if (!(await this.#push(store, entries))) throw new Error('not stored');
    });
    if (failed === null) return;
    const message = `a majority of the store nodes must store the change, but ${failed} did not; the change may still take effect`;
    throw new TriptychError('STORE_WRITE_UNCERTAIN', message);
  }

  /** Resolves to null once `attempt` has succeeded for a majority of the store nodes, and otherwise to the names of those that failed. */
  #withMajority(attempt: (store: StartedProcess) => Promise<void>): Promise<string | null> {
    const stores = storesIn(this.state);
    const failed: string[] = [];
    let succeeded = 0;
    return new Promise((resolve) => {
      for (const store of stores)
        attempt(store).then(
          () => 2 * ++succeeded > stores.length && resolve(null),
          () => 2 * failed.push(store.name) >= stores.length && resolve(failed.join(', ')),
        );
      if (stores.length === 0) resolve(null);
    });
  }

  /** See `ClusterAgent.untilApplied`. */
  async untilApplied(timeoutMs: number): Promise<string[]> {
    const signal = AbortSignal.timeout(timeoutMs);
    const started = processesIn(this.state).filter((process): process is StartedProcess => process.address !== null);
    const lagging = new Set(started.map(({ name }) => name));
    const pushes = started.map(async (process) => {
      await waitUntil(() => this.#push(process, this.state.entriesFor(process.role)), { intervalMs: PUSH_AGAIN_MS, signal });
      lagging.delete(process.name);
    });
    await unlessAborted(Promise.allSettled(pushes), signal).catch(() => {});
    return [...lagging];
  }

  async #push({ name, key, address }: StartedProcess, entries: StateEntries): Promise<boolean> {
    if (name === this.options.name) return this.state.saveFailure === null;
    const target = { host: address.host, port: address.adminPort, isTrusted: (shown: string) => shown === key };
    const call = { method: 'POST', path: 'cluster/entries', body: { entries }, timeoutMs: TIMEOUT_MS } as const;
    return this.client.call(target, call).then(
      () => true,
      () => false,
    );
  }

  /** Returns the admin ports of the other store nodes, and the seeds. */
  #sources(): Address[] {
    const { name, address, seeds } = this.options;
    const known = storesIn(this.state).filter((store) => store.name !== name);
    const all = [...known.map((store) => ({ host: store.address.host, port: store.address.adminPort })), ...seeds];
    const others = all.filter(({ host, port }) => host !== address.host || port !== address.adminPort);
    return [...new Map(others.map((source) => [textOfAddresses([source]), source])).values()];
  }

  readonly #isStoreKey = (key: string): boolean =>
    processesIn(this.state).some((process) => process.role === 'store' && process.key === key);

  async #pull(source: Address): Promise<void> {
    const place = textOfAddresses([source]);
    if (this.#busy.has(place)) throw new NoResponse(`${place} has not responded yet`, 'unsent');
    this.#busy.add(place);
    try {
      await this.#exchange(source, this.options.address, TIMEOUT_MS).catch(async (error: unknown) => {
        if (!isStranger(error) || !this.options.seeds.includes(source)) throw error;
        await this.#enroll(source);
        await this.#exchange(source, this.options.address, TIMEOUT_MS);
      });
      [this.hasSynced, this.#lastReached] = [true, source];
      this.#warned.delete(place);
    } catch (error) {
      this.#failed(place, error as Error);
      throw error;
    } finally {
      this.#busy.delete(place);
    }
  }

  async #exchange(source: Address, address: ProcessAddress | null, timeoutMs: number): Promise<void> {
    const audit = this.#audit.splice(0);
    const { role, name, startedAtMs } = this.options;
    const body: SyncRequest = { digest: this.state.digestFor(role), address, startedAtMs, audit };
    const call = { method: 'POST', path: 'cluster/sync', body, timeoutMs } as const;
    try {
      const { entries, mustClaim } = await this.client.call<SyncReply>({ ...source, isTrusted: this.#isStoreKey }, call);
      if (entries !== undefined) this.state.merge(entries);
      // A claim that fails is requested again by the next response.
      const conflict = mustClaim ? await this.#claim(source, false).catch(() => null) : null;
      if (conflict !== null) this.conflict$.next(conflict);
    } catch (error) {
      for (const entry of audit) this.report(entry);
      // This rejection is authentic, because it comes from a known store node.
      if (error instanceof TriptychError && error.reasonCode === 'revoked')
        this.state.set(change(`removed/${this.client.key}`, { name, role }));
      throw error;
    }
  }

  async #claim(source: Address, isStarting: boolean): Promise<string | null> {
    const { address, startedAtMs } = this.options;
    const body: Claim = { address, startedAtMs, isStarting };
    const call = { method: 'POST', path: 'cluster/claim', body, timeoutMs: CLAIM_TIMEOUT_MS } as const;
    return (await this.client.call<ClaimReply>({ ...source, isTrusted: this.#isStoreKey }, call)).conflict;
  }

  async #enroll(seed: Address): Promise<void> {
    const { clusterId, name, role, zone, adminToken } = this.options;
    this.state.merge((await enroll(this.client, seed, adminToken(), { for: 'process', clusterId, name, role, zone })).entries);
  }

  /** Logs a failure once. An unreachable store node is not logged, because the wire reports it already. */
  #failed(place: string, error: Error): void {
    if ((error instanceof NoResponse && error.kind !== 'untrusted') || this.#warned.has(place)) return;
    this.#warned.add(place);
    this.log.warn({ address: place, reason: error.message }, 'cannot read the cluster state from a store node');
  }
}

/** Whether either end does not know the other's key. */
const isStranger = (error: unknown): boolean =>
  error instanceof NoResponse ? error.kind === 'untrusted' : (error as TriptychError).code === 'AUTHENTICATION_REQUIRED';
