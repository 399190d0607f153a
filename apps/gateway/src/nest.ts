/** `@triptych-queue/triptych/nest`: the Nest modules. Loading this file must need only @nestjs/common and @nestjs/core. */
export { CircuitRegistry } from '@app/circuit';
export { AttemptSignal, CircuitModule, type CircuitModuleOptions, Protect, type ProtectOptions } from '@app/circuit/nest';
export { type CallContext, TriptychError } from '@app/contracts';
export {
  type Addresses,
  type HttpMapping,
  type HttpOptions,
  overClientProxy,
  overHttp,
  overWire,
  type Transport,
} from '@app/services';
export type { Served } from '@app/circuit';
export {
  type ClientCall,
  type ClientClass,
  clientOf,
  defineService,
  optional,
  type ServiceDeclaration,
  type Client,
  type Implementation,
  type MethodDeclaration,
  read,
  type ServicePolicy,
  stream,
  type WithFallback,
  write,
} from '@app/services';
export { BookmarksService, FavoritesService, FilmsService, RatingsService, RowsService } from './services/built-in-services.js';
export { implementationOf, type ServiceProvider, ServicesModule } from './services/services.module.js';
export {
  defineList,
  type ListDeclaration,
  type ListEntry,
  type ListEvent,
  type MapService,
  type SetService,
} from '@app/services';
