/** Serves Swagger UI at /docs, and the OpenAPI description at /docs/json. */
import path from 'node:path';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { type OpenAPIObject, SwaggerModule } from '@nestjs/swagger';
import type { FastifyInstance, RouteOptions } from 'fastify';
import { buildDirectory } from '../configuration/package-files.js';
import { documentedRoute } from './documented-route.js';
import { describe } from './openapi.js';

/** Adds the documentation routes. Call it before the application is initialized. */
export function serveDocs(app: NestFastifyApplication, hasAccessControl: boolean): void {
  const routes: RouteOptions[] = [];
  const server: FastifyInstance = app.getHttpAdapter().getInstance();
  server.addHook('onRoute', (route) => void routes.push({ ...route }));
  const document = (): OpenAPIObject =>
    withOtherRoutes(
      app,
      describe(
        routes.flatMap((route) => documentedRoute(route) ?? []),
        hasAccessControl,
      ),
    );
  // The build contains a copy of Swagger UI. Tests that run the sources use the installed package.
  const build = buildDirectory();
  const pages = build === null ? {} : { customSwaggerUiPath: path.join(build, 'apps/gateway/docs') };
  SwaggerModule.setup('docs', app, document, { jsonDocumentUrl: 'docs/json', raw: ['json'], ...pages });
}

/** Adds the routes without `@Operation`, as @nestjs/swagger describes them from its own decorators. */
function withOtherRoutes(app: NestFastifyApplication, ours: OpenAPIObject): OpenAPIObject {
  const all = SwaggerModule.createDocument(app, { openapi: ours.openapi, info: ours.info });
  const others = Object.entries(all.paths).filter(([url, item]) =>
    Object.keys(item).some((method) => !(method in (ours.paths[url] ?? {}))),
  );
  if (others.length === 0) return ours;
  return {
    ...ours,
    paths: { ...ours.paths, ...Object.fromEntries(others.map(([url, item]) => [url, { ...item, ...ours.paths[url] }])) },
    components: { ...ours.components, schemas: { ...all.components?.schemas, ...ours.components?.schemas } },
  };
}
