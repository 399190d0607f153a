/** The zone indicators: one light per zone of the TV's region and one per region, and who served the last write and the list. */
import type { Activity, ClientStatus } from '@app/client';
import type { ZoneState } from '@app/contracts';
import type { Setup } from './setup.js';

export interface ZoneLight {
  /** The name of a zone or a region. */
  readonly zone: string;
  readonly isRegion: boolean;
  /** The gateways behind the light. */
  readonly urls: readonly string[];
  /** `unknown` means that nothing recent is known. The states after `failing` require the console token. */
  readonly state: 'well' | 'unknown' | 'silent' | 'failing' | 'dead' | 'starting' | 'cut';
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

/** The light for each state that the console reports. */
export const LIGHTS: Readonly<Record<ZoneState, ZoneLight['state']>> = {
  up: 'well',
  checking: 'unknown',
  unreachable: 'silent',
  'partly up': 'failing',
  'no quorum': 'failing',
  'disk full': 'failing',
  'not ready': 'failing',
  paused: 'dead',
  dead: 'dead',
  starting: 'starting',
  'cut off': 'cut',
};

/** Whether the light's switch takes the zone down. Otherwise it brings the zone back. */
export const isRunning = (state: ZoneLight['state'] | undefined): boolean =>
  state !== 'dead' && state !== 'starting' && state !== 'cut';

/**
 * Derives a light from this TV's own requests. It is lit only if the last attempt at one of its gateways succeeded.
 * @param lastAttempts by the URL of the gateway
 */
export function stateOf(
  urls: readonly string[],
  { gateways }: ClientStatus,
  lastAttempts: Readonly<Record<string, Activity>>,
): ZoneLight['state'] {
  const attempts = urls.map((url) => lastAttempts[url]).filter(Boolean) as Activity[];
  if (attempts.some(({ type }) => type === 'answered' || type === 'following' || type === 'refused')) return 'well';
  const recent = attempts.filter(({ gateway }) => gateways.some(({ url, state }) => url === gateway && state === 'avoided'));
  if (recent.length === 0) return 'unknown';
  return recent.some(({ status }) => status !== null) ? 'failing' : 'silent';
}
