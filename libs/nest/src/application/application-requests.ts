/** Binds the request layer to an existing application, on Express or Fastify. Routes without `@Context()` only gain headers. */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { Inject, Injectable, type Type } from '@nestjs/common';
import { ApplicationConfig, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import type { FastifyInstance } from 'fastify';
import { HttpErrors } from '@app/circuit/nest';
import { TriptychError } from '@app/contracts';
import { type TraceIdOf, traceIds } from '@app/http';
import type { SealSecret } from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { ANYONE } from '../access/caller.js';
import { RouteAccess } from '../access/route-access.js';
import { RequestCounters, type RouteCounter } from '../admin/request-counters.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { startupError } from '../configuration/startup-error.js';
import { Readiness } from '../health/readiness.js';
import { AbandonedWrites } from '../http/abandoned-writes.js';
import { controllersIn } from '../http/controller-routes.js';
import { Preconditions } from '../http/preconditions.js';
import { SERVES_LIST } from '../lists/list-routes.js';
import { PrivacyController } from '../privacy/privacy.controller.js';
import { confineInterceptors } from '../request/confine-interceptors.js';
import { methodsWithContext } from '../request/context.decorator.js';
import { type Exchange, NO_CONTEXTS, type PlatformRequest, type RequestHost } from '../request/exchange.js';
import { DeviceErrorsFilter, LongTokenFilter } from '../request/device-errors.filter.js';
import type { RequestContext } from '../request/request-context.js';
import { RequestContexts } from '../request/request-contexts.js';
import { RequestLayer } from '../request/request-layer.js';
import { beforeHead } from '../request/response-head.js';
import { ProtectedServices } from '../services/protected-services.js';
import { StoreConnection } from '../store/store-connection.js';
import { TRIPTYCH_OPTIONS, type TriptychModuleOptions } from '../store/triptych-options.js';
import { CLOCK, RANDOM } from '../tokens.js';
import { ADD_PRINCIPAL, CallerRequirement } from './caller-requirement.js';
import { givenPrincipal } from './given-principal.js';
import { routeLongIds } from './long-ids.js';
import { OperationInterceptor, withProblem } from './operation.interceptor.js';

const NO_CALLERS =
  'list routes must know their caller: give TriptychModule the option principalOf, or register the list with routes: false.';

@Injectable()
export class ApplicationRequests implements RequestHost {
  readonly #traceIdOf: TraceIdOf;
  /** Counts all requests that have a context. */
  readonly #counter: RouteCounter;

  constructor(
    @Inject(TRIPTYCH_OPTIONS) private readonly options: TriptychModuleOptions,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(RANDOM) random: Random,
    private readonly layer: RequestLayer,
    private readonly contexts: RequestContexts,
    private readonly writes: AbandonedWrites,
    private readonly readiness: Readiness,
    private readonly counters: RequestCounters,
    private readonly application: ApplicationConfig,
    private readonly adapterHost: HttpAdapterHost,
    private readonly modules: ModulesContainer,
    private readonly services: ProtectedServices,
    private readonly connection: StoreConnection,
    private readonly callers: CallerRequirement,
  ) {
    this.#traceIdOf = traceIds(random);
    this.#counter = counters.routeOf('*', '*');
  }

  /**
   * Call it before the routes are registered. Without secrets, it leaves the application's responses as they are.
   * @throws ConfigurationError if a controller needs an option that the application lacks
   */
  install(): void {
    const controllers = controllersIn(this.modules);
    const forbid = (isUser: (controller: Type) => boolean, remedy: string): void => {
      const user = controllers.find(isUser);
      if (user !== undefined) throw startupError(`${user.name}: ${remedy}`);
    };
    if (this.options.principalOf === undefined) forbid((controller) => Reflect.hasMetadata(SERVES_LIST, controller), NO_CALLERS);
    if (this.options.principalOf === undefined)
      forbid(
        (controller) => controller === PrivacyController,
        `the routes of export and erasure must know their caller: ${ADD_PRINCIPAL}`,
      );
    // A provider can have `@Context()` too, as a GraphQL resolver does.
    const providers = [...this.modules.values()].flatMap((module) =>
      [...module.providers.values()].map(({ metatype }) => metatype as Type),
    );
    const withContext = (type: Type | null): boolean => type?.prototype !== undefined && methodsWithContext(type).length > 0;
    confineInterceptors(this.application, this.modules, new RouteAccess(this.services, this.connection, withProblem));
    if (this.secrets.length === 0) return forbid((controller) => methodsWithContext(controller).length > 0, NO_CONTEXTS);
    this.callers.check([...controllers, ...providers].find(withContext)?.name);
    this.application.addGlobalInterceptor(new OperationInterceptor(controllers, new Preconditions(this.#attach())));
    const hasFilters = this.application.getGlobalFilters().some((filter) => !(filter instanceof HttpErrors));
    this.application.addGlobalFilter(hasFilters ? new DeviceErrorsFilter() : new LongTokenFilter());
  }

  /** @throws WRITE_EXPIRED, GATEWAY_STARTING, WIRE_HANDSHAKE_REFUSED, and the errors that `Context` lists */
  createContext(exchange: Exchange, request: PlatformRequest): RequestContext {
    exchange.traceId ??= this.#traceIdOf(exchange.raw.headers);
    const error =
      this.readiness.pendingRestore() ??
      this.readiness.revocation() ??
      this.callers.obstacle ??
      (exchange.isWrite ? this.writes.readExpiry(exchange) : undefined);
    if (error !== undefined) throw error;
    const { principalOf } = this.options;
    if (principalOf !== undefined) exchange.caller = { ...ANYONE, principal: givenPrincipal(principalOf(request)) };
    const context = this.contexts.create(exchange, request);
    this.counters.follow(exchange.response).route = this.#counter;
    return context;
  }

  async admitWrite(exchange: Exchange, context: RequestContext): Promise<RequestContext> {
    for (const check of ['atBody', 'beforeHandler'] as const)
      await new Promise<void>((resolve, reject) =>
        this.writes[check](exchange, (error) => (error ? reject(error) : resolve()), resolve),
      );
    context.scope.checkWrite();
    if (this.clock.monotonicMs() >= context.deadlineMs)
      throw new TriptychError('DEADLINE_EXCEEDED', 'the deadline of the request passed before the write began');
    return context;
  }

  /** Returns the platform's router. */
  #attach(): RequestListener {
    const { httpAdapter } = this.adapterHost;
    const server = httpAdapter.getHttpServer() as Server | undefined;
    if (server !== undefined) this.layer.attach(server, this);
    const prefix = `/${this.application.getGlobalPrefix()}`.replace(/^\/+/, '/').replace(/\/$/, '');
    const begin = (raw: IncomingMessage, response: ServerResponse, next: () => void): void => {
      const exchange = this.layer.begin(raw, response, this);
      if (prefix !== '' && raw.url!.startsWith('/v1/users/')) linkToPrefix(exchange, prefix);
      next();
    };
    if (httpAdapter.getType() !== 'fastify') {
      httpAdapter.use(begin);
      return httpAdapter.getInstance<RequestListener>();
    }
    const fastify = httpAdapter.getInstance<FastifyInstance>();
    fastify.addHook('onRequest', ({ raw }, reply, done) => begin(raw, reply.raw, done));
    const shortenIds = routeLongIds(fastify);
    server?.prependListener('request', shortenIds);
    return (raw, response) => {
      shortenIds(raw);
      fastify.routing(raw, response);
    };
  }
}

/** Tells a client that has omitted the global prefix, such as a drill, where the routes are. A catch-all page may respond with 200. */
function linkToPrefix(exchange: Exchange, prefix: string): void {
  beforeHead(exchange.response, (head) => {
    if (exchange.operation === undefined && [200, 404].includes(head.statusCode) && head.getHeader('link') === undefined)
      head.header('link', `<${encodeURI(prefix)}>; rel="index"`);
  });
}
