export type { CircuitModuleOptions } from './circuit-options.js';
export { CircuitModule } from './circuit.module.js';
export {
  asHttpException,
  HttpErrors,
  HttpErrorsModule,
  OWN_ERROR_RESPONSES,
  retryAfterSeconds,
  withHttpStatus,
} from './http-errors.module.js';
export { failOutsideHttp } from './outside-http.js';
export { AttemptSignal, Protect, type ProtectOptions } from './protect.decorator.js';
