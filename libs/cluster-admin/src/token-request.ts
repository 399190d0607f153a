/** What `npm run token` asks the supervisor for. */

export const TOKEN_ROLES = ['service', 'admin'] as const;

export interface TokenRequest {
  readonly user: string;
  /** Default: none; the token is good for the user's own lists. */
  readonly role?: (typeof TOKEN_ROLES)[number] | undefined;
}
