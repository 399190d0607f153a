/**
 * Simulated machines and the faults that tests inject into them. Each machine has a simulated disk, a clock that can be skewed, a
 * production node as its process, and links to the other machines. Client operations are in test-cluster.ts.
 */
import { assert, nodeId, zoneId, type RingMember, PLATFORM_SYSTEM_ROWS, STORED_TABLES } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { zstdCompressor } from '../adapters/zstd-compressor.js';
import { initialMembership, inLatestFormat, type Membership } from '../core/membership/membership.js';
import { digestKeyOf } from '../core/row/row-header.js';
import { RowKeys } from '../core/row/row-keys.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { ClusterView } from '../node/membership/cluster-view.js';
import type { EngineSettings } from '../node/storage/log-engine.js';
import { inlineOf } from '../node/rows/row-records.js';
import type { StoreNodeOptions } from '../node/store-node-options.js';
import { StoreNode } from '../node/store-node.js';
import type { KnownDirectory } from '../ports/directory-memory.js';
import type { RegionRequest } from '../ports/region-transport.js';
import type { Recovery, StorageEngine } from '../ports/storage-engine.js';
import { openMemoryEngine, type OpenedMemoryEngine } from './memory-engine.js';
import type { MemoryTable } from './memory-table.js';
import { answerOf } from './operations.js';
import { ProcessClock } from './process-clock.js';
import { SimDisk, type SimDiskSnapshot } from './sim-disk.js';
import { SimNetwork } from './sim-network.js';

export interface TestClusterOptions {
  readonly seed?: number;
  /** Zone names. Defaults to a, b and c. */
  readonly zones?: readonly string[];
  readonly nodesPerZone?: number;
  readonly replicationFactor?: number;
  /** The loss that the cluster must survive. Default: nothing. */
  readonly survive?: Membership['survive'];
  /** Number of peers to which a node reports its log position. At least 3. */
  readonly witnesses?: number;
  /** Overrides for the storage engines. */
  readonly engine?: Partial<EngineSettings>;
  /** Overrides for the nodes. */
  readonly settings?: NodeSettings;
  /** Overrides `settings.tables` for one node, to simulate a different release. Called on every start. */
  readonly tablesOf?: (node: string) => readonly TableSchema[] | undefined;
  /** Returns false for a node that syncs row by row. Called on every start. */
  readonly canStream?: (node: string) => boolean;
  /** Whether nodes become idle, as servers do. Default: false. */
  readonly mayIdle?: boolean;
  /** Whether each machine remembers its directory outside its disk, as a host does. Default: false. */
  readonly remembersDirectories?: boolean;
  /** Whether the cluster decides conditional writes, as a new one does. Default: false, as after an upgrade. */
  readonly hasLatestFormat?: boolean;
  /** Makes the cluster one of several regions (test-regions.ts). `seed` is then ignored. */
  readonly site?: Site;
}

interface Site {
  /** The name of the region, which is also its cluster id. */
  readonly name: string;
  readonly storeId: string;
  readonly clock: SimClock;
  readonly random: SeededRandom;
  /** The network between regions. */
  readonly wan: SimNetwork;
}

type NodeSettings = Pick<
  Partial<StoreNodeOptions>,
  | 'antiEntropy'
  | 'failureDetector'
  | 'hasEarlierCallers'
  | 'hedgeBudget'
  | 'hints'
  | 'inlineRowBytes'
  | 'onFault'
  | 'slotSync'
  | 'scrub'
  | 'summary'
  | 'tables'
  | 'watches'
>;

class Machine {
  readonly disk: SimDisk;
  wallSkewMs = 0;
  lastDirectory: KnownDirectory | null = null;
  process: { engine: OpenedMemoryEngine; node: StoreNode; clock: ProcessClock } | null = null;
  /** Number of processes started so far. Each has a new actor. */
  starts = 0;
  /** Whether a process is shutting down and still holds the disk. */
  isEnding = false;

  constructor(
    readonly member: RingMember,
    clock: SimClock,
    random: SeededRandom,
  ) {
    this.disk = new SimDisk(clock, random);
  }
}

export const CLUSTER_ID = 'test-cluster';
export const DIGEST_KEY = new Uint8Array(16).fill(7);

