/** The zone indicators: one light per zone of the TV's region and one per region, and who served the last write and the list. */
import type { Activity, ClientStatus } from '@app/client';
import type { Setup } from './setup.js';

export interface ZoneLight {
  /** The name of a zone or a region. */
  readonly zone: string;
  readonly isRegion: boolean;
  /** The gateways behind the light. */
  readonly urls: readonly string[];
  /** `silent` means that the gateway did not respond to this TV. The states after it require the console token. */
  readonly state: 'well' | 'silent' | 'dead' | 'starting' | 'cut';
}

export interface LastAnswer {
  readonly text: string;
  readonly zone: string;
  readonly tookMs: number;
}

/** Returns the lights in the order of their keys: the zones of the TV's region, and then the regions if there are several. */
export function lightsOf({ gateways, region }: Pick<Setup, 'gateways' | 'region'>): Omit<ZoneLight, 'state'>[] {
  const zones = gateways.filter((one) => one.region === region).map(({ url, zone }) => ({ zone, isRegion: false, urls: [url] }));
  const regions = Object.entries(urlsByRegion(gateways)).map(([zone, urls]) => ({ zone, isRegion: true, urls }));
  return regions.length > 1 ? [...zones, ...regions] : zones;
}

export function urlsByRegion(gateways: Setup['gateways']): Record<string, string[]> {
  const urls: Record<string, string[]> = {};
  for (const { url, region } of gateways) urls[region] = [...(urls[region] || []), url];
  return urls;
}

/** Describes a successful write for the status line. Returns null for any other activity. */
export function answerOf({ type, request, zone, tookMs }: Activity, titleOf: (film: string) => string): LastAnswer | null {
  if (type !== 'answered' || zone === null) return null;
  // The client sends a change that a failure has delayed as a batch, whose URL names no film.
  if (/^POST \S+\/favorites$/.test(request)) return { text: 'My list saved', zone, tookMs };
  const [, method, kind, film] = /^([A-Z]+) \/v1\/users\/[^/]+\/(favorites|bookmarks)\/([^/?]+)$/.exec(request) || [];
  if (!film || method === 'GET') return null;
  const title = titleOf(decodeURIComponent(film));
  const done = kind === 'bookmarks' ? 'bookmarked' : method === 'PUT' ? 'added' : method === 'DELETE' ? 'removed' : 'moved';
  return { text: `${title} ${done}`, zone, tookMs };
}

/** Derives a gateway's light from the client's status. */
export const stateOf = (url: string, { gateways }: ClientStatus): 'well' | 'silent' =>
  gateways.some((gateway) => gateway.url === url && gateway.state === 'avoided') ? 'silent' : 'well';
