/** One cluster of a simulated run with its gateways, as faults, devices and the final checks see it. */
import type { CallContext } from '@app/contracts';
import type { HistoryRecorder, Violation } from '@app/history';
import { ageRows, favorites, type TestCluster } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { collectCounts } from './coverage.js';
import type { FaultScene, Trap } from './fault.js';
import { FaultInjector } from './fault-injector.js';
import { FaultLimits } from './fault-limits.js';
import { healAll } from './faults.js';
import { FinalChecks, REQUEST_TIMEOUT_MS, type CheckedRun } from './final-checks.js';
import { gatewayIn, type Gateway } from './gateway.js';
import type { ReleaseChanges } from './release-changes.js';
import type { RunRecord } from './run-record.js';
import { additionalUsers, type SeedProfile } from './seed-profile.js';
import { checkLoadedSummary, checkNothingCorrected } from './summary-checks.js';
import { injectZoneFaults } from './zone-faults.js';

/** Zones with a gateway. */
const ZONES = ['a', 'b', 'c'];

export interface SceneParts {
  readonly record: RunRecord;
  readonly random: SeededRandom;
  readonly profile: SeedProfile;
  readonly cluster: TestCluster;
  readonly releases: ReleaseChanges;
}

export class ClusterScene implements FaultScene, CheckedRun {
  readonly record: RunRecord;
  readonly random: SeededRandom;
  readonly profile: SeedProfile;
  readonly cluster: TestCluster;
  readonly clients: readonly Gateway[];
  /** Users whose lists are written once. Also part of `users`. */
  readonly idleUsers: readonly string[];
  readonly users: readonly string[];
  readonly films: readonly string[];
  readonly history: HistoryRecorder;
  readonly coverage: Record<string, number>;
  readonly violations: Violation[];
  readonly limits = new FaultLimits(this);
  readonly checks = new FinalChecks(this);
  readonly #faults = new FaultInjector(this);
  readonly #releases: ReleaseChanges;
  #endedProcesses = 0;

  constructor({ record, random, profile, cluster, releases }: SceneParts) {
    [this.record, this.random, this.profile, this.cluster, this.#releases] = [record, random, profile, cluster, releases];
    ({ history: this.history, coverage: this.coverage, violations: this.violations } = record);
    this.idleUsers = Array.from({ length: profile.idleLists }, (_, index) => `idle-${index}`);
    this.users = [...profile.lists.map(({ user }) => user), ...additionalUsers(profile), ...this.idleUsers];
    this.films = profile.films;
    cluster.onStart = (name) => checkLoadedSummary(this, name);
    cluster.onEnd = (name) => {
      this.#endedProcesses++;
      this.collectStats(name);
    };
    cluster.network.onDelivery = (message) => {
      const { from, to, kind, isReply } = message;
      if (isReply) this.count(`reply: ${kind}`);
      this.trace(`${cluster.clock.monotonicMs()} ${from} ${to} ${kind}`);
      return this.#faults.springTraps(message);
    };
    this.clients = ZONES.map((zone) => gatewayIn(zone, cluster, random));
  }

  ageLists(): void {
    const { earlierStarts } = this.profile;
    if (earlierStarts === undefined) return;
    ageRows(this.cluster, this.users.map(favorites), earlierStarts);
    this.count('profile: aged lists');
  }

  beginFaults(): void {
    const { plainUsers } = this.profile;
    if (plainUsers === undefined) this.#faults.begin();
    else injectZoneFaults(this);
    this.#releases.begin(this);
  }

  /** Ends every fault that can be undone, and completes the upgrade. */
  endFaults(): void {
    healAll(this);
    for (const gateway of this.clients) gateway.resume();
    this.#releases.upgradeAll(this);
  }

  // ---- used by devices and faults

  get isHarming(): boolean {
    return this.record.isHarming;
  }

  count(what: string, times = 1): void {
    this.record.count(what, times);
  }

  trace(what: string): void {
    this.record.trace(what);
  }

  recordFault(fault: string): void {
    this.record.recordFault(fault);
  }

  report(rule: Violation['rule'], what: string): void {
    this.record.report(rule, what);
  }

  after(delayMs: number, task: () => void): void {
    this.cluster.clock.after(delayMs, task);
  }

  context(timeoutMs = REQUEST_TIMEOUT_MS): CallContext {
    return {
      deadlineMs: this.cluster.clock.monotonicMs() + timeoutMs,
      traceId: 'sim',
      priority: 'read',
      principal: { kind: 'device', name: 'sim' },
    };
  }

  trap(name: string, withinMs: number, trap: Trap): void {
    this.#faults.setTrap(name, withinMs, trap);
  }

  mayLoseDataAt(name: string, loses?: 'a record' | 'more'): boolean {
    return this.limits.mayLoseDataAt(name, loses);
  }

  mayLosePowerAt(...names: readonly string[]): boolean {
    return this.limits.mayLosePowerAt(...names);
  }

  mayChangeMembers(): boolean {
    return this.limits.mayChangeMembers();
  }

  // ---- used by the final checks

  /** Collects the statistics of an ending process, including how it recovered at startup. */
  collectStats(name: string): void {
    const { method, isNew, cleanStop, replayedBatches, tornBytes } = this.cluster.recovery(name);
    collectCounts(this.cluster.node(name).stats(), this.coverage);
    checkNothingCorrected(this, name);
    this.count('start: on an empty disk', Number(isNew));
    this.count('start: after a clean stop', Number(cleanStop));
    this.count('start: from the log', Number(replayedBatches > 0));
    this.count('start: on the table of a crashed process', Number(method === 'log-tail'));
    this.count('start: on a rebuilt table', Number(method === 'checkpoint'));
    this.count('start: of a torn log', Number(tornBytes > 0));
  }

  /** One actor for each process, a few for each disk fault, and one for each membership change in which a node gained rows. */
  get ownActorsAtMost(): number {
    const { nodes, membership } = this.cluster;
    const { earlierStarts = 0 } = this.profile;
    return earlierStarts + this.#endedProcesses + nodes.length + 4 * this.limits.diskFaultCount + membership.epoch;
  }

  get actorsAtMost(): number {
    return this.ownActorsAtMost;
  }
}
