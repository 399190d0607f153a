/**
 * The checks that run after all faults have ended. Replicas must converge without help, every list must match its history and
 * accept writes, and nothing may leak.
 */
import type { Observable } from 'rxjs';
import type { CallContext } from '@app/contracts';
import { checkConvergence, checkHistory, type HistoryRecorder, type ReadOperation, type Violation } from '@app/history';
import { addOf, favorites, type TestCluster } from '@app/store/testing';
import type { SimClock } from '@app/time';
import { collectCounts } from './coverage.js';
import { shownOf } from './device.js';
import { isPresent } from './fault.js';
import type { FaultLimits } from './fault-limits.js';
import type { Gateway } from './gateway.js';
import { additionalUsers, type SeedProfile, SLOW_HINTS } from './seed-profile.js';

export interface CheckedRun {
  readonly cluster: TestCluster;
  readonly profile: SeedProfile;
  readonly clients: readonly Gateway[];
  /** All users, including the idle ones, whose lists were written only once. */
  readonly users: readonly string[];
  readonly idleUsers: readonly string[];
  readonly history: HistoryRecorder;
  readonly coverage: Record<string, number>;
  /** Violations found so far. The checks append to this list. */
  readonly violations: Violation[];
  readonly limits: FaultLimits;
  /** A context with more actors than this is growing without bound. */
  readonly actorsAtMost: number;
  context(): CallContext;
  count(what: string, times?: number): void;
  collectStats(node: string): void;
}

export const REQUEST_TIMEOUT_MS = 2_000;
/** The only film of an idle list. */
export const IDLE_FILM = 'f0';
/** Time for a cluster without faults or traffic to settle, including backoff, rebuilds and slow anti-entropy rounds. */
export const MAX_RECOVERY_MS = 180_000;
export const POLL_EVERY_MS = 1_000;
/** Exceeds every deadline in a node, so all of a stopped node's work ends within this time. */
const SHUTDOWN_MS = 70_000;

export class FinalChecks {
  #endedMs = 0;
  /** The nodes that have been whole since the faults ended. */
  readonly #recovered = new Set<string>();

  constructor(private readonly run: CheckedRun) {}

  /** When the run ended, in virtual ms; 0 if the cluster did not recover. */
  get endedMs(): number {
    return this.#endedMs;
  }

  checkAll(): void {
    const { cluster, history, violations } = this.run;
    if (!this.checkRecovery()) return;
    const seen = this.readBack('final');
    violations.push(...checkHistory([...history.operations, ...seen]), ...checkConvergence(this.replicaStates()));
    this.checkWrites();
    this.stop();
    violations.push(...leaksIn(cluster.clock, [cluster.network]));
  }

  /** Waits for the replicas to converge, and compares them. Returns false if the cluster has not recovered. */
  checkRecovery(): boolean {
    const { cluster, violations } = this.run;
    const { clock } = cluster;
    // No reads yet: hints and anti-entropy must make replicas equal without read repair.
    const beganMs = clock.monotonicMs();
    this.#waitUntilQuiet();
    this.run.count('recovery, virtual seconds', Math.round((clock.monotonicMs() - beganMs) / 1_000));
    const damaged = this.#memberNames.find((name) => !this.#isWhole(name));
    if (!cluster.isSettled)
      this.#report('no-progress', `a membership change has not finished: ${JSON.stringify(cluster.membership)}`);
    else if (damaged !== undefined)
      this.#report('no-progress', `${damaged} has not recovered within ${MAX_RECOVERY_MS} ms: ${this.#stateOf(damaged)}`);
    else {
      violations.push(...checkConvergence(this.replicaStates()));
      this.#checkIdle();
      return true;
    }
    return false;
  }

  /**
   * Reads each active list through every gateway at ALL. A list that was read only at LINEARIZABLE is read at that level, which
   * its stricter check requires.
   */
  readBack(when: string): ReadOperation[] {
    const { profile, clients } = this.run;
    const plainLists = additionalUsers(profile).map((user) => ({ user, reads: ['QUORUM'] }));
    return [...profile.lists, ...plainLists].flatMap(({ user, reads }) =>
      clients.flatMap(({ store, name, region }): ReadOperation[] => {
        const level = reads.every((one) => one === 'LINEARIZABLE') ? 'LINEARIZABLE' : 'ALL';
        const request = { ...favorites(user), limit: 500, level } as const;
        const read = this.#retryUntilDone(`read of ${user} through ${name}`, () => store.list(request, this.run.context()));
        if (read === null) return [];
        const { startMs, endMs, result } = read;
        return [
          {
            id: `${when}-${user}-${name}`,
            session: name,
            user,
            level,
            startMs,
            endMs,
            outcome: 'acknowledged',
            kind: 'read',
            regions: [region],
            ...shownOf(result.items, profile),
          },
        ];
      }),
    );
  }

  /** Advances time until the cluster is quiet, for at most MAX_RECOVERY_MS. */
  #waitUntilQuiet(): void {
    const { clock } = this.run.cluster;
    const untilMs = clock.monotonicMs() + MAX_RECOVERY_MS + this.#slowReplayMs();
    while (!this.#isQuiet() && clock.monotonicMs() < untilMs) clock.advance(POLL_EVERY_MS);
  }

