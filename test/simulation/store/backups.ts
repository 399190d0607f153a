/**
 * Performs the steps of `triptych backup` on simulated disks while the cluster is under load and faults. A backup can fail or be
 * interrupted at any point, and the next one resumes from the files that it left.
 */
import { reasonCodeOf } from '@app/cluster-admin';
import { judgeMark, latestOf, markNode, type Mark, type MarkAnswer } from '@app/store';
import type { TestCluster } from '@app/store/testing';
import type { SeededRandom } from '@app/time';
import { chooseRestorePoint } from '../../../libs/data-tools/backup/restore/choose-restore-point.js';
import { MemoryArchive, MemoryCopier, replayed, type MemoryChain } from '../../../libs/store/src/testing/test-backup.js';
import { between, isPresent } from './fault.js';

type Moment = Parameters<typeof chooseRestorePoint>[0][number];
type ChainPart = Moment['nodes'][number];

export interface BackupScene {
  readonly cluster: TestCluster;
  readonly isHarming: boolean;
  after(delayMs: number, task: () => void): void;
  count(what: string): void;
}

/**
 * An interval of simulated time, in ms. The backup contains every write acknowledged before `fromMs`, and none that began after
 * `toMs`.
 */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface RestorePoint {
  readonly chains: readonly MemoryChain[];
  readonly span: Span;
}

const EVERY_MS: readonly [number, number] = [3_000, 15_000];
const ANSWER_WITHIN_MS = 10_000;
const POLL_EVERY_MS = 10;
/** Latency of the mark request to a node. */
const LATENCY_MS: readonly [number, number] = [0, 20];
const COPYING_BEGINS_MS: readonly [number, number] = [0, 1_500];
const INTERRUPTED_SHARE = 0.15;
/** Precision of a restore to a time between two restore points. */
const CUT_TOLERANCE_MS = 1_000;

export class Backups {
  readonly #moments: Moment[] = [];
  readonly #folders = new Map<string, MemoryArchive>();
  /** Restore points taken during a membership change. */
  readonly #joint: Moment[] = [];
  readonly #spans = new Map<string, Span>();
  #runCount = 0;
  #isRunning = false;

  /** @param random a separate generator, so that backups do not change the rest of a seed's run */
  constructor(
    private readonly scene: BackupScene,
    private readonly random: SeededRandom,
  ) {}

