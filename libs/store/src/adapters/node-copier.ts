/** Incrementally backs up a running node by copying files directly from its data directory. */
import { planCopy, type ChainState, type OfferedCheckpoint } from '../core/backup/copy-plan.js';
import { copyFiles, isCheckpoint, logTrimmed, offeredCheckpoints, type CopiedLog } from '../node/backup/copy-files.js';
import { listSegments } from '../node/storage/log-recovery.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import { HeldFiles } from './held-files.js';
import { zstdCompressor } from './zstd-compressor.js';

export interface PlacedMark {
  readonly id: string;
  /** File name of the closed segment that contains the mark. */
  readonly segment: string;
}

export interface CopiedFiles extends CopiedLog {
  readonly folder: string;
  /** In replay order. */
  readonly files: readonly { readonly name: string; readonly sizeBytes: number }[];
}

export class NodeCopier {
  readonly #held: HeldFiles;
  readonly #checkpoints: readonly OfferedCheckpoint[];

  /** Call before sending the mark, since later checkpoints may contain later writes. May throw a system error. */
  constructor(
    directory: string,
    private readonly cipher: ArchiveCipher | null = null,
  ) {
    this.#held = new HeldFiles(directory);
    this.#held.hold(isCheckpoint);
    this.#checkpoints = offeredCheckpoints(this.#held);
  }

  /**
   * Copies the files that the backup lacks. Yields each file's size once its copy is verified, and 0 for intermediate steps.
   * @param chain the backup's current chain for this directory, or null if there is none
   * @param folders the destination: `old` if the chain is continued, `new` if a new chain is started
   * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged, STORE_FAILED if part of the log is missing, or a system
   *   error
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
