/** `@triptych-queue/triptych/nest`: the Nest modules. Loading this file must need only @nestjs/common and @nestjs/core. */
export { CircuitRegistry } from '@app/circuit';
export { CircuitModule, type CircuitModuleOptions } from '@app/circuit/nest';
export { type CallContext, TriptychError } from '@app/contracts';
