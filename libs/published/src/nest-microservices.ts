/** `@triptych-queue/triptych/nest/microservices`: services as Nest microservices. It needs @nestjs/microservices. */
export { WireClientProxy, type WireClientProxyOptions, WireTransport, type WireTransportOptions } from '@app/wire/nest';
