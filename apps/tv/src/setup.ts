/** What the server tells the page, in its HTML, and the address adds: `/tv?user=bob&device=Kitchen`. */
import type { Page } from './browser.js';

export interface Setup {
  readonly gateways: readonly { readonly url: string; readonly zone: string }[];
  /** The gateways want to know who watches. */
  readonly hasAuth: boolean;
  readonly user: string;
  readonly device: string;
  /** Of the console; it may switch zones off and on, and get the user's token. Null: this page may only do what a device may. */
  readonly token: string | null;
}

/** The console is at the same origin and keeps it under the same name. */
const TOKEN_KEY = 'triptych-console-token';

export function readSetup(page: Page): Setup {
  const { gateways, hasAuth } = JSON.parse(page.document.getElementById('setup')!.textContent) as Pick<
    Setup,
    'gateways' | 'hasAuth'
  >;
  // Where the printed address ends with a token, people write `?user=bob` behind that.
  const [fragment, added = ''] = page.location.hash.slice(1).split('?');
  const options = new URLSearchParams(`${page.location.search}&${added}`);
  // An address that is pasted into this tab to bring the token changes only the fragment, which loads nothing by itself.
  page.addEventListener('hashchange', () => page.location.reload());
  const token = takeToken(page, new URLSearchParams(fragment).get('token'), String(options));
  return { gateways, hasAuth, user: options.get('user') || 'ann', device: options.get('device') || 'Living room TV', token };
}

/** Keeps the token for this tab, so that a reload works, and removes it from the address, and so from history and bookmarks. */
function takeToken(page: Page, given: string | null, options: string): string | null {
  if (given !== null) page.history.replaceState(null, '', page.location.pathname + (options && `?${options}`));
  try {
    if (given === null) return page.sessionStorage.getItem(TOKEN_KEY);
    page.sessionStorage.setItem(TOKEN_KEY, given);
  } catch {
    // Full or forbidden: a reload needs the address with the token.
  }
  return given;
}
