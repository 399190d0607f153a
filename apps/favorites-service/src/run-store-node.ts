/** Runs a store node as a process. It handles everything that is process-wide: variables, signals, V8 flags and exit codes. */
import path from 'node:path';
import { reloadedAdminToken } from '@app/admin-api';
import { CLUSTER_AGENT, exitWhenExpelled } from '@app/cluster-agent';
import { ConfigurationError, type Environment, storeConfiguration, type StoreConfiguration } from '@app/environment';
import { createLogger, SummarizedLog } from '@app/logging';
import { ignoreHangUps, releaseIn, saveMemoryWhenIdle, tuneV8 } from '@app/runtime';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { systemClock } from '@app/time';
import { tracingOf } from '@app/tracing';
import type { INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { AsyncMicroserviceOptions } from '@nestjs/microservices';
import { AdminPort } from './admin/admin-port.js';
import { startFailure } from './start-failure.js';
import { StopRequest } from './stop-request.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from './store-node-options.js';
import { StoreNodeModule } from './store-node.module.js';

/** In a build, this file is part of apps/PROGRAM/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');

/** Runs until SIGTERM or SIGINT, and then exits the process. A failed start exits with code 2 or 1, as a gateway's does. */
export async function runStoreNode(environment: Environment, onListening = (): void => {}): Promise<never> {
  let configuration: StoreConfiguration | null = null;
  try {
    saveMemoryWhenIdle(systemClock.activity);
    ignoreHangUps();
    systemClock.activity.start();
    configuration = storeConfiguration(environment);
    await run(configuration, environment, onListening);
    process.exit(0);
  } catch (error) {
    process.stderr.write(`${startFailure(error, configuration)}\n`);
    process.exit(error instanceof ConfigurationError ? 2 : 1);
  }
}

async function run(configuration: StoreConfiguration, environment: Environment, onListening: () => void): Promise<void> {
  const { options, stop } = await prepareStoreNode(configuration, environment);
  const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(StoreNodeModule.forRoot(options), {
    inject: [StoreTransport],
    useFactory: (strategy: StoreTransport) => ({ strategy }),
    logger: false,
    abortOnError: false,
  });
  exitWhenExpelled(app.get(CLUSTER_AGENT.store), options.log);
  const close = async (graceMs: number): Promise<void> => {
    await app.get(StoreTransport).close(graceMs);
    await app.close();
    await finishStoreNode(app);
  };
  await app.listen().catch(async (error: unknown) => {
    await close(0);
    throw error;
  });

  if (!stop.signal.aborted) {
    tuneV8();
    const ports = logListening(app);
    onListening();
    // The `disconnect` event is missed if the supervisor exits while this program is loading. In that case this send fails.
    process.send?.({ type: 'listening', ports }, (error) => error !== null && stop.supervisorDisconnected());
  }
  await close(await stop.graceMs).catch((error: unknown) => options.die('shutdown failed', error));
  options.log.info('stopped');
}

/** Returns the options of `StoreNodeModule`, and begins to handle the signals that stop the process. */
export async function prepareStoreNode(
  configuration: StoreConfiguration,
  environment: Environment,
): Promise<{ readonly options: StoreNodeOptions; readonly stop: StopRequest }> {
  const release = releaseIn(BUILD);
  const names = { role: 'store', node: configuration.nodeId, zone: configuration.zone, release } as const;
  const log = createLogger(names, configuration.logLevel);
  const die = (why: string, error?: unknown): never => {
    log.fatal({ err: error }, why);
    process.exit(1);
  };
  // Handle signals before opening the data directory, so that a signal during startup also closes the directory.
  const stop = new StopRequest(log);
  const tracing = await tracingOf(names, environment, { log, problems: new SummarizedLog(log, systemClock) });
  const token = reloadedAdminToken(configuration.adminTokenFile, log);
  return { options: { configuration, environment, adminToken: token, log, die, release, tracing, signal: stop.signal }, stop };
}

/** Logs the node's ports, and returns them. */
export function logListening(app: INestApplicationContext): { readonly wire: number; readonly admin: number } {
  const { configuration, release, log } = app.get<StoreNodeOptions>(STORE_NODE_OPTIONS);
  const ports = { wire: app.get<RunningNode>(RUNNING_NODE).address.port, admin: app.get(AdminPort).port };
  log.info({ host: configuration.host, ...ports, release }, 'listening');
  return ports;
}

/**
 * Completes the shutdown after the application has closed: waits for the node to stop, and stops tracing.
 * @throws if the storage did not close successfully
 */
export async function finishStoreNode(app: INestApplicationContext): Promise<void> {
  // Nest swallows the errors of shutdown hooks, so call `stop` again to learn the outcome.
  await app.get<RunningNode>(RUNNING_NODE).stop();
  await app.get<StoreNodeOptions>(STORE_NODE_OPTIONS).tracing?.stop();
}
