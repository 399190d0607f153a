/** Determines the URLs that receive the load, and the zones behind each URL. */
import type { ProcessRecord } from '@app/cluster-admin';
import type { HttpAnswer, HttpRequest } from '@app/client/core';
import { CommandError } from '@app/terminal';
import { type Access, type Gateways, NodeHttp, zoneIn } from '../load/node-http.js';
import { urlOf } from './cluster-processes.js';

export interface Entrance {
  readonly zones: readonly string[];
  readonly gateways: Gateways;
  /** Whether a load balancer chooses the zone. Every zone in `gateways` then has the balancer's URLs. */
  readonly isBalanced: boolean;
  /** The zones that the load balancer does not choose for this machine, as with client IP affinity. */
  readonly unusedZones?: readonly string[];
}

/** If a load balancer picks one of three zones at random, this many requests miss a zone about once in 100,000 runs. */
const PROBES = 32;
const LIVE: HttpRequest = { method: 'GET', path: '/health/live', headers: {} };
const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/;

/** @throws CommandError if the cluster reports no gateway */
export function entranceOf(processes: readonly ProcessRecord[]): Entrance {
  const gateways = processes.filter(({ role }) => role === 'gateway');
  if (gateways.length === 0)
    throw new CommandError(
      'the cluster reports no running gateway for this list: name a list with --list, or pass the URLs with --target',
    );
  return byZone(gateways.map((gateway) => ({ url: urlOf(gateway), zone: gateway.zone ?? gateway.name })));
}

/**
 * Reads the zones from the `Served-By` headers of the responses. A URL is a load balancer if it leads to several zones, or if it
 * is the only URL of a cluster that has gateways in several zones.
 * @param processes the processes of the cluster, if they are known
 * @throws CommandError if a URL does not respond
 */
export async function entranceAt(
  urls: readonly string[],
  access: Access,
  processes: readonly ProcessRecord[],
): Promise<Entrance> {
  const seen = await Promise.all(urls.map((url) => zonesBehind(url, access)));
  const known = [...new Set(processes.flatMap(({ role, zone }) => (role === 'gateway' && zone !== null ? zone : [])))];
  if (seen.some((zones) => zones.length > 1) || (urls.length === 1 && known.length > 1)) {
    const zones = [...new Set([...known, ...seen.flat()])].sort();
    const unusedZones = zones.filter((zone) => !seen.flat().includes(zone));
    return { zones, gateways: zones.map(() => urls), isBalanced: true, unusedZones };
  }
  const zoneAt = (index: number): string => seen[index]![0] ?? known[index] ?? `zone-${String.fromCharCode(97 + index)}`;
  return byZone(urls.map((url, index) => ({ url, zone: zoneAt(index) })));
}

function byZone(gateways: readonly { readonly url: string; readonly zone: string }[]): Entrance {
  const zones = Map.groupBy(gateways, ({ zone }) => zone);
  return { zones: [...zones.keys()], gateways: [...zones.values()].map((all) => all.map(({ url }) => url)), isBalanced: false };
}

async function zonesBehind(url: string, access: Access): Promise<string[]> {
  const zones = new Set<string | null>();
  // Each probe has its own connection, because a TCP load balancer chooses a gateway once per connection.
  for (let probe = 0; probe < PROBES; probe++) zones.add(zoneIn((await requestOnce(url, access, LIVE)).headers['served-by']));
  return [...zones].filter((zone) => zone !== null);
}

/**
 * Sends a request over a new connection.
 * @throws CommandError with the cause if there is no response
 */
export async function requestOnce(url: string, access: Access, request: HttpRequest, timeoutMs?: number): Promise<HttpAnswer> {
  const http = new NodeHttp([[url]], access);
  try {
    return await http.request(0, request, timeoutMs);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const cause = code === 'EPROTO' ? 'it does not serve HTTPS' : message || code;
    const remedy = UNTRUSTED.test(code)
      ? 'To trust your own certificate authority, pass --ca FILE'
      : 'Use --target to name a URL that this machine can reach';
    throw new CommandError(`cannot reach ${url}: ${cause.split(';')[0]}. ${remedy}`, { cause: error });
  } finally {
    http.close();
  }
}
