import { markBatch, type Mark } from '../../core/backup/mark.js';
import type { StorageEngine } from '../../ports/storage-engine.js';

/**
 * Writes a mark to this node's log, then closes the segment so that it can be copied.
 * @param placed called with the closed segment's file name, or with the write error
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
