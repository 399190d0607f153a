/** `@triptych-queue/triptych/nest`: the Nest modules. Loading this file must need only @nestjs/common and @nestjs/core. */
export { CacheApp, type CacheAppOptions, type CacheOptions, ZonedCache } from '@app/cache';
export { cacheToken, InjectCache, ZonedCacheModule } from '@app/cache/nest';
export { CircuitRegistry, type Served } from '@app/circuit';
export { AttemptSignal, CircuitModule, type CircuitModuleOptions, Protect, type ProtectOptions } from '@app/circuit/nest';
export { type CallContext, type Principal, TriptychError } from '@app/contracts';
export {
  type Addresses,
  type Client,
  type ClientCall,
  type ClientClass,
  clientOf,
  defineList,
  defineService,
  type HttpMapping,
  type HttpOptions,
  type Implementation,
  type ListDeclaration,
  type ListEntry,
  type ListEvent,
  type MapService,
  type MethodDeclaration,
  optional,
  overClientProxy,
  overHttp,
  overWire,
  read,
  type ServiceDeclaration,
  type ServicePolicy,
  type SetService,
  stream,
  type Transport,
  type WithFallback,
  write,
} from '@app/services';
export { Public } from './access/public.decorator.js';
export type { SharedListPolicy } from './access/shared-lists.js';
export { BookmarksModule } from './bookmarks/bookmarks.module.js';
export { CONFIGURATION, type DocsOptions, type GatewayModuleOptions, LOGGER } from './configuration/gateway-options.js';
export { defineEndpoint, type Endpoint } from './endpoints/endpoint.js';
export { EndpointsModule } from './endpoints/endpoints.module.js';
export { EVENTS_OPERATION, LastEventId, RowEvents, type RowFeed } from './events/row-events.js';
export { FavoritesModule } from './favorites/favorites.module.js';
export { FilmDetails, FilmDetailsModule } from './films/film-details.js';
export { Film } from './films/film-view.js';
export { FilmsModule } from './films/films.module.js';
export { type GatewayFeatures, GatewayModule } from './gateway.module.js';
export { HealthModule } from './health/health.module.js';
export { ReadinessChecks } from './health/readiness-checks.js';
export { HomeModule } from './home/home.module.js';
export { Id, NextCursor, Page } from './http/schemas.js';
export { type ListFeature, ListsModule } from './lists/lists.module.js';
export { PrivacyModule } from './privacy/privacy.module.js';
export { UserData, type UserDataSource } from './privacy/user-data.js';
export { createGateway } from './process/create-gateway.js';
export { runGateway } from './process/run-gateway.js';
export { RatingsModule } from './ratings/ratings.module.js';
export { Context } from './request/context.decorator.js';
export { Operation, type OperationOptions } from './request/operation.js';
export { Pages } from './request/pages.js';
export { RequestContext } from './request/request-context.js';
export { contextOf } from './request/request-contexts.js';
export { BookmarksService, FavoritesService, FilmsService, RatingsService, RowsService } from './services/built-in-services.js';
export { orMissing } from './services/or-missing.js';
export { implementationOf, type ServiceProvider, ServicesModule } from './services/services.module.js';
export { StoreConnection } from './store/store-connection.js';
export type { JoinedOptions, TriptychModuleOptions } from './store/triptych-options.js';
export { TriptychModule } from './store/triptych.module.js';
export { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from './tokens.js';
