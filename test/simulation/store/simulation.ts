/**
 * Simulates at least a minute of a cluster from a seed. Devices add, move, remove and read films through gateways in all zones
 * while faults are injected. Then the faults end, and the cluster must recover and converge. Production code runs from the
 * gateway's store client down to the bytes on the simulated disk, and a seed always produces the same run, message for message.
 * The profile (seed-profile.ts), devices and faults are biased towards rare cases.
 */
import { AGED_STARTS, SHORT_CONTEXT_ACTORS, testCluster, withKnobs } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { restoreInto } from '../../../libs/store/src/testing/test-backup.js';
import { Backups, type RestorePoint } from './backups.js';
import { ClusterScene } from './cluster-scene.js';
import { Contenders } from './contenders.js';
import { Device, type DeviceWorld } from './device.js';
import { beginEditing, UPSERTING_USER } from './editing-device.js';
import { IDLE_FILM, REQUEST_TIMEOUT_MS } from './final-checks.js';
import type { Gateway } from './gateway.js';
import { beginHouseholds } from './household.js';
import { Leavers } from './leavers.js';
import { LimitedLists } from './limited-lists.js';
import { Mirrors } from './mirrors.js';
import { PlacingDevice } from './placing-device.js';
import { PlainDevice } from './plain-device.js';
import { simulateRegions } from './regions/region-simulation.js';
import { ReleaseChanges } from './release-changes.js';
import { historyUntil } from './restored-history.js';
import { RunRecord, SHORTEST_RUN } from './run-record.js';
import { profileOf, restoredProfile, type SeedProfile } from './seed-profile.js';
import { clusterOptions, profileCounts, tablesIn } from './simulated-cluster.js';
import { withRestored, type SimulationResult } from './simulation-result.js';
import { Wishers } from './wishers.js';

/** Minimum length of the additional run on a restored cluster. */
const RESTORED = { operations: 60, faults: 2, virtualMs: 10_000 };
const LATE_ROUNDS = 5;
/** A rolling upgrade is excluded, because it restarts nodes in every zone. */
const ONE_FAULTY_ZONE = {
  plainUsers: ['plain-1', 'plain-2', 'plain-3', 'plain-4'],
  deviceCount: 2,
  olderRelease: 'none',
} as const;

export type SimulationOptions = Partial<
  Pick<
    SeedProfile,
    | 'addsMany'
    | 'copiesSorted'
    | 'writesBatches'
    | 'hasBackups'
    | 'habits'
    | 'earlierStarts'
    | 'erases'
    | 'hasLimits'
    | 'hasFollowers'
    | 'hasConditions'
    | 'hasIndex'
    | 'olderRelease'
    | 'plainUsers'
    | 'placingUsers'
    | 'editingUsers'
    | 'households'
    | 'isSet'
    | 'isSloppy'
    | 'lists'
    | 'deviceCount'
  > & { hasRegions: boolean; shrinksSizes: boolean }
>;

/** Devices also add many films in one request. */
export const MANY_ADDS: SimulationOptions = { addsMany: true, hasBackups: false };

/** Devices also send batches and clears. This is a separate series of seeds, so that the plain seeds keep their schedules. */
export const BATCHES: SimulationOptions = { writesBatches: true };

/** Additional users erase their data, and the run ends with a restore. */
export const ERASURES: SimulationOptions = { erases: true, hasBackups: true, olderRelease: 'none' };

/** One zone is faulty at a time, and some devices ignore all tokens. Their abandoned writes must stay dead. */
export const ABANDONED: SimulationOptions = { ...ONE_FAULTY_ZONE, hasBackups: false };

/** Additional devices place new films, whose acknowledged positions must take effect. */
export const POSITIONS: SimulationOptions = {
  placingUsers: ['placing-1', 'placing-2', 'placing-3'],
  deviceCount: 1,
  hasBackups: false,
};

/** Additional devices update the fields of the items in one list. In even seeds, they mostly upsert. BATCHES runs both. */
export const FIELDS: SimulationOptions = {
  editingUsers: ['cart'],
  isSet: true,
  isSloppy: false,
  lists: [{ user: 'ann', reads: ['QUORUM'], writes: ['QUORUM'] }],
  deviceCount: 1,
};

/** Additional pairs of devices lose and retry their writes. The lists are sets in even seeds, and updatable maps in odd seeds. */
export const RETRIES: SimulationOptions = {
  households: ['home-1', 'home-2', 'home-3'],
  isSloppy: false,
  lists: FIELDS.lists!,
  deviceCount: 1,
};

