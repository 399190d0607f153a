/**
 * Describes the built-in routes of a user to an existing application's own @nestjs/swagger. That package is optional, so this file writes
 * the metadata of its decorators.
 */
import { RequestMethod, type Type } from '@nestjs/common';
import type { OpenAPIObject, SchemaObject } from '@nestjs/swagger';
import { PROBLEM_JSON } from '@app/http';
import { servesRows } from '../access/route-access.js';
import { PATH, routesOf } from '../http/controller-routes.js';
import { operationOf } from '../request/operation.js';
import { documentedRoute, templateOf } from './documented-route.js';
import { Description } from './openapi.js';

/** Swagger would silently replace an application's schema that has the same name, such as `Problem`. */
const SCHEMA_PREFIX = 'Triptych';
const MODELS = 'swagger/apiExtraModels';

export function describeForSwagger(controllers: readonly Type[]): void {
  for (const controller of controllers)
    if (servesRows(controller) && !Reflect.hasMetadata(MODELS, controller)) annotate(controller);
}

function annotate(controller: Type): void {
  const routes = routesOf(controller).flatMap(({ method, handler }) => {
    const url = `/${Reflect.getMetadata(PATH, controller)}/${Reflect.getMetadata(PATH, handler)}`;
    const route = documentedRoute({ method: RequestMethod[method], url, config: { operation: operationOf(handler) } });
    return route === null ? [] : [{ ...route, handler }];
  });
  // Decorators cannot add shared responses or parameters to the application's document, so these stay inlined.
  const description = new Description(routes, true);
  for (const route of routes) description.add(route);
  const text = JSON.stringify(description.document({ title: '', version: '' }))
    .replaceAll('"#/components/schemas/', `$&${SCHEMA_PREFIX}`)
    .replaceAll(PROBLEM_JSON, 'application/json');
  const { paths, components } = JSON.parse(text) as OpenAPIObject;
  for (const { url, method, handler } of routes) {
    // Only the application knows how its callers authenticate.
    const { parameters, responses, tags, security: _, ...operation } = paths[templateOf(url)]![method.toLowerCase() as 'get']!;
    Reflect.defineMetadata('swagger/apiOperation', operation, handler);
    Reflect.defineMetadata('swagger/apiParameters', parameters, handler);
    Reflect.defineMetadata('swagger/apiResponse', responses, handler);
    Reflect.defineMetadata('swagger/apiUseTags', tags, controller);
  }
  const models = Object.entries(components!.schemas!).map(([name, schema]) =>
    modelOf(SCHEMA_PREFIX + name, schema as SchemaObject),
  );
  Reflect.defineMetadata(MODELS, models, controller);
}

/** Swagger takes named schemas only from classes, and lets a class's extensions override what it has derived. */
function modelOf(name: string, schema: SchemaObject): Type {
  const model = Object.defineProperty(class {}, 'name', { value: name });
  Reflect.defineMetadata('swagger/apiExtension', { type: undefined, properties: undefined, ...schema }, model);
  return model;
}
