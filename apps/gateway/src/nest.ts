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
