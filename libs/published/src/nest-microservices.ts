/** `@triptych-queue/triptych/nest/microservices`: host a service as a Nest microservice (docs/extend/remote-services.md). */
export { type CallContext, TriptychError } from '@app/contracts';
export type { RowFilmsRequest, RowsRequest, RowsService } from '@app/films/services';
export { ServiceExceptionFilter, ServiceTransport, type ServiceTransportOptions } from '@app/services/nest';
export {
  WireClientProxy,
  type WireClientProxyOptions,
  WireContext,
  WireRecord,
  WireTransport,
  type WireTransportOptions,
} from '@app/wire/nest';
