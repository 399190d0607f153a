/** A restored cluster remembers its backup as a text, because that is what earlier releases store. */
import { timeOf, type RestorePoint } from '../format/restore-point.js';

/** Nodes compare this text, so it must be the same in every release. */
export const restoreName = ({ clusterId }: RestorePoint, atMs: number): string => `cluster ${clusterId} at ${timeOf(atMs)}`;

/** Like `restoreName`, with the id of a data directory, which distinguishes two clusters of the same name. */
export const exactRestoreName = (point: RestorePoint, atMs: number): string =>
  `${restoreName(point, atMs)} (directory ${point.nodes[0]?.directory})`;

/** Whether the cluster was restored from the cluster that wrote these restore points, which are sorted oldest first. */
export function wasRestoredFrom(points: readonly RestorePoint[], restoredFrom: readonly string[]): boolean {
  return restoredFrom.some((name) => {
    const [, clusterId, time = '', directory] = /^cluster (\S+) at (\S+)(?: \(directory (\S+)\))?$/.exec(name) ?? [];
    if (clusterId !== points.at(-1)!.clusterId) return false;
    if (directory !== undefined) return points.some(({ nodes }) => nodes.some((part) => part.directory === directory));
    return points[0]!.mark.sentAtMs <= Date.parse(time) && Date.parse(time) <= points.at(-1)!.mark.sentAtMs;
  });
}
