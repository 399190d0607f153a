/** Keeps a process's copy of the cluster state current: it makes the calls of store-calls.ts when pull-schedule.ts says so. */
import type { AdminCall } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { type Address, ConfigurationError } from '@app/environment';
import { NoResponse } from '../admin-client.js';
import { placeOf, PullSchedule } from './pull-schedule.js';
import { StoreCalls } from './store-calls.js';
import { SYNC_TIMEOUT_MS, type SyncContext, waitAtMost, withMajority } from './sync-context.js';

const LEAVE_TIMEOUT_MS = 500;
const LATEST_WAIT_MS = 1_000;
const FIRST_PULL_WAIT_MS = 15_000;

export class StatePulls {
  /** Whether this node seems to reach no majority of the store nodes. Between refreshes, its neighbors stand for all of them. */
  isCutOff = false;
  /** When the last successful pull ended, in monotonic time. */
  pulledAtMs = -Infinity;
  readonly calls: StoreCalls;
  readonly #schedule: PullSchedule;
  readonly #warned = new Set<string>();
  #lastReached: Address | null = null;

  constructor(private readonly context: SyncContext) {
    this.#schedule = new PullSchedule(context);
    this.calls = new StoreCalls(context, () => this.#schedule.stopSkipping());
  }

  /** Whether a store node has responded since this process started. */
  get hasSynced(): boolean {
    return this.#lastReached !== null;
  }

  /**
   * Makes the first pull. Only a first start waits for it. Any later start first asks whether this process is a copy, and continues if
   * no store node responds.
   * @throws ConfigurationError if this process is a copy of one that is running
   */
  async start(isFirstStart: boolean): Promise<void> {
    if (isFirstStart) return this.pullFromAny();
    const claims = this.#schedule.claimSources().map((source) => this.calls.claim(source, true));
    const conflict = await Promise.any(claims).catch(() => null);
    if (conflict !== null) throw new ConfigurationError(conflict);
    void this.pullFromAny();
  }

  /** Pulls from several store nodes, and resolves as soon as one has responded or all have failed, or the wait is over. */
  pullFromAny(): Promise<void> {
    const pulls = this.#schedule.firstSources().map((source) => this.#pull(source));
    return waitAtMost(this.context.clock, FIRST_PULL_WAIT_MS, () => Promise.any(pulls));
  }

  /** After the first response, waits briefly for the others, because that node may have just restarted with an old state. */
  async pullFromAll(): Promise<void> {
    const pulls = this.#schedule.firstSources().map((source) => this.calls.pull(source).then(() => (this.#lastReached = source)));
    await waitAtMost(this.context.clock, FIRST_PULL_WAIT_MS, () => Promise.any(pulls));
    await waitAtMost(this.context.clock, LATEST_WAIT_MS, () => Promise.allSettled(pulls));
  }

  async pullFromNext(): Promise<void> {
    if (!this.hasSynced) return this.pullFromAny();
    const source = this.#schedule.nextSource();
    if (source === undefined) return;
    await this.#pull(source).catch(() => {});
    if (this.context.options.role === 'store') this.isCutOff = this.#schedule.hasLostMostNeighbors;
  }

  /** See `StoreAgent.refresh`. */
  async refresh(): Promise<void> {
    const { options, state } = this.context;
    const failed = await withMajority(state, async ({ name, address: { host, adminPort: port } }) => {
      if (name !== options.name) await this.calls.exchange({ host, port }, options.address, SYNC_TIMEOUT_MS);
    });
    this.isCutOff = failed !== null;
    if (failed === null) return;
    const message = `${options.name} needs a majority of the store nodes, but cannot reach ${failed}`;
    throw new TriptychError('STORE_QUORUM_UNAVAILABLE', message, {}, { reasonCode: 'no-majority' });
  }

  /** Calls the store node that responded last. */
  callStore<T>(call: AdminCall<T>): Promise<T> {
    if (this.#lastReached === null) return Promise.reject(new NoResponse('no store node has responded yet', 'unsent'));
    return this.calls.call(this.#lastReached, call);
  }

  /** Deletes the entry of a transient gateway. If that fails, an operator can remove the gateway. */
  async leave(): Promise<void> {
    const { options, state } = this.context;
    if (this.#lastReached === null || !state.get(`process/${options.name}`)?.isTransient) return;
    await this.calls.exchange(this.#lastReached, null, LEAVE_TIMEOUT_MS).catch(() => {});
  }

  async #pull(source: Address): Promise<void> {
    const place = placeOf(source);
    if (!this.#schedule.begin(source)) throw new NoResponse(`${place} has not responded yet`, 'unsent');
    try {
      await this.calls.pull(source);
      this.#lastReached = source;
      this.pulledAtMs = this.context.clock.monotonicMs();
      this.#warned.delete(place);
      this.#schedule.end(source, 'done');
    } catch (error) {
      this.#schedule.end(source, error instanceof NoResponse && error.hasTimedOut ? 'timed-out' : 'failed');
      this.#warnOnce(place, error as Error);
      throw error;
    }
  }

  /** An unreachable store node is not logged, because the wire reports it already. */
  #warnOnce(place: string, error: Error): void {
    if ((error instanceof NoResponse && error.kind !== 'untrusted') || this.#warned.has(place)) return;
    this.#warned.add(place);
    this.context.log.warn({ address: place, reason: error.message }, 'cannot read the cluster state from a store node');
  }
}
