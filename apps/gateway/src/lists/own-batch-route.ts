/**
 * Lets an application keep its own `POST /v1/users/:userId/NAME`. Declared lists were released without that route, so an application
 * may have defined it, and Fastify would refuse to start with both.
 */
import { type Provider, RequestMethod, type Type } from '@nestjs/common';
import { MetadataScanner, ModulesContainer } from '@nestjs/core';

/** The metadata keys of `@Controller` and `@Post`. */
const [PATH, METHOD] = ['path', 'method'];

/** Providers are created before Nest reads the routes, so this one can still remove a route from the generated controllers. */
export const yieldToOwnRoutes = (generated: readonly Type[]): Provider => ({
  provide: Symbol('the precedence of own routes'),
  inject: [ModulesContainer],
  useFactory(modules: ModulesContainer) {
    const controllers = [...modules.values()].flatMap((module) => [...module.controllers.values()]);
    const others = controllers.map(({ metatype }) => metatype as Type).filter((type) => !generated.includes(type));
    const taken = new Set(others.flatMap(postRoutesOf).map(({ path }) => path));
    for (const { path, handler } of generated.flatMap(postRoutesOf)) if (taken.has(path)) Reflect.deleteMetadata(PATH, handler);
  },
});

/** The paths are normalized, and their parameters have no names. */
function postRoutesOf(controller: Type): { readonly path: string; readonly handler: object }[] {
  const pathsOf = (target: object): string[] => [Reflect.getMetadata(PATH, target) ?? []].flat();
  const prototype = controller.prototype as Record<string, object>;
  return new MetadataScanner()
    .getAllMethodNames(prototype)
    .map((name) => prototype[name]!)
    .filter((handler) => Reflect.getMetadata(METHOD, handler) === RequestMethod.POST)
    .flatMap((handler) =>
      pathsOf(controller).flatMap((prefix) =>
        pathsOf(handler).map((own) => ({
          path: `${prefix}/${own}`.replaceAll(/:\w+/g, ':').split('/').filter(Boolean).join('/'),
          handler,
        })),
      ),
    );
}
