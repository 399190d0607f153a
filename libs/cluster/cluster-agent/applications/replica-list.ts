/**
 * The replicas that have reported to this store node recently. The list is only in memory. Entries in the cluster state would need
 * a replicated write for each heartbeat and a tombstone for each restart, and would let untrusted code fill the state.
 */
import type { Replica } from '@app/admin-api';
import { applicationOfReplica } from '@app/contracts';
import type { Clock } from '@app/time';
import type { ClusterState } from '../cluster-state.js';
import { credentialWith } from '../principals.js';

/** An idle replica reports every 10 seconds. */
export const REPLICA_EXPIRY_MS = 30_000;
/** Further replicas of a credential work, but are not listed. */
const LISTED_MAX = 1_000;

export const applicationText = (application: string): string => `the application ${application}`;

export class ReplicaList {
  readonly #byKey = new Map<string, { readonly replica: Replica; readonly reportedAtMs: number }>();

  constructor(
    private readonly state: ClusterState,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  reported(replica: Replica): void {
    const isSibling = ({ credentialId }: Replica): boolean => credentialId === replica.credentialId;
    if (this.#byKey.has(replica.key) || this.all().filter(isSibling).length < LISTED_MAX)
      this.#byKey.set(replica.key, { replica, reportedAtMs: this.clock.monotonicMs() });
  }

  left(key: string): void {
    this.#byKey.delete(key);
  }

  /** Forgets the replica if it has expired, or its credential has been revoked. */
  withKey(key: string): Replica | undefined {
    const known = this.#byKey.get(key);
    if (known === undefined) return undefined;
    const isRecent = this.clock.monotonicMs() - known.reportedAtMs <= REPLICA_EXPIRY_MS;
    if (isRecent && credentialWith(this.state, known.replica.credentialId) !== undefined) return known.replica;
    this.left(key);
    return undefined;
  }

  /** Returns the sorted names of the applications that have a replica which requires tokens. */
  guardedApplications(): string[] {
    return [
      ...new Set(this.all().flatMap(({ name, requiresTokens }) => (requiresTokens ? applicationOfReplica(name) : []))),
    ].sort();
  }

  all(): Replica[] {
    return [...this.#byKey.keys()].flatMap((key) => this.withKey(key) ?? []);
  }
}
