import type { Implementation, ServiceDeclaration } from '../declaration/service-declaration.js';
import type { Transport } from '../transports/transport.js';

/** A service and its implementation, as a plain value. */
export interface ProvidedService {
  readonly declaration: ServiceDeclaration<unknown>;
  readonly implementation: object;
}

/**
 * Pairs a declaration with its implementation. Export the result from an endpoint file, and the gateway registers the service.
 */
export function provideService<D extends ServiceDeclaration<unknown>>(
  declaration: D,
  implementation: NoInfer<Implementation<D>> | Transport,
): ProvidedService {
  return { declaration, implementation };
}

/** Tests by shape, because an endpoint file has its own copy of this library. */
export function isProvidedService(value: unknown): value is ProvidedService {
  const { declaration, implementation } = Object(value) as Partial<ProvidedService>;
  return typeof declaration?.name === 'string' && typeof implementation === 'object';
}
