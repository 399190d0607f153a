/**
 * What a cluster remembers of the backups that it has written. A name does not identify a cluster, and a disk copy shares every id.
 * Two clusters differ only in what they have done since they parted, so a cluster recognizes a restore point by having written it.
 */
import { HISTORIES_MAX, type HistoryRecord } from '@app/contracts';

/** More than the runs that a node serves at once. */
export const HISTORY_MARKS_MAX_COUNT = 8;
export const LOCATION_MAX_LENGTH = 1_000;

/** Returns the `location` of a record, for an absolute path or the URL of a bucket. */
export const recordedLocation = (location: string): string => location.replace(/\/+$/, '').slice(-LOCATION_MAX_LENGTH);

/** A node's evidence for the origin of a restore point. */
export interface NodeHistory {
  readonly records: readonly HistoryRecord[];
  /** The id of the data directory. */
  readonly directory: string;
  /** Whether the data directory is a copy, and the cluster has not accepted it yet. */
  readonly isCopy: boolean;
  /** The time of the latest restore point, which 0.4.0 records too. */
  readonly lastBackupMs: number | null;
  /** Describes the restore point from which the cluster was restored. */
  readonly restoredFrom: string | null;
}

/** Merges the records that have the same id. Each comes where its id appears last. */
export function mergeHistories(records: readonly HistoryRecord[]): HistoryRecord[] {
  const merged = new Map<string, HistoryRecord>();
  for (const record of records) {
    const held = merged.get(record.id) ?? record;
    const marks = [...held.marks.filter((mark) => !record.marks.includes(mark)), ...record.marks];
    merged.delete(record.id);
    merged.set(record.id, {
      id: record.id,
      location: record.location,
      number: Math.max(held.number, record.number),
      marks,
      ...((held.isInherited ?? record.isInherited) && { isInherited: true }),
    });
  }
  return [...merged.values()];
}

/** Returns what a node keeps after it has received `added`. */
export const withHistories = (held: readonly HistoryRecord[], added: readonly HistoryRecord[]): HistoryRecord[] =>
  mergeHistories([...held, ...added])
    .slice(-HISTORIES_MAX)
    .map((record) => ({ ...record, marks: record.marks.slice(-HISTORY_MARKS_MAX_COUNT) }));
