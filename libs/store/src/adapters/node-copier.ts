/** Copies what a backup lacks of one node out of its data directory, while the node runs. */
import { planCopy, type ChainState, type OfferedCheckpoint } from '../core/backup/copy-plan.js';
import { copyFiles, isCheckpoint, logTrimmed, offeredCheckpoints, type CopiedLog } from '../node/backup/copy-files.js';
import { listSegments } from '../node/storage/log-recovery.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import { HeldFiles } from './held-files.js';
import { zstdCompressor } from './zstd-compressor.js';

export interface PlacedMark {
  readonly id: string;
  /** The file name of the segment that has it, closed. */
  readonly segment: string;
}

export interface CopiedFiles extends CopiedLog {
  readonly folder: string;
  /** In the order of a replay. */
  readonly files: readonly { readonly name: string; readonly sizeBytes: number }[];
}

export class NodeCopier {
  readonly #held: HeldFiles;
  readonly #checkpoints: readonly OfferedCheckpoint[];

  /** To be created before the mark is sent: later checkpoints may have what was written after it. @throws the system's error */
  constructor(
    directory: string,
    private readonly cipher: ArchiveCipher | null = null,
  ) {
    this.#held = new HeldFiles(directory);
    this.#held.hold(isCheckpoint);
    this.#checkpoints = offeredCheckpoints(this.#held);
  }

  /**
   * Yields the size of each file once its copy is verified, and 0 in between.
   * @param chain what the backup has of this directory; null if nothing   @param folders for a chain that goes on, and for a new one
   * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged, STORE_FAILED if a part of the log is gone; the system's error
   */
  *copy(
    chain: ChainState | null,
    { id, segment }: PlacedMark,
    folders: { readonly old: string; readonly new: string },
  ): Generator<number, CopiedFiles> {
    this.#held.hold((name) => name.startsWith('log-') && name <= segment);
    const plan = planCopy(chain, { checkpoints: this.#checkpoints, segments: listSegments(this.#held) });
    if (plan === null) throw logTrimmed();
    const folder = plan.beginsChain ? folders.new : folders.old;
    const log = yield* copyFiles(
      { from: this.#held, to: new ArchiveFolder(folder, this.cipher), compressor: zstdCompressor },
      plan.names,
      id,
      plan.beginsChain ? null : chain!.throughLsn,
    );
    return { folder, files: plan.names.map((name) => ({ name, sizeBytes: this.#held.sizeBytes(name) })), ...log };
  }

  close(): void {
    this.#held.close();
  }
}
