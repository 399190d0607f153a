import { MetadataScanner } from '@nestjs/core';
import { ROUTE_CONFIG } from '../request/operation.js';

/**
 * Lets callers without a valid token use a route of a gateway, or all routes of a controller. Such a caller is a device named
 * `an anonymous caller`, whose context can read the catalog but no user's lists. The per-address rate limit and admission control
 * still apply.
 */
export function Public(): MethodDecorator & ClassDecorator {
  return (target: object, _?: string | symbol, descriptor?: PropertyDescriptor): void => {
    if (descriptor !== undefined) return open(descriptor.value as object);
    const prototype = (target as { readonly prototype: Record<string, object> }).prototype;
    // An inherited method is skipped, because its other controllers would become public too.
    for (const name of new MetadataScanner().getAllMethodNames(prototype))
      if (Object.hasOwn(prototype, name)) open(prototype[name]!);
  };
}

function open(handler: object): void {
  Reflect.defineMetadata(
    ROUTE_CONFIG,
    { ...(Reflect.getMetadata(ROUTE_CONFIG, handler) as object), allowsAnonymous: true },
    handler,
  );
}