/** Additional devices use lists that keep their newest items, or expire them. */
export const LIMITS: SimulationOptions = {
  hasLimits: true,
  isSet: false,
  isSloppy: false,
  olderRelease: 'none',
  hasBackups: false,
  lists: FIELDS.lists!,
  deviceCount: 2,
};

/** A follower mirrors an additional list. */
export const FOLLOWERS: SimulationOptions = { ...LIMITS, hasLimits: false, hasFollowers: true };

/** Additional devices contend for a few items with conditional writes. */
export const CONDITIONS: SimulationOptions = { ...LIMITS, hasLimits: false, hasConditions: true, deviceCount: 1 };

/** An additional list is indexed. */
export const OWNERS: SimulationOptions = { ...LIMITS, hasLimits: false, hasIndex: true, deviceCount: 4 };

/** The lists begin with hundreds of actors. An abridged token does not always notice a restore, so there is none. */
export const AGED: SimulationOptions = { earlierStarts: AGED_STARTS, hasBackups: false, olderRelease: 'none' };

/** Two or three linked clusters (regions/region-simulation.ts). */
export const REGIONS: SimulationOptions = { hasRegions: true };

/** Planted bugs are found by seeds up to this one, so those keep their schedules. */
const LAST_UNMIXED_SEED = 10_000;
/** The options of a later seed that is given none, by its last digit. No seed in past-seeds.ts ends in these digits. */
const MIXED_IN: Readonly<Record<number, SimulationOptions>> = { 6: AGED, 8: { ...FIELDS, ...BATCHES }, 9: LIMITS };

function optionsOf(seed: number, given: SimulationOptions): SimulationOptions {
  const options = seed > LAST_UNMIXED_SEED && Object.keys(given).length === 0 ? (MIXED_IN[seed % 10] ?? given) : given;
  const { editingUsers, writesBatches } = options;
  if (editingUsers?.length !== 1) return options;
  if (writesBatches) return { ...options, editingUsers: [...editingUsers, UPSERTING_USER] };
  return seed % 2 === 0 ? { ...options, editingUsers: [UPSERTING_USER] } : options;
}

/** @param overrides for the seed's profile */
export function simulate(seed: number, overrides: SimulationOptions = {}): SimulationResult {
  const { shrinksSizes = seed > LAST_UNMIXED_SEED && seed % 20 >= 10, ...given } = overrides;
  const random = new SeededRandom(Math.imul(seed, 214_013));
  const sizes = new Map<number, number>();
  const shrunk = (size: number): number => sizes.get(size) ?? sizes.set(size, random.pick([size, 1, 2, 3])).get(size)!;
  // Only aged runs treat a context as long, so that the other seeds keep their schedules. No other knob has this size.
  const shortActors = optionsOf(seed, given).earlierStarts === undefined ? Infinity : SHORT_CONTEXT_ACTORS;
  const sizeFor = (size: number): number => (size === SHORT_CONTEXT_ACTORS ? shortActors : shrinksSizes ? shrunk(size) : size);
  return withKnobs(sizeFor, () => simulateProfile(seed, given));
}