  begin(): void {
    this.scene.after(between(this.random, EVERY_MS), () => {
      if (!this.scene.isHarming) return;
      if (!this.#isRunning) this.#sendMark();
      this.begin();
    });
  }

  /** Chooses the latest restore point, an earlier one, or a time between two. Returns null if there is no restore point. */
  choose(): RestorePoint | null {
    const last = this.#moments.at(-1);
    if (last === undefined) return null;
    // Prefer restore points taken during a membership change, because they are rare.
    const moment = this.random.fraction() < 0.25 ? last : this.random.pick(this.#joint.length > 0 ? this.#joint : this.#moments);
    if (this.#joint.includes(moment)) this.scene.count('restored to a membership change');
    const { sentAtMs } = moment.mark;
    const next = this.#moments[this.#moments.indexOf(moment) + 1];
    const between =
      next === undefined || this.random.fraction() < 0.3
        ? null
        : this.#between(sentAtMs + this.random.below(next.mark.sentAtMs - sentAtMs));
    if (between === null) this.scene.count('restored to a moment');
    return between ?? { chains: this.#chainsAt(sentAtMs).chains, span: this.#spans.get(moment.mark.id)! };
  }

  /**
   * Removes a log segment from a backup, which must make the restore fail. Returns the segment's name if the restore succeeds
   * anyway.
   */
  gapAccepted({ chains }: RestorePoint): string | null {
    const long = chains.filter(({ names }) => logsIn(names).length > 2);
    if (long.length === 0) return null;
    const chain = this.random.pick(long);
    const missing = this.random.pick(logsIn(chain.names).slice(1, -1));
    this.scene.count('restored without a segment');
    try {
      replayed({ ...chain, names: chain.names.filter((name) => name !== missing) }, this.scene.cluster);
      return missing;
    } catch {
      return null;
    }
  }

  /** Returns null if the time cannot be restored because the membership or a clock changed around it. */
  #between(atMs: number): RestorePoint | null {
    try {
      const { moment, chains } = this.#chainsAt(atMs);
      for (const chain of chains) if (chain.cut !== undefined) replayed(chain, this.scene.cluster);
      const { fromMs, toMs } = this.#spans.get(moment.mark.id)!;
      const sinceMs = atMs - moment.mark.sentAtMs;
      this.scene.count('restored to a time between two moments');
      return { chains, span: { fromMs: fromMs + sinceMs - CUT_TOLERANCE_MS, toMs: toMs + sinceMs + CUT_TOLERANCE_MS } };
    } catch (error) {
      if (reasonCodeOf(error as Error) !== 'time-not-restorable') throw error;
      this.scene.count('time between two moments refused');
      return null;
    }
  }

  #chainsAt(atMs: number): { readonly moment: Moment; readonly chains: readonly MemoryChain[] } {
    const { point: moment, chains } = chooseRestorePoint(this.#moments, atMs, 'the backup');
    return { moment, chains: chains.map(({ folder, ...chain }) => ({ ...chain, archive: this.#folders.get(folder)! })) };
  }

  #sendMark(): void {
    const { cluster } = this.scene;
    const after = this.scene.after.bind(this.scene);
    this.#isRunning = true;
    const sentMs = cluster.clock.monotonicMs();
    const mark = { id: `mark-${++this.#runCount}`, sentAtMs: cluster.clock.wallMs() };
    const copiers = new Map(cluster.nodes.map((name) => [name, new MemoryCopier(cluster.disk(name))]));
    const answers = new Map<string, MarkAnswer>();
    let asked = 0;
    for (const name of copiers.keys()) {
      if (!cluster.isUp(name)) continue;
      asked++;
      after(between(this.random, LATENCY_MS), () => {
        if (isPresent(cluster, name) && cluster.isUp(name)) this.#placeMark(name, mark, (answer) => answers.set(name, answer));
      });
    }
    const wait = (): void => {
      const nowMs = cluster.clock.monotonicMs();
      if (answers.size < asked && nowMs < sentMs + ANSWER_WITHIN_MS) return after(POLL_EVERY_MS, wait);
      const answered = new Map(answers);
      after(between(this.random, COPYING_BEGINS_MS), () => {
        this.#isRunning = false;
        this.#copy(mark, { fromMs: sentMs, toMs: nowMs }, answered, copiers);
      });
    };
    wait();
  }

  #placeMark(name: string, mark: Mark, placed: (answer: MarkAnswer) => void): void {
    const { cluster } = this.scene;
    markNode({ node: cluster.node(name), engine: cluster.engine(name) }, mark, (answer) => {
      if (!(answer instanceof Error)) placed(answer);
    });
  }

  /** Copies the nodes' files and adds a restore point, unless the result could not be restored. */
  #copy(mark: Mark, span: Span, answers: ReadonlyMap<string, MarkAnswer>, copiers: ReadonlyMap<string, MemoryCopier>): void {
    const count = (what: string): void => this.scene.count(what);
    if (answers.size === 0) return count('backup refused: too few nodes');
    const { replicationFactor } = this.scene.cluster.founding;
    const verdict = judgeMark(answers, replicationFactor);
    if (verdict.kind !== 'complete')
      return count(`backup refused: ${verdict.kind === 'incomplete' ? 'too few nodes' : 'between epochs'}`);
    const { epoch, members, complete } = verdict;
    const nodes: ChainPart[] = [];
    try {
      for (const [name, answer] of answers) {
        if (this.random.fraction() < INTERRUPTED_SHARE / answers.size) return count('backup interrupted');
        if (!members.some(({ node }) => node === name)) continue;
        nodes.push(this.#copyNode(name, { ...answer, isComplete: complete.has(name) }, mark, copiers.get(name)!));
      }
    } catch (error) {
      return count(`backup failed: ${(error as Error).message.replaceAll(/\d+/g, 'N')}`);
    }
    this.#moments.push({
      format: 1,
      clusterId: 'simulated',
      release: null,
      mark,
      zones: 3,
      nodesPerZone: 1,
      epoch,
      replicationFactor,
      members: [...members],
      nodes,
    });
    this.#spans.set(mark.id, span);
    count('backup');
    if (latestOf(answers.values())?.phase === 'joint') this.#joint.push(this.#moments.at(-1)!);
  }

  #copyNode(node: string, { directory, segment, isComplete }: MarkAnswer, { id }: Mark, copier: MemoryCopier): ChainPart {
    const parts = this.#moments.flatMap(({ nodes }) => nodes);
    const last = parts.findLast((part) => part.node === node);
    const chain = last?.directory === directory ? { ...last, sizeBytes: 0 } : null;
    let folder = last?.folder ?? '';
    const copied = copier.copy(chain, { id, segment }, (beginsChain) => {
      if (beginsChain) folder = `${node}-${this.#runCount}`;
      if (!this.#folders.has(folder)) this.#folders.set(folder, new MemoryArchive());
      return this.#folders.get(folder)!;
    });
    const { names, throughLsn, markLsn, checkpointLsn } = copied;
    const sinceLsn = checkpointLsn ?? (copied.beginsChain ? 0 : last!.sinceLsn);
    return {
      node,
      directory,
      folder,
      files: names.map((name) => ({ name, sizeBytes: 0 })),
      throughLsn,
      markLsn,
      sinceLsn,
      isComplete,
    };
  }
}

const logsIn = (names: readonly string[]): string[] => names.filter((name) => name.startsWith('log-'));
