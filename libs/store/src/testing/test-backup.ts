/** In-memory backup and restore of simulated clusters, mirroring what the commands do with real files and processes. */
import { STORED_TABLES, type Item, TriptychError, type RowKey } from '@app/contracts';
import { zstdCompressor } from '../adapters/zstd-compressor.js';
import { planCopy, type ChainState, type CopyPlan, type OfferedCheckpoint } from '../core/backup/copy-plan.js';
import { missingFor } from '../core/backup/mark-coverage.js';
import type { Mark } from '../core/backup/mark.js';
import { TimeCut } from '../core/backup/time-cut.js';
import { actorIdFrom } from '../core/causality/dot.js';
import { replicaSets } from '../core/ring/replica-sets.js';
import { tokenOf } from '../core/ring/token.js';
import { RowHasher } from '../core/row/row-header.js';
import { archivedRecords, type SealedRecord } from '../node/backup/archived-records.js';
import { copyFiles, isCheckpoint, offeredCheckpoints, type CopiedLog } from '../node/backup/copy-files.js';
import { editRows, type RowEdit } from '../node/backup/edit-rows.js';
import { fillDirectories } from '../node/backup/fill-directories.js';
import { placeMark } from '../node/backup/place-mark.js';
import { WorkingCopy } from '../node/backup/working-copy.js';
import { rowsIn } from '../node/walk/rows-in.js';
import { listSegments } from '../node/storage/log-recovery.js';
import type { Archive, ArchiveFile } from '../ports/archive.js';
import type { ReadableFiles } from '../ports/disk.js';
import type { OrderedTable } from '../ports/ordered-table.js';
import { MemoryTables } from './memory-table.js';
import { SimDisk } from './sim-disk.js';
import type { TestCluster } from './test-cluster.js';

/** An in-memory backup folder. Tests can damage it through `files`. */
export class MemoryArchive implements Archive {
  readonly files = new Map<string, Uint8Array>();

  list(): string[] {
    return [...this.files.keys()];
  }

  sizeBytes(name: string): number {
    return this.#file(name).length;
  }

  read(name: string, offset = 0, length = Infinity): Uint8Array {
    return this.#file(name).slice(offset, offset + length);
  }

  begin(name: string): ArchiveFile {
    const pieces: Uint8Array[] = [];
    return {
      add: (piece) => void pieces.push(piece),
      finish: () => void this.files.set(name, Buffer.concat(pieces)),
      close: () => {},
    };
  }

  #file(name: string): Uint8Array {
    const file = this.files.get(name);
    if (file === undefined) throw Object.assign(new Error(`no such file: ${name}`), { code: 'ENOENT' });
    return file;
  }
}

/** The backup of one node, and the mark to which it is restored. */
export interface MemoryChain {
  readonly archive: Archive;
  readonly names: readonly string[];
  readonly mark: string;
  /** If set, restores the node to a time between two marks, as in ArchivedChain. */
  readonly cut?: { readonly after: Mark; readonly before: Mark; readonly atMs: number };
}

interface Chain {
  readonly archive: MemoryArchive;
  readonly names: string[];
  readonly marks: string[];
  throughLsn: number;
  markLsn: number;
}

/** Copies files of a simulated disk into a backup, as RemoteNode does with real ones. */
export class MemoryCopier {
  readonly #held = new Map<string, Uint8Array>();
  readonly #files: ReadableFiles;
  readonly #checkpoints: readonly OfferedCheckpoint[];

  /** Create the copier before sending the mark. */
  constructor(private readonly disk: SimDisk) {
    const file = (name: string): Uint8Array => this.#held.get(name)!;
    this.#files = {
      list: () => [...this.#held.keys()],
      sizeBytes: (name) => file(name).length,
      read: (name, offset = 0, length = Infinity) => file(name).slice(offset, offset + length),
    };
    this.#hold(isCheckpoint);
    this.#checkpoints = offeredCheckpoints(this.#files);
  }

