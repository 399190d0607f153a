/** Sends a store node's cluster state to other processes: every write at once, and the whole state where pulls are not enough. */
import { ADMIN_API, callTo, type StartedProcess, type StateEntries } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { waitUntil } from '@app/runtime';
import { neighborsOf } from '../neighbors.js';
import { processesIn, storesIn } from '../principals.js';
import type { StateChanges } from '../state-keys.js';
import { patienceIn, SYNC_TIMEOUT_MS, type SyncContext, waitAtMost, withMajority } from './sync-context.js';

const ACKNOWLEDGEMENT_MAX_BYTES = 64 * 1024;
const PUSH_AGAIN_MS = 200;
/** A gateway that is restored from an old directory needs the state again. */
const PUSH_TO_GATEWAY_AGAIN_MS = 300_000;

export class StatePushes {
  #gatewayIndex = 0;
  /** When this node last pushed the state to each gateway. */
  readonly #pushedAtMs = new Map<string, number>();

  constructor(private readonly context: SyncContext) {}

  /** See `StoreAgent.write`. */
  async write(changes: StateChanges): Promise<void> {
    const { state } = this.context;
    const changed = state.set(changes);
    // A join token and the initial members rely on this node's own copy, even without a majority.
    await state.saved();
    // Earlier entries are sent too, so that no node receives a new key without the revocation that caused it.
    const earlier = Object.entries(state.entriesFor('store')).filter(([key]) => !/^(?:audit|enrollment)\//.test(key));
    const entries = { ...Object.fromEntries(earlier), ...changed };
    for (const store of storesIn(state)) if (store.workerOf !== undefined) void this.#push(store, entries);
    const failed = await withMajority(state, async (store) => {
      if (!(await this.#push(store, entries))) throw new Error('not stored');
    });
    if (failed === null) return;
    const message = `a majority of the store nodes must store the change, but ${failed} did not; the change may still take effect`;
    throw new TriptychError('STORE_WRITE_UNCERTAIN', message);
  }

  /** See `StoreAgent.untilApplied`. */
  async untilApplied(timeoutMs: number, replicas: ReadonlyMap<StartedProcess, StateEntries>): Promise<string[]> {
    const { state, clock } = this.context;
    const own = processesIn(state).filter((process): process is StartedProcess => process.address !== null);
    const started = [...own, ...replicas.keys()];
    const lagging = new Set(started.map(({ name }) => name));
    const pushTo = async (process: StartedProcess, signal: AbortSignal): Promise<void> => {
      await waitUntil(() => this.#push(process, replicas.get(process) ?? state.entriesFor(process.role)), {
        intervalMs: PUSH_AGAIN_MS,
        signal,
        clock,
      });
      lagging.delete(process.name);
    };
    await waitAtMost(clock, timeoutMs, (signal) => Promise.allSettled(started.map((process) => pushTo(process, signal))));
    return [...lagging];
  }

  /**
   * Pushes the state to the next gateway that has this node as a neighbor. Gateways normally pull the state, but a gateway cannot
   * pull if every store node changed its address while the gateway was down. One push tells it this node's address.
   */
  async pushToNextGateway(): Promise<void> {
    const { options, state, clock } = this.context;
    const stores = storesIn(state);
    const nowMs = clock.monotonicMs();
    const gateways = processesIn(state).filter(
      (one): one is StartedProcess =>
        one.role === 'gateway' &&
        one.address !== null &&
        nowMs - (this.#pushedAtMs.get(one.key) ?? -Infinity) >= PUSH_TO_GATEWAY_AGAIN_MS &&
        neighborsOf(one.name, stores).some(({ name }) => name === options.name),
    );
    if (gateways.length === 0) return;
    const gateway = gateways[this.#gatewayIndex++ % gateways.length]!;
    if (await this.#push(gateway, state.entriesFor('gateway'))) this.#pushedAtMs.set(gateway.key, nowMs);
  }

  /** Resolves to whether the process has stored the entries. */
  async #push({ name, key, address }: StartedProcess, entries: StateEntries): Promise<boolean> {
    const { options, state, client } = this.context;
    if (name === options.name) return (await state.saved()) === null;
    const target = { host: address.host, port: address.adminPort, isTrusted: (shown: string) => shown === key };
    const limits = {
      responseMaxBytes: ACKNOWLEDGEMENT_MAX_BYTES,
      timeoutMs: SYNC_TIMEOUT_MS,
      patience: patienceIn(this.context),
    };
    return client.call(target, callTo(ADMIN_API.pushEntries, { body: { entries }, ...limits })).then(
      () => true,
      () => false,
    );
  }
}
