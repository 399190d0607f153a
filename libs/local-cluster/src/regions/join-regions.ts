import { type ClusterConnection, linkRegions, requireRegions } from '@app/cluster-admin';
import type { Output } from '@app/terminal';

/**
 * Links the new regions, and waits until they serve. The first region's existing links are reapplied, which gives both sides
 * the ports of this run. A link that an operator has removed stays removed.
 * @param regions whose store nodes are listening
 * @throws CommandError if a new region cannot be linked. Any other failure is only a warning.
 */
export async function joinRegions(regions: readonly ClusterConnection[], output: Output, signal: AbortSignal): Promise<void> {
  const views = await Promise.all(regions.map((region) => requireRegions(region).catch(() => null)));
  const lists = (at: number, other: number): boolean =>
    views[at]?.links.some(({ clusterId }) => clusterId === views[other]?.clusterId) ?? false;
  const isNew = (at: number): boolean => views[at]?.state !== 'serving';
  const linked = regions.filter((_, at) => at === 0 || isNew(at) || (lists(0, at) && lists(at, 0)));
  if (linked.length === 1) return;
  await linkRegions(linked, output, signal).catch((error: Error) => {
    if (signal.aborted || regions.some((_, at) => isNew(at))) throw error;
    output.warn(`warning: the regions may not reach each other if their ports have changed: ${error.message}`);
  });
}
