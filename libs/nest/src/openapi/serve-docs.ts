/** Serves Swagger UI at /docs, and the OpenAPI description at /docs/json. */
import path from 'node:path';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { type OpenAPIObject, type OperationObject, type SwaggerDocumentOptions, SwaggerModule } from '@nestjs/swagger';
import type { FastifyInstance, RouteOptions } from 'fastify';
import type { ZodType } from 'zod';
import { servesRows } from '../access/route-access.js';
import type { DocsOptions } from '../configuration/gateway-options.js';
import { buildDirectory } from '../configuration/package-files.js';
import { documentedRoute, plainRoute, templateOf } from './documented-route.js';
import { convertSchema } from './json-schema.js';
import { describe } from './openapi.js';
import { withDecorators } from './swagger-decorators.js';

const BUILT_IN = { title: 'Triptych', description: 'Lists that survive losing a zone.' };

/** Adds the documentation routes. Call it before the application is initialized. */
export function serveDocs(app: NestFastifyApplication, hasAccessControl: boolean, options: DocsOptions = {}): void {
  const { title, description, version = '1', public: isPublic = true } = options;
  const info = { ...(title === undefined ? BUILT_IN : { title }), ...(description !== undefined && { description }), version };
  const routes: RouteOptions[] = [];
  const server: FastifyInstance = app.getHttpAdapter().getInstance();
  server.addHook('onRoute', (route) => void routes.push({ ...route }));
  // The build contains a copy of Swagger UI. Tests that run the sources use the installed package.
  const build = buildDirectory();
  const pages = build === null ? {} : { customSwaggerUiPath: path.join(build, 'apps/gateway/docs') };
  // A browser cannot send a token when it opens a page.
  const ui = isPublic || !hasAccessControl;
  const document = (): OpenAPIObject => documentOf(app, routes, info, hasAccessControl);
  SwaggerModule.setup('docs', app, document, { jsonDocumentUrl: 'docs/json', raw: ['json'], ui, ...pages });
}

/** Without a result, Swagger would call the schema's own converter, which may throw. If there is none, it uses the parameter's type. */
const standardSchemaConverter: SwaggerDocumentOptions['standardSchemaConverter'] = (schema, { schemaType }) =>
  convertSchema(schema, schemaType) ?? ('jsonSchema' in (schema as ZodType)['~standard'] ? { schema: {} } : undefined);

function documentOf(
  app: NestFastifyApplication,
  routes: readonly RouteOptions[],
  info: OpenAPIObject['info'],
  hasAccessControl: boolean,
): OpenAPIObject {
  const base = { openapi: '3.0.3', info };
  const swagger = SwaggerModule.createDocument(app, base, { standardSchemaConverter });
  // `@Operation` has its own default names, so its routes take only the names that a decorator gives.
  const unnamed = SwaggerModule.createDocument(app, base, {
    standardSchemaConverter,
    operationIdFactory: () => '',
    autoTagControllers: false,
  });
  const declared = routes.flatMap((route) => documentedRoute(route) ?? []);
  const plain = operationsIn(swagger).flatMap(({ url, method }) => {
    const isAt = (route: Pick<RouteOptions, 'url'> & { readonly method: string | string[] }): boolean =>
      templateOf(route.url) === url && [route.method].flat().includes(method);
    return declared.some(isAt) ? [] : [plainRoute(method, url, routes.find(isAt)?.config?.allowsAnonymous)];
  });
  const ours = describe([...declared, ...plain], info, hasAccessControl, (operation, route) => {
    // Their decorators come from an existing application in the same process (swagger-metadata.ts).
    if (route.declared?.controller && servesRows(route.declared.controller)) return operation;
    const item = (route.declared === undefined ? swagger : unnamed).paths[templateOf(route.url)];
    return withDecorators(operation, item?.[route.method.toLowerCase() as 'get'], route);
  });
  return { ...ours, components: { ...ours.components, schemas: withReferenced(ours, swagger.components?.schemas ?? {}) } };
}

const operationsIn = ({ paths }: OpenAPIObject): { url: string; method: string }[] =>
  Object.entries(paths).flatMap(([url, item]) =>
    Object.keys(item as Record<string, OperationObject>).map((method) => ({ url, method: method.toUpperCase() })),
  );

type Schemas = NonNullable<NonNullable<OpenAPIObject['components']>['schemas']>;

/** Adds the schemas that the document refers to. Swagger also converts the zod schemas, which the gateway has described itself. */
function withReferenced(document: OpenAPIObject, available: Schemas): Schemas {
  const schemas = { ...document.components?.schemas };
  const parts: unknown[] = [document];
  for (const part of parts) {
    for (const [, name = ''] of JSON.stringify(part).matchAll(/"#\/components\/schemas\/([^"]+)"/g))
      if (!(name in schemas) && name in available) parts.push((schemas[name] = available[name]!));
  }
  return schemas;
}
