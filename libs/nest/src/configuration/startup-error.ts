import { ConfigurationError } from '@app/environment';

/**
 * Returns an error for a mistake in an application's modules. An existing application usually leaves it uncaught, and Node would bury the
 * remedy under a stack trace that has only frames of Nest and of this package.
 */
export const startupError = (message: string): ConfigurationError =>
  Object.assign(new ConfigurationError(message), { stack: `ConfigurationError: ${message}` });
