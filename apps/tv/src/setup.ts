/** The page's configuration, from the server's HTML and from the URL: `/tv?user=bob&device=Kitchen`. */
import type { Page } from './browser.js';

export interface Setup {
  readonly gateways: readonly { readonly url: string; readonly zone: string; readonly region: string }[];
  /** The region that this TV prefers. */
  readonly region: string;
  /** Whether the gateways require a token. */
  readonly hasAuth: boolean;
  readonly user: string;
  readonly device: string;
  /** The console token, which is needed to switch zones off and on and to obtain a user token. Null if it was not given. */
  readonly token: string | null;
}

/** The console has the same origin and stores the token under the same key. */
const TOKEN_KEY = 'triptych-console-token';

export function readSetup(page: Page): Setup {
  const { gateways, region, hasAuth } = JSON.parse(page.document.getElementById('setup')!.textContent) as Pick<
    Setup,
    'gateways' | 'region' | 'hasAuth'
  >;
  // Users append `?user=bob` to the printed URL, which puts the query after the token in the fragment.
  const [fragment, added = ''] = page.location.hash.slice(1).split('?');
  const options = new URLSearchParams(`${page.location.search}&${added}`);
  // Pasting the URL with the token into an open tab changes only the fragment, which does not reload the page.
  page.addEventListener('hashchange', () => page.location.reload());
  const token = takeToken(page, new URLSearchParams(fragment).get('token'), String(options));
  return {
    gateways,
    region,
    hasAuth,
    user: options.get('user') || 'ann',
    device: options.get('device') || 'Living room TV',
    token,
  };
}

/** Moves the token from the URL to session storage, so that it survives a reload but stays out of history and bookmarks. */
function takeToken(page: Page, given: string | null, options: string): string | null {
  if (given !== null) page.history.replaceState(null, '', page.location.pathname + (options && `?${options}`));
  try {
    if (given === null) return page.sessionStorage.getItem(TOKEN_KEY);
    page.sessionStorage.setItem(TOKEN_KEY, given);
  } catch {
    // Storage is full or disabled, so a reload needs the URL with the token.
  }
  return given;
}
