/** Finds every version of an item that the files of a chain contain, including those that a later write has removed or replaced. */
import type { RowKey } from '@app/contracts';
import { unseal, type Mutation } from '../../core/codec/log-record.js';
import type { LiveDelta } from '../../core/row/delta.js';
import { rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowRecords } from '../rows/row-records.js';
import { readCheckpoint, type CheckpointFiles } from '../storage/checkpoint-file.js';
import { readThroughSegment } from '../storage/file-check.js';
import { isCheckpoint } from './copy-files.js';

/**
 * Yields after every few groups.
 * @param names of checkpoints and segments, in any order   @param visit may get a version many times
 * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged; the system's error
 */
export function* visitWrittenVersions(
  files: CheckpointFiles,
  names: readonly string[],
  visit: (key: RowKey, version: LiveDelta) => void,
): Generator<unknown, void> {
  const visitRecords = (records: readonly Mutation[]): void => {
    for (const { key: recordKey, value } of records) {
      const key = rowOfRecordKey(recordKey);
      if (key === null || value === null) continue;
      for (const version of versionsIn(key, recordKey, value)) visit(key, version);
    }
  };
  for (const name of names) {
    if (isCheckpoint(name)) yield* readCheckpoint(files, name, visitRecords);
    else yield* readThroughSegment(files.disk, name, ({ mutations }) => visitRecords(mutations));
  }
}

/** Reads one record as if it were all that is left of its row. */
function versionsIn(key: RowKey, recordKey: Uint8Array, sealed: Uint8Array): LiveDelta[] {
  const records = new RowRecords(
    { get: () => undefined, scan: (_, visit) => void visit(recordKey, unseal(recordKey, sealed)) },
    () => 'latest',
    () => undefined,
  );
  return [...records.salvage(key).items.values()].flat();
}
