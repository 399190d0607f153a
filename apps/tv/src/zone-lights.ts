/** The zone indicators: one light per zone, and a line that names the zones serving the last write and the list. */
import type { Activity, ClientStatus } from '@app/client';

export interface ZoneLight {
  readonly zone: string;
  readonly url: string;
  /** `silent` means that the gateway did not respond to this TV. `dead` and `starting` require the console token. */
  readonly state: 'well' | 'silent' | 'dead' | 'starting';
}

export interface LastAnswer {
  readonly text: string;
  readonly zone: string;
  readonly tookMs: number;
}

/** Describes a successful write for the status line. Returns null for any other activity. */
export function answerOf({ type, request, zone, tookMs }: Activity, titleOf: (film: string) => string): LastAnswer | null {
  if (type !== 'answered' || zone === null) return null;
  const [, method, kind, film] = /^([A-Z]+) \/v1\/users\/[^/]+\/(favorites|bookmarks)\/([^/?]+)$/.exec(request) || [];
  if (!film || method === 'GET') return null;
  const title = titleOf(decodeURIComponent(film));
  const done = kind === 'bookmarks' ? 'bookmarked' : method === 'PUT' ? 'added' : method === 'DELETE' ? 'removed' : 'moved';
  return { text: `${title} ${done}`, zone, tookMs };
}

/** Derives a gateway's light from the client's status. */
export const stateOf = (url: string, { gateways }: ClientStatus): 'well' | 'silent' =>
  gateways.some((gateway) => gateway.url === url && gateway.state === 'avoided') ? 'silent' : 'well';
