/**
 * Simulates two or three linked regions on one clock. Each region suffers the faults of a single cluster, the network between them
 * suffers its own, and devices travel with their tokens. In some seeds a region is destroyed, and in some a new one joins. After
 * the faults, all regions must converge without reads, and their watermarks must advance.
 */
import { checkConvergence, checkRegionHistory, type WatermarkSample } from '@app/history';
import { testRegions, type TestRegions } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { restoreInto } from '../../../../libs/store/src/testing/test-backup.js';
import type { RestorePoint } from '../backups.js';
import { Device, type DeviceWorld } from '../device.js';
import { beginEditing } from '../editing-device.js';
import { between } from '../fault.js';
import { IDLE_FILM, leaksIn, MAX_RECOVERY_MS, POLL_EVERY_MS, REQUEST_TIMEOUT_MS } from '../final-checks.js';
import type { Gateway } from '../gateway.js';
import { beginHouseholds } from '../household.js';
import { Leavers } from '../leavers.js';
import { LimitedLists } from '../limited-lists.js';
import { Mirrors } from '../mirrors.js';
import { ReleaseChanges } from '../release-changes.js';
import { RunRecord, SHORTEST_RUN } from '../run-record.js';
import { PlainDevice } from '../plain-device.js';
import type { SeedProfile } from '../seed-profile.js';
import { clusterOptions, profileCounts, tablesIn } from '../simulated-cluster.js';
import type { SimulationResult } from '../simulation-result.js';
import { RegionOperator } from './region-operator.js';
import { layoutOf, regionProfileOf, type RegionProfile } from './region-profile.js';
import { RegionScene } from './region-scene.js';
import { WAN_FAULTS } from './wan-faults.js';

const WAN_FAULT_EVERY_MS: readonly [number, number] = [3_000, 20_000];
const BEFORE_LOSS_MS: readonly [number, number] = [10_000, 30_000];
const BEFORE_UNLINK_MS: readonly [number, number] = [0, 15_000];
const BEFORE_JOIN_MS: readonly [number, number] = [2_000, 20_000];
/** Long enough for a new region to start serving under faults in many seeds. */
const AFTER_JOIN_MS = 45_000;

type Overrides = Partial<SeedProfile>;

export const simulateRegions = (seed: number, overrides: Overrides): SimulationResult =>
  new RegionSimulation(seed, overrides).run();

class RegionSimulation {
  readonly #random: SeededRandom;
  readonly #profile: RegionProfile;
  readonly #world: TestRegions;
  readonly #record: RunRecord;
  /** Every region so far, including a destroyed one. */
  readonly #regions: RegionScene[] = [];
  readonly #layouts = new Map<string, { readonly profile: SeedProfile; readonly releases: ReleaseChanges }>();
  readonly #operator = new RegionOperator(this.#regions);
  readonly #watermarks: WatermarkSample[] = [];
  #leavers: Leavers | null = null;
  #limited: LimitedLists | null = null;
  #mirrors: Mirrors | null = null;
  #isOver = false;

