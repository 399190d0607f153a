/** Finds every item version in a chain of backup files, including versions that were later removed or replaced. */
import type { RowKey } from '@app/contracts';
import { unseal, type Mutation } from '../../core/codec/log-record.js';
import type { LiveDelta } from '../../core/row/delta.js';
import { rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowRecords } from '../rows/row-records.js';
import { readCheckpoint, type CheckpointFiles } from '../storage/checkpoint-file.js';
import { readThroughSegment } from '../storage/file-check.js';
import { isCheckpoint } from './copy-files.js';

/**
 * Visits the versions, yielding every few groups.
 * @param names checkpoint and segment files, in any order
 * @param visit may be called more than once for the same version
 * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged; I/O errors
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

/** Decodes one record by treating it as the only surviving record of its row. */
function versionsIn(key: RowKey, recordKey: Uint8Array, sealed: Uint8Array): LiveDelta[] {
  const records = new RowRecords(
    { get: () => undefined, scan: (_, visit) => void visit(recordKey, unseal(recordKey, sealed)) },
    () => 'latest',
    () => undefined,
  );
  return [...records.salvage(key).items.values()].flat();
}
