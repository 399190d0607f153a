/**
 * Keeps a client with one person. The user `me` is whoever holds the token, and the token function returns another person's token after
 * a sign-in in another tab. The client compares the tokens itself, because it must know whose a change is before it reaches any gateway.
 * The claims need no verification, because they only keep a request from being sent.
 */
import type { HttpAnswer } from './core/index.js';
import { parsed } from './outcome.js';
import { platform } from './platform.js';

/**
 * Returns the bearer token, or nothing if there is none. Called before the first request, and again if the token is rejected or
 * does not arrive within 5 seconds.
 */
export type TokenSource = () => string | null | undefined | Promise<string | null | undefined>;

/** Stands in for the response to a request that was not sent. */
export const ANOTHER_HOLDER: HttpAnswer = {
  kind: 'answer',
  status: 401,
  headers: {},
  body: '{"type":"urn:triptych:error:AUTHENTICATION_REQUIRED","detail":"the token belongs to another person"}',
};

export interface TokenHolder {
  /** Rejects with `ANOTHER_HOLDER` unless the token is of the same person as the first. */
  readonly token: () => Promise<Awaited<ReturnType<TokenSource>>>;
  /** Called with the holder of the first token. Returns the holder to insist on, which an offline queue may know better. */
  adopt: (holder: string) => string | Promise<string>;
}

export function tokenHolder(source: TokenSource, account: string | undefined): TokenHolder {
  let own: string | Promise<string> = '';
  const holder: TokenHolder = {
    adopt: (first) => first,
    async token() {
      const token = await source();
      const found = holderOf(token, account);
      own = own || (found && holder.adopt(found));
      if (token && !found.startsWith(await own)) throw ANOTHER_HOLDER;
      return token;
    },
  };
  return holder;
}

/**
 * Returns the subject of a JSON Web Token, followed by the account if a claim names it, because one subject may have several accounts.
 * Returns '' for any other token.
 */
function holderOf(token: unknown, account: string | undefined): string {
  try {
    const payload = (token as string).split('.')[1]!.replace(/-/g, '+').replace(/_/g, '/');
    const claims = parsed(platform.atob(payload)) as { readonly sub?: string };
    const named = Object.values(claims).some((value) => String(value) === account) ? account! : '';
    return claims.sub || named ? `${claims.sub}\n${named}` : '';
  } catch {
    return '';
  }
}
