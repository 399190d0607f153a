import * as nestCommon from '@nestjs/common';
import { ApplicationConfig, NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { FastifyInstance } from 'fastify';
import { AccessControl } from '../access/access-control.js';
import { GATEWAY_OPTIONS, type GatewayModuleOptions, LOGGER } from '../configuration/gateway-options.js';
import type { GatewayAdapter } from '../http/gateway-adapter.js';
import { HttpLayer } from '../http/http-layer.js';
import { NestLogger } from './nest-logger.js';

/**
 * Creates the application of a module that imports `GatewayModule`, without initializing it or listening. Most programs use
 * `runGateway` instead.
 * @throws ConfigurationError, and any error of a provider
 */
export function createGateway(module: nestCommon.Type | nestCommon.DynamicModule): Promise<NestFastifyApplication> {
  return gatewayOf((adapter) => NestFactory.create(module, adapter, { logger: false, bufferLogs: true, abortOnError: false }));
}

const MOVED = 'A gateway cannot have a global prefix or a default version, because clients and probes expect the built-in paths.';

type Create = (adapter: GatewayAdapter) => NestFastifyApplication | Promise<NestFastifyApplication>;

/** Creates an application on the gateway's adapter, and adds the logger and the documentation. */
export async function gatewayOf(create: Create): Promise<NestFastifyApplication> {
  const app = await applicationOf(create);
  app.useLogger(new NestLogger(app.get(LOGGER)));
  app.flushLogs();
  const server: FastifyInstance = app.getHttpAdapter().getInstance();
  server.addHook('onReady', (done) => {
    // A default version would move the built-in endpoints, such as the home page.
    const versions = [app.get(ApplicationConfig).getVersioning()?.defaultVersion ?? nestCommon.VERSION_NEUTRAL].flat();
    const isInPlace = versions.includes(nestCommon.VERSION_NEUTRAL) && server.hasRoute({ method: 'GET', url: '/health/ready' });
    done(isInPlace ? undefined : new Error(MOVED));
  });
  const { docs } = app.get<GatewayModuleOptions>(GATEWAY_OPTIONS);
  if (docs === false) return app;
  const { serveDocs } = await import('../openapi/serve-docs.js');
  serveDocs(app, app.get(AccessControl).authenticator !== undefined, docs);
  return app;
}

/** Creates an application on the gateway's adapter. */
export async function applicationOf(create: Create): Promise<NestFastifyApplication> {
  // Nest 11 ignores the schemas of parameters, and would pass unvalidated input to the controllers.
  if (!('StandardSchemaValidationPipe' in nestCommon))
    throw new Error('A gateway needs Nest 12.5 or later. Upgrade the @nestjs packages.');
  // The adapter is loaded lazily, because applications that use this package without a gateway may not have Fastify.
  const { GatewayAdapter } = await import('../http/gateway-adapter.js');
  const adapter = new GatewayAdapter();
  const app = await create(adapter);
  adapter.attach(app.get(HttpLayer));
  return app;
}
