/** Calls a Nest microservice through any ClientProxy. The default pattern is `service.method`, and the payload is the request itself. */
import { catchError, defaultIfEmpty, defer, mergeMap, type Observable, take } from 'rxjs';
import { withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';
import type { ServiceCall } from '../service.js';
import { wireCalls } from './over-wire.js';
import { microserviceError, serviceError } from './service-errors.js';
import type { Transport } from './transport.js';

/** The part of Nest's ClientProxy that the transport uses. */
export interface ClientProxyLike {
  connect(): Promise<unknown>;
  send(pattern: string, data: unknown): Observable<unknown>;
  /** Only WireClientProxy has this method. */
  sendWithContext?(pattern: string, data: unknown, context: CallContext): Observable<unknown>;
}

/**
 * Returns a transport that calls a service through a Nest ClientProxy. Nest's own transports carry neither the context nor
 * cancellation, so a handler continues to run after its caller has unsubscribed.
 * @param proxy is not closed by this transport. `ClientsModule` closes its proxies when the application stops.
 * @throws Error if `proxy` is not a ClientProxy
 */
export function overClientProxy(proxy: ClientProxyLike): Transport {
  if (typeof proxy?.send !== 'function') throw new Error('overClientProxy needs a ClientProxy. Check the `inject` option.');
  return {
    transport: 'client-proxy',
    connect: (declaration, { clock }) => ({ service: proxyService(declaration, proxy, clock), close: () => {} }),
  };
}

function proxyService<S>(declaration: ServiceDeclaration<S>, proxy: ClientProxyLike, clock: Clock): S {
  const onWire = proxy.sendWithContext && wireCalls(declaration, proxy.sendWithContext.bind(proxy));
  const calls = methodsOf(declaration).map(
    ([method, { kind, pattern = `${declaration.name}.${method}` }]): [string, ServiceCall<unknown, unknown>] => [
      method,
      (request, context) => {
        if (onWire) return onWire(method, request, context);
        const replies$ = send(proxy, declaration.name, method, pattern, request).pipe(withDeadline(clock, context.deadlineMs));
        // Nest sends no value if a handler returns undefined.
        return kind === 'stream' ? replies$ : replies$.pipe(take(1), defaultIfEmpty(undefined));
      },
    ],
  );
  return Object.fromEntries(calls) as S;
}

/** Connects in a separate step, because a failure to connect proves that the request was not sent. */
function send(proxy: ClientProxyLike, service: string, method: string, pattern: unknown, request: unknown): Observable<unknown> {
  return defer(() => proxy.connect()).pipe(
    catchError((cause: unknown) => {
      throw serviceError('SERVICE_UNREACHABLE', service, 'is not reachable', cause);
    }),
    mergeMap(() =>
      proxy.send(pattern as string, request ?? {}).pipe(
        catchError((sent: unknown) => {
          const hasNoHandler = typeof sent === 'string' && sent.startsWith('There is no matching message handler');
          throw hasNoHandler
            ? serviceError(
                'SERVICE_UNREACHABLE',
                service,
                `has no handler for ${method}`,
                new TriptychError('ROUTE_UNKNOWN', sent),
              )
            : microserviceError(service, sent);
        }),
      ),
    ),
  );
}
