import { Global, Module, type NestModule } from '@nestjs/common';
import { APP_PIPE, ApplicationConfig } from '@nestjs/core';
import { catchError, throwError } from 'rxjs';
import { asHttpException, OWN_ERROR_RESPONSES } from '@app/circuit/nest';
import type { GatewayConfiguration } from '@app/environment';
import { workerChannel } from '@app/runtime';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { AccessControl, startAccessControl } from '../access/access-control.js';
import { FairUse } from '../access/fair-use.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { RequestCounters } from '../admin/request-counters.js';
import { CONFIGURATION, LOGGER } from '../configuration/gateway-options.js';
import { RowEvents } from '../events/row-events.js';
import { ReadinessChecks } from '../health/readiness-checks.js';
import { Readiness } from '../health/readiness.js';
import { ListPages } from '../paging/list-pages.js';
import { Pages } from '../request/pages.js';
import { RequestContexts } from '../request/request-contexts.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import { CLOCK, RANDOM } from '../tokens.js';
import { Admission } from './admission.js';
import { Drain } from './drain.js';
import { HttpLayer } from './http-layer.js';
import { LateArrivals } from './late-arrivals.js';
import { Listener } from './listener.js';
import { ProblemFilter } from './problem.filter.js';

/** Provides the components that all routes of a gateway share. */
@Global()
@Module({
  providers: [
    { provide: APP_PIPE, useClass: SchemaPipe },
    { provide: OWN_ERROR_RESPONSES, useValue: true },
    { provide: AccessControl, inject: [CONFIGURATION, CLOCK, LOGGER], useFactory: startAccessControl },
    { provide: Drain, inject: [CLOCK], useFactory: (clock: Clock) => new Drain(clock) },
    { provide: RequestCounters, inject: [CLOCK], useFactory: (clock: Clock) => new RequestCounters(clock) },
    {
      provide: Admission,
      inject: [CLOCK, RANDOM, LiveSettings],
      useFactory: (clock: Clock, random: Random, settings: LiveSettings) => new Admission({ clock, random, settings }),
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
    AchievedLevels,
    HttpLayer,
    LateArrivals,
    Listener,
    ListPages,
    Pages,
    ProblemFilter,
    Readiness,
    ReadinessChecks,
    RequestContexts,
    RowEvents,
  ],
  exports: [
    OWN_ERROR_RESPONSES,
    AccessControl,
    AchievedLevels,
    Admission,
    Drain,
    Listener,
    ListPages,
    Pages,
    Readiness,
    ReadinessChecks,
    RequestCounters,
    RowEvents,
  ],
})
export class HttpLayerModule implements NestModule {
  constructor(private readonly application: ApplicationConfig) {}

  /**
   * Adds an interceptor that converts errors to `HttpException`s, because a custom filter would respond to any other error with
   * 500. Gateways without a custom filter skip the interceptor and its cost. Nest calls this method just before it registers the
   * routes.
   */
  configure(): void {
    if (this.application.getGlobalFilters().every((filter) => filter instanceof ProblemFilter)) return;
    this.application.addGlobalInterceptor({
      intercept: (execution, next) =>
        next.handle().pipe(catchError((error: unknown) => throwError(() => asHttpException(error, execution)))),
    });
  }
}
