export { defineList, indexedListOf, isListDeclaration, type ListDeclaration, listRow } from './lists/list-declaration.js';
export type {
  IndexedService,
  ListClear,
  ListEntry,
  ListEvent,
  ListResult,
  ListWatch,
  MapService,
  PlacedEntry,
  SetService,
  UpdatableMapService,
} from './lists/list-service.js';
export {
  LIST_NAMES,
  type EventOf,
  type ItemWrite,
  type ListCalls,
  listMethods,
  type ListNames,
  type PlaceholderNames,
  type ReplyOf,
  type ResultOf,
  type WithItem,
} from './lists/list-methods.js';
export { encodeFields, fieldsSchema } from './lists/list-fields.js';
export { aliasesOf, AS_READ, upgradedFields, upgradedInput, upgradedValue } from './lists/list-upgrade.js';
export { describeList } from './lists/list-description.js';
export { encodeValue, storedJson } from './lists/list-value.js';
export { requireLossless } from './lists/lossless-value.js';
export { RESUMED, storedList } from './lists/stored-list.js';
export { followableList } from './lists/followable-list.js';
export { listCalls, type ListFormat, type RowStore } from './lists/list-calls.js';
export { isoOf } from './lists/written-at.js';
export { PAGE_MAX, readInPages } from './read-in-pages.js';
export {
  type ConsistencyOptions,
  LOOKUP_MAX,
  type LookupReply,
  type PageEnd,
  type PageReply,
  type PageRequest,
  type ReplyMetadata,
  type ServiceCall,
} from './service.js';
export { remoteService } from './remote/remote-service.js';
export { type HandlerHost, serveService } from './remote/serve-service.js';
export type { Addresses } from './transports/addresses.js';
export type { HttpMapping } from './transports/http-mapping.js';
export { type ClientProxyLike, overClientProxy } from './transports/over-client-proxy.js';
export { type HttpOptions, overHttp } from './transports/over-http.js';
export {
  type MethodDeclaration,
  type MethodKind,
  read,
  stream,
  type WithFallback,
  write,
} from './declaration/method-declaration.js';
export {
  type Client,
  type ClientCall,
  defineService,
  type Implementation,
  methodsOf,
  type ServiceDeclaration,
} from './declaration/service-declaration.js';
export type { ServicePolicy } from './declaration/service-policy.js';
export { AS_SERVICE } from './client/call-contexts.js';
export { type ClientClass, clientOf } from './client/client-class.js';
export type { ClientEnvironment } from './client/client-environment.js';
export { waitsForEveryZone } from './client/call-protection.js';
export { optional } from './client/optional.js';
export { isProvidedService, type ProvidedService, provideService } from './client/provided-service.js';
export { type RegistryStatistics, ServiceRegistry, type ServiceStatistics } from './client/service-registry.js';
export { overWire } from './transports/over-wire.js';
export { type Connection, isTransport, type Transport, type TransportEnvironment } from './transports/transport.js';
export type { CallScope, ScopedContext } from './client/call-scope.js';
export { DATES_WRITES } from './lists/write-date.js';
