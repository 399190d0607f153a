/** Keep-alive connections to one HTTP origin. undici is loaded only when the first pool is created. */
import { outsideCallers } from '@app/time';
import { inCallerContext } from '@app/caller-context';
import type { Socket } from 'node:net';
import { from, mergeMap, Observable } from 'rxjs';
import type { buildConnector, Dispatcher, Pool } from 'undici';
import type { HttpHeaders } from '../http-headers.js';
import type { MappedRequest } from '../http-mapping.js';
import { serviceError } from '../service-errors.js';

export interface HttpResponse {
  readonly status: number;
  /** Null if the body exceeds the maximum size. */
  readonly body: Uint8Array | null;
}

const CONNECT_TIMEOUT_MS = 2_000;

/**
 * Makes connections that are reset when undici aborts their request. After a normal close, the kernel would still deliver an
 * abandoned write when a partition heals. TCP and TLS are connected in two steps, because only a TCP socket can be reset.
 */
function resetting(connect: buildConnector.connector): buildConnector.connector {
  return (options, done) => {
    const isTls = options.protocol === 'https:';
    connect({ ...options, protocol: 'http:', port: options.port || (isTls ? '443' : '80') }, (error, tcp) => {
      if (error !== null) return done(error, null);
      if (!isTls) return done(null, resetOnAbort(tcp, tcp));
      connect({ ...options, httpSocket: tcp }, (tlsError, tls) =>
        tlsError === null ? done(null, resetOnAbort(tls, tcp)) : done(tlsError, null),
      );
    });
  };
}

/** A connection outlives the request that opens it, and must not retain its async context. */
const shared =
  (connect: buildConnector.connector): buildConnector.connector =>
  (options, done) =>
    outsideCallers.runInAsyncScope(() => connect(options, done));

function resetOnAbort(socket: Socket, tcp: Socket): Socket {
  const destroy = socket.destroy.bind(socket);
  socket.destroy = (error) => {
    socket.destroy = destroy;
    if (error?.message === 'aborted' && !tcp.destroyed) tcp.resetAndDestroy();
    return destroy(error);
  };
  return socket;
}

export class HttpPool {
  readonly #pool: Promise<Pool>;

  constructor(
    private readonly service: string,
    origin: string,
    private readonly responseMaxBytes: number,
  ) {
    // The caller's deadline limits the time of a response, and the service's bulkhead limits the number of connections.
    // HTTP/2 is off, because an abandoned request could not reset a connection that it shares with others.
    const options = { headersTimeout: 0, bodyTimeout: 0, allowH2: false };
    this.#pool = import('undici').then(
      ({ Pool, buildConnector }) =>
        new Pool(origin, {
          ...options,
          connect: shared(resetting(buildConnector({ timeout: CONNECT_TIMEOUT_MS, allowH2: false }))),
        }),
    );
  }

  /**
   * Sends the request on subscription, and aborts it on unsubscription. Redirects are not followed. Fails with
   * SERVICE_UNREACHABLE if nothing was sent, and otherwise with SERVICE_FAILED.
   */
  send(request: MappedRequest, headers: HttpHeaders): Observable<HttpResponse> {
    return from(this.#pool).pipe(
      mergeMap((pool) => this.#dispatch(pool, { ...request, headers })),
      inCallerContext,
    );
  }

  /** Closes all connections. Calls in flight fail. */
  static async closeAll(pools: readonly HttpPool[]): Promise<void> {
    await Promise.all(pools.map(async (pool) => (await pool.#pool).destroy()));
  }

  #dispatch(pool: Pool, options: Dispatcher.DispatchOptions): Observable<HttpResponse> {
    return new Observable((subscriber) => {
      /** Set when the request is about to be written to a connection. */
      let sending: Dispatcher.DispatchController | undefined;
      let hasEnded = false;
      let status = 0;
      let bytes = 0;
      const chunks: Buffer[] = [];
      const abort = (): void => sending?.abort(new Error('The caller no longer needs the response.'));
      const respond = (body: Uint8Array | null): void => {
        subscriber.next({ status, body });
        subscriber.complete();
      };
      pool.dispatch(options, {
        onRequestStart: (controller) => {
          sending = controller;
          if (subscriber.closed) abort();
        },
        onResponseStart: (_, statusCode) => void (status = statusCode),
        onResponseData: (_, chunk) => {
          bytes += chunk.length;
          if (bytes > this.responseMaxBytes) respond(null);
          else chunks.push(chunk);
        },
        onResponseEnd: () => {
          hasEnded = true;
          respond(Buffer.concat(chunks));
        },
        onResponseError: (_, cause) => {
          hasEnded = true;
          subscriber.error(
            sending === undefined
              ? serviceError('SERVICE_UNREACHABLE', this.service, 'is not reachable', cause)
              : serviceError('SERVICE_FAILED', this.service, 'did not send a complete response', cause),
          );
        },
      });
      return () => {
        if (!hasEnded) abort();
      };
    });
  }
}
