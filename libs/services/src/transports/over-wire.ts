/** Calls a service that is hosted with `serveService`, or as a Nest microservice on `ServiceTransport` or `WireTransport`. */
import { catchError, map, type Observable, take, throwIfEmpty } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import { wasNotSent, type WireAddress, WireClient } from '@app/wire';
import { methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';
import { isEnvelope, openEnvelope } from '../remote/reply-envelope.js';
import { joinParts } from '../remote/reply-parts.js';
import { type Addresses, readAddresses } from './addresses.js';
import { type Instance, withFailover } from './failover.js';
import { serviceError } from './service-errors.js';
import type { Transport } from './transport.js';

/**
 * Returns a transport that calls a service over the wire protocol.
 * @param addresses addresses in the form `'host:port'` or `{ host, port }`
 * @throws Error if an address is invalid
 */
export function overWire(addresses: Addresses<string | WireAddress>): Transport {
  const located = readAddresses(addresses, wireAddressOf);
  return {
    transport: 'wire',
    connect(declaration, environment) {
      const instances = located.map(({ address, zone }) => {
        const client = new WireClient({ ...environment.wire, address });
        client.connect();
        const instance: Instance = {
          call: wireCalls(declaration, (pattern, request, context) => client.call(pattern, request, context)),
          // `wireCalls` replaces each wire error, and keeps the original as the cause.
          wasNotSent: ({ cause }) => wasNotSent(cause),
        };
        return { address: instance, zone, client };
      });
      return {
        service: withFailover(declaration, instances, environment),
        close: () => instances.forEach(({ client }) => client.close()),
      };
    },
  };
}

/** Returns a function that calls the service's methods through `send`. */
export function wireCalls(
  declaration: ServiceDeclaration<unknown>,
  send: (pattern: string, request: unknown, context: CallContext) => Observable<unknown>,
): Instance['call'] {
  const service = declaration.name;
  const streams = new Set(methodsOf(declaration).flatMap(([name, { kind }]) => (kind === 'stream' ? [name] : [])));
  return (method, request, context) => {
    const pattern = `${service}.${method}`;
    const replies$ = joinParts(pattern, send(pattern, request, context)).pipe(
      catchError((error: unknown) => {
        throw withoutAddresses(error, service, method);
      }),
      // Handlers on a plain WireTransport do not use envelopes.
      map((received) => (isEnvelope(received) ? openEnvelope(received) : received)),
    );
    if (streams.has(method)) return replies$;
    return replies$.pipe(
      take(1),
      throwIfEmpty(() => serviceError('SERVICE_REPLY_INVALID', service, `completed ${method} without a reply`)),
    );
  };
}

/** Removes addresses and peer names, which devices must not see. Wire error codes are kept, because released clients use them. */
function withoutAddresses(cause: unknown, service: string, method: string): unknown {
  if (!(cause instanceof TriptychError)) return cause;
  if (cause.code === 'ROUTE_UNKNOWN') return serviceError('WIRE_UNREACHABLE', service, `has no handler for ${method}`, cause);
  return cause.code.startsWith('WIRE_') ? serviceError(cause.code, service, `did not complete ${method}`, cause) : cause;
}

function wireAddressOf(given: unknown): WireAddress {
  const [, bracketed, name, digits] = /^(?:\[(.+)\]|([^\s/,:]+)):(\d+)$/.exec(typeof given === 'string' ? given : '') ?? [];
  const { host = bracketed ?? name, port = Number(digits) } = (given ?? {}) as Partial<WireAddress>;
  if (host && Number.isInteger(port) && port >= 1 && port <= 65_535) return { host, port };
  throw new Error(`${JSON.stringify(given)} is not a valid address for overWire. Use host:port, such as 127.0.0.1:4100.`);
}
