/** Presents the regions of a local cluster as one cluster, in which processes and zones have names such as `region-2/a1`. */
import { type ClusterConnection, connectCluster, type ProcessRecord } from '@app/cluster-admin';
import type { ZoneId } from '@app/contracts';
import { CommandError, commandTo } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import { type DrillScript, targetsRegion } from '../script/drill-script.js';
import { isRegionDrill } from '../script/named-drills.js';

export interface DrilledRegion {
  readonly name: string;
  readonly connection: ClusterConnection;
}

/** Where a process belongs, and the name that it has there. */
interface Home {
  readonly directory: string;
  readonly clusterId: string;
  readonly name: string;
}

/** Returns undefined unless the drill spans regions. */
export const homeOf = (process: ProcessRecord & { readonly home?: Home }): Home | undefined => process.home;

/** Returns the name by which `sender` knows `peer`. It knows all processes of another region by that region's cluster id. */
export const peerNameOf = (peer: ProcessRecord, sender: ProcessRecord): string =>
  homeOf(peer)?.[peer.region === sender.region ? 'name' : 'clusterId'] ?? peer.name;

const hasRegionFault = ({ steps }: DrillScript): boolean => steps.some(({ fault }) => targetsRegion(fault));

/**
 * Whether a fault of the run targets a region.
 * @throws CommandError if the other options do not allow that
 */
export function spansRegions({ drills, regions, target, engine }: DrillOptions, scripts: readonly DrillScript[]): boolean {
  if (!drills.some(isRegionDrill) && !scripts.some(hasRegionFault)) return false;
  if (!drills.every(isRegionDrill) || !scripts.every(hasRegionFault))
    throw new CommandError('region drills cannot run together with other drills');
  if (regions === 1 || target !== undefined || engine === 'cassandra')
    throw new CommandError('a region drill cannot be used with --regions 1, --target or --engine cassandra');
  return true;
}

/** @throws CommandError if the cluster has only one region */
export async function connectRegions(own: ClusterConnection): Promise<{ cluster: ClusterConnection; regions: DrilledRegion[] }> {
  const listed = (await own.status()).regions;
  if (listed === undefined)
    throw new CommandError(`this drill needs several regions: use ${commandTo('start', '--regions', '2', '--faults')}`);
  const regions = listed.map(({ name, dataDirectory }) => ({ name, connection: connectCluster(dataDirectory, {}) }));
  const cluster: ClusterConnection = {
    ...own,
    status: async () => ({ ...(await own.status()), processes: (await Promise.all(regions.map(processesOf))).flat() }),
    admin: (process, call) => regions.find(({ name }) => name === process.region)!.connection.admin(process, call),
  };
  return { cluster, regions };
}

async function processesOf({ name: region, connection }: DrilledRegion): Promise<ProcessRecord[]> {
  const { clusterId, processes } = await connection.status();
  return processes.map(({ name, zone, ...process }) => ({
    ...process,
    name: `${region}/${name}`,
    zone: zone && (`${region}/${zone}` as ZoneId),
    home: { directory: connection.dataDirectory!, clusterId, name } satisfies Home,
  }));
}