export class TestMachines {
  readonly clock: SimClock;
  readonly clusterId: string;
  readonly regionName: string;
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly founding: Membership;
  /** Called before a process ends for any reason, so that a test can read its counters. */
  onEnd: ((name: string, node: StoreNode) => void) | null = null;
  /** Called after a process has started, before it does any work. */
  onStart: ((name: string) => void) | null = null;
  readonly #machines = new Map<string, Machine>();
  /** Overrides the initial membership of individual nodes, to simulate a configuration mistake. */
  readonly toldOtherwise = new Map<string, Membership>();
  readonly #discarded = new Set<string>();
  readonly #settings: NodeSettings;
  readonly #tablesOf: NonNullable<TestClusterOptions['tablesOf']>;
  readonly #canStream: (node: string) => boolean;
  readonly #engineSettings: Partial<EngineSettings>;
  readonly #mayIdle: boolean;
  readonly #remembersDirectories: boolean;
  readonly #witnesses: number | undefined;
  readonly #site: Site | undefined;
  readonly #wan: SimNetwork;

  constructor({
    seed = 1,
    zones = ['a', 'b', 'c'],
    nodesPerZone = 1,
    replicationFactor = 3,
    survive = 'nothing',
    witnesses,
    settings = {},
    tablesOf = () => undefined,
    canStream = () => true,
    engine = {},
    mayIdle = false,
    remembersDirectories = false,
    hasLatestFormat = false,
    site,
  }: TestClusterOptions = {}) {
    this.#settings = settings;
    this.#tablesOf = tablesOf;
    this.#canStream = canStream;
    this.#mayIdle = mayIdle;
    this.#remembersDirectories = remembersDirectories;
    this.#witnesses = witnesses;
    this.#engineSettings = engine;
    this.#site = site;
    this.clusterId = this.regionName = site?.name ?? CLUSTER_ID;
    this.clock = site?.clock ?? new SimClock();
    this.random = site?.random ?? new SeededRandom(seed);
    this.#wan = site?.wan ?? new SimNetwork(this.clock, this.random);
    this.network = new SimNetwork(this.clock, this.random);
    const members = zones.flatMap((zone) =>
      Array.from({ length: nodesPerZone }, (_, i): RingMember => ({
        node: nodeId(`${zone}${i + 1}`),
        zone: zoneId(`zone-${zone}`),
        region: 'local',
        host: `${zone}${i + 1}`,
        port: 1,
        weight: 1,
      })),
    );
    const first = initialMembership(members, replicationFactor, survive);
    this.founding = hasLatestFormat ? inLatestFormat(first) : first;
    for (const member of members) this.#machines.set(member.node, new Machine(member, this.clock, this.random));
    for (const name of this.#machines.keys()) this.start(name);
    // New nodes start serving once their witnesses have recorded them, which takes a few milliseconds.
    this.clock.runUntil(() => this.nodes.every((name) => this.node(name).standing === 'new'), 1_000);
  }

  // ---- processes and links

  get digestKey(): Uint8Array {
    return this.#site === undefined ? DIGEST_KEY : digestKeyOf(this.#site.storeId);
  }

  get nodes(): string[] {
    return [...this.#machines.keys()];
  }

  node(name: string): StoreNode {
    const { process } = this.#machine(name);
    assert(process !== null, `${name} is down`);
    return process.node;
  }

  engine(name: string): StorageEngine {
    return this.#opened(name).engine;
  }

  /** Returns the machine's disk, for injecting faults. */
  disk(name: string): SimDisk {
    return this.#machine(name).disk;
  }

  start(name: string): void {
    const machine = this.#machine(name);
    assert(machine.process === null, `${name} is up`);
    if (machine.isEnding) machine.disk.crash(); // kill the old process, which has not finished shutting down
    machine.isEnding = false;
    const { clusterId } = this;
    const engine = openMemoryEngine({ disk: machine.disk, clusterId, nodeId: name, settings: this.#engineSettings });
    const clock = new ProcessClock(
      this.clock.at(() => machine.wallSkewMs),
      this.#mayIdle,
    );
    const tables = this.#tablesOf(name);
    const node = new StoreNode({
      view: new ClusterView(machine.member, clusterId, this.founding.replicationFactor, [], this.#witnesses),
      founding: this.founding.members.some(({ node: founder }) => founder === machine.member.node)
        ? (this.toldOtherwise.get(machine.member.node) ?? this.founding)
        : null,
      seeds: [...new Set([...this.founding.members, ...this.membership.members].map(({ node: seed }) => seed))],
      engine: engine.engine,
      transport: this.network.transportOf(machine.member.node),
      clock,
      random: this.random,
      compressor: this.#canStream(name) ? zstdCompressor : undefined,
      digestKey: this.digestKey,
      region: { name: this.regionName, storeId: this.#site?.storeId ?? clusterId },
      regionTransport: this.#wan.regionTransportOf(this.#wanName(name)),
      recovery: engine.recovery,
      ...(this.#remembersDirectories && {
        directoryMemory: { last: machine.lastDirectory, save: (directory) => void (machine.lastDirectory = directory) },
      }),
      // A contained fault is still a bug, so it fails the test.
      onFault: (error) =>
        void this.clock.after(0, () => {
          throw error;
        }),
      tables: STORED_TABLES,
      systemRows: PLATFORM_SYSTEM_ROWS,
      ...this.#settings,
      ...(tables && { tables }),
    });
    machine.process = { engine, node, clock };
    machine.starts++;
    this.network.up(name, (pattern, payload, context) => answerOf(node, pattern, payload, context));
    this.#wan.up(this.#wanName(name), (_, request, context, from) =>
      node.region(from.split('/')[0]!, request as RegionRequest, context),
    );
    this.onStart?.(name);
  }

  /** Kills the process, like SIGKILL. Its writes remain in the machine's page cache. */
  crash(name: string): void {
    const machine = this.#machine(name);
    this.network.down(name);
    this.network.goOn(name);
    this.#ended(name, machine);
    this.#wan.goOn(this.#wanName(name));
    machine.isEnding = false;
    machine.disk.crash();
  }

  /** Shuts the process down, like SIGTERM. Pending writes complete, and the stop is marked as clean. */
  shutDown(name: string): void {
    const machine = this.#machine(name);
    const { process } = machine;
    assert(process !== null, `${name} is down`);
    this.goOn(name);
    this.network.down(name);
    this.#ended(name, machine);
    machine.isEnding = true;
    process.engine.engine.close(() => (machine.isEnding = false));
  }

  /** Pauses the process, like SIGSTOP. No disk operation completes until it resumes. */
  stop(name: string): void {
    const machine = this.#machine(name);
    machine.process?.clock.stop();
    machine.disk.stall();
    this.network.stop(name);
    this.#wan.stop(this.#wanName(name));
  }

  goOn(name: string): void {
    const machine = this.#machine(name);
    machine.process?.clock.goOn();
    machine.disk.resume();
    this.network.goOn(name);
    this.#wan.goOn(this.#wanName(name));
  }

  /** Returns the number of processes started on the machine so far. */
  starts(name: string): number {
    return this.#machine(name).starts;
  }

  /** Cuts power to the machine, or only to its volume. The seed decides how much unsynced data survives. */
  powerLoss(name: string, of?: 'machine' | 'volume'): void {
    this.crash(name);
    this.disk(name).powerLoss(of);
  }

  /** Kills the process and replaces its disk with an empty one. Call `start` afterwards. */
  loseDisk(name: string): void {
    this.crash(name);
    this.disk(name).wipe();
  }

  /** Captures the disk's current content for `restoreDisk`. */
  snapshotDisk(name: string): SimDiskSnapshot {
    return this.disk(name).snapshot();
  }

  /** Kills the process and restores old content, as a copy or as an in-place rollback. Call `start` afterwards. */
  restoreDisk(name: string, snapshot: SimDiskSnapshot, as: 'copy' | 'rollback' = 'rollback'): void {
    this.crash(name);
    this.disk(name).restore(snapshot, as);
  }

  /** Leaves no free space on the disk until `freeDisk`. */
  fillDisk(name: string): void {
    this.disk(name).fill();
  }

  freeDisk(name: string): void {
    this.disk(name).limitTo(Infinity);
  }

  /** Makes every sync fail until `mendSyncs`. Data lost in the meantime stays lost. */
  failSyncs(name: string): void {
    this.disk(name).failSyncs(Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' }));
  }

  mendSyncs(name: string): void {
    this.disk(name).failSyncs(null);
  }

  restart(name: string): void {
    this.crash(name);
    this.start(name);
  }

  /** Sets the offset of the machine's wall clock, in ms. */
  skew(name: string, wallSkewMs: number): void {
    this.#machine(name).wallSkewMs = wallSkewMs;
  }

  skewOf(name: string): number {
    return this.#machine(name).wallSkewMs;
  }

  /** Cuts a node off in both directions. */
  isolate(name: string): void {
    for (const other of this.nodes) {
      if (other === name) continue;
      this.network.cut(name, other);
      this.network.cut(other, name);
    }
  }

  heal(): void {
    this.network.heal();
  }

  /** Silently damages the record of an item at one node. Returns false if there is none. */
  rot(name: string, user: string, item: string): boolean {
    const keys = new RowKeys('favorites', user);
    const { tables } = this.#opened(name);
    const engine = this.engine(name);
    const header = engine.get(keys.header());
    const isInline = header !== undefined && (inlineOf(header)?.versions(item).length ?? 0) > 0;
    const key = isInline ? keys.header() : keys.item(item);
    if (tables.live!.get(key) === undefined) return false;
    tables.live!.rot(key);
    return true;
  }

  /** Returns the table underneath a node's engine, so that a test can modify records without the engine's knowledge. */
  table(name: string): MemoryTable {
    return this.#opened(name).tables.live!;
  }

  /** Returns the keys of a user's row on a node: the header and, unless the row is inline, its items and order entries. */
  recordsOf(name: string, user: string): Uint8Array[] {
    const keys: Uint8Array[] = [];
    this.engine(name).scan(new RowKeys('favorites', user).all(), (key) => void keys.push(Uint8Array.from(key)));
    return keys;
  }

  /** Silently flips a bit of any record. */
  rotRecord(name: string, key: Uint8Array, bit: number): void {
    this.#opened(name).tables.live!.rot(key, bit);
  }

  /** Returns whether any record of the row fails its checksum on the node, even if the node has not noticed yet. */
  hasDamagedRecord(name: string, user: string): boolean {
    let isDamaged = false;
    this.engine(name).scan(new RowKeys('favorites', user).all(), (_, value) => void (isDamaged ||= value === null));
    return isDamaged;
  }

  /** Returns the recovery report from the start of the running process. */
  recovery(name: string): Recovery {
    return this.#opened(name).recovery;
  }

  isUp(name: string): boolean {
    return (this.#machines.get(name)?.process ?? null) !== null;
  }

  /** The newest membership that any running node knows. */
  get membership(): Membership {
    const known = this.nodes.filter((name) => this.isUp(name)).map((name) => this.node(name).members.membership);
    return known.reduce<Membership>((best, each) => (each !== null && each.epoch > best.epoch ? each : best), this.founding);
  }

  /** Starts a node on a new machine with an empty disk. It is not a member yet. Returns its name. */
  newNode(zone: string, weight = 1): string {
    let number = 1;
    while (this.#machines.has(`${zone}${number}`) || this.#discarded.has(`${zone}${number}`)) number++;
    const name = `${zone}${number}`;
    this.addMachine({ node: nodeId(name), zone: zoneId(`zone-${zone}`), region: 'local', host: name, port: 1, weight });
    this.start(name);
    return name;
  }

  /** Adds a machine with an empty disk, without starting its node. */
  addMachine(member: RingMember): void {
    this.#machines.set(member.node, new Machine(member, this.clock, this.random));
  }

  /** Returns the node's entry for the member list, even if it has not joined yet. */
  memberOf(name: string): RingMember {
    return this.#machine(name).member;
  }

  /** Removes a machine permanently. */
  discard(name: string): void {
    this.crash(name);
    this.#machines.delete(name);
    this.#discarded.add(name);
  }

  advance(durationMs: number): void {
    this.clock.advance(durationMs);
  }

  /** Advances time with every process paused, which makes it cheap to simulate weeks. */
  sleep(durationMs: number): void {
    const awake = this.nodes.filter((name) => this.isUp(name));
    for (const name of awake) this.stop(name);
    this.clock.advance(durationMs);
    for (const name of awake) this.goOn(name);
  }

  #ended(name: string, machine: Machine): void {
    if (machine.process === null) return;
    this.#wan.down(this.#wanName(name));
    this.onEnd?.(name, machine.process.node);
    machine.process.node.stop();
    machine.process.clock.kill();
    machine.process = null;
  }

  #wanName(name: string): string {
    return `${this.clusterId}/${name}`;
  }

  #machine(name: string): Machine {
    const machine = this.#machines.get(name);
    assert(machine !== undefined, `there is no node ${name}`);
    return machine;
  }

  #opened(name: string): OpenedMemoryEngine {
    const { process } = this.#machine(name);
    assert(process !== null, `${name} is down`);
    return process.engine;
  }
}
