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
  AS_SERVICE,
  defineList,
  defineService,
  type HttpMapping,
  type HttpOptions,
  type Implementation,
  type IndexedService,
  type ListDeclaration,
  type ListEntry,
  type ListEvent,
  type MapService,
  type MethodDeclaration,
  optional,
  overClientProxy,
  overHttp,
  overWire,
  type PageReply,
  type PageRequest,
  read,
  type ServiceDeclaration,
  type ServicePolicy,
  type SetService,
  type UpdatableMapService,
  stream,
  type Transport,
  type WithFallback,
  write,
} from '@app/services';
export { Public } from '@app/nest/access/public.decorator';
export type { SharedListPolicy } from '@app/nest/access/shared-lists';
export { encodeId } from '@app/nest/access/user-ids';
export { BookmarksModule } from './bookmarks/bookmarks.module.js';
export { CONFIGURATION, type DocsOptions, type GatewayModuleOptions, LOGGER } from '@app/nest/configuration/gateway-options';
export { defineEndpoint, type Endpoint } from './endpoint-api/endpoint.js';
export { EndpointsModule } from './endpoint-api/endpoints.module.js';
export { EVENTS_OPERATION, LastEventId, RowEvents, type RowFeed } from '@app/nest/events/row-events';
export { FavoritesModule } from './favorites/favorites.module.js';
export { FilmDetails, FilmDetailsModule } from './films/film-details.js';
export { Film } from './films/film-view.js';
export { FilmsModule } from './films/films.module.js';
export { type GatewayFeatures, GatewayModule, TriptychModule } from './gateway.module.js';
export { HealthModule } from '@app/nest/health/health.module';
export { ReadinessChecks } from '@app/nest/health/readiness-checks';
export { HomeModule } from './home/home.module.js';
export { Id, NextCursor, Page } from '@app/nest/http/schemas';
export type { ListFollower } from '@app/nest/lists/list-follower';
export { type ListFeature, ListsModule } from '@app/nest/lists/lists.module';
export type { RouteWrite, WriteHook } from '@app/nest/lists/write-hook';
export { PrivacyModule } from '@app/nest/privacy/privacy.module';
export { UserData, type UserDataSource } from '@app/nest/privacy/user-data';
export { createGateway } from '@app/nest/process/create-gateway';
export { runGateway } from './run-gateway.js';
export { RatingsModule } from './ratings/ratings.module.js';
export { Context } from '@app/nest/request/context.decorator';
export { Operation, type OperationOptions } from '@app/nest/request/operation';
export { Pages } from '@app/nest/request/pages';
export { RequestContext } from '@app/nest/request/request-context';
export { contextOf } from '@app/nest/request/request-contexts';
export { BookmarksService, FavoritesService, FilmsService, RatingsService, RowsService } from './services/built-in-services.js';
export { orMissing } from '@app/nest/services/or-missing';
export { implementationOf, type ServiceProvider, ServicesModule } from '@app/nest/services/services.module';
export { StoreConnection } from '@app/nest/store/store-connection';
export type { JoinedOptions, ReplicaOptions, TriptychModuleOptions } from '@app/nest/store/triptych-options';
export { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, type Log, ProcessName, RANDOM, TRACING } from '@app/nest/tokens';
