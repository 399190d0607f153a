/**
 * Lets an application keep its own `POST /v1/users/:userId/NAME`. Declared lists were released without that route, so an application
 * may have defined it, and Fastify would refuse to start with both.
 */
import { type Provider, RequestMethod, type Type } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { type ControllerRoute, controllersIn, PATH, routesOf } from '../http/controller-routes.js';

/** Providers are created before Nest reads the routes, so this one can still remove a route from the generated controllers. */
export const yieldToOwnRoutes = (generated: readonly Type[]): Provider => ({
  provide: Symbol('the precedence of own routes'),
  inject: [ModulesContainer],
  useFactory(modules: ModulesContainer) {
    const others = controllersIn(modules).filter((type) => !generated.includes(type));
    const taken = new Set(others.flatMap(postRoutesOf).map(({ path }) => path));
    for (const { path, handler } of generated.flatMap(postRoutesOf)) if (taken.has(path)) Reflect.deleteMetadata(PATH, handler);
  },
});

const postRoutesOf = (controller: Type): ControllerRoute[] =>
  routesOf(controller).filter(({ method }) => method === RequestMethod.POST);
