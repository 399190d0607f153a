/** Applies `@Operation` in an existing application. It is an interceptor, because only the application's guards know the caller. */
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
import { operationOf } from '../request/operation.js';
import { contextOf } from '../request/request-contexts.js';
import { beforeHead, type ReplyHeaders } from '../request/response-head.js';
import { isUnparsed, parseBody } from './unparsed-body.js';

/** What the responses of Express and Fastify have in common. */
type PlatformReply = ReplyHeaders & { readonly statusCode: number; status(code: number): unknown };

/** Fastify and Express report the pattern of the matched route in these fields. */
type RoutedRequest = IncomingMessage &
  PlatformRequest & { readonly routeOptions?: { url: string }; readonly route?: { path: string } };

export class OperationInterceptor implements NestInterceptor {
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
    const { cache, destructive, events, bodyMaxBytes } = (exchange.operation = operationOf(handler)) ?? {};
    const handled$ = defer(() => {
      const accident = destructive && accidentOf(request.routeOptions?.url ?? request.route!.path, exchange.raw, reply);
      if (accident) throw accident;
      if (!exchange.isWrite)
        return cache ? next.handle().pipe(map((body) => tagged(cache, exchange, body, reply))) : next.handle();
      const hasCondition = this.preconditions.applyTo(exchange, this.#patterns.get(controller)?.get(handler) ?? '', request);
      const hasContext = usesContext(controller, handler);
      const admit = async (): Promise<void> => {
        const failure = hasCondition && (await this.preconditions.evaluate(exchange));
        if (failure) throw exceptionOf(failure);
        // An upload is admitted later, by `@Context()`.
        if (hasContext && !exchange.isUploading)
          await (exchange.admitted = exchange.host.admitWrite!(exchange, contextOf(request)));
      };
      return hasCondition || hasContext ? from(admit()).pipe(concatMap(() => next.handle())) : next.handle();
    });
    const result$ =
      exchange.isWrite && servesRows(controller) && isUnparsed(exchange.raw, request.body)
        ? defer(() => parseBody(exchange.raw, request, bodyMaxBytes)).pipe(concatMap(() => handled$))
        : handled$;
    if (!Reflect.hasMetadata(SERVES_LIST, controller)) return result$;
    // Express ignores letter case, so the stream's route also matches an item such as `Events`, and must pass it on.
    if (events && request.route && !/\/events\/?$/.test(routedPath(request.url!))) {
      execution.switchToHttp().getNext<() => void>()();
      return fromEvent(exchange.response, 'close').pipe(take(1));
    }
    // Express tags every body, but no condition would match its tag.
    if (exchange.isWrite) beforeHead(exchange.response, () => exchange.response.removeHeader('etag'));
    return result$.pipe(catchError((error: unknown) => throwError(() => withProblem(error, execution))));
  }
}

function tagged(policy: CachePolicy, exchange: Exchange, body: unknown, reply: PlatformReply): unknown {
  if (reply.statusCode !== 200 || typeof body !== 'object' || body instanceof StreamableFile) return body;
  const status = validate(policy, exchange, body, JSON.stringify(body), reply);
  if (status === 412) throw preconditionFailed('If-Match');
  reply.status(status);
  return status === 304 ? undefined : body;
}

const exceptionOf = ({ status, headers, bodyFor }: Refusal): HttpException =>
  new HttpException(String(headers['content-type']).includes('json') ? JSON.parse(bodyFor('')) : bodyFor(''), status);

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
