export type { CircuitModuleOptions } from './circuit-options.js';
export { CircuitModule } from './circuit.module.js';
export { HttpErrorsModule } from './http-errors.module.js';
export { AttemptSignal, Protect, type ProtectOptions } from './protect.decorator.js';
