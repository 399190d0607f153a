/** Which zone answered what: one light for each zone, and a line about the last add and about who sends the list. */
import type { Activity, ClientStatus } from '@app/client';

export interface ZoneLight {
  readonly zone: string;
  readonly url: string;
  /** `silent`: its gateway did not answer this TV. `dead` and `starting` are known only to a page that may switch zones. */
  readonly state: 'well' | 'silent' | 'dead' | 'starting';
}

export interface LastAnswer {
  readonly text: string;
  readonly zone: string;
  readonly tookMs: number;
}

/** What an answer was good for. Null: not worth a line. */
export function answerOf({ type, request, zone, tookMs }: Activity, titleOf: (film: string) => string): LastAnswer | null {
  if (type !== 'answered' || zone === null) return null;
  const [, method, kind, film] = /^([A-Z]+) \/v1\/users\/[^/]+\/(favorites|bookmarks)\/([^/?]+)$/.exec(request) || [];
  if (!film || method === 'GET') return null;
  const title = titleOf(decodeURIComponent(film));
  const done = kind === 'bookmarks' ? 'bookmarked' : method === 'PUT' ? 'added' : method === 'DELETE' ? 'removed' : 'moved';
  return { text: `${title} ${done}`, zone, tookMs };
}

/** The light of a gateway, from what the clients of this page know about it. */
export function stateOf(url: string, statuses: readonly ClientStatus[]): 'well' | 'silent' {
  const isAvoided = ({ gateways }: ClientStatus): boolean =>
    gateways.some((gateway) => gateway.url === url && gateway.state === 'avoided');
  return statuses.some(isAvoided) ? 'silent' : 'well';
}
