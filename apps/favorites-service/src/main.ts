/** Entry point of a store node. It handles everything that is process-wide: variables, signals, V8 flags and exit codes. */
import 'reflect-metadata';
import path from 'node:path';
import { adminToken } from '@app/admin-api';
import { ConfigurationError, PROCESS_VARIABLES, storeConfiguration, type StoreConfiguration } from '@app/environment';
import { createLogger, SummarizedLog } from '@app/logging';
import { releaseIn, saveMemoryWhenIdle, tuneV8 } from '@app/runtime';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { systemClock } from '@app/time';
import { tracingOf } from '@app/tracing';
import { NestFactory } from '@nestjs/core';
import type { AsyncMicroserviceOptions } from '@nestjs/microservices';
import { AdminPort } from './admin/admin-port.js';
import { startFailure } from './start-failure.js';
import { StopRequest } from './stop-request.js';
import { StoreNodeModule } from './store-node.module.js';

/** In a build, this file is apps/favorites-service/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');

let configuration: StoreConfiguration | null = null;

async function main(): Promise<void> {
  answerHelp(usageOfProcess('Runs one store node.', PROCESS_VARIABLES.store));
  saveMemoryWhenIdle();
  configuration = storeConfiguration(process.env);
  const release = releaseIn(BUILD);
  const names = { role: 'store', node: configuration.nodeId, zone: configuration.zone, release } as const;
  const log = createLogger(names, configuration.logLevel);
  const die = (why: string, error?: unknown): never => {
    log.fatal({ err: error }, why);
    process.exit(1);
  };
  // Handle signals before opening the data directory, so that a signal during startup also closes the directory.
  const stop = new StopRequest(log);
  const tracing = await tracingOf(names, process.env, { log, problems: new SummarizedLog(log, systemClock) });
  const token = adminToken(configuration.adminTokenFile);

  const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(
    StoreNodeModule.forRoot({ configuration, adminToken: token, log, die, release, tracing, signal: stop.signal }),
    { inject: [StoreTransport], useFactory: (strategy: StoreTransport) => ({ strategy }), logger: false, abortOnError: false },
  );
  const running = app.get<RunningNode>(RUNNING_NODE);
  const close = async (graceMs: number): Promise<void> => {
    await app.get(StoreTransport).close(graceMs);
    await app.close();
    // Nest swallows the errors of shutdown hooks, so call `stop` again to learn whether the storage closed successfully.
    await running.stop();
    await tracing?.stop();
  };
  await app.listen().catch(async (error: unknown) => {
    await close(0);
    throw error;
  });

  if (!stop.signal.aborted) {
    tuneV8();
    const ports = { wire: running.address.port, admin: app.get(AdminPort).port };
    log.info({ host: configuration.host, ...ports, release }, 'listening');
    // The `disconnect` event is missed if the supervisor exits while this program is loading. In that case this send fails.
    process.send?.({ type: 'listening', ports }, (error) => error !== null && stop.supervisorDisconnected());
  }
  await close(await stop.graceMs).catch((error: unknown) => die('shutdown failed', error));
  log.info('stopped');
  process.exit(0);
}

main().catch((error: unknown) => {
  process.stderr.write(`${startFailure(error, configuration)}\n`);
  process.exit(error instanceof ConfigurationError ? 2 : 1);
});
