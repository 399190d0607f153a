/** Serves Swagger UI at /docs, and the OpenAPI description at /docs/json. */
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ModulesContainer } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { type OpenAPIObject, type OperationObject, type SwaggerDocumentOptions, SwaggerModule } from '@nestjs/swagger';
import type { FastifyInstance, RouteOptions } from 'fastify';
import type { ZodType } from 'zod';
import { servesRows } from '../access/route-access.js';
import type { DocsOptions } from '../configuration/gateway-options.js';
import { buildDirectory } from '../configuration/package-files.js';
import { type DocumentedRoute, documentedRoute, plainRoute, templateOf } from './documented-route.js';
import { convertSchema } from './json-schema.js';
import { Description } from './openapi.js';
import { SharedParts } from './shared-parts.js';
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
  // The page loads the description from its URL. Without `validatorUrl`, it would send that URL to a public validator.
  const swaggerOptions = { url: '/docs/json', validatorUrl: null };
  SwaggerModule.setup('docs', app, {} as OpenAPIObject, { raw: false, ui, swaggerOptions, ...pages });
  let document: Promise<Buffer> | undefined;
  server.get('/docs/json', async (_, reply) => {
    const json = await (document ??= documentOf(app, routes, info, hasAccessControl));
    return reply.type('application/json; charset=utf-8').send(json);
  });
}

/** Without a result, Swagger would call the schema's own converter, which may throw. If there is none, it uses the parameter's type. */
const standardSchemaConverter: SwaggerDocumentOptions['standardSchemaConverter'] = (schema, { schemaType }) =>
  convertSchema(schema, schemaType) ?? ('jsonSchema' in (schema as ZodType)['~standard'] ? { schema: {} } : undefined);

/** Returns the JSON of the description. Other requests are served between its steps, because 100 lists take a second in total. */
async function documentOf(
  app: NestFastifyApplication,
  routes: readonly RouteOptions[],
  info: OpenAPIObject['info'],
  hasAccessControl: boolean,
): Promise<Buffer> {
  const base = { openapi: '3.0.3', info };
  // Swagger scans all its modules in one step, and has nothing to add to the routes of lists.
  const include = [...app.get(ModulesContainer).values()].flatMap(({ metatype, controllers }) =>
    [...controllers.values()].some((controller) => !servesRows(controller.metatype!)) ? [metatype] : [],
  );
  const swagger = SwaggerModule.createDocument(app, base, { include, standardSchemaConverter });
  await nextIteration();
  // `@Operation` has its own default names, so its routes take only the names that a decorator gives.
  const unnamed = SwaggerModule.createDocument(app, base, {
    include,
    standardSchemaConverter,
    operationIdFactory: () => '',
    autoTagControllers: false,
  });
  const declared: DocumentedRoute[] = [];
  for (const route of routes) {
    await nextIteration();
    declared.push(...[documentedRoute(route) ?? []].flat());
  }
  const declaredAt = new Set(declared.map(({ method, url }) => `${method} ${templateOf(url)}`));
  const plain = operationsIn(swagger).flatMap(({ url, method }) => {
    if (declaredAt.has(`${method} ${url}`)) return [];
    const served = routes.find((route) => [route.method].flat().includes(method) && templateOf(route.url) === url);
    return [plainRoute(method, url, served?.config?.allowsAnonymous)];
  });
  const all = [...declared, ...plain];
  const description = new Description(all, hasAccessControl);
  const shared = new SharedParts();
  for (const route of all) {
    const item = (route.declared === undefined ? swagger : unnamed).paths[templateOf(route.url)];
    // Their decorators come from an existing application in the same process (swagger-metadata.ts).
    const isList = route.declared?.controller !== undefined && servesRows(route.declared.controller);
    const theirs = isList ? undefined : item?.[route.method.toLowerCase() as 'get'];
    description.add(route, (operation) => shared.referTo(withDecorators(operation, theirs, route)));
    await nextIteration();
  }
  const ours = description.document(info, shared.components);
  const schemas = withReferenced(ours, swagger.components?.schemas ?? {});
  await nextIteration();
  return Buffer.from(JSON.stringify({ ...ours, components: { ...ours.components, schemas } }));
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
