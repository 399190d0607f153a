/** Runs a gateway as a process: the operators' interfaces, the listening port, the signals and the supervisor's messages. */
import type { DynamicModule, Type } from '@nestjs/common';
import type { NestApplicationContext } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { Logger } from 'pino';
import { lastValueFrom } from 'rxjs';
import { CLUSTER_AGENT, exitWhenExpelled } from '@app/cluster-agent';
import { ConfigurationError, type GatewayConfiguration, PROCESS_VARIABLES } from '@app/environment';
import { ignoreHangUps, disablePretenuring, saveMemoryWhenIdle, tuneV8, waitUntil, workerChannel } from '@app/runtime';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { systemClock } from '@app/time';
import { CONFIGURATION, LOGGER } from '../configuration/gateway-options.js';
import { Readiness } from '../health/readiness.js';
import { Drain } from '../http/drain.js';
import { Listener } from '../http/listener.js';
import { ProcessName } from '../tokens.js';
import { createGateway } from './create-gateway.js';
import { shareWhileReady } from './share-while-ready.js';
import { stopOnSignals } from './stop-on-signals.js';
import { ProcessModule } from './process.module.js';
import { type StopEvent, untilWarm } from './warm-up.js';

/**
 * Runs a module that imports `GatewayModule` until a signal stops it. A failed start prints the reason and exits.
 * @param configure runs before the routes are registered
 * @param loadMore returns further modules. Its failure is a failure of the start
 * @returns the application once it is listening, which can be before it is ready
 */
export async function runGateway(
  module: Type | DynamicModule,
  configure: (app: NestFastifyApplication) => unknown = () => {},
  loadMore: () => Promise<readonly DynamicModule[]> = async () => [],
): Promise<NestFastifyApplication> {
  answerHelp(usageOfProcess('Serves the REST API of one zone.', PROCESS_VARIABLES.gateway));
  try {
    saveMemoryWhenIdle(systemClock.activity);
    ignoreHangUps();
    const app = await createGateway(ProcessModule.around(module, ...(await loadMore())));
    exitWhenExpelled(app.get(CLUSTER_AGENT.gateway), app.get<Logger>(LOGGER));
    await configure(app);
    const stopEvent = await startGateway(app);
    if (stopEvent !== null) await exitBeforeListening(app, stopEvent);
    // An application that closes itself must be able to exit.
    app.getHttpServer().once('close', systemClock.activity.start());
    process.channel?.unref();
    return app;
  } catch (error) {
    process.stderr.write(`${describeFailure(error)}\n`);
    process.exit(error instanceof ConfigurationError ? 2 : 1);
  }
}

/**
 * Initializes the application, listens, and from then on handles the signals that stop the process.
 * @param finish runs after the application has closed, and before the process exits
 * @returns null once it listens, or the event that interrupted the warm-up. The caller must then stop the application.
 */
export async function startGateway(app: NestFastifyApplication, finish?: () => Promise<void>): Promise<StopEvent | null> {
  await app.init();
  tuneV8();
  disablePretenuring();
  const { host, httpPort, adminPort, drainNoticeMs, warmsUp } = app.get<GatewayConfiguration>(CONFIGURATION);
  const channel = workerChannel();
  if (channel?.listensWhenReady) await untilReady(app.get(Readiness));
  else if (warmsUp) {
    const stopEvent = await lastValueFrom(untilWarm(app.get(Readiness), systemClock, process));
    if (stopEvent !== null) return stopEvent;
  }
  const ports = {
    http: await app.get(Listener).listen(app, { host, port: httpPort, isShared: channel !== null }),
    admin: adminPort,
  };
  const log = app.get<Logger>(LOGGER);
  stopOnSignals(app, app.get(Drain), drainNoticeMs, log, finish);
  log.info({ host, ...ports, release: app.get(ProcessName).release }, 'listening');
  process.send?.({ type: 'listening', ports });
  if (channel !== null) shareWhileReady(channel, app.get(Readiness), app.get(Listener));
  return null;
}

/** There is nothing to drain, but the shutdown hooks must run: the gateway leaves the cluster, and a replica deletes its keys. */
async function exitBeforeListening(app: Pick<NestApplicationContext, 'close' | 'get'>, why: StopEvent): Promise<never> {
  const log = app.get<Logger>(LOGGER);
  await app.close(why === 'disconnect' ? undefined : why);
  log.info({ why }, 'stopped');
  process.exit(0);
}

/** The kernel gives each listening worker its share of the connections, even if the worker is not ready. */
function untilReady(readiness: Readiness): Promise<true> {
  const check = (): boolean => {
    if (!process.connected) throw new Error('the supervisor has exited');
    return readiness.notReadyReason() === null;
  };
  return waitUntil(check, { intervalMs: 200 });
}

/**
 * Returns only the message if the operator can fix the problem, such as a port in use, and otherwise the stack trace. With source
 * maps, as under `triptych dev`, only configuration errors omit the stack trace, because application code also throws plain
 * errors.
 */
function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const isPlain = 'syscall' in error || error.name === 'Error';
  const isFixable = error instanceof ConfigurationError || (isPlain && !process.sourceMapsEnabled);
  return isFixable ? error.message : (error.stack ?? error.message);
}
