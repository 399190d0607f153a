/**
 * Copies the files of one store node that a backup does not have yet. The files of a node form a chain: a checkpoint, followed by
 * log segments. Each run either continues the chain or begins a new one.
 */
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { TriptychError } from '@app/contracts';
import type { Mark } from '@app/store';
import { removeUnfinishedFiles, type CopiedFiles } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import type { Backup } from '../format/backup.js';
import { type ChainPart, checksumOf } from '../format/restore-point.js';
import { withCleanUp } from '../stopping.js';
import type { MarkedNode } from './mark-nodes.js';

/** A chain with more files than this is replaced by a new chain, because a restore would have to open too many files. */
const FILES_MAX = 2_000;

export interface NodeToCopy extends MarkedNode {
  readonly mark: Mark;
  /** The end of the node's chain in the backup, if it has one. */
  readonly last: ChainPart | undefined;
  /** A time in ms since 1970, or null for no limit. A chain that began before this time is replaced when possible. */
  readonly sinceMs: number | null;
  readonly signal: AbortSignal | undefined;
  /** Receives the number of bytes copied so far. */
  readonly onProgress: (copiedBytes: number) => void;
}

/** The node cannot be copied now. The run may still succeed, because other nodes may have the same rows. */
export class NodeLost extends CommandError {}

/**
 * @throws NodeLost if the node fails, or one of its files is damaged
 * @throws CommandError if the backup cannot be written
 */
export async function copyNode(backup: Backup, request: NodeToCopy): Promise<ChainPart> {
  const { node, remote, directory, isComplete, mark, last, sinceMs, signal } = request;
  const continued = last?.directory === directory ? { ...last, ...(await backup.chainOf(last)) } : null;
  const isOld =
    continued !== null && (continued.chainSize.fileCount > FILES_MAX || (sinceMs !== null && continued.beganAtMs < sinceMs));
  const chain = continued && { ...continued, sizeBytes: continued.chainSize.sizeBytes, isOld };
  try {
    const folders = { old: last?.folder ?? backup.newFolder(node), new: backup.newFolder(node) };
    const directories = { old: backup.directoryOf(folders.old), new: backup.directoryOf(folders.new) };
    const copying = remote.copy(chain, mark, directories);
    const removeUnfinished = (): void => {
      if (signal?.aborted === true) Object.values(directories).forEach(removeUnfinishedFiles);
    };
    let copiedBytes = 0;
    const copied = await withCleanUp(removeUnfinished, async (): Promise<CopiedFiles> => {
      for (;;) {
        const step = await copying.next();
        if (step.done === true) return step.value;
        request.onProgress((copiedBytes += step.value));
        for (const folder of new Set(Object.values(folders))) await backup.publish(folder, directory);
        await nextIteration(); // Lets signal handlers and timers run.
        signal?.throwIfAborted();
      }
    });
    const { files, throughLsn, markLsn, checkpointLsn } = copied;
    const folder = path.basename(copied.folder);
    const before = folder === continued?.folder ? continued : null;
    const { fileCount, sizeBytes, checksum } = before?.chainSize ?? { checksum: 0, fileCount: 0, sizeBytes: 0 };
    const chainSize = {
      fileCount: fileCount + files.length,
      sizeBytes: sizeBytes + copiedBytes,
      checksum: checksumOf([...files], checksum),
    };
    const beganAtMs = before?.beganAtMs ?? mark.sentAtMs;
    const sinceLsn = checkpointLsn ?? before?.sinceLsn ?? 0;
    return { node, directory, folder, beganAtMs, files: [...files], chainSize, throughLsn, markLsn, sinceLsn, isComplete };
  } catch (error) {
    const { message } = error as Error;
    if (error instanceof TriptychError) throw new NodeLost(`${node} could not be copied (${message})`, { cause: error });
    throw new CommandError(`the backup of ${node} failed: ${backup.location} cannot be written: ${message}`, { cause: error });
  }
}
