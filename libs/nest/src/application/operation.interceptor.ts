/**
 * Applies `@Operation` in an existing application. A gateway does this work below Nest. Here it is an interceptor, because only the
 * application's guards know the caller. A request passes these steps, each of which applies only to some routes:
 *
 * 1. A body that the application has left unparsed is parsed.
 * 2. A destructive request that looks like an accident is rejected.
 * 3. A write waits for its preconditions and its admission, and the response to a read gets its `ETag`.
 * 4. The error of a list gets the fields that a gateway would send.
 */
import type { IncomingMessage } from 'node:http';
import {
  type CallHandler,
  type ExecutionContext,
  HttpException,
  type NestInterceptor,
  RequestMethod,
  StreamableFile,
  type Type,
} from '@nestjs/common';
import { catchError, concatMap, defer, from, fromEvent, map, type Observable, take, throwError } from 'rxjs';
import { asHttpException } from '@app/circuit/nest';
import { TriptychError } from '@app/contracts';
import { problemOf } from '@app/http';
import { NOBODY } from '../access/caller.js';
import { servesRows } from '../access/route-access.js';
import { type CachePolicy, validate } from '../http/caching.js';
import { routesOf } from '../http/controller-routes.js';
import { accidentOf } from '../http/destructive-routes.js';
import { preconditionFailed } from '../http/entity-tags.js';
import type { Preconditions } from '../http/preconditions.js';
import type { Refusal } from '../http/refusal.js';
import { routedPath } from '../http/routed-path.js';
import { SERVES_LIST } from '../lists/list-routes.js';
import { usesContext } from '../request/context.decorator.js';
import { exceptionFor } from '../request/device-errors.filter.js';
import { type Exchange, exchangeOf, type PlatformRequest } from '../request/exchange.js';
import { operationOf, type OperationOptions } from '../request/operation.js';
import { contextOf } from '../request/request-contexts.js';
import { beforeHead, type ReplyHeaders } from '../request/response-head.js';
import { isUnparsed, parseBody } from './unparsed-body.js';

/** What the responses of Express and Fastify have in common. */
type PlatformReply = ReplyHeaders & { readonly statusCode: number; status(code: number): unknown };

/** Fastify and Express report the pattern of the matched route in these fields. */
type RoutedRequest = IncomingMessage &
  PlatformRequest & { readonly routeOptions?: { url: string }; readonly route?: { path: string } };

/** A request on its way to its handler. */
interface RouteCall {
  readonly request: RoutedRequest;
  readonly reply: PlatformReply;
  readonly exchange: Exchange;
  readonly controller: Type;
  readonly handler: object;
  /** Undefined for a route without `@Operation`. */
  readonly operation: OperationOptions | undefined;
  readonly next: CallHandler;
}

export class OperationInterceptor implements NestInterceptor {
  /** The path of each route, by controller and then by handler. */
  readonly #patterns = new Map<object, Map<object, string>>();

  constructor(
    controllers: readonly Type[],
    private readonly preconditions: Preconditions,
  ) {
    for (const controller of controllers) {
      const routes = routesOf(controller);
      this.#patterns.set(controller, new Map(routes.map(({ handler, path }) => [handler, path])));
      for (const { method, path, handler } of routes)
        if (method === RequestMethod.GET) preconditions.addRead(path, operationOf(handler));
    }
  }

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (execution.getType() !== 'http') return next.handle();
    const [request, reply] = execution.getArgs<[RoutedRequest, PlatformReply]>();
    const [controller, handler] = [execution.getClass(), execution.getHandler()];
    const exchange = exchangeOf(request);
    const operation = (exchange.operation = operationOf(handler));
    const call: RouteCall = { request, reply, exchange, controller, handler, operation, next };
    const result$ = afterParsing(call, () => {
      if (operation?.destructive) rejectAccident(call);
      return exchange.isWrite ? this.#write(call) : read(call);
    });
    return Reflect.hasMetadata(SERVES_LIST, controller) ? likeGateway(call, execution, result$) : result$;
  }

  #write({ request, exchange, controller, handler, next }: RouteCall): Observable<unknown> {
    const hasCondition = this.preconditions.applyTo(exchange, this.#patterns.get(controller)?.get(handler) ?? '', request);
    const hasContext = usesContext(controller, handler);
    if (!hasCondition && !hasContext) return next.handle();
    const admit = async (): Promise<void> => {
      const failure = hasCondition && (await this.preconditions.evaluate(exchange));
      if (failure) throw exceptionOf(failure);
      // An upload is admitted later, by `@Context()`.
      if (hasContext && !exchange.isUploading)
        await (exchange.admitted = exchange.host.admitWrite!(exchange, contextOf(request)));
    };
    return from(admit()).pipe(concatMap(() => next.handle()));
  }
}

