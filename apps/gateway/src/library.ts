/** `@triptych-queue/triptych/gateway`: the API for custom endpoints (docs/extend/endpoints.md). */
export type { Served } from '@app/circuit';
export { type CallContext, TriptychError } from '@app/contracts';
export { defineEndpoint, type Endpoint, type EndpointInputs, type InputsOf } from './endpoints/endpoint.js';
export { Film } from './films/film-view.js';
export { Id } from './http/schemas.js';
export { eachOrMissing, orMissing } from './services/or-missing.js';
export type { RequestServices, UserServices } from './services/request-services.js';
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
  bookmarksDeclaration,
  defineService,
  favoritesDeclaration,
  filmsDeclaration,
  ratingsDeclaration,
  rowsDeclaration,
  type ServiceDeclaration,
  type Client,
  type Implementation,
  type MethodDeclaration,
  read,
  type ServicePolicy,
  stream,
  type WithFallback,
  write,
  type ClientCall,
  optional,
  type ProvidedService,
  provideService,
} from '@app/services';
export { defineList, type ListEntry } from '@app/services';
