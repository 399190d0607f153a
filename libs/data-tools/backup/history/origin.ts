/** Decides whether a cluster has written a restore point, from what its store nodes remember (history-record.ts in libs/store). */
import { type HistoryRecord, HISTORIES_MAX } from '@app/contracts';
import { hostsIn, latestOf, mergeHistories, type NodeBackupState } from '@app/store';
import type { RestorePoint } from '../format/restore-point.js';

export interface Evidence {
  readonly records: readonly HistoryRecord[];
  /** Whether the lack of a record is significant. It is not if a node runs 0.4.0, or if records have been forgotten. */
  readonly hasAllRecords: boolean;
  /** The ids of the nodes' data directories. */
  readonly directories: ReadonlySet<string>;
  readonly lastBackupsMs: ReadonlySet<number | null>;
  /** Whether most hosts that respond run on copied directories, as those of a staging cluster do. */
  readonly isCopy: boolean;
  readonly restoredFrom: readonly string[];
}

/**
 * - `inherited`: written by the cluster of which this one is a copy, before the copy was made.
 * - `unconfirmed`: has the number of one of this cluster's older restore points, whose marks are forgotten. If no later point follows, the
 *   location is an outdated copy of the backup, or a copy that a staging cluster has continued.
 */
export type Origin = 'own' | 'inherited' | 'unconfirmed' | 'other';

/** @param states by node; null for a node of 0.4.0 that a restore has asked */
export function evidenceOf(states: ReadonlyMap<string, NodeBackupState | null>): Evidence {
  const known = [...states.values()].filter((state) => state !== null);
  const histories = known.flatMap(({ history }) => history ?? []);
  const records = mergeHistories(histories.flatMap((history) => history.records));
  const hosts = hostsIn(latestOf(known)?.members ?? []).filter(({ node }) => states.has(node));
  return {
    records,
    hasAllRecords: histories.length === states.size && records.length < HISTORIES_MAX,
    directories: new Set(histories.map(({ directory }) => directory)),
    lastBackupsMs: new Set(histories.map(({ lastBackupMs }) => lastBackupMs)),
    isCopy: 2 * hosts.filter(({ node }) => states.get(node)?.history?.isCopy).length > hosts.length,
    restoredFrom: histories.flatMap(({ restoredFrom }) => restoredFrom ?? []),
  };
}

export function originOf(point: RestorePoint, evidence: Evidence): Origin {
  const { history, mark, nodes } = point;
  const record = evidence.records.find(({ id }) => id === history?.id);
  const own = evidence.isCopy || record?.isInherited ? 'inherited' : 'own';
  if (record?.marks.includes(mark.id)) return own;
  if (record !== undefined) return history!.number < record.number ? 'unconfirmed' : 'other';
  if (history !== undefined && evidence.hasAllRecords) return 'other';
  // A restore point of 0.4.0 has no record. Only a volume snapshot has the same directory ids as its original.
  if (nodes.some(({ directory }) => evidence.directories.has(directory))) return own;
  return evidence.lastBackupsMs.has(mark.sentAtMs) ? 'inherited' : 'other';
}

/**
 * Whether this cluster has stored more restore points in the location than the `highest` that it has now.
 * @param latest the location's latest restore point, once it has been read
 */
export function isHistoryGone(location: string, highest: number, evidence: Evidence, latest?: RestorePoint): boolean {
  // A location has several records if disks alternate at one path.
  const here = evidence.records.filter((record) => record.location === location && record.number > 0);
  const continued = here.filter(({ id }) => id === latest?.history?.id);
  return here.length > 0 && (continued.length > 0 ? continued : here).every(({ number }) => number > highest);
}
