/** A replica's side of replica-messages.ts, after its enrollment. It takes the place of ../sync/state-pulls.ts. */
import {
  ADMIN_API,
  type AdminCall,
  callTo,
  type ProcessAddress,
  type ReplicaReport,
  type ReportReply,
  type UserDataRequest,
} from '@app/admin-api';
import type { CertifiedKey } from '@app/certificates';
import { type ListRights, TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { NoResponse } from '../admin-client.js';
import type { ReplicaIdentity } from '../agent-directory.js';
import { storesIn } from '../principals.js';
import { change } from '../state-keys.js';
import { placeOf } from '../sync/pull-schedule.js';
import { SYNC_TIMEOUT_MS, type SyncContext, waitAtMost } from '../sync/sync-context.js';

/** A store node that has restarted lists the replica again within this time. */
const REPORT_EVERY_MS = 5_000;
/** A store node that restarts, or has yet to learn of the credential, fails a few reports. */
const WARN_AT_FAILURES = 10;
const CANNOT_REPORT = 'cannot report to a store node; will retry';
const RESTORE_ADVICE = 'A cluster that was restored from a backup must issue a new credential';
const LEAVE_TIMEOUT_MS = 500;
const USER_DATA_TIMEOUT_MS = 30_000;

export class ReplicaReports {
  /** For the process's own decisions. The store nodes enforce the rights in its certificate. */
  readonly rights: ListRights;
  #address: ProcessAddress | null = null;
  #digest = '';
  #rotation = 0;
  /** When each store node last responded, by its address. A failure deletes the entry. */
  readonly #reachedAtMs = new Map<string, number>();
  /** The number of consecutive failures that need the same warning, by address. */
  readonly #failures = new Map<string, { readonly warning: string; readonly count: number }>();
  readonly #inFlight = new Map<string, Promise<unknown>>();

  constructor(
    private readonly context: SyncContext,
    readonly identity: ReplicaIdentity,
  ) {
    this.rights = identity.rights;
  }

  /** Lists this replica at all store nodes. Call it once the admin port is open. */
  listensOn(adminPort: number): void {
    this.#address = { ...this.context.options.address, adminPort };
    this.#reachedAtMs.clear();
    this.tick();
  }

  /** Reports to the next store node, and to all that are due. Call it about once a second. */
  tick(): void {
    const stores = this.#stores();
    const next = stores[this.#rotation++ % stores.length];
    const nowMs = this.context.clock.monotonicMs();
    for (const store of stores) {
      const place = placeOf(store);
      const isDue = store === next || nowMs - (this.#reachedAtMs.get(place) ?? -Infinity) >= REPORT_EVERY_MS;
      if (!isDue || this.#inFlight.has(place)) continue;
      const settled = (): boolean => this.#inFlight.delete(place);
      this.#inFlight.set(place, this.#report(store).then(settled, settled));
    }
  }

  /** @throws TriptychError with the reason */
  async renewCertificate(): Promise<CertifiedKey> {
    return (await this.#atAnyStore((store) => this.#report(store, true))).issued!;
  }

  /**
   * Has a built-in gateway export or erase a user, which involves lists that this application cannot reach.
   * @throws TriptychError ACCESS_DENIED if the credential does not allow it, SERVICE_UNREACHABLE, or the gateway's error
   */
  userData(request: UserDataRequest): Promise<object> {
    const body = { pass: this.identity.pass, request };
    const call = callTo(ADMIN_API.relayUserData, { body, timeoutMs: USER_DATA_TIMEOUT_MS });
    return this.#atAnyStore((store) => this.#call(store, call));
  }

  /** A store node that misses this lists the replica until it expires. */
  leave(): Promise<void> {
    this.#address = null;
    const leaveAt = async (store: Address): Promise<void> => {
      await this.#inFlight.get(placeOf(store));
      await this.#report(store);
    };
    return waitAtMost(this.context.clock, LEAVE_TIMEOUT_MS, () => Promise.allSettled(this.#stores().map(leaveAt)));
  }

  async #report(store: Address, needsCertificate = false): Promise<ReportReply> {
    const { options, state, client, clock, log } = this.context;
    const { name, zone, program, requiresTokens } = options;
    const { pass } = this.identity;
    const body: ReplicaReport = {
      pass,
      zone,
      program,
      requiresTokens,
      address: this.#address,
      digest: this.#digest,
      needsCertificate,
    };
    try {
      const call = callTo(ADMIN_API.reportReplica, { body, timeoutMs: SYNC_TIMEOUT_MS });
      const reply = await this.#call(store, call);
      this.#reachedAtMs.set(placeOf(store), clock.monotonicMs());
      this.#failures.delete(placeOf(store));
      this.#digest = reply.digest;
      if (reply.entries !== undefined) state.merge(reply.entries);
      return reply;
    } catch (error) {
      this.#reachedAtMs.delete(placeOf(store));
      const [warning, before] = [this.#warningFor(error), this.#failures.get(placeOf(store))];
      const count = before?.warning === warning ? before.count + 1 : 1;
      this.#failures.set(placeOf(store), { warning, count });
      if (count === WARN_AT_FAILURES) log.warn({ address: placeOf(store), reason: (error as Error).message }, warning);
      if (error instanceof TriptychError && error.reasonCode === 'revoked')
        state.set(change(`removed/${client.key}`, { name, role: 'application' }));
      throw error;
    }
  }

  /** A restored cluster has new keys and no credentials. While any node still accepts this replica, the cause is another. */
  #warningFor(error: unknown): string {
    const isUnknown =
      error instanceof NoResponse ? error.kind === 'untrusted' : (error as TriptychError).reasonCode === 'join-token-unknown';
    return isUnknown && this.#reachedAtMs.size === 0 ? `${CANNOT_REPORT}. ${RESTORE_ADVICE}` : CANNOT_REPORT;
  }

  /** Begins with the node that responded last, and tries another only if the call was not received. */
  async #atAnyStore<T>(send: (store: Address) => Promise<T>): Promise<T> {
    const reachedAtMs = (store: Address): number => this.#reachedAtMs.get(placeOf(store)) ?? -1;
    for (const store of this.#stores().sort((a, b) => reachedAtMs(b) - reachedAtMs(a)))
      try {
        return await send(store);
      } catch (error) {
        if (!(error instanceof NoResponse)) throw error;
        if (error.kind === 'lost')
          throw new TriptychError('DEADLINE_EXCEEDED', 'a store node did not respond', {}, { cause: error });
      }
    throw new TriptychError('SERVICE_UNREACHABLE', 'no store node responds on its admin port');
  }

  #call<T>(store: Address, call: AdminCall<T>): Promise<T> {
    const { client, state } = this.context;
    return client.call({ ...store, isTrusted: (shown) => storesIn(state).some(({ key }) => key === shown) }, call);
  }

  #stores(): Address[] {
    return storesIn(this.context.state).map(({ address }) => ({ host: address.host, port: address.adminPort }));
  }
}