  constructor(
    private readonly seed: number,
    overrides: Overrides,
  ) {
    const random = (this.#random = new SeededRandom(Math.imul(seed, 2_654_435_761)));
    const drawn = regionProfileOf(random, seed % 4 === 0);
    const profile = (this.#profile = { ...drawn, ...overrides, ...(overrides.households && { travels: 0.5 }) });
    const { regionCount, joiner, losesRegion, roundTripMs, shipLoss } = profile;
    const world = (this.#world = testRegions({
      seed,
      regions: regionCount - Number(joiner !== 'none' && !losesRegion),
      roundTripMs,
      cluster: (name) => {
        const layout = layoutOf(profile, random);
        const releases = new ReleaseChanges(layout, tablesIn(layout));
        this.#layouts.set(name, { profile: layout, releases });
        return clusterOptions(layout, releases);
      },
    }));
    const record = (this.#record = new RunRecord(() => world.clock.monotonicMs()));
    for (const name of world.names) this.#addScene(name);
    world.wan.onDelivery = ({ from, to, kind, isReply }) => {
      if (isReply) record.count(`reply between regions: ${kind}`);
      record.trace(`${world.clock.monotonicMs()} ${from} ${to} ${kind}`);
      return kind !== 'ship' || !record.isHarming || random.fraction() >= shipLoss;
    };
    const counts = { ...profileCounts(profile), [`profile: ${regionCount} regions`]: 1 };
    for (const [what, times] of Object.entries(counts)) record.count(what, times);
  }

  run(): SimulationResult {
    this.#record.attempt(() => {
      this.#harm();
      this.#recover();
    });
    return this.#record.result(this.seed, this.#profile, this.#live[0]!.checks.endedMs);
  }

  get #live(): RegionScene[] {
    return this.#regions.filter(({ isDestroyed }) => !isDestroyed);
  }

  #addScene(name: string): RegionScene {
    const parts = { ...this.#layouts.get(name)!, record: this.#record, random: this.#random, cluster: this.#world.region(name) };
    const scene = new RegionScene(parts, this.#regions);
    this.#regions.push(scene);
    return scene;
  }

  #harm(): void {
    const [random, record, { clock }] = [this.#random, this.#record, this.#world];
    const { losesRegion, joiner, hasBackups } = this.#profile;
    const doomed = losesRegion ? random.pick(this.#regions) : null;
    const survivor = this.#regions.find((region) => region !== doomed)!;
    for (const region of this.#regions) region.ageLists();
    for (const user of survivor.idleUsers) survivor.cluster.add(user, IDLE_FILM);
    this.#beginDevices();
    if (this.#profile.erases) {
      this.#leavers = new Leavers(survivor);
      this.#leavers.begin(this.#regions.filter((region) => region !== survivor));
    }
    if (this.#profile.hasLimits)
      this.#limited = new LimitedLists(
        this.#regions.filter((region) => region !== doomed),
        true,
      );
    if (this.#profile.hasFollowers) this.#mirrors = new Mirrors(this.#regions.filter((region) => region !== doomed));
    for (const region of this.#regions) region.beginFaults();
    const backedUp = random.pick(this.#regions);
    if (hasBackups) backedUp.backups.begin();
    this.#beginWanFaults();
    this.#poll();
    let point: RestorePoint | null = null;
    if (doomed !== null) {
      clock.advance(between(random, BEFORE_LOSS_MS));
      point = backedUp.backups.choose();
      record.recordFault('region destroyed');
      doomed.destroy();
      clock.advance(between(random, BEFORE_UNLINK_MS));
      this.#operator.gone.add(doomed.name);
    }
    if (joiner !== 'none') {
      clock.advance(between(random, BEFORE_JOIN_MS));
      this.#join(point ?? backedUp.backups.choose());
    }
    const virtualMs = Math.max(SHORTEST_RUN.virtualMs - clock.monotonicMs(), joiner === 'none' ? 10_000 : AFTER_JOIN_MS);
    record.runFor(clock, { ...SHORTEST_RUN, virtualMs, operations: SHORTEST_RUN.operations - record.history.operations.length });
  }

  /** Adds a region, which the operator then links. It must serve nothing before it has what the others have acknowledged (G9). */
  #join(point: RestorePoint | null): void {
    const name = `region-${this.#regions.length + 1}`;
    const atMs = this.#world.clock.monotonicMs();
    for (const { name: from } of this.#live) this.#watermarks.push({ region: name, from, atMs, watermarkMs: atMs });
    const cluster = this.#world.addRegion(name);
    if (point !== null) restoreInto(cluster, point.chains);
    this.#record.recordFault(point === null ? 'empty region joins' : 'restored region joins');
    this.#addScene(name).beginFaults();
  }

  #beginDevices(): void {
    const lastWriter = new Map<string, Gateway>();
    const devices: Device[] = [];
    for (let number = 0; number < this.#profile.deviceCount; number++)
      devices.push(new Device(this.#worldOfDevice(devices), `device-${number}`, lastWriter));
    for (const device of devices) device.scheduleNext();
    beginEditing(this.#profile.editingUsers, () => this.#worldOfDevice(devices));
    beginHouseholds(this.#profile.households, () => this.#worldOfDevice(devices));
    // The guarantee for abandoned writes holds within a region, so these devices do not travel.
    for (const user of this.#profile.plainUsers ?? []) new PlainDevice(this.#random.pick(this.#regions), user).scheduleNext();
  }

  /** A device uses the gateways of one region, and may move to another whenever it looks for a gateway. */
  #worldOfDevice(devices: readonly Device[]): DeviceWorld {
    const [random, record, profile] = [this.#random, this.#record, this.#profile];
    const regions = this.#regions;
    let region = random.pick(regions);
    const travel = (): RegionScene =>
      region.isDestroyed || random.fraction() < profile.travels ? (region = random.pick(this.#live)) : region;
    return {
      random,
      profile,
      devices,
      history: record.history,
      get clients() {
        return travel().clients;
      },
      get lostRegions() {
        return regions.filter(({ isDestroyed }) => isDestroyed).map(({ name }) => name);
      },
      get isHarming() {
        return record.isHarming;
      },
      after: (delayMs, task) => region.after(delayMs, task),
      context: (timeoutMs) => region.context(timeoutMs),
      count: (what) => record.count(what),
      trace: (what) => record.trace(what),
      report: (rule, what) => record.report(rule, what),
    };
  }

  #beginWanFaults(): void {
    const [random, { clock }] = [this.#random, this.#world];
    clock.after(between(random, WAN_FAULT_EVERY_MS), () => {
      if (!this.#record.isHarming) return;
      const one = random.pick(this.#live);
      const others = this.#live.filter((region) => region !== one);
      if (others.length > 0) {
        const isOneZone = this.#profile.plainUsers !== undefined;
        const fault = random.pick(WAN_FAULTS.filter(({ name }) => !isOneZone || name !== 'region killed'));
        this.#record.recordFault(fault.name);
        clock.after(between(random, fault.lastsMs), fault.begin(this.#world, one, random.pick(others)));
      }
      this.#beginWanFaults();
    });
  }

  /** Records the watermarks and lets the operator act, once a second. */
  #poll(): void {
    if (this.#isOver) return;
    for (const region of this.#live) if (!region.hasWrongClocks) this.#watermarks.push(...region.watermarks());
    this.#operator.act();
    this.#world.clock.after(POLL_EVERY_MS, () => this.#poll());
  }

  #recover(): void {
    const { violations, history } = this.#record;
    const { clock, wan } = this.#world;
    const live = this.#live;
    this.#record.isHarming = false;
    wan.heal();
    for (const region of live) {
      region.endFaults();
      for (const node of region.cluster.nodes) region.cluster.skew(node, 0);
    }
    clock.advance(REQUEST_TIMEOUT_MS);
    this.#leavers?.finish();
    this.#limited?.finish();
    this.#mirrors?.finish();
    const isConverged = this.#converge();
    if (!live.every(({ checks }) => checks.checkRecovery()) || !isConverged) return;
    const reads = live.flatMap(({ checks, name }) => checks.readBack(`final-${name}`));
    violations.push(...checkRegionHistory([...history.operations, ...reads], this.#watermarks, this.#operator.unlinks));
    for (const { checks } of live) checks.checkWrites();
    this.#isOver = true;
    for (const { checks } of this.#regions) checks.stop();
    violations.push(...leaksIn(clock, [wan, ...live.map(({ cluster }) => cluster.network)]));
  }

  /** Waits until all regions are equal, and every watermark is later than the end of the faults. Returns false if they never are. */
  #converge(): boolean {
    const { clock } = this.#world;
    const healedMs = clock.monotonicMs();
    let problem = this.#problemSince(healedMs);
    for (; problem !== null && clock.monotonicMs() < healedMs + 2 * MAX_RECOVERY_MS; problem = this.#problemSince(healedMs))
      clock.advance(POLL_EVERY_MS);
    this.#record.count('recovery of all regions, virtual seconds', Math.round((clock.monotonicMs() - healedMs) / 1_000));
    if (problem !== null) this.#record.report('no-progress', problem);
    else for (const region of this.#live) this.#watermarks.push(...region.watermarks());
    return problem === null;
  }

  #problemSince(healedMs: number): string | null {
    const live = this.#live;
    const restless = live.find(({ cluster }) => !cluster.isSettled || !cluster.nodes.every((node) => cluster.isUp(node)));
    if (restless !== undefined) return `${restless.name} has not recovered`;
    if (!this.#operator.isDone) return 'a region has not been linked, unlinked or put into service';
    for (const region of live) {
      const fresh = region.watermarks().filter(({ watermarkMs, atMs }) => watermarkMs > healedMs && watermarkMs <= atMs);
      if (fresh.length < (live.length - 1) * region.cluster.membership.members.length)
        return `a watermark of ${region.name} has not advanced: ${JSON.stringify(this.#world.status(region.name).links)}`;
    }
    if (!live.every(({ cluster, limits }) => cluster.membership.members.every(({ node }) => limits.isUndamaged(node))))
      return 'rows are damaged';
    const states = live.map(({ name, checks }) => ({ name, lists: checks.replicaStates() }));
    const copiesOf = (user: string) =>
      new Map(states.flatMap(({ name, lists }) => [...lists.get(user)!].map(([node, copy]) => [`${name}/${node}`, copy])));
    const acrossRegions = live[0]!.users.map((user) => [user, copiesOf(user)] as const);
    return checkConvergence(new Map(acrossRegions))[0]?.what ?? null;
  }
}
