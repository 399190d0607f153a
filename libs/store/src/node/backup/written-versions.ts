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
 * @param visit receives the versions that an item had at one time, so it may receive a version more than once
 * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged; I/O errors
 */
export function* visitWrittenVersions(
  files: CheckpointFiles,
  names: readonly string[],
  visit: (key: RowKey, versions: readonly LiveDelta[]) => void,
): Generator<unknown, void> {
  const visitRecords = (records: readonly Mutation[]): void => {
    for (const { key: recordKey, value } of records) {
      const key = rowOfRecordKey(recordKey);
      if (key === null || value === null) continue;
      for (const versions of versionsIn(key, recordKey, value)) visit(key, versions);
    }
  };
  for (const name of names) {
    if (isCheckpoint(name)) yield* readCheckpoint(files, name, visitRecords);
    else yield* readThroughSegment(files.disk, name, ({ mutations }) => visitRecords(mutations));
  }
}

/** Decodes one record by treating it as the only surviving record of its row. */
function versionsIn(key: RowKey, recordKey: Uint8Array, sealed: Uint8Array): Iterable<readonly LiveDelta[]> {
  const records = new RowRecords(
    { get: () => undefined, scan: (_, visit) => void visit(recordKey, unseal(recordKey, sealed)) },
    () => 'latest',
    () => undefined,
  );
  return records.salvage(key).items.values();
}