  /**
   * Works like `RemoteNode.copy`, and throws the same STORE_* errors.
   * @param chain the backup's current chain for this directory, or null if there is none
   * @param archiveFor returns the destination, depending on whether a new chain is started
   */
  copy(
    chain: ChainState | null,
    { id, segment }: { id: string; segment: string },
    archiveFor: (beginsChain: boolean) => MemoryArchive,
  ): CopiedLog & CopyPlan {
    this.#hold((name) => name.startsWith('log-') && name <= segment);
    const plan = planCopy(chain, { checkpoints: this.#checkpoints, segments: listSegments(this.#files) });
    if (plan === null) throw new TriptychError('STORE_FAILED', 'the log has a gap');
    const copying = copyFiles(
      { from: this.#files, to: archiveFor(plan.beginsChain), compressor: zstdCompressor },
      plan.names,
      id,
      plan.beginsChain ? null : chain!.throughLsn,
    );
    let step = copying.next();
    while (step.done !== true) step = copying.next();
    return { ...step.value, ...plan };
  }

  #hold(isWanted: (name: string) => boolean): void {
    for (const name of this.disk.names()) {
      if (!isWanted(name) || this.#held.has(name)) continue;
      const { bytes, length } = this.disk.read(name);
      this.#held.set(name, bytes.subarray(0, length));
    }
  }
}

/** A mark that has been sent to all nodes that were up at the time. */
export interface SentMark {
  readonly id: string;
  /** A copier for each node that was up. */
  readonly copiers: ReadonlyMap<string, MemoryCopier>;
  /** The segment that contains the mark, for each node that has written it. */
  readonly placed: ReadonlyMap<string, string>;
}

export class TestBackup {
  /** The chain of each node. */
  readonly chains = new Map<string, Chain>();
  #markCount = 0;

  constructor(private readonly cluster: TestCluster) {}

  /** Sends a mark and returns immediately. `placed` fills up as virtual time advances. */
  sendMark(): SentMark {
    const { cluster } = this;
    const id = `mark-${++this.#markCount}`;
    const copiers = new Map<string, MemoryCopier>();
    const placed = new Map<string, string>();
    for (const name of cluster.nodes.filter((node) => cluster.isUp(node))) {
      copiers.set(name, new MemoryCopier(cluster.disk(name)));
      placeMark(cluster.engine(name), { id, sentAtMs: cluster.clock.wallMs() }, (error, segment) => {
        if (error === null) placed.set(name, segment);
      });
    }
    return { id, copiers, placed };
  }

  /** Returns whether the cluster can be restored to the mark. */
  counts({ placed }: Pick<SentMark, 'placed'>): boolean {
    return missingFor(replicaSets(this.cluster.ring).sets, new Set(placed.keys())) === null;
  }

  copy({ id, copiers, placed }: SentMark): void {
    for (const [name, segment] of placed) {
      const old = this.chains.get(name);
      const started: Chain = { archive: new MemoryArchive(), names: [], marks: [], throughLsn: 0, markLsn: 0 };
      const { beginsChain, names, throughLsn, markLsn } = copiers
        .get(name)!
        .copy(old ? { ...old, sizeBytes: 0 } : null, { id, segment }, (isNew) => (isNew ? started : old!).archive);
      const chain = beginsChain ? started : old!;
      Object.assign(chain, { throughLsn, markLsn });
      for (const file of names) chain.names.push(file);
      chain.marks.push(id);
      this.chains.set(name, chain);
    }
  }

  /** Restores all rows as of `mark` into another, empty cluster. */
  restore(mark: SentMark, into: TestCluster): void {
    const chains = [...this.chains.values()].flatMap(({ archive, names, marks }): MemoryChain[] => {
      // A node that missed the mark is restored to its previous mark.
      const own = marks.filter((id) => numberOf(id) <= numberOf(mark.id)).at(-1);
      return own === undefined ? [] : [{ archive, names, mark: own }];
    });
    restoreInto(into, chains);
  }
}

const numberOf = (mark: string): number => Number(mark.slice('mark-'.length));

/** Returns the changes to make to the merged rows of a backup before they reach the new cluster. */
export type EditBackup = (rows: {
  rowsOf(table: string, prefix: string): Iterable<RowKey>;
  items(key: RowKey): readonly Item[];
}) => Iterable<RowEdit>;

/** Stops an empty cluster, fills it from the chains, and restarts it. If a chain is damaged, the cluster stays stopped. */
export function restoreInto(into: TestCluster, chains: readonly MemoryChain[], edit?: EditBackup): void {
  const { clock } = into;
  for (const name of into.nodes) into.shutDown(name);
  clock.advance(1_000);
  const copy = new WorkingCopy(scratchTable(into), new RowHasher(into.digestKey), STORED_TABLES);
  for (const chain of chains) for (const _ of copy.merge(replayed(chain, into)));
  const edits = edit?.({
    rowsOf: (table, prefix) => rowsIn(copy.reader, table, prefix),
    items: (key) => copy.rows.page(key, Infinity).items,
  });
  if (edits !== undefined) for (const _ of editRows(copy, edits, actorIdFrom(into.random.bytes(8))));
  const directories = into.nodes.map((nodeId) => {
    into.disk(nodeId).wipe();
    const disk = into.disk(nodeId).mount();
    return { clusterId: into.clusterId, nodeId, disk, tables: new MemoryTables(disk) };
  });
  const replicasOf = ({ table, row }: RowKey) => into.ring.replicas(tokenOf(table, row));
  const wallMs = clock.wallMs();
  function* fill(): Generator<unknown> {
    const features = yield* copy.features();
    yield* fillDirectories(copy.records(), { directories, replicasOf, compressor: zstdCompressor, wallMs, features });
  }
  for (const _ of fill()) clock.advance(1);
  let open = directories.length;
  for (const { disk } of directories) disk.close(() => open--);
  clock.runUntil(() => open === 0, 60_000);
  for (const name of into.nodes) into.start(name);
  clock.runUntil(() => into.nodes.every((name) => into.node(name).standing === 'healthy'), 60_000);
}

type Simulated = Pick<TestCluster, 'clock' | 'random'>;

const scratchTable = ({ clock, random }: Simulated): OrderedTable =>
  new MemoryTables(new SimDisk(clock, random).mount()).create();

/** Returns the records of one archived node as of its mark. Throws the errors of `archivedRecords`. */
export function replayed({ archive, names, mark, cut }: MemoryChain, simulated: Simulated): Iterable<SealedRecord> {
  const files = { disk: archive, compressor: zstdCompressor };
  const reading = archivedRecords(
    { files, names, mark, cut: cut && new TimeCut(cut.after, cut.before, cut.atMs) },
    scratchTable(simulated),
  );
  let step = reading.next();
  while (step.done !== true) step = reading.next();
  return step.value;
}

/** Returns a read-only view of a disk's files, as another process would see them. */
export function filesOf(disk: SimDisk): ReadableFiles {
  const read = (name: string): Uint8Array => {
    const { bytes, length } = disk.read(name);
    return bytes.subarray(0, length);
  };
  return {
    list: () => disk.names(),
    sizeBytes: (name) => read(name).length,
    read: (name, offset = 0, length = Infinity) => read(name).slice(offset, offset + length),
  };
}
