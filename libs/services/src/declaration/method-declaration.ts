/** Declares the methods of a service. A method takes one request object and returns an Observable of its reply. */
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { CallContext, ErrorCode, RowKey } from '@app/contracts';
import type { BatchItems } from '@app/list-store';
import type { HttpMapping } from '../transports/http-mapping.js';

/** Reads and writes have one reply, and reads may be retried. A stream runs until unsubscribed. */
export type MethodKind = 'read' | 'write' | 'stream';

/**
 * `Request` and `Reply` are the output types of the schemas. A caller passes the input type of `request`, and an implementation
 * returns the input type of `reply`.
 */
export interface MethodOptions<Request, Reply, RequestInput = Request, ReplyInput = Reply> {
  /** Validates each request before it is sent. An invalid request fails with REQUEST_INVALID. */
  readonly request?: z.ZodType<Request, RequestInput>;
  /** Validates each reply, whichever way the service is implemented. An invalid reply fails with SERVICE_REPLY_INVALID. */
  readonly reply?: z.ZodType<Reply, ReplyInput>;
  /** The route to call if the service is implemented by `overHttp`, such as `GET /films/{film}/similar`. */
  readonly http?: HttpMapping<NoInfer<Request>>;
  /**
   * The `@MessagePattern` to call if the service is implemented by `overClientProxy` on one of Nest's own transports, such as
   * `{ cmd: 'quote' }`. Default: `SERVICE.METHOD`.
   */
  readonly pattern?: string | number | object;
  /** Returns the stored row that a request accesses. Calls then use that row's access check, consistency level and session. */
  readonly row?: (request: NoInfer<Request>) => RowKey;
  /** Like `row`, but calls get only the access check. */
  readonly access?: (request: NoInfer<Request>) => RowKey;
}

export interface ReplyCaching<Reply> {
  /** How long a reply is fresh, from one second to 30 days. */
  readonly ttlMs: number;
  /** How long a stale reply is served while one call refreshes it. `ttlMs + staleMs` is at most 30 days. Default: 0. */
  readonly staleMs?: number;
  /** Whether to cache a reply. Default: all replies. Errors and fallbacks are never cached. */
  readonly when?: (reply: Reply) => boolean;
  /** Part of the key, as is the reply's schema. Change it when replies change in a way that the schema does not show, as in a transform. */
  readonly version?: number;
}

export interface ReadOptions<Request, Reply, RequestInput = Request, ReplyInput = Reply> extends MethodOptions<
  Request,
  Reply,
  RequestInput,
  ReplyInput
> {
  /**
   * Merges the calls that are made within 2 ms into one. `keys` names the request's array of keys, and `values` names the reply's
   * array, which has one value per key in the same order. Only calls whose other request fields are equal are merged. `keysMax`
   * defaults to 50.
   */
  readonly batch?: {
    readonly keys: NoInfer<keyof Request & string>;
    readonly values: NoInfer<keyof Reply & string>;
    readonly keysMax?: number;
  };
  /**
   * The reply to use if the service is unavailable. Pass a function of the request, or `'last'` for the last successful reply to
   * the same request and principal within the past hour. Each method keeps up to 5,000 replies, in 32 MiB. Without an earlier
   * reply, the call fails, which `orMissing` can turn into a value.
   */
  readonly fallback?: 'last' | ((request: Request) => NoInfer<Reply>);
  /** Further errors after which `fallback` is used, such as ITEM_NOT_FOUND for a 404. They still do not count against the circuit. */
  readonly fallbackOn?: readonly ErrorCode[];
  /**
   * Whether the reply is the same for every caller. Batches, cached replies and `'last'` replies are then shared between requests and
   * principals, and calls do not use the request's session or consistency level. Default: false.
   */
  readonly public?: boolean;
  /**
   * Caches replies in memcached, if the cluster has cache nodes. The key includes the request, the experiment settings and, unless
   * the read is `public`, the principal. A hit bypasses the circuit. The call that fills an entry has its own deadline and no
   * session, and for a `public` read, the gateway's principal. Dates, maps, sets and byte arrays are preserved, and class instances
   * become plain objects.
   */
  readonly cache?: ReplyCaching<NoInfer<Reply>>;
}

export interface WriteOptions<Request, Reply, RequestInput = Request, ReplyInput = Reply> extends MethodOptions<
  Request,
  Reply,
  RequestInput,
  ReplyInput
> {
  /** Whether repeating a call is harmless, which allows retries and hedging. Default: false. */
  readonly idempotent?: boolean;
  /** Returns the item that a request writes in `row`. Setting this option enables retry tokens. */
  readonly item?: (request: NoInfer<Request>) => string;
  /**
   * Makes the method optional. If the implementation or its host lacks the method, the client calls this function, which does the
   * same work with the other methods of `service`.
   */
  readonly substitute?: (service: any, request: NoInfer<Request>, context: CallContext) => Observable<NoInfer<ReplyInput>>;
}

export interface MethodDeclaration<Request = any, Reply = any, RequestInput = Request, ReplyInput = Reply>
  extends ReadOptions<Request, Reply, RequestInput, ReplyInput>, WriteOptions<Request, Reply, RequestInput, ReplyInput> {
  readonly kind: MethodKind;
  /** @internal Marks a read of a list, which has no timeout of its own by default. See `ClientMethod`. */
  readonly followsDeadline?: true;
  /** @internal Marks a read whose reply may not fit in one message. The client of a remote service always calls its `substitute`. */
  readonly isPaged?: true;
  /** @internal Throws if the implementation, as it was registered, cannot serve the request. */
  readonly requireOf?: (request: unknown, source: object) => void;
  /** @internal Marks a read of the lists of all owners, which a device's context may not make. It has only the caller's deadline. */
  readonly spansOwners?: true;
  /** @internal Marks a batch or a clear of `row`, and returns the items that identify its retry token. */
  readonly itemsOf?: (request: any) => BatchItems;
}

/** Marks a method whose client emits `Served` replies. */
export interface WithFallback {
  readonly hasFallback: true;
}

/** Declares a method that changes nothing, and can therefore be retried, hedged and shared. */
export function read<Request, Reply, RequestInput = Request, ReplyInput = Reply>(
  options: ReadOptions<Request, Reply, RequestInput, ReplyInput> & { readonly fallback?: undefined },
): MethodDeclaration<Request, Reply, RequestInput, ReplyInput>;
export function read<Request, Reply, RequestInput = Request, ReplyInput = Reply>(
  options: ReadOptions<Request, Reply, RequestInput, ReplyInput>,
): MethodDeclaration<Request, Reply, RequestInput, ReplyInput> & WithFallback;
export function read(options: ReadOptions<any, any>): MethodDeclaration {
  return { ...options, kind: 'read', idempotent: true, ...(options.fallback !== undefined && { hasFallback: true }) };
}

/** Declares a method that changes state. It is neither retried nor hedged unless it is `idempotent`. */
export function write<Request, Reply, RequestInput = Request, ReplyInput = Reply>(
  options: WriteOptions<Request, Reply, RequestInput, ReplyInput>,
): MethodDeclaration<Request, Reply, RequestInput, ReplyInput> {
  return { ...options, kind: 'write' };
}

/** Declares a method that emits any number of replies. */
export function stream<Request, Reply, RequestInput = Request, ReplyInput = Reply>(
  options: MethodOptions<Request, Reply, RequestInput, ReplyInput>,
): MethodDeclaration<Request, Reply, RequestInput, ReplyInput> {
  return { ...options, kind: 'stream' };
}
