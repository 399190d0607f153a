import { markBatch, type Mark } from '../../core/backup/mark.js';
import type { StorageEngine } from '../../ports/storage-engine.js';

/**
 * Writes a mark into the log of this node, and closes the segment that has it, so that it can be copied.
 * @param placed called once both are done, with the segment's file name; or with the error of the write
 */
export function placeMark(
  engine: Pick<StorageEngine, 'write' | 'closeSegment'>,
  mark: Mark,
  placed: (error: Error | null, segment: string) => void,
): void {
  engine.write(markBatch(mark), (error) => {
    if (error !== undefined) placed(error, '');
    else engine.closeSegment((segment) => placed(null, segment));
  });
}
