/** Declares the methods of a service. A method takes one request object and returns an Observable of its reply. */
import type { z } from 'zod';
import type { RowKey } from '@app/contracts';
import type { HttpMapping } from '../transports/http-mapping.js';

/** Reads and writes have one reply, and reads may be retried. A stream runs until unsubscribed. */
export type MethodKind = 'read' | 'write' | 'stream';

export interface MethodOptions<Request, Reply> {
  /** Validates each request before it is sent. An invalid request fails with REQUEST_INVALID. */
  readonly request?: z.ZodType<Request>;
  /** Validates each reply, whichever way the service is implemented. */
  readonly reply?: z.ZodType<Reply>;
  /** The route to call if the service is implemented by `overHttp`, such as `GET /films/{film}/similar`. */
  readonly http?: HttpMapping<Request>;
  /** The stored row that a request concerns. Calls then get the access check, consistency level and session of that row. */
  readonly row?: (request: Request) => RowKey;
}

export interface ReadOptions<Request, Reply> extends MethodOptions<Request, Reply> {
  /**
   * Merges concurrent calls into one. `keys` names the request's array of keys, and `values` names the reply's array, which has one
   * value per key in the same order. Only calls whose other request fields are equal are merged.
   */
  readonly batch?: { readonly keys: keyof Request & string; readonly values: keyof Reply & string; readonly keysMax?: number };
  /** The reply to use if the service is unavailable: computed from the request, or the `'last'` good reply to the same request. */
  readonly fallback?: 'last' | ((request: Request) => Reply);
}

export interface WriteOptions<Request, Reply> extends MethodOptions<Request, Reply> {
  /** Whether repeating a call is harmless, which allows retries and hedging. Default: false. */
  readonly idempotent?: boolean;
  /** The item that a request writes in `row`. Calls then get retry tokens. */
  readonly item?: (request: Request) => string;
}

export interface MethodDeclaration<Request = any, Reply = any> extends ReadOptions<Request, Reply>, WriteOptions<Request, Reply> {
  readonly kind: MethodKind;
}

export function read<Request, Reply>(options: ReadOptions<Request, Reply>): MethodDeclaration<Request, Reply> {
  return { ...options, kind: 'read', idempotent: true };
}

export function write<Request, Reply>(options: WriteOptions<Request, Reply>): MethodDeclaration<Request, Reply> {
  return { ...options, kind: 'write' };
}

export function stream<Request, Reply>(options: MethodOptions<Request, Reply>): MethodDeclaration<Request, Reply> {
  return { ...options, kind: 'stream' };
}
