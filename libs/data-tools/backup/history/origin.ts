/** Decides whether a cluster has written a restore point, from what its store nodes remember (history-record.ts in libs/store). */
import { type HistoryRecord, HISTORIES_MAX } from '@app/contracts';
import { hostsIn, latestOf, mergeHistories, type NodeBackupState } from '@app/store';
import { timeOf, type RestorePoint } from '../format/restore-point.js';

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

/** `inherited` means written by the cluster of which this one is a copy, before the copy was made. */
export type Origin = 'own' | 'inherited' | 'other';

/** @param states by node; null for a release that reports none */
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

export const recordOf = ({ history }: RestorePoint, { records }: Evidence): HistoryRecord | undefined =>
  records.find(({ id }) => id === history?.id);

export function originOf(point: RestorePoint, evidence: Evidence): Origin {
  const { history, mark, nodes } = point;
  const record = recordOf(point, evidence);
  const own = evidence.isCopy || record?.isInherited ? 'inherited' : 'own';
  const isRecorded = record !== undefined && (history!.number <= record.number || record.marks.includes(mark.id));
  if (isRecorded) return own;
  if (history !== undefined && evidence.hasAllRecords) return 'other';
  // A restore point of 0.4.0 has no record. Only a volume snapshot has the same directory ids as its original.
  if (nodes.some(({ directory }) => evidence.directories.has(directory))) return own;
  return evidence.lastBackupsMs.has(mark.sentAtMs) ? 'inherited' : 'other';
}

/** Whether this cluster has stored more restore points in the location than the `highest` that it has now. */
export function isHistoryGone(location: string, highest: number, { records }: Evidence): boolean {
  // A location has several records if disks take turns at one path.
  const here = records.filter((record) => record.location === location && record.number > 0);
  return here.length > 0 && here.every(({ number }) => number > highest);
}

/** The text by which a restored cluster remembers its backup. Nodes compare it, so it must be the same in every release. */
export const restoreName = ({ clusterId }: RestorePoint, atMs: number): string => `cluster ${clusterId} at ${timeOf(atMs)}`;

/** Like `restoreName`, with the id of a data directory, which distinguishes two clusters of the same name. */
export const exactRestoreName = (point: RestorePoint, atMs: number): string =>
  `${restoreName(point, atMs)} (directory ${point.nodes[0]?.directory})`;

/** Whether the cluster was restored from the cluster that wrote these restore points, which are sorted oldest first. */
export function wasRestoredFrom(points: readonly RestorePoint[], { restoredFrom }: Evidence): boolean {
  return restoredFrom.some((name) => {
    const [, clusterId, time = '', directory] = /^cluster (\S+) at (\S+)(?: \(directory (\S+)\))?$/.exec(name) ?? [];
    if (clusterId !== points.at(-1)!.clusterId) return false;
    if (directory !== undefined) return points.some(({ nodes }) => nodes.some((part) => part.directory === directory));
    return points[0]!.mark.sentAtMs <= Date.parse(time) && Date.parse(time) <= points.at(-1)!.mark.sentAtMs;
  });
}
