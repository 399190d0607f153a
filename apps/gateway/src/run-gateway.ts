import type { DynamicModule, Type } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { runGateway as runPlatformGateway } from '@app/nest/process/run-gateway';
import { EndpointFilesModule } from './endpoint-api/endpoint-files.module.js';

/**
 * Starts the application of a module that imports `GatewayModule`, and drains it on SIGTERM or SIGINT. If the start fails, it
 * prints the reason and exits: with code 2 for an invalid configuration, and 1 otherwise.
 * @param configure runs before the routes are registered, for calls such as `useGlobalGuards`
 * @returns the application once it is listening, which can be before it is ready
 */
export function runGateway(
  module: Type | DynamicModule,
  configure?: (app: NestFastifyApplication) => unknown,
): Promise<NestFastifyApplication> {
  return runPlatformGateway(module, configure, () => EndpointFilesModule.load(process.env));
}
