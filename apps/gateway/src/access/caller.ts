/** Who sent a request. Decided once, before a route sees the request (authenticate.ts), and read from it by everything else. */
import type { Principal } from '@app/contracts';

export interface Caller {
  readonly principal: Principal;
  /** When the caller's token expires, ms of wall time. Infinity without access control. */
  readonly expiresAtMs: number;
  /**
   * The user that `me` refers to in a path; null if the token names no user. Absent if user mapping is off, in which case `me` is
   * an ordinary id.
   */
  readonly me?: string | null;
  /** Where the token's roles were looked for and what was found, for the log. */
  readonly roles?: { readonly claim: string; readonly values: unknown };
}

/** The name of every caller of a gateway without access control. No token may have it as its subject. */
export const ANONYMOUS = 'anonymous';

export const ANYONE: Caller = { principal: { kind: 'device', name: ANONYMOUS }, expiresAtMs: Infinity };

/** Tells who sends a request. */
export interface Authenticator {
  /**
   * A promise only if the token is new to this process.
   * @param authorization the header of that name
   * @throws AUTHENTICATION_REQUIRED, or rejects with it; GATEWAY_STARTING while the key to check it with may not have been read
   */
  identify(authorization: string | undefined): Caller | Promise<Caller>;
  /** The caller whose token was checked lately and is still good; null if it has to be checked. */
  recall(authorization: string | undefined): Caller | null;
}

declare module 'fastify' {
  interface FastifyRequest {
    caller: Caller;
  }
}
