/**
 * Simulates at least a minute of a cluster from a seed. Devices add, move, remove and read films through gateways in all zones
 * while faults are injected. Then the faults end, and the cluster must recover and converge. Production code runs from the
 * gateway's store client down to the bytes on the simulated disk, and a seed always produces the same run, message for message.
 * The profile (seed-profile.ts), devices and faults are biased towards rare cases.
 */
import { assert, type CallContext } from '@app/contracts';
import { HistoryRecorder, type Violation } from '@app/history';
import { testCluster, type TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { restoreInto } from '../../libs/store/src/testing/test-backup.js';
import { Backups, type RestorePoint } from './backups.js';
import { collectCounts } from './coverage.js';
import { Device, type DeviceWorld } from './device.js';
import type { FaultScene, Trap } from './fault.js';
import { FaultInjector } from './fault-injector.js';
import { FaultLimits } from './fault-limits.js';
import { healAll } from './faults.js';
import { FinalChecks, IDLE_FILM, REQUEST_TIMEOUT_MS, type CheckedRun } from './final-checks.js';
import { gatewayIn, type Gateway } from './gateway.js';
import { Leavers } from './leavers.js';
import { ReleaseChanges } from './release-changes.js';
import { historyUntil } from './restored-history.js';
import { profileOf, restoredProfile, type SeedProfile } from './seed-profile.js';
import { clusterOptions, profileCounts, tablesIn } from './simulated-cluster.js';
import { withRestored, type SimulationResult } from './simulation-result.js';
import { checkLoadedSummary, checkNothingCorrected } from './summary-checks.js';

/** Every seed runs at least this long. */
export const MIN_OPERATIONS = 300;
export const MIN_FAULTS = 5;
export const MIN_VIRTUAL_MS = 60_000;
/** Minimum length of the additional run on a restored cluster. */
const RESTORED = { operations: 60, faults: 2, virtualMs: 10_000 };

/** Zones with a gateway. */
const ZONES = ['a', 'b', 'c'];
const MAX_HARM_MS = 10 * 60_000;
const LATE_ROUNDS = 5;

export type SimulationOptions = Partial<
  Pick<SeedProfile, 'addsMany' | 'writesBatches' | 'hasBackups' | 'habits' | 'erases' | 'olderRelease'>
>;

/** Devices also add many films in one request. */
export const MANY_ADDS: SimulationOptions = { addsMany: true, hasBackups: false };

/** Devices also send batches and clears. This is a separate series of seeds, so that the plain seeds keep their schedules. */
export const BATCHES: SimulationOptions = { writesBatches: true };

/** Additional users erase their data, and the run ends with a restore. */
export const ERASURES: SimulationOptions = { erases: true, hasBackups: true, olderRelease: 'none' };

/** @param options overrides for the seed's profile */
export function simulate(seed: number, options: SimulationOptions = {}): SimulationResult {
  const first = new Simulation(seed, options);
  const result = first.run();
  const point = first.restorePoint();
  if (point === null) return result;
  try {
    return withRestored(result, new Simulation(seed, options, { ...point, former: first }).run());
  } catch (error) {
    first.report('broken-invariant', `the cluster cannot be restored from its backup: ${(error as Error).message}`);
    return result;
  }
}

/** The restore point of a restored cluster, and the original cluster. */
interface Restored extends RestorePoint {
  readonly former: Simulation;
}

class Simulation implements FaultScene, DeviceWorld, CheckedRun {
  readonly random: SeededRandom;
  readonly profile: SeedProfile;
  readonly cluster: TestCluster;
  readonly clients: readonly Gateway[];
  /** Users whose lists are written once. Also part of `users`. */
  readonly idleUsers: readonly string[];
  readonly users: readonly string[];
  readonly films: readonly string[];
  readonly history: HistoryRecorder;
  readonly coverage: Record<string, number> = {};
  readonly violations: Violation[] = [];
  readonly limits = new FaultLimits(this);
  devices: readonly Device[] = [];
  isHarming = true;
  #hash = 0x811c9dc5;
  #faultCount = 0;
  #endedProcesses = 0;
  readonly #faults = new FaultInjector(this);
  readonly #checks = new FinalChecks(this);
  readonly #releases: ReleaseChanges;
  readonly #backups: Backups;
  readonly #leavers = new Leavers(this);

  /** @param restored null for a new cluster */
  constructor(
    readonly seed: number,
    options: SimulationOptions,
    private readonly restored: Restored | null = null,
  ) {
    this.random = new SeededRandom(Math.imul(seed, 2_654_435_761));
    const drawn = {
      ...profileOf(this.random, new SeededRandom(Math.imul(seed, 1_103_515_245))),
      addsMany: false,
      writesBatches: false,
      ...options,
    };
    const ownRandom = new SeededRandom(Math.imul(seed, restored === null ? 22_695_477 : 134_775_813));
    this.profile = restored === null ? drawn : restoredProfile(drawn, ownRandom);
    this.#backups = new Backups(this, ownRandom);
    this.idleUsers = Array.from({ length: this.profile.idleLists }, (_, index) => `idle-${index}`);
    this.users = [...this.profile.lists.map(({ user }) => user), ...this.idleUsers];
    this.films = this.profile.films;
    this.#releases = new ReleaseChanges(this.profile, tablesIn(this.profile));
    this.cluster = testCluster({
      ...clusterOptions(this.profile),
      seed: restored === null ? seed : -seed,
      tablesOf: (node) => this.#releases.tablesOf(node),
      canStream: (node) => !this.#releases.isOlder(node),
    });
    if (restored !== null) {
      this.cluster.sleep(restored.former.cluster.clock.monotonicMs());
      const atMs = this.cluster.clock.wallMs();
      restoreInto(this.cluster, restored.chains, this.#erases ? restored.former.#leavers.editOfBackup(atMs) : undefined);
    }
    this.cluster.onStart = (name) => checkLoadedSummary(this, name);
    this.cluster.onEnd = (name) => {
      this.#endedProcesses++;
      this.collectStats(name);
    };
    this.history = new HistoryRecorder(() => this.cluster.clock.monotonicMs());
    if (restored !== null) this.history.operations.push(...historyUntil(restored.former.history.operations, restored.span));
    this.cluster.network.onDelivery = (message) => {
      const { from, to, kind, isReply } = message;
      if (isReply) this.count(`reply: ${kind}`);
      this.trace(`${this.cluster.clock.monotonicMs()} ${from} ${to} ${kind}`);
      return this.#faults.springTraps(message);
    };
    this.clients = ZONES.map((zone) => gatewayIn(zone, this.cluster, this.random, (node) => this.#releases.isOlder(node)));
    for (const [what, times] of Object.entries(profileCounts(this.profile))) this.count(what, times);
  }

  run(): SimulationResult {
    const { clock } = this.cluster;
    try {
      if (this.restored === null) this.#begin();
      else this.#goOn(this.restored);
      if (this.#erases) this.#leavers.begin();
      this.#faults.begin();
      this.#releases.begin(this);
      if (this.profile.hasBackups) this.#backups.begin();
      const least =
        this.restored === null ? { operations: MIN_OPERATIONS, faults: MIN_FAULTS, virtualMs: MIN_VIRTUAL_MS } : RESTORED;
      const before = this.history.operations.length;
      const isEnough = (): boolean =>
        this.history.operations.length - before >= least.operations && this.#faultCount >= least.faults;
      clock.advance(least.virtualMs);
      assert(
        clock.runUntil(isEnough, MAX_HARM_MS),
        `seed ${this.seed} has only ${this.history.operations.length} operations and ${this.#faultCount} faults`,
      );
      this.#recover();
    } catch (error) {
      this.violations.push({ rule: 'broken-invariant', what: (error as Error).stack ?? String(error), operations: [] });
    }
    return {
      seed: this.seed,
      profile: this.profile,
      violations: this.violations,
      operations: this.history.operations.length,
      faults: this.#faultCount,
      virtualMs: this.#checks.endedMs,
      coverage: this.coverage,
      traceHash: this.#hash.toString(16).padStart(8, '0'),
      history: this.history.operations,
    };
  }

  /** Returns null if the cluster has no backup, or had a violation. */
  restorePoint(): RestorePoint | null {
    if (this.violations.length > 0 || !this.profile.hasBackups) return null;
    const point = this.#backups.choose();
    const missing = point && this.#backups.gapAccepted(point);
    if (missing === null) return point;
    this.report('broken-invariant', `a backup that lacks ${missing} was restored`);
    return null;
  }

  // ---- used by devices and faults

  count(what: string, times = 1): void {
    this.coverage[what] = (this.coverage[what] ?? 0) + times;
  }

  /** Adds an event to the trace hash (FNV-1a). */
  trace(what: string): void {
    for (let i = 0; i < what.length; i++) this.#hash = Math.imul(this.#hash ^ what.charCodeAt(i), 0x01000193) >>> 0;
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

  recordFault(fault: string): void {
    this.#faultCount++;
    this.count(`fault: ${fault}`);
    this.trace(fault);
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

  report(rule: Violation['rule'], what: string): void {
    this.violations.push({ rule, what, operations: [] });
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

  get actorsAtMost(): number {
    const { nodes, membership } = this.cluster;
    // One actor for each process, a few for each disk fault, and one for each membership change in which a node gained rows.
    return (
      this.#endedProcesses +
      nodes.length +
      4 * this.limits.diskFaultCount +
      membership.epoch +
      (this.restored?.former.actorsAtMost ?? 0)
    );
  }

  // ---- internal

  /** Erasures need quorum guarantees, which a table with sloppy quorums does not provide. */
  get #erases(): boolean {
    return this.profile.erases === true && !this.profile.isSloppy;
  }

  #begin(): void {
    for (const user of this.idleUsers) this.cluster.add(user, IDLE_FILM);
    const lastWriter = new Map<string, Gateway>();
    this.devices = Array.from(
      { length: this.profile.deviceCount },
      (_, number) => new Device(this, `device-${number}`, lastWriter),
    );
    for (const device of this.devices) device.scheduleNext();
  }

  /** Reads the lists, which must match the restore point, and moves the original cluster's devices to this one. */
  #goOn({ former, span }: Restored): void {
    this.history.operations.push(...this.#checks.readBack('restored'));
    if (this.#erases) this.#leavers.resume(former.#leavers, span);
    this.devices = former.devices;
    const lastWriter = new Map<string, Gateway>();
    for (const device of this.devices) device.moveTo(this, lastWriter);
  }

  /** Ends all faults and runs the final checks. */
  #recover(): void {
    const { clock } = this.cluster;
    this.isHarming = false;
    healAll(this);
    this.#releases.upgradeAll(this);
    // Wait for the devices' last requests. A write that arrives during the comparison would look like a divergence.
    clock.advance(REQUEST_TIMEOUT_MS);
    if (this.restored !== null) this.#repeatUnfinished();
    if (this.#erases) this.#leavers.finish();
    this.#checks.checkAll();
  }

  /**
   * Retries the writes left over from before the restore. If a dot has been reused since, its original write has no effect, which
   * the checks detect.
   */
  #repeatUnfinished(): void {
    for (let round = 0; round < LATE_ROUNDS && this.devices.filter((device) => device.repeatOne()).length > 0; round++)
      this.cluster.clock.advance(REQUEST_TIMEOUT_MS);
  }
}