/** Cold. Only the bodies of the built-in routes are parsed. */
function afterParsing(
  { request, exchange, controller, operation }: RouteCall,
  handle: () => Observable<unknown>,
): Observable<unknown> {
  const needsParsing = exchange.isWrite && servesRows(controller) && isUnparsed(exchange.raw, request.body);
  if (!needsParsing) return defer(handle);
  return defer(() => parseBody(exchange.raw, request, operation?.bodyMaxBytes)).pipe(concatMap(handle));
}

function rejectAccident({ request, reply, exchange }: RouteCall): void {
  const accident = accidentOf(request.routeOptions?.url ?? request.route!.path, exchange.raw, reply);
  if (accident) throw accident;
}

function read({ reply, exchange, operation, next }: RouteCall): Observable<unknown> {
  const policy = operation?.cache;
  return policy ? next.handle().pipe(map((body) => tagged(policy, exchange, body, reply))) : next.handle();
}

/** Adds the caching headers, and returns the body to send. */
function tagged(policy: CachePolicy, exchange: Exchange, body: unknown, reply: PlatformReply): unknown {
  if (reply.statusCode !== 200 || typeof body !== 'object' || body instanceof StreamableFile) return body;
  const status = validate(policy, exchange, body, JSON.stringify(body), reply);
  if (status === 412) throw preconditionFailed('If-Match');
  reply.status(status);
  return status === 304 ? undefined : body;
}

const exceptionOf = ({ status, headers, bodyFor }: Refusal): HttpException =>
  new HttpException(String(headers['content-type']).includes('json') ? JSON.parse(bodyFor('')) : bodyFor(''), status);

/** Makes the route of a list respond as it does on a gateway, where Express and Nest would differ. */
function likeGateway(call: RouteCall, execution: ExecutionContext, result$: Observable<unknown>): Observable<unknown> {
  const { response, isWrite } = call.exchange;
  if (isItemMistakenForStream(call)) return passToNextRoute(execution, response);
  // Express tags every body, but no condition would match its tag.
  if (isWrite) beforeHead(response, () => response.removeHeader('etag'));
  return result$.pipe(catchError((error: unknown) => throwError(() => withProblem(error, execution))));
}

/** Express ignores letter case, so the stream's route also matches an item such as `Events`. */
const isItemMistakenForStream = ({ request, operation }: RouteCall): boolean =>
  operation?.events !== undefined && request.route !== undefined && !/\/events\/?$/.test(routedPath(request.url!));

/** Emits once the next route of Express has responded. */
function passToNextRoute(execution: ExecutionContext, response: Exchange['response']): Observable<unknown> {
  execution.switchToHttp().getNext<() => void>()();
  return fromEvent(response, 'close').pipe(take(1));
}

/** Adds the fields of a gateway's error to Nest's, so that a device can use a list's routes on either. */
export function withProblem(thrown: unknown, execution: ExecutionContext): unknown {
  if (!Reflect.hasMetadata(SERVES_LIST, execution.getClass())) return asHttpException(thrown, execution);
  const { traceId = '', caller } = exchangeOf(execution.getArgByIndex<IncomingMessage>(0));
  // After a denial, a device would give up its queued changes instead of signing in again.
  const isSignedOut = caller.principal === NOBODY && (thrown as TriptychError | null)?.code === 'ACCESS_DENIED';
  const error = isSignedOut ? new TriptychError('AUTHENTICATION_REQUIRED', 'the caller is not signed in') : thrown;
  const exception = exceptionFor(error, execution) as HttpException;
  if (exception !== error)
    Object.assign(exception.getResponse(), problemOf(error as TriptychError, exception.getStatus(), traceId));
  return exception;
}
