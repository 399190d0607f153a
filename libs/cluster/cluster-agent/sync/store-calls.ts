/** The calls with which a process reads the cluster state from one store node, and reports about itself. See ../routes/sync-routes.ts. */
import { ReplaySubject } from 'rxjs';
import { ADMIN_API, type AdminCall, type AuditEntry, callTo, type ProcessAddress, type SyncRequest } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { NoResponse } from '../admin-client.js';
import { enroll } from '../enrollment.js';
import { processesIn } from '../principals.js';
import { change } from '../state-keys.js';
import { placeOf } from './pull-schedule.js';
import { patienceIn, SYNC_TIMEOUT_MS, type SyncContext } from './sync-context.js';

const CLAIM_TIMEOUT_MS = 2_000;
/** Longer than the interval between the pulls of an idle gateway. */
const GUARDED_FOR_MS = 15_000;
export const AUDIT_BATCH_MAX = 50;

export class StoreCalls {
  /** Emits the reason if this process turns out to be a copy of another one that is running. */
  readonly conflict$ = new ReplaySubject<string>(1);
  readonly #audit: AuditEntry[] = [];
  #guarded: { readonly names: readonly string[]; readonly untilMs: number } = { names: [], untilMs: 0 };

  /** @param onEntries is called when a store node's state has differed from this process's */
  constructor(
    private readonly context: SyncContext,
    private readonly onEntries: () => void,
  ) {}

  /** The applications that a store node has recently named as requiring tokens. A node that has just started knows of none. */
  get guardedApplications(): readonly string[] {
    return this.context.clock.monotonicMs() < this.#guarded.untilMs ? this.#guarded.names : [];
  }

  /** Whether audit entries are waiting for the next exchange. */
  get hasReports(): boolean {
    return this.#audit.length > 0;
  }

  /** Sends the call only if a known store node responds at the address. */
  call<T>(source: Address, call: AdminCall<T>): Promise<T> {
    const { client, state } = this.context;
    const isTrusted = (key: string): boolean => processesIn(state).some((one) => one.role === 'store' && one.key === key);
    return client.call({ ...source, isTrusted }, call);
  }

  /** Queues a gateway's audit entry for the next exchange. */
  report(entry: AuditEntry): void {
    if (this.#audit.length < AUDIT_BATCH_MAX) this.#audit.push(entry);
  }

  /** Exchanges with a store node, and enrolls first if the node is a seed that does not know this process. */
  async pull(source: Address): Promise<void> {
    const { options, state, client } = this.context;
    const { clusterId, name, role, zone, address, adminToken } = options;
    const patience = patienceIn(this.context);
    await this.exchange(source, address, SYNC_TIMEOUT_MS, patience).catch(async (error: unknown) => {
      if (!isStranger(error) || !this.#mayEnrollAt(source)) throw error;
      const applicant = { for: 'process', clusterId, name, role, zone } as const;
      state.merge((await enroll(client, source, adminToken(), applicant, patience)).entries);
      await this.exchange(source, address, SYNC_TIMEOUT_MS, patience);
    });
  }

  /** Merges the store node's state into this process's, and reports this process's address. */
  async exchange(source: Address, address: ProcessAddress | null, timeoutMs: number, patience = 1): Promise<void> {
    const { options, state, client } = this.context;
    const { role, name, startedAtMs, requiresTokens } = options;
    const audit = this.#audit.splice(0);
    const body: SyncRequest = { digest: state.digestFor(role), address, startedAtMs, audit, requiresTokens };
    try {
      const call = callTo(ADMIN_API.sync, { body, timeoutMs, patience });
      const { entries, mustClaim, guardedApplications: names } = await this.call(source, call);
      if (names !== undefined) this.#guarded = { names, untilMs: this.context.clock.monotonicMs() + GUARDED_FOR_MS };
      if (entries !== undefined) {
        state.merge(entries);
        this.onEntries();
      }
      // A claim that fails is requested again by the next response.
      const conflict = mustClaim ? await this.claim(source, false).catch(() => null) : null;
      if (conflict !== null) this.conflict$.next(conflict);
    } catch (error) {
      for (const entry of audit) this.report(entry);
      // This rejection is authentic, because it comes from a known store node.
      if (error instanceof TriptychError && error.reasonCode === 'revoked')
        state.set(change(`removed/${client.key}`, { name, role }));
      throw error;
    }
  }

  /** Resolves to the reason why this process must not run, or to null. */
  async claim(source: Address, isStarting: boolean): Promise<string | null> {
    const { address, startedAtMs, program, zone } = this.context.options;
    const body = { address, startedAtMs, program, zone, isStarting };
    const patience = isStarting ? 1 : patienceIn(this.context);
    const call = callTo(ADMIN_API.claimAddress, { body, timeoutMs: CLAIM_TIMEOUT_MS, patience });
    return (await this.call(source, call)).conflict;
  }

  /**
   * A seed would record an additional store worker as a host of its own, which would count toward majorities. The seed learns of
   * the worker from the other store nodes instead. A gateway worker must enroll, because it may know none of today's store nodes.
   */
  #mayEnrollAt(source: Address): boolean {
    const { name, role, seeds } = this.context.options;
    const isStoreWorker = role === 'store' && this.context.state.get(`process/${name}`)?.workerOf !== undefined;
    return !isStoreWorker && seeds.some((seed) => placeOf(seed) === placeOf(source));
  }
}

/** Whether either end does not know the other's key. */
const isStranger = (error: unknown): boolean =>
  error instanceof NoResponse ? error.kind === 'untrusted' : (error as TriptychError).code === 'AUTHENTICATION_REQUIRED';
