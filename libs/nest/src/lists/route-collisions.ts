/**
 * Finds an application's routes that would receive the writes of a list. Express serves whichever route was registered first, and a
 * device would take the other route's success for its own write.
 */
import { RequestMethod, type Type, VERSION_NEUTRAL } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { startupError } from '../configuration/startup-error.js';
import { type ControllerRoute, normalizedPattern, routesOf } from '../http/controller-routes.js';
import { SERVES_LIST } from './list-routes.js';

/** The metadata keys of `@Controller({ host })`, `@Version` and `RouterModule`. */
const HOST = 'host';
const VERSION = '__version__';
const MODULE_PATH = '__module_path__';

/** @throws ConfigurationError if another controller has the method and path of a write to one of the lists */
export function requireOwnWriteRoutes(lists: readonly Type[], modules: ModulesContainer): void {
  const writes = lists.flatMap(routesOf).filter(({ method }) => method !== RequestMethod.GET);
  for (const { controller, method, path } of applicationRoutes(modules)) {
    // A device may send `me` as its user.
    const pattern = path.replace(/^v1\/users\/me\//, 'v1/users/:/');
    const taken = writes.find((write) => write.path === pattern && [write.method, RequestMethod.ALL].includes(method));
    if (taken === undefined) continue;
    const [, , , list, item] = pattern.split('/');
    throw startupError(
      `${controller.name} has the route ${RequestMethod[taken.method]} /v1/users/:userId/${list}${item ? '/:itemId' : ''}, to which ` +
        `devices send their changes to the list ${list}. Give your route another path, such as /v1/users/:userId/${list}-actions, ` +
        `or serve the list only through your own routes with ListsModule.forFeature({ service, routes: false })`,
    );
  }
}

/** Omits the routes that only some hosts or versions reach. */
function* applicationRoutes(modules: ModulesContainer): Generator<ControllerRoute & { readonly controller: Type }> {
  for (const { metatype: module, controllers } of modules.values()) {
    const prefix: string = Reflect.getMetadata(MODULE_PATH + modules.applicationId, module) ?? '';
    for (const { metatype } of controllers.values()) {
      const controller = metatype as Type | null;
      if (!controller || Reflect.hasMetadata(SERVES_LIST, controller) || Reflect.getMetadata(HOST, controller)) continue;
      for (const route of routesOf(controller)) {
        const version: unknown = Reflect.getMetadata(VERSION, route.handler) ?? Reflect.getMetadata(VERSION, controller);
        if ([version ?? VERSION_NEUTRAL].flat().includes(VERSION_NEUTRAL))
          yield { ...route, controller, path: normalizedPattern(`${prefix}/${route.path}`) };
      }
    }
  }
}
