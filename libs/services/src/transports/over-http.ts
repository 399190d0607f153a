/** Calls an existing HTTP service that responds with JSON. Replies are not validated here; the service's client does that. */
import { map, type Observable } from 'rxjs';
import { withDeadline } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import { methodsOf } from '../declaration/service-declaration.js';
import { HttpPool, type HttpResponse } from './adapters/http-pool.js';
import { type Addresses, readAddresses } from './addresses.js';
import { type Instance, withFailover } from './failover.js';
import { checkedHeaders, contextHeaders, type HttpHeaders } from './http-headers.js';
import { type HttpRoute, type MappedRequest, requestMapper } from './http-mapping.js';
import { serviceError, statusError } from './service-errors.js';
import type { Transport } from './transport.js';

/** The additional request headers and the response size limit of `overHttp`. */
export interface HttpOptions {
  /** Additional request headers, such as credentials. A function is called for each attempt. */
  readonly headers?: HttpHeaders | ((context: CallContext) => HttpHeaders);
  /** Maximum size of a response body, in bytes. A larger body fails with SERVICE_REPLY_INVALID. Default: 1 MiB. */
  readonly responseMaxBytes?: number;
}

interface Route {
  readonly map: (request: unknown) => MappedRequest;
  readonly onStatus: HttpRoute<unknown>['onStatus'];
}

const ACCEPT: HttpHeaders = { accept: 'application/json', 'accept-encoding': 'identity' };
/** Removes a byte order mark, and rejects invalid UTF-8. */
const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Returns a transport that calls a service over HTTP. It has no streams, compression or redirects. A
 * method without `http` uses `POST /METHOD`. A path parameter that is missing, empty, `.` or `..` fails with REQUEST_INVALID, and an
 * empty response body is parsed as undefined. To trust a private certificate authority, set NODE_EXTRA_CA_CERTS.
 * @param addresses http or https URLs, each of which may have a base path
 * @throws Error if an address or an option is invalid. `connect` throws if a method is a stream or has an invalid `http` mapping.
 */
export function overHttp(addresses: Addresses, { headers = {}, responseMaxBytes = 2 ** 20 }: HttpOptions = {}): Transport {
  const urls = readAddresses(addresses, urlOf);
  if (!(responseMaxBytes >= 1)) throw new Error('The responseMaxBytes option of overHttp must be at least 1.');
  const fixedHeaders = typeof headers === 'function' ? {} : checkedHeaders(headers);
  return {
    transport: 'http',
    connect(declaration, environment) {
      const service = declaration.name;
      const routes = new Map(methodsOf(declaration).map(([name, method]) => [name, routeOf(service, name, method)]));
      const instances = urls.map(({ address: { origin, pathname }, zone }) => {
        const pool = new HttpPool(service, origin, responseMaxBytes);
        const basePath = pathname.replace(/\/+$/, '');

        function call(method: string, request: unknown, context: CallContext): Observable<unknown> {
          const route = routes.get(method)!;
          const mapped = route.map(request);
          const response$ = pool.send(
            { ...mapped, path: basePath + mapped.path },
            {
              ...ACCEPT,
              ...(mapped.body !== undefined && { 'content-type': 'application/json' }),
              ...contextHeaders(context, environment),
              ...(typeof headers === 'function' ? checkedHeaders(headers(context)) : fixedHeaders),
            },
          );
          return response$.pipe(
            withDeadline(environment.clock, context.deadlineMs),
            map((response) => {
              const replace = route.onStatus?.[response.status];
              return replace === undefined ? replyOf(service, response, responseMaxBytes) : replace(request, jsonIn(response));
            }),
          );
        }
        const instance: Instance = { call, wasNotSent: ({ code }) => code === 'SERVICE_UNREACHABLE' };
        return { address: instance, zone, pool };
      });
      return {
        service: withFailover(declaration, instances, environment),
        close: () => HttpPool.closeAll(instances.map(({ pool }) => pool)),
      };
    },
  };
}

function routeOf(service: string, name: string, { kind, http = `POST /${name}`, request }: MethodDeclaration): Route {
  if (kind === 'stream') throw new Error(`${service}.${name} is a stream, which overHttp does not support. Use overWire.`);
  const mapping = typeof http === 'string' ? { route: http } : http;
  // Only an object schema has a shape.
  const shape = (request as { shape?: object } | undefined)?.shape;
  return { map: requestMapper(`${service}.${name}`, mapping, shape && Object.keys(shape)), onStatus: mapping.onStatus };
}

/** Returns undefined for an empty body. The media type is ignored, because services often label JSON incorrectly. */
function replyOf(service: string, { status, body }: HttpResponse, maxBytes: number): unknown {
  if (status < 200 || status >= 300) throw statusError(service, status);
  if (body === null) throw serviceError('SERVICE_REPLY_INVALID', service, `sent a response of more than ${maxBytes} bytes`);
  try {
    const text = utf8.decode(body);
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch (cause) {
    throw serviceError('SERVICE_REPLY_INVALID', service, 'sent a response that is not JSON', cause);
  }
}

function jsonIn({ body }: HttpResponse): unknown {
  try {
    return JSON.parse(utf8.decode(body ?? undefined));
  } catch {
    return undefined;
  }
}

function urlOf(given: unknown): URL {
  const text = String(given);
  const url = URL.canParse(text) ? new URL(text) : null;
  // The message must not show a password.
  const shown = JSON.stringify(text.replace(/[^/]*@/, '').replace(/\?.*/, '?...'));
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new Error(`${shown} is not a valid address for overHttp. Use a URL, such as http://127.0.0.1:8080/v1.`);
  if (url.username || url.password || url.search || url.hash)
    throw new Error(`The address ${shown} must not have credentials, a query or a fragment. Send credentials with \`headers\`.`);
  return url;
}
