/** Copies what a backup lacks of one store node. */
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TriptychError } from '@app/contracts';
import type { Mark } from '@app/store';
import { removeUnfinishedFiles, type CopiedFiles } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import type { Backup, LastPart } from '../format/backup.js';
import type { MarkedStore } from './mark-nodes.js';
import type { ChainPart } from '../format/restore-point.js';
import { withCleanUp } from '../stopping.js';

/** Of more files, a restore would have to open too many. */
const FILES_MAX = 2_000;
const PROGRESS_MS = 5_000;

export interface NodeToCopy {
  readonly marked: MarkedStore;
  readonly mark: Mark;
  /** Null if the backup has no chain of this node to continue. */
  readonly previous: LastPart | null;
  /** A chain that began before is replaced by a new one when possible; null for no limit. ms since 1970. */
  readonly sinceMs: number | null;
  /** Aborts the copy. */
  readonly ending?: AbortSignal | undefined;
}

/** The node cannot be copied now, but others may have the same rows. */
export class NodeLost extends CommandError {}

/** @throws NodeLost, also if one of its files is damaged; CommandError if the backup cannot be written */
export async function copyNode(
  backup: Backup,
  { marked, mark, previous, sinceMs, ending }: NodeToCopy,
  print: (line: string) => void,
): Promise<ChainPart> {
  const { store, segment, directory, isComplete } = marked;
  const { name } = store;
  const last = previous?.part;
  const continued = last?.directory === directory ? { ...last, ...(await backup.chainOf(last)) } : null;
  const isOld =
    continued !== null && (continued.chainSize.fileCount > FILES_MAX || (sinceMs !== null && continued.beganAtMs < sinceMs));
  const chain = continued && { ...continued, sizeBytes: continued.chainSize.sizeBytes, isOld };
  try {
    const folders = { old: last?.folder ?? backup.newFolder(name), new: backup.newFolder(name) };
    const directories = { old: backup.directoryOf(folders.old), new: backup.directoryOf(folders.new) };
    const copying = store.copy(chain, { id: mark.id, segment }, directories);
    const removeUnfinished = (): void => {
      if (ending?.aborted === true) Object.values(directories).forEach(removeUnfinishedFiles);
    };
    let copiedBytes = 0;
    let printedMs = performance.now();
    const {
      files: added,
      throughLsn,
      markLsn,
      checkpointLsn,
      ...copied
    } = await withCleanUp(removeUnfinished, async (): Promise<CopiedFiles> => {
      for (;;) {
        const step = await copying.next();
        if (step.done === true) return step.value;
        copiedBytes += step.value;
        if (step.value > 0) for (const folder of new Set(Object.values(folders))) await backup.publish(folder, directory);
        await nextTurn(); // for signals and timers
        // This closes the file in progress.
        if (ending?.aborted === true) await copying.throw(ending.reason);
        if (performance.now() - printedMs < PROGRESS_MS) continue;
        print(`${name}: ${sizeText(copiedBytes)} so far`);
        printedMs = performance.now();
      }
    });
    const folder = path.basename(copied.folder);
    const before = folder === continued?.folder ? continued : null;
    const { fileCount, sizeBytes } = before?.chainSize ?? { fileCount: 0, sizeBytes: 0 };
    print(`${name}: ${added.length} new ${added.length === 1 ? 'file' : 'files'}, ${sizeText(copiedBytes)}`);
    return {
      node: name,
      directory,
      folder,
      beganAtMs: before?.beganAtMs ?? mark.sentAtMs,
      files: [...added],
      chainSize: { fileCount: fileCount + added.length, sizeBytes: sizeBytes + copiedBytes },
      throughLsn,
      markLsn,
      sinceLsn: checkpointLsn ?? before?.sinceLsn ?? 0,
      isComplete,
    };
  } catch (error) {
    if (store.isLost(error)) throw new NodeLost(`${name} could not be copied (${(error as Error).message})`, { cause: error });
    const why =
      error instanceof TriptychError ? error.message : `${backup.location} cannot be written: ${(error as Error).message}`;
    throw new CommandError(`the backup of ${name} failed: ${why}`, { cause: error });
  }
}

const sizeText = (bytes: number): string => (bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`);
