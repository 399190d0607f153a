/**
 * Replicates the cluster state. Every second, each process pulls from the next of its neighbors (neighbors.ts), and reports its own
 * address in the same call. A store node also pushes its writes at once, so in a large cluster it pulls less often as long as
 * its pulls return no changes.
 *
 * A new connection costs several times as much as a pull. A failure therefore never causes more calls: on a busy machine, their handshakes
 * would cause further failures.
 */
import { ReplaySubject } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { type Address, textOfAddresses } from '@app/environment';
import { unlessAborted, waitUntil } from '@app/runtime';
import { backoffMs, type Clock } from '@app/time';
import { type AdminCall, type AdminClient, NoResponse } from './admin-client.js';
import type { AgentLog, AgentOptions } from './agent-options.js';
import type { ClusterState, StateEntries } from './cluster-state.js';
import { enroll } from './enrollment.js';
import { neighborsOf } from './neighbors.js';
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
interface Claim extends Pick<AgentOptions, 'address' | 'startedAtMs' | 'program'> {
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
/** With more store nodes, a process waits longer for each call, and has only a few pulls in flight. */
const SMALL_CLUSTER_NODES = 9;
const PATIENCE_MAX = 8;
const PULLS_AT_ONCE = 2;
const FIRST_PULL_WAIT_MS = 15_000;
/** How many further nodes a process tries at once while it has reached none. */
const SPARES_AT_ONCE = 3;
/** The first and the longest pause after a pull has timed out. */
const SLOW_PAUSE_MS = [2_000, 8_000] as const;
/** A gateway that is restored from an old directory needs the state again. */
const PUSH_TO_GATEWAY_AGAIN_MS = 300_000;

interface Failure {
  /** Consecutive timeouts. A refused connection costs little, and is tried again without a pause. */
  readonly timeouts: number;
  readonly retryAtMs: number;
}

interface Sources {
  readonly neighbors: readonly Address[];
  /** The seeds that are not the address of a known store node. */
  readonly strangers: readonly Address[];
  readonly others: readonly Address[];
}

export class StateSync {
  /** Whether a store node has responded since this process started. */
  hasSynced = false;
  /** Whether this node seems to reach no majority of the store nodes. Between refreshes, its neighbors stand for all of them. */
  isCutOff = false;
  /** Emits the reason if this process turns out to be a copy of another one that is running. */
  readonly conflict$ = new ReplaySubject<string>(1);
  #turn = 0;
  /** The number of upcoming `pullFromNext` calls to skip. */
  #skipsLeft = 0;
  #spareTurn = 0;
  #gatewayTurn = 0;
  /** When this node last pushed the state to each gateway. */
  readonly #pushedAtMs = new Map<string, number>();
  /** By address, for the sources whose last pull failed. */
  readonly #failures = new Map<string, Failure>();
  #lastReached: Address | null = null;
  readonly #busy = new Set<string>();
  readonly #warned = new Set<string>();
  readonly #audit: AuditEntry[] = [];

  constructor(
    private readonly options: AgentOptions,
    private readonly state: ClusterState,
    private readonly client: AdminClient,
    private readonly log: AgentLog,
    private readonly clock: Clock,
  ) {}

