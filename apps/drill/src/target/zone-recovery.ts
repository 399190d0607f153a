import { type ClusterConnection, type ProcessRecord, surveyCluster, survivalVerdict } from '@app/cluster-admin';
import { type Access, zoneIn } from '../load/node-http.js';
import { type Entrance, requestOnce } from './entrance.js';

interface Watched extends Entrance {
  readonly access: Access;
  readonly cluster: ClusterConnection | null;
  readonly processes: readonly ProcessRecord[];
}

/** Something that worked before the drill, and does not work now. */
export interface Outage {
  /** Null if the zone is unknown. */
  readonly zone: string | null;
  /** Null if only a URL is known. */
  readonly process: ProcessRecord | null;
  /** A clause, such as "b1 does not respond". */
  readonly detail: string;
}

const READY = { method: 'GET', path: '/health/ready', headers: {} } as const;
const PROBE_TIMEOUT_MS = 2_000;

export const textOfOutages = (outages: readonly Outage[]): string => outages.map(({ detail }) => detail).join(', and ');

/**
 * Checks once what has not recovered: gateways that are not ready and, if the admin API is available, processes with a problem
 * that they did not have before the drill.
 * @param zone limits the check to one zone, to which a load balancer must also send requests again
 */
export async function outagesOf(watched: Watched, zone?: string): Promise<Outage[]> {
  const [ofProcesses, ofUrls] = await Promise.all([processOutages(watched, zone), urlOutages(watched, zone)]);
  const isExplained = ({ zone }: Outage): boolean =>
    ofProcesses.some((one) => one.zone === zone && one.process?.role === 'gateway');
  return [...ofProcesses, ...ofUrls.filter((outage) => !isExplained(outage))];
}

async function processOutages({ cluster, processes }: Watched, zone?: string): Promise<Outage[]> {
  if (cluster === null) return [];
  const survey = await surveyCluster(cluster).catch(() => null);
  if (survey === null) return [{ zone: null, process: null, detail: 'the cluster does not report its status' }];
  return survivalVerdict(survey).findings.flatMap(({ process: name, detail }) => {
    const process = processes.find((one) => one.name === name);
    return process !== undefined && process.zone === (zone ?? process.zone) ? { zone: process.zone, process, detail } : [];
  });
}

async function urlOutages({ zones, gateways, isBalanced, unusedZones, access }: Watched, zone?: string): Promise<Outage[]> {
  const mustServe = isBalanced && zone !== undefined && !unusedZones?.includes(zone);
  const isReady = (url: string): Promise<boolean> =>
    requestOnce(url, access, READY, PROBE_TIMEOUT_MS).then(
      ({ status, headers }) =>
        // An existing application has no health route, and its guards may reject the probe.
        (status === 200 || (status < 500 && zoneIn(headers['served-by']) !== null)) &&
        (!mustServe || zoneIn(headers['served-by']) === zone),
      () => false,
    );
  if (isBalanced) {
    const detail = mustServe ? `the load balancer sends no request to ${zone}` : 'the load balancer has no ready gateway';
    return (await Promise.all(gateways.flat().map(isReady))).includes(true) ? [] : [{ zone: null, process: null, detail }];
  }
  const urls = zones.flatMap((name, index) => (name === (zone ?? name) ? gateways[index]!.map((url) => ({ name, url })) : []));
  const ready = await Promise.all(urls.map(({ url }) => isReady(url)));
  return urls.flatMap(({ name, url }, index) =>
    ready[index] ? [] : { zone: name, process: null, detail: `the gateway of ${name} at ${url} is not ready` },
  );
}
