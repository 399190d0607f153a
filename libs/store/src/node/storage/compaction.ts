/**
 * Removes deleted records from an engine's files, with a checkpoint and a rewrite of the table. A **purge** does so for privacy,
 * and keeps the older checkpoint and the log for backups if it can. A **reclaim** does so for space, and gives them up.
 */
import type { Disk, Settled } from '../../ports/disk.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import type { Scheduler } from '../../ports/scheduler.js';
import type { EngineSpace, StorageEngine } from '../../ports/storage-engine.js';
import { rethrowViolation } from '../store-error.js';
import { hasRoomFor } from './checkpoint-file.js';
import type { Checkpoints } from './checkpoints.js';
import type { CommitLog } from './commit-log.js';
import type { TableTrust } from './table-trust.js';

export interface CompactionPorts {
  readonly engine: Pick<StorageEngine, 'state' | 'write'>;
  readonly disk: Disk;
  readonly table: OrderedTable;
  readonly log: CommitLog;
  readonly checkpoints: Checkpoints;
  readonly trust: TableTrust;
  readonly scheduler: () => Scheduler;
}

/** Yields the time to wait before the next step, in ms. */
type Steps<Result = void> = Generator<number, Result>;

const POLL_MS = 100;

export class Compaction implements EngineSpace {
  #isRunning = false;
  #isRewriteUnfinished = false;

  constructor(private readonly ports: CompactionPorts) {}

  get spareBytes(): number {
    return this.ports.checkpoints.spareBytes;
  }

  set spareBytes(bytes: number) {
    this.ports.checkpoints.spareBytes = bytes;
  }

  get usedTableBytes(): number {
    return this.ports.table.usedBytes ?? 0;
  }

  get isCheckpointFailing(): boolean {
    return this.ports.checkpoints.isFailing;
  }

  purge(settled: (outcome: number | Error) => void): void {
    const { engine, log } = this.ports;
    // A checkpoint needs a new LSN, and the log can be trimmed only up to the start of a later segment.
    engine.write([], (error) => {
      if (error !== undefined) return;
      log.closeSegment(() => {
        const lsn = log.settledLsn;
        this.#run(this.#alone(this.#purge(lsn)), (failure) => settled(failure ?? lsn));
      });
    });
  }

  reclaim(rewritesTable: boolean, settled: Settled): void {
    this.#run(this.#alone(this.#reclaim(rewritesTable)), settled);
  }

  #run(steps: Steps, settled: Settled): void {
    if (this.ports.engine.state !== 'open') return void steps.return();
    let step: IteratorResult<number, void>;
    try {
      step = steps.next();
    } catch (error) {
      rethrowViolation(error);
      return settled(error as Error);
    }
    if (step.done) settled();
    else this.ports.scheduler().after('purge', step.value, () => this.#run(steps, settled));
  }

  *#alone(steps: Steps): Steps {
    while (this.#isRunning) yield POLL_MS;
    this.#isRunning = true;
    try {
      yield* steps;
    } finally {
      this.#isRunning = false;
    }
  }

  *#purge(lsn: number): Steps {
    // While the rewrite keeps failing, a checkpoint for each retry would trim the log before a backup has copied it.
    if (this.#isRewriteUnfinished) yield* this.#rewrite();
    if (!(yield* this.#checkpoint(lsn))) throw checkpointFailed();
    yield* this.#rewrite();
  }

  *#reclaim(rewritesTable: boolean): Steps {
    // The smaller table may be what makes room for the checkpoint.
    const isTrimmed = yield* this.#trimLog();
    if (rewritesTable) yield* this.#rewrite();
    if (!isTrimmed && !(rewritesTable && (yield* this.#trimLog()))) throw checkpointFailed();
  }

  *#trimLog(): Steps<boolean> {
    yield* this.#keepOnlyNewest();
    if (!(yield* this.#checkpoint(this.ports.log.settledLsn))) return false;
    yield* this.#keepOnlyNewest();
    return true;
  }

  /** Returns whether a checkpoint includes the batch. One that is already running is too old. */
  *#checkpoint(lsn: number): Steps<boolean> {
    const { checkpoints } = this.ports;
    for (const { failures } = checkpoints; checkpoints.newestLsn < lsn; yield POLL_MS) {
      // After a first failure for lack of room, the checkpoint is taken again in place of the older one.
      if (checkpoints.failures > failures + Number(checkpoints.isBusy)) return false;
      checkpoints.take();
    }
    return true;
  }

  *#keepOnlyNewest(): Steps {
    const { engine, checkpoints } = this.ports;
    // This batch begins the segment after the checkpoint, unless another has.
    let isWritten = false;
    engine.write([], () => (isWritten = true));
    while (!isWritten || checkpoints.isBusy) yield POLL_MS;
    checkpoints.keepOnlyNewest();
    while (checkpoints.isBusy) yield POLL_MS;
  }

  *#rewrite(): Steps {
    const { disk, table, log, checkpoints, trust } = this.ports;
    this.#isRewriteUnfinished = true;
    table.apply([], log.settledLsn);
    const neededBytes = this.usedTableBytes + 2 * this.spareBytes;
    if (!hasRoomFor(disk, neededBytes) && hasRoomFor(disk, neededBytes - checkpoints.redundantBytes))
      yield* this.#keepOnlyNewest();
    for (const _ of table.rewrite?.(2 * this.spareBytes) ?? []) yield 0;
    trust.renew(table, log.settledLsn);
    this.#isRewriteUnfinished = false;
  }
}

const checkpointFailed = (): Error => new Error('a checkpoint failed; the disk may be nearly full');
