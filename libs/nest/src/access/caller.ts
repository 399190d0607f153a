/** The identity behind a request. authenticate.ts sets it on the request before any route runs. */
import type { Principal } from '@app/contracts';

export interface Caller {
  readonly principal: Principal;
  /** Expiry of the caller's token, in wall-clock ms. Infinity without access control. */
  readonly expiresAtMs: number;
  /**
   * The user that `me` refers to in a path; null if the token names no user. Absent if user mapping is off, in which case `me` is
   * an ordinary id.
   */
  readonly me?: string | null;
  /** The name and the contents of the roles claim, for the log. */
  readonly roles?: { readonly claim: string; readonly values: unknown };
}

/** The name of all callers when access control is off. It is not a valid token subject. */
export const ANONYMOUS = 'anonymous';

export const ANYONE: Caller = { principal: { kind: 'device', name: ANONYMOUS }, expiresAtMs: Infinity };

/** An unauthenticated caller when access control is on, as on a public route. The name is not a valid id, so no user has it. */
export const NOBODY: Principal = { kind: 'device', name: 'an anonymous caller' };

export interface Authenticator {
  /**
   * Identifies the caller. Returns a promise only if the token is not cached. Errors are either thrown or passed through that
   * promise.
   * @param authorization the Authorization header
   * @throws AUTHENTICATION_REQUIRED, or GATEWAY_STARTING if the signing key may not have been loaded yet
   */
  identify(authorization: string | undefined): Caller | Promise<Caller>;
  /** Returns the caller if the token is cached and still valid, or null if it must be verified. */
  recall(authorization: string | undefined): Caller | null;
}

declare module 'fastify' {
  interface FastifyRequest {
    caller: Caller;
  }
}
