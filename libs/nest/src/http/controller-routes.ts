/** Reads the routes of an application from the metadata of its controllers, which is the same on every platform. */
import type { RequestMethod, Type } from '@nestjs/common';
import { MetadataScanner, type ModulesContainer } from '@nestjs/core';

/** The metadata keys of `@Controller`, `@Get` and the like. */
export const PATH = 'path';
const METHOD = 'method';

export interface ControllerRoute {
  readonly method: RequestMethod;
  /** See `normalizedPattern`. It has no global prefix. */
  readonly path: string;
  readonly handler: object;
}

/** Removes the names of parameters, and empty segments. */
export const normalizedPattern = (pattern: string): string =>
  pattern.replaceAll(/:\w+/g, ':').split('/').filter(Boolean).join('/');

export const controllersIn = (modules: ModulesContainer): Type[] =>
  [...modules.values()]
    .flatMap((module) => [...module.controllers.values()])
    .flatMap(({ metatype }) => (metatype as Type | null) ?? []);

export function routesOf(controller: Type): ControllerRoute[] {
  const pathsOf = (target: object): string[] => [Reflect.getMetadata(PATH, target) ?? []].flat();
  const prototype = controller.prototype as Record<string, object>;
  return new MetadataScanner().getAllMethodNames(prototype).flatMap((name) => {
    const handler = prototype[name]!;
    const paths = pathsOf(controller).flatMap((prefix) => pathsOf(handler).map((own) => normalizedPattern(`${prefix}/${own}`)));
    return paths.map((path) => ({ method: Reflect.getMetadata(METHOD, handler), path, handler }));
  });
}
