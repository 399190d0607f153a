/** `@triptych-queue/triptych/gateway`: the API for custom endpoints (docs/extend/endpoints.md). */
export type { Served } from '@app/circuit';
export { type CallContext, TriptychError } from '@app/contracts';
export {
  type Addresses,
  bookmarksDeclaration,
  type Client,
  type ClientCall,
  defineList,
  defineService,
  favoritesDeclaration,
  filmsDeclaration,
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
  ratingsDeclaration,
  read,
  rowsDeclaration,
  type ServiceDeclaration,
  type ServicePolicy,
  stream,
  type Transport,
  type WithFallback,
  write,
} from '@app/services';
export { defineEndpoint, type Endpoint, type EndpointInputs, type InputsOf } from './endpoints/endpoint.js';
export { Film } from './films/film-view.js';
export { Id } from './http/schemas.js';
export { eachOrMissing, orMissing } from './services/or-missing.js';
export type { RequestServices, UserServices } from './services/request-services.js';