  /** Asks whether this process may start. Resolves to the reason if it is a copy, and to null if it is not or no store node responds. */
  claimBeforeStart(): Promise<string | null> {
    const { neighbors, strangers } = this.#sources();
    const asked = [...neighbors, ...strangers.slice(0, SPARES_AT_ONCE)];
    return Promise.any(asked.map((source) => this.#claim(source, true))).catch(() => null);
  }

  /** Pulls from several store nodes, and resolves as soon as one has responded or all have failed, or the wait is over. */
  async pullFromAny(): Promise<void> {
    const { neighbors, strangers, others } = this.#sources();
    const spares = [...strangers, ...(this.#failures.size > 0 ? others : [])];
    const isLarge = this.#patience > 1;
    const known = isLarge ? neighbors.slice(0, 1).map(() => neighbors[this.#turn++ % neighbors.length]!) : neighbors;
    const next = spares.slice(0, isLarge ? 1 : SPARES_AT_ONCE).map(() => spares[this.#spareTurn++ % spares.length]!);
    const pulls = [...known, ...next].map((source) => this.#pull(source));
    await unlessAborted(Promise.any(pulls), AbortSignal.timeout(FIRST_PULL_WAIT_MS)).catch(() => {});
  }

  async pullFromNext(): Promise<void> {
    if (!this.hasSynced) return this.pullFromAny();
    if (this.#skipsLeft-- > 0 && !this.clock.activity?.isIdle) return;
    const source = this.#nextSource();
    if (source === undefined) return;
    const isStore = this.options.role === 'store';
    if (isStore) this.#skipsLeft = Math.floor(this.#patience) - 1;
    await this.#pull(source).catch(() => {});
    if (!isStore) return;
    const { neighbors } = this.#sources();
    this.isCutOff = 2 * neighbors.filter(this.#hasFailed).length > neighbors.length;
  }

  /**
   * Pushes the state to the next gateway that has this node as a neighbor. Gateways normally pull the state, but a gateway cannot
   * pull if every store node changed its address while the gateway was down. One push tells it this node's address.
   */
  async pushToNextGateway(): Promise<void> {
    const stores = storesIn(this.state);
    const nowMs = this.clock.monotonicMs();
    const gateways = processesIn(this.state).filter(
      (one): one is StartedProcess =>
        one.role === 'gateway' &&
        one.address !== null &&
        nowMs - (this.#pushedAtMs.get(one.key) ?? -Infinity) >= PUSH_TO_GATEWAY_AGAIN_MS &&
        neighborsOf(one.name, stores).some(({ name }) => name === this.options.name),
    );
    if (gateways.length === 0) return;
    const gateway = gateways[this.#gatewayTurn++ % gateways.length]!;
    if (await this.#push(gateway, this.state.entriesFor('gateway'))) this.#pushedAtMs.set(gateway.key, nowMs);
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
        {},
        { reasonCode: 'no-majority' },
      );
  }

  /** See `ClusterAgent.write`. */
  async write(changes: StateChanges): Promise<void> {
    const changed = this.state.set(changes);
    // Earlier entries are sent too, so that no node receives a new key without the revocation that caused it.
    const earlier = Object.entries(this.state.entriesFor('store')).filter(([key]) => !key.startsWith('audit/'));
    const entries = { ...Object.fromEntries(earlier), ...changed };
    for (const store of storesIn(this.state)) if (store.workerOf !== undefined) void this.#push(store, entries);
    const failed = await this.#withMajority(async (store) => {
      if (!(await this.#push(store, entries))) throw new Error('not stored');
    });
    if (failed === null) return;
    const message = `a majority of the store nodes must store the change, but ${failed} did not; the change may still take effect`;
    throw new TriptychError('STORE_WRITE_UNCERTAIN', message);
  }

  /** Resolves to null once `attempt` has succeeded for a majority of the store nodes, and otherwise to the names of those that failed. */
  #withMajority(attempt: (store: StartedProcess) => Promise<void>): Promise<string | null> {
    // The workers of a host fail together, so each host counts once.
    const stores = storesIn(this.state).filter(({ workerOf }) => workerOf === undefined);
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
    const call = {
      method: 'POST',
      path: 'cluster/entries',
      body: { entries },
      timeoutMs: TIMEOUT_MS,
      patience: this.#patience,
    } as const;
    return this.client.call(target, call).then(
      () => true,
      () => false,
    );
  }

  /** Returns the admin ports of the other store nodes, and the seeds. */
  #sources(): Sources {
    const { name, address, seeds } = this.options;
    const stores = storesIn(this.state);
    const addressesOf = (processes: readonly StartedProcess[]): Address[] =>
      processes.map((store) => ({ host: store.address.host, port: store.address.adminPort }));
    const listed = new Set([placeOf({ host: address.host, port: address.adminPort })]);
    const unlisted = (sources: readonly Address[]): Address[] =>
      sources.filter((source) => !listed.has(placeOf(source)) && listed.add(placeOf(source)));
    const neighbors = unlisted(addressesOf(neighborsOf(name, stores)));
    const others = unlisted(addressesOf(stores.filter((store) => store.name !== name)));
    return { neighbors, others, strangers: unlisted(seeds) };
  }

  /** The neighbors take turns. One more turn goes to the unknown seeds, and to the other nodes if a neighbor has failed. */
  #nextSource(): Address | undefined {
    const { neighbors, strangers, others } = this.#sources();
    // An idle process pulls too rarely to keep several connections open. The first neighbors of all nodes form a ring.
    const [first] = neighbors;
    if (this.clock.activity?.isIdle && first !== undefined && !this.#hasFailed(first)) return first;
    const spares = [...strangers, ...(neighbors.some(this.#hasFailed) ? others : [])];
    const turn = this.#turn++ % (neighbors.length + Math.min(1, spares.length));
    return neighbors[turn] ?? spares[this.#spareTurn++ % spares.length];
  }

  /** A call that times out wastes its handshake, and the processes of a large cluster keep each other busy when they start. */
  get #patience(): number {
    const nodes = Math.max(this.options.seeds.length, storesIn(this.state).length);
    return Math.min(PATIENCE_MAX, Math.max(1, nodes / SMALL_CLUSTER_NODES));
  }

  readonly #hasFailed = (source: Address): boolean => this.#failures.has(placeOf(source));

  readonly #isStoreKey = (key: string): boolean =>
    processesIn(this.state).some((process) => process.role === 'store' && process.key === key);

  async #pull(source: Address): Promise<void> {
    const place = placeOf(source);
    const isPaused = this.clock.monotonicMs() < (this.#failures.get(place)?.retryAtMs ?? -Infinity);
    const patience = this.#patience;
    if (isPaused || this.#busy.has(place) || (patience > 1 && this.#busy.size >= PULLS_AT_ONCE))
      throw new NoResponse(`${place} has not responded yet`, 'unsent');
    this.#busy.add(place);
    try {
      await this.#exchange(source, this.options.address, TIMEOUT_MS, patience).catch(async (error: unknown) => {
        if (!isStranger(error) || !this.#mayEnrollAt(place)) throw error;
        await this.#enroll(source);
        await this.#exchange(source, this.options.address, TIMEOUT_MS, patience);
      });
      [this.hasSynced, this.#lastReached] = [true, source];
      this.#warned.delete(place);
      this.#failures.delete(place);
    } catch (error) {
      this.#failed(place, error as Error);
      throw error;
    } finally {
      this.#busy.delete(place);
    }
  }

  async #exchange(source: Address, address: ProcessAddress | null, timeoutMs: number, patience = 1): Promise<void> {
    const audit = this.#audit.splice(0);
    const { role, name, startedAtMs } = this.options;
    const body: SyncRequest = { digest: this.state.digestFor(role), address, startedAtMs, audit };
    const call = { method: 'POST', path: 'cluster/sync', body, timeoutMs, patience } as const;
    try {
      const { entries, mustClaim } = await this.client.call<SyncReply>({ ...source, isTrusted: this.#isStoreKey }, call);
      if (entries !== undefined) {
        this.state.merge(entries);
        this.#skipsLeft = 0;
      }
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
    const { address, startedAtMs, program } = this.options;
    const body: Claim = { address, startedAtMs, program, isStarting };
    const call = {
      method: 'POST',
      path: 'cluster/claim',
      body,
      timeoutMs: CLAIM_TIMEOUT_MS,
      patience: isStarting ? 1 : this.#patience,
    } as const;
    return (await this.client.call<ClaimReply>({ ...source, isTrusted: this.#isStoreKey }, call)).conflict;
  }

  /**
   * A seed would record an additional store worker as a host of its own, which would count toward majorities. The seed learns of
   * the worker from the other store nodes instead. A gateway worker must enroll, because it may know none of today's store nodes.
   */
  #mayEnrollAt(place: string): boolean {
    const { name, role, seeds } = this.options;
    const isStoreWorker = role === 'store' && this.state.get(`process/${name}`)?.workerOf !== undefined;
    return !isStoreWorker && seeds.some((seed) => placeOf(seed) === place);
  }

  async #enroll(seed: Address): Promise<void> {
    const { clusterId, name, role, zone, adminToken } = this.options;
    this.state.merge(
      (await enroll(this.client, seed, adminToken(), { for: 'process', clusterId, name, role, zone }, this.#patience)).entries,
    );
  }

  /** Records a failure, and logs it once. An unreachable store node is not logged, because the wire reports it already. */
  #failed(place: string, error: Error): void {
    const before = this.#failures.get(place);
    if (before === undefined) this.clock.activity?.note();
    const timeouts = error instanceof NoResponse && error.hasTimedOut ? (before?.timeouts ?? 0) + 1 : 0;
    const pauseMs = timeouts === 0 ? 0 : backoffMs(timeouts, ...SLOW_PAUSE_MS, Math.random());
    this.#failures.set(place, { timeouts, retryAtMs: this.clock.monotonicMs() + pauseMs });
    if ((error instanceof NoResponse && error.kind !== 'untrusted') || this.#warned.has(place)) return;
    this.#warned.add(place);
    this.log.warn({ address: place, reason: error.message }, 'cannot read the cluster state from a store node');
  }
}

const placeOf = (source: Address): string => textOfAddresses([source]);

/** Whether either end does not know the other's key. */
const isStranger = (error: unknown): boolean =>
  error instanceof NoResponse ? error.kind === 'untrusted' : (error as TriptychError).code === 'AUTHENTICATION_REQUIRED';