  /** Returns how long the profile's own throttle holds back the longest queue of hints. */
  #slowReplayMs(): number {
    const { cluster, profile } = this.run;
    if (profile.repair !== 'slow hints and slow trees') return 0;
    const queuedBytes = this.#memberNames.map((name) => (cluster.isUp(name) ? cluster.node(name).stats().hints.waitingBytes : 0));
    return (1_000 * Math.max(...queuedBytes)) / SLOW_HINTS.bytesPerSecond;
  }

  #isQuiet(): boolean {
    const { cluster, users } = this.run;
    const isIdle = (name: string): boolean => this.#isWhole(name) && cluster.node(name).stats().hints.waitingCount === 0;
    if (!cluster.isSettled || !this.#memberNames.every(isIdle)) return false;
    return users.every((user) => new Set(cluster.replicasOf(user).map((name) => cluster.digestAt(name, user))).size === 1);
  }

  /** Every pull round advances a node's log position, so the witnesses of all nodes may never be up to date at the same time. */
  #isWhole(name: string): boolean {
    const { limits } = this.run;
    if (this.#recovered.has(name)) return limits.isUndamaged(name);
    if (limits.isWhole(name)) this.#recovered.add(name);
    return this.#recovered.has(name);
  }

  /** The machines whose nodes are members. Excludes nodes whose join was rejected. */
  get #memberNames(): string[] {
    const { cluster } = this.run;
    return cluster.membership.members.map(({ node }) => node as string).filter((name) => isPresent(cluster, name));
  }

  #stateOf(name: string): string {
    const { cluster } = this.run;
    if (!cluster.isUp(name)) return 'down';
    const { damagedRows, slotSync, witness } = cluster.node(name).stats();
    return JSON.stringify({ damagedRows, slotSync, witness });
  }

  /** Returns the digest and films of each list on each of its replicas. */
  replicaStates(): Map<string, Map<string, { digest: string; films: string[] }>> {
    const { cluster, users } = this.run;
    return new Map(
      users.map((user) => [
        user,
        new Map(
          cluster
            .replicasOf(user)
            .map((name) => [name, { digest: cluster.digestAt(name, user), films: cluster.locally(name, user) }]),
        ),
      ]),
    );
  }

  /**
   * Checks that idle lists are on their current replicas, even though no request has repaired them since the membership changed.
   */
  #checkIdle(): void {
    const { cluster, idleUsers } = this.run;
    for (const user of idleUsers) {
      for (const name of cluster.replicasOf(user)) {
        const films = cluster.locally(name, user);
        if (films.join() !== IDLE_FILM) this.#report('add-lost', `${name} has {${films.join()}} in the idle list ${user}`);
      }
    }
  }

  /** Each list must accept writes at ALL through every gateway, and they must leave nothing behind. */
  checkWrites(): void {
    const { profile, clients } = this.run;
    for (const { user } of profile.lists) {
      for (const { store, name } of clients) {
        const request = { ...favorites(user), item: `after-${name}`, operation: addOf(), level: 'ALL' } as const;
        this.#retryUntilDone(`write of ${user} through ${name}`, () => store.write(request, this.run.context()));
      }
    }
    // A device with a short deadline may leave a hint even without faults.
    this.#waitUntilQuiet();
    this.#checkSize();
  }

  /** Retries for a while, because a restarted node has to ask its peers before it may vote. */
  #retryUntilDone<T>(what: string, begin: () => Observable<T>): { startMs: number; endMs: number; result: T } | null {
    const { cluster } = this.run;
    const { clock } = cluster;
    const untilMs = clock.monotonicMs() + MAX_RECOVERY_MS;
    for (;;) {
      const startMs = clock.monotonicMs();
      const call = cluster.begin(begin());
      clock.runUntil(() => call.state !== 'waiting', 2 * REQUEST_TIMEOUT_MS);
      if (call.state === 'done') return { startMs, endMs: clock.monotonicMs(), result: call.result };
      if (clock.monotonicMs() > untilMs) {
        this.#report('no-progress', `${what} still fails after all faults ended: ${call.error?.code}`);
        return null;
      }
      clock.advance(POLL_EVERY_MS);
    }
  }

  #checkSize(): void {
    const { cluster, users, coverage, actorsAtMost } = this.run;
    for (const name of cluster.nodes) {
      const node = cluster.node(name);
      const { damagedRows, hints } = node.stats();
      if (damagedRows > 0) this.#report('no-progress', `${name} still has ${damagedRows} damaged rows`);
      if (hints.waitingCount > 0) this.#report('leak', `${name} still has ${hints.waitingCount} hints`);
      for (const user of users.filter((each) => cluster.replicasOf(each).includes(name))) {
        const { actorCount } = node.rows.header(favorites(user)).context;
        coverage['actors in a context, at most'] = Math.max(coverage['actors in a context, at most'] ?? 0, actorCount);
        if (actorCount > actorsAtMost)
          this.#report(
            'context-grew',
            `${actorCount} actors in the context of ${user} at ${name}, at most ${actorsAtMost} expected`,
          );
      }
    }
  }

  stop(): void {
    const { cluster, clients, coverage } = this.run;
    this.#endedMs = cluster.clock.monotonicMs();
    for (const { store } of clients) {
      collectCounts(store.stats(), coverage, 'gateway.');
      store.stop();
    }
    for (const name of cluster.nodes) {
      this.run.collectStats(name);
      cluster.node(name).stop();
    }
  }

  #report(rule: Violation['rule'], what: string): void {
    this.run.violations.push({ rule, what, operations: [] });
  }
}

/** Checks that no timer or call remains. Call it after stopping every process. */
export function leaksIn(clock: SimClock, networks: readonly { readonly openCalls: number }[]): Violation[] {
  clock.advance(SHUTDOWN_MS);
  const left = { timers: clock.pending, calls: networks.reduce((sum, { openCalls }) => sum + openCalls, 0) };
  return Object.entries(left)
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => ({ rule: 'leak', what: `${count} ${kind} are left after the stop`, operations: [] }));
}
