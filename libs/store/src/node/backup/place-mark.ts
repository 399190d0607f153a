import { markBatch, type Mark } from '../../core/backup/mark.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { diskFull } from '../store-error.js';

/**
 * Writes a mark to this node's log, then closes the segment so that it can be copied.
 * @param placed called with the closed segment's file name, or with the write error
 */
export function placeMark(
  engine: Pick<StorageEngine, 'write' | 'closeSegment' | 'isFull'>,
  mark: Mark,
  placed: (error: Error | null, segment: string) => void,
): void {
  if (engine.isFull === true) return placed(diskFull(), '');
  engine.write(markBatch(mark), (error) => {
    if (error !== undefined) placed(error, '');
    else engine.closeSegment((segment) => placed(null, segment));
  });
}
