/** `@triptych-queue/triptych/gateway`: the API for custom endpoints (docs/extend/endpoints.md). */
export type { Served } from '@app/circuit';
export { type CallContext, TriptychError } from '@app/contracts';
export {
  bookmarksDeclaration,
  favoritesDeclaration,
  filmsDeclaration,
  ratingsDeclaration,
  rowsDeclaration,
} from '@app/films/services';
export {
  type Addresses,
  type Client,
  type ClientCall,
  defineList,
  defineService,
  type HttpMapping,
  type HttpOptions,
  type Implementation,
  type ListEntry,
  type MethodDeclaration,
  optional,
  overClientProxy,
  overHttp,
  overWire,
  type ProvidedService,
  provideService,
  read,
  type ServiceDeclaration,
  type ServicePolicy,
  stream,
  type Transport,
  type WithFallback,
  write,
} from '@app/services';
export { defineEndpoint, type Endpoint, type EndpointInputs, type InputsOf } from './endpoint-api/endpoint.js';
export { Film } from './films/film-view.js';
export { Id } from '@app/nest/http/schemas';
export { eachOrMissing, orMissing } from '@app/nest/services/or-missing';
export type { RequestServices, UserServices } from './endpoint-api/request-services.js';
