/** Assembles the gateway from its ports, so tests can build all of it with fakes and without a socket. */
import { type DynamicModule, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { AccessFailureLog } from './access/access-failures.js';
import { RequestCounters } from './admin/request-counters.js';
import type { Endpoint } from './endpoints/endpoint.js';
import { endpointRoute } from './endpoints/endpoint-route.js';
import { ENDPOINTS } from './endpoints/endpoints.js';
import { favoritesEventsRoute } from './favorites/favorites-events-route.js';
import { favoritesRoutes } from './favorites/favorites-routes.js';
import { bookmarksRoutes } from './film-marks/bookmarks-routes.js';
import { ratingsRoutes } from './film-marks/ratings-routes.js';
import { filmsRoutes } from './films/films-routes.js';
import { genresRoute } from './films/genres-route.js';
import type { GatewayPorts } from './gateway-ports.js';
import { healthRoutes } from './health/health-routes.js';
import { WarmUp } from './health/warm-up.js';
import { Admission } from './http/admission.js';
import { Drain } from './http/drain.js';
import { httpAdapter } from './http/http-adapter.js';
import { serveDocs } from './http/openapi.js';
import { ProblemFilter } from './http/problem.filter.js';
import type { Route } from './http/route.js';
import { serveRoutes } from './http/serve-routes.js';
import { ServiceLayer } from './services/service-layer.js';

const ROUTES = Symbol('Routes');

@Module({})
export class AppModule {
  static over(ports: GatewayPorts, drain: Drain, endpoints: readonly Endpoint[]): DynamicModule {
    const routesOver = (layer: ServiceLayer, warmUp: WarmUp): Route[] => [
      ...favoritesRoutes(ports, layer),
      favoritesEventsRoute(ports, layer, drain),
      ...filmsRoutes(ports, layer),
      genresRoute(ports, layer),
      ...bookmarksRoutes(ports, layer),
      ...ratingsRoutes(ports, layer),
      ...healthRoutes(ports, drain, warmUp),
      ...endpoints.map((endpoint) => endpointRoute(endpoint, ports, layer)),
    ];
    return {
      module: AppModule,
      providers: [
        {
          provide: ServiceLayer,
          useFactory: () =>
            new ServiceLayer({
              ...ports,
              name: ports.gatewayId,
              circuitMachine: ports.circuitMachine ?? 'opossum',
              tracing: ports.tracing ?? null,
              wire: undefined as never,
            }),
        },
        { provide: WarmUp, useFactory: (layer: ServiceLayer) => new WarmUp(layer, ports), inject: [ServiceLayer] },
        { provide: ROUTES, useFactory: routesOver, inject: [ServiceLayer, WarmUp] },
      ],
    };
  }
}

export interface Gateway {
  readonly app: NestFastifyApplication;
  readonly drain: Drain;
  readonly counters: RequestCounters;
  readonly admission: Admission;
  readonly services: ServiceLayer;
  readonly warmUp: WarmUp;
}

export async function createGateway(
  ports: GatewayPorts,
  drain = new Drain(ports.clock),
  admission = new Admission(ports),
  endpoints: readonly Endpoint[] = ENDPOINTS,
): Promise<Gateway> {
  const rejections = new AccessFailureLog(ports.log, ports.clock);
  const filter = new ProblemFilter(ports.errorLog ?? ports.log, rejections);
  const counters = new RequestCounters(ports.clock);
  const adapter = httpAdapter(ports, filter, drain, counters, admission);
  const app = await NestFactory.create<NestFastifyApplication>(AppModule.over(ports, drain, endpoints), adapter, {
    // The adapter has its own body parser. Nest's parser would also accept form data.
    bodyParser: false,
    logger: false,
    abortOnError: false,
  });
  app.useGlobalFilters(filter);
  const routes = app.get<Route[]>(ROUTES);
  const server = adapter.getInstance();
  server.addHook('onClose', () => rejections.flush());
  server.addHook('onClose', () => app.get(ServiceLayer).registry.close());
  serveRoutes(server, routes, filter);
  serveDocs(app, routes, ports.authenticator !== undefined);
  await app.init();
  await server.ready();
  return { app, drain, counters, admission, services: app.get(ServiceLayer), warmUp: app.get(WarmUp) };
}
