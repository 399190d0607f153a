/** The format of the memcached node list, shared by the setting, the environment variable and the library. */
import { ID_PATTERN } from './ids.js';

/** The zone, host and TCP port of a memcached node. */
export interface CacheNodeAddress {
  readonly zone: string;
  readonly host: string;
  readonly port: number;
  /** Determines the node's position on the hash ring. Default: `host:port`. */
  readonly label?: string;
}

export const CACHE_NODES_EXPECTED =
  'ZONE=HOST:PORT,HOST:PORT for each zone, separated by spaces and without duplicates, or none for no cache';

const NODE = /^(?:([^@]+)@)?(?:\[([0-9A-Fa-f:.]+)\]|([\w.-]+)):(\d{1,5})$/;

export const addressOfCacheNode = ({ host, port }: CacheNodeAddress): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Parses `zone-a=10.0.0.1:11211,label@10.0.0.2:11211 zone-b=...`, or `none`. Returns undefined if the text is invalid. */
export function readCacheNodes(text: string): readonly CacheNodeAddress[] | undefined {
  if (/^none$/i.test(text)) return [];
  const nodes: CacheNodeAddress[] = [];
  for (const part of text.trim().split(/[\s;]+/)) {
    const [, zone = '', list = ''] = /^([^=]+)=(.+)$/.exec(part) ?? [];
    if (!ID_PATTERN.test(zone)) return undefined;
    for (const node of list.split(',')) {
      const [, label, ipv6, host = ipv6, port] = NODE.exec(node) ?? [];
      if (host === undefined || Number(port) < 1 || Number(port) > 65_535) return undefined;
      nodes.push({ zone, host, port: Number(port), ...(label !== undefined && { label }) });
    }
  }
  const addresses = new Set(nodes.map(addressOfCacheNode));
  const labels = new Set(nodes.map((node) => `${node.zone} ${node.label ?? addressOfCacheNode(node)}`));
  return addresses.size === nodes.length && labels.size === nodes.length ? nodes : undefined;
}

export function writeCacheNodes(nodes: readonly CacheNodeAddress[]): string {
  const textOf = (node: CacheNodeAddress): string =>
    `${node.label === undefined ? '' : `${node.label}@`}${addressOfCacheNode(node)}`;
  const zones = [...Map.groupBy(nodes, ({ zone }) => zone)];
  return zones.map(([zone, members]) => `${zone}=${members.map(textOf).join(',')}`).join(' ') || 'none';
}
