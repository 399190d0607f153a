/** `@triptych-queue/triptych/services`: host a custom service, or call a hosted one (docs/extend/remote-services.md). */
export { type CallContext, TriptychError } from '@app/contracts';
export {
  type BookmarksService,
  bookmarksDeclaration,
  defineList,
  defineService,
  type ListDeclaration,
  type ListEntry,
  type ListEvent,
  type MapService,
  type SetService,
  type FavoritesService,
  favoritesDeclaration,
  type FilmsService,
  filmsDeclaration,
  type RatingsService,
  ratingsDeclaration,
  remoteService,
  type RowsService,
  rowsDeclaration,
  type ServiceCall,
  type ServiceDeclaration,
  serveService,
} from '@app/services';
export { processIdentity } from '@app/store';
export { type Clock, systemClock } from '@app/time';
export {
  tcpNetwork,
  tlsNetwork,
  type TlsNetworkOptions,
  WireClient,
  type WireClientOptions,
  WireServer,
  type WireServerOptions,
} from '@app/wire';
export {
  type Addresses,
  type HttpMapping,
  type HttpOptions,
  overClientProxy,
  overHttp,
  overWire,
  type Transport,
} from '@app/services';
export {
  type Client,
  type Implementation,
  type MethodDeclaration,
  read,
  type ServicePolicy,
  stream,
  type WithFallback,
  write,
  type ClientCall,
  type ClientClass,
  clientOf,
  optional,
  type ProvidedService,
  provideService,
} from '@app/services';