function simulateProfile(seed: number, given: SimulationOptions): SimulationResult {
  // Planted bugs rely on the schedules of the first seeds.
  const { copiesSorted = seed > 1_000 && seed % 3 !== 0 } = given;
  const options = { ...optionsOf(seed, given), copiesSorted };
  const retries = options.households && { ...RETRIES, isSet: options.isSet ?? seed % 2 === 1 };
  if (options.hasRegions === true)
    return simulateRegions(seed, {
      copiesSorted,
      ...(options.earlierStarts && AGED),
      ...(options.plainUsers && ONE_FAULTY_ZONE),
      ...(options.hasLimits && LIMITS),
      ...(options.editingUsers && { ...FIELDS, editingUsers: options.editingUsers }),
      ...(options.hasFollowers && FOLLOWERS),
      ...retries,
    });
  const first = new Simulation(seed, retries ? { ...options, ...retries, hasBackups: false } : options);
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

class Simulation extends ClusterScene implements DeviceWorld {
  devices: readonly Device[] = [];
  readonly #backups: Backups;
  readonly #leavers = new Leavers(this);
  #limited: LimitedLists | null = null;
  #mirrors: Mirrors | null = null;
  #contenders: Contenders | null = null;
  #wishers: Wishers | null = null;

  /** @param restored null for a new cluster */
  constructor(
    readonly seed: number,
    options: SimulationOptions,
    private readonly restored: Restored | null = null,
  ) {
    const random = new SeededRandom(Math.imul(seed, 2_654_435_761));
    const drawn = {
      ...profileOf(random, new SeededRandom(Math.imul(seed, 1_103_515_245))),
      addsMany: false,
      writesBatches: false,
      ...options,
    };
    const ownRandom = new SeededRandom(Math.imul(seed, restored === null ? 22_695_477 : 134_775_813));
    const profile = restored === null ? drawn : restoredProfile(drawn, ownRandom);
    const releases = new ReleaseChanges(profile, tablesIn(profile));
    const cluster = testCluster({ ...clusterOptions(profile, releases), seed: restored === null ? seed : -seed });
    const record = new RunRecord(() => cluster.clock.monotonicMs());
    if (restored !== null) {
      const { former, chains, span } = restored;
      cluster.sleep(former.cluster.clock.monotonicMs());
      restoreInto(cluster, chains, erases(profile) ? former.#leavers.editOfBackup(cluster.clock.wallMs()) : undefined);
      record.history.operations.push(...historyUntil(former.history.operations, span));
    }
    super({ record, random, profile, cluster, releases });
    this.#backups = new Backups(this, ownRandom);
    for (const [what, times] of Object.entries(profileCounts(profile))) this.count(what, times);
  }

  run(): SimulationResult {
    const { record, cluster } = this;
    record.attempt(() => {
      if (this.restored === null) this.#begin();
      else this.#goOn(this.restored);
      if (erases(this.profile)) this.#leavers.begin();
      beginEditing(this.profile.editingUsers, () => this, this.restored === null ? 'editor' : 'later-editor');
      if (this.profile.hasLimits) this.#limited = new LimitedLists([this]);
      if (this.profile.hasFollowers) this.#mirrors = new Mirrors([this]);
      if (this.profile.hasConditions) this.#contenders = new Contenders(this);
      if (this.profile.hasIndex) this.#wishers = new Wishers(this);
      this.beginFaults();
      if (this.profile.hasBackups) this.#backups.begin();
      record.runFor(cluster.clock, this.restored === null ? SHORTEST_RUN : RESTORED);
      this.#recover();
    });
    return record.result(this.seed, this.profile, this.checks.endedMs);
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

  override get actorsAtMost(): number {
    return this.ownActorsAtMost + (this.restored?.former.actorsAtMost ?? 0);
  }

  #begin(): void {
    this.ageLists();
    for (const user of this.idleUsers) this.cluster.add(user, IDLE_FILM);
    const lastWriter = new Map<string, Gateway>();
    this.devices = Array.from(
      { length: this.profile.deviceCount },
      (_, number) => new Device(this, `device-${number}`, lastWriter),
    );
    for (const device of this.devices) device.scheduleNext();
    for (const user of this.profile.plainUsers ?? []) new PlainDevice(this, user).scheduleNext();
    for (const user of this.profile.placingUsers ?? []) new PlacingDevice(this, user).placeNextFilm();
    beginHouseholds(this.profile.households, () => this);
  }

  /** Reads the lists, which must match the restore point, and moves the original cluster's devices to this one. */
  #goOn({ former, span }: Restored): void {
    this.history.operations.push(...this.checks.readBack('restored'));
    if (erases(this.profile)) this.#leavers.resume(former.#leavers, span);
    this.devices = former.devices;
    const lastWriter = new Map<string, Gateway>();
    for (const device of this.devices) device.moveTo(this, lastWriter);
  }

  /** Ends all faults and runs the final checks. */
  #recover(): void {
    const { clock } = this.cluster;
    this.record.isHarming = false;
    this.endFaults();
    // Wait for the devices' last requests. A write that arrives during the comparison would look like a divergence.
    clock.advance(REQUEST_TIMEOUT_MS);
    if (this.restored !== null) this.#repeatUnfinished();
    if (erases(this.profile)) this.#leavers.finish();
    this.#limited?.finish();
    this.#mirrors?.finish();
    this.#contenders?.finish();
    this.#wishers?.finish();
    this.checks.checkAll();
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

/** Erasures need quorum guarantees, which a table with sloppy quorums does not provide. */
const erases = (profile: SeedProfile): boolean => profile.erases === true && !profile.isSloppy;
