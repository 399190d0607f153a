import { type ClusterConnection, type ProcessRecord, surveyCluster, survivalVerdict } from '@app/cluster-admin';
import { type Access, zoneIn } from '../load/node-http.js';
import { type Entrance, requestOnce } from './entrance.js';

interface Watched extends Entrance {
  readonly access: Access;
  readonly cluster: ClusterConnection | null;
  readonly processes: readonly ProcessRecord[];
}

const READY = { method: 'GET', path: '/health/ready', headers: {} } as const;
const PROBE_TIMEOUT_MS = 2_000;

/**
 * Checks once whether a zone has recovered: its gateways are ready, a load balancer sends requests to it again, and, if the
 * admin API is available, none of the zone's processes has a problem that it did not have before the drill.
 */
export async function isZoneBack(
  { zones, gateways, isBalanced, unusedZones, access, cluster, processes }: Watched,
  zone: string,
): Promise<boolean> {
  const urls = gateways[zones.indexOf(zone)] ?? [];
  const isReady = (url: string): Promise<boolean> =>
    requestOnce(url, access, READY, PROBE_TIMEOUT_MS).then(
      ({ status, headers }) =>
        // An existing application has no health route, and its guards may reject the probe.
        (status === 200 || (status < 500 && zoneIn(headers['served-by']) !== null)) &&
        (!isBalanced || unusedZones?.includes(zone) === true || zoneIn(headers['served-by']) === zone),
      () => false,
    );
  const ready = await Promise.all((isBalanced ? gateways.flat() : urls).map(isReady));
  if (isBalanced ? !ready.includes(true) : ready.includes(false)) return false;
  if (cluster === null) return true;
  const survey = await surveyCluster(cluster).catch(() => null);
  const names = processes.flatMap((process) => (process.zone === zone ? process.name : []));
  return survey !== null && survivalVerdict(survey).findings.every(({ process }) => !names.includes(process));
}
