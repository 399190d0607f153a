import { Global, Module, type NestModule } from '@nestjs/common';
import { APP_PIPE, ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { catchError, throwError } from 'rxjs';
import { OWN_ERROR_RESPONSES } from '@app/circuit/nest';
import type { Logger } from 'pino';
import type { GatewayConfiguration } from '@app/environment';
import type { GatewayAccess } from '@app/host';
import { workerChannel } from '@app/runtime';
import { LiveSettings } from '@app/settings';
import type { Clock } from '@app/time';
import { AccessControl, startAccessControl } from '../access/access-control.js';
import { FairUse } from '../access/fair-use.js';
import { RouteAccess } from '../access/route-access.js';
import { CONFIGURATION, GATEWAY_ACCESS, LOGGER } from '../configuration/gateway-options.js';
import { confineInterceptors } from '../request/confine-interceptors.js';
import { DeviceErrorsFilter, exceptionFor } from '../request/device-errors.filter.js';
import { RequestLayerModule } from '../request/request-layer.module.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import { ProtectedServices } from '../services/protected-services.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK } from '../tokens.js';
import { HttpLayer } from './http-layer.js';
import { Listener } from './listener.js';
import { ProblemFilter } from './problem.filter.js';

/** Provides the components that only a gateway's routes have. */
@Global()
@Module({
  imports: [RequestLayerModule],
  providers: [
    { provide: APP_PIPE, useValue: new SchemaPipe() },
    { provide: OWN_ERROR_RESPONSES, useValue: true },
    {
      provide: AccessControl,
      inject: [CONFIGURATION, GATEWAY_ACCESS, CLOCK, LOGGER],
      useFactory: (configuration: GatewayConfiguration, { auth }: GatewayAccess, clock: Clock, log: Logger) =>
        startAccessControl({ ...configuration, auth }, clock, log),
    },
    {
      provide: FairUse,
      inject: [CLOCK, LiveSettings, CONFIGURATION],
      useFactory: (clock: Clock, settings: LiveSettings, { limits }: GatewayConfiguration) =>
        new FairUse({
          clock,
          settings,
          addressHeader: limits.addressHeader,
          trustedProxies: limits.trustedProxies,
          channel: workerChannel(),
        }),
    },
    HttpLayer,
    Listener,
    ProblemFilter,
  ],
  exports: [OWN_ERROR_RESPONSES, AccessControl, FairUse, Listener],
})
export class HttpLayerModule implements NestModule {
  constructor(
    private readonly application: ApplicationConfig,
    private readonly modules: ModulesContainer,
    private readonly services: ProtectedServices,
    private readonly connection: StoreConnection,
  ) {}

  /** Nest calls this method just before it registers the routes. */
  configure(): void {
    confineInterceptors(this.application, this.modules, new RouteAccess(this.services, this.connection, exceptionFor));
    if (this.application.getGlobalFilters().every((filter) => filter instanceof ProblemFilter)) return;
    this.application.addGlobalFilter(new DeviceErrorsFilter());
    // A custom filter would respond with 500 to any error but an `HttpException`. Other gateways are spared the interceptor's cost.
    this.application.addGlobalInterceptor({
      intercept: (execution, next) =>
        next.handle().pipe(catchError((error: unknown) => throwError(() => exceptionFor(error, execution)))),
    });
  }
}
