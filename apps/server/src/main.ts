/** Entry point of `triptych serve`: a gateway and a store node in one process, or one of them, or a supervisor of such processes. */
import 'reflect-metadata';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import Module from 'node:module';
import path from 'node:path';
import { runStoreNode } from '@app/favorites-service';
import { AppModule, runGateway } from '@app/gateway';
import { workerCount } from '@app/environment';
import { hasCredential, openHost, readServeFlags, rolesOfVariables } from '@app/host';
import { disableFastApiCalls, ignoreHangUps, releaseIn, respondTo, type WorkerChannel, workerChannel } from '@app/runtime';
import { CommandError, UsageError } from '@app/terminal';
import { runServer } from './run-server.js';
import { feedWatchdog } from './systemd-watchdog.js';
import { needsSupervisor, superviseWorkers } from './workers/supervisor.js';
import type { WorkerStart } from './workers/worker-process.js';

/** In a build, this file is apps/server/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');
const STOP_EVENTS = ['SIGTERM', 'SIGINT', 'disconnect'];

/**
 * Returns what this process must run, or null if it has started workers instead. Exits with code 2 if the flags or settings are
 * invalid, and with 1 if the host cannot start for another reason.
 */
async function prepare(): Promise<WorkerStart | null> {
  const stopped = new AbortController();
  const stop = (): void => stopped.abort();
  for (const event of STOP_EVENTS) process.once(event, stop);
  try {
    const flags = readServeFlags(process.argv.slice(2), process.env);
    const { directory, application, role } = flags;
    if (application !== undefined && !existsSync(application))
      throw new UsageError(`--gateway ${application} does not exist: build your application first`);
    if (hasCredential(process.env)) return { gateway: process.env, application };
    const release = releaseIn(BUILD);
    const ports = { environment: process.env, release, signal: stopped.signal };
    const host = directory === undefined ? null : await openHost(directory, flags, ports);
    if (host !== null) process.once('exit', host.unlock);
    stopped.signal.throwIfAborted();
    const { store, gateway } = host ?? rolesOfVariables(process.env, role);
    const start = { ...(store && { store }), ...(gateway && { gateway }), application };
    const count = workerCount(flags, (store ?? gateway)!);
    if (!needsSupervisor(start, count)) return start;
    await superviseWorkers(start, count, import.meta.filename, () => releaseIn(BUILD) !== release);
    return null;
  } catch (error) {
    if (stopped.signal.aborted) process.exit(0);
    if (!(error instanceof CommandError || (error instanceof Error && 'syscall' in error))) throw error;
    process.stderr.write(`triptych: ${error.message}\n`);
    return process.exit(error instanceof UsageError ? 2 : 1);
  } finally {
    for (const event of STOP_EVENTS) process.off(event, stop);
  }
}

async function startOfWorker(channel: WorkerChannel): Promise<WorkerStart> {
  // Ctrl-C reaches a worker twice, from the terminal and from the supervisor. By default, the second signal would kill it.
  let isInterrupted = false;
  process.prependListener('SIGINT', () => {
    if (!isInterrupted && process.listenerCount('SIGINT') === 1) process.exit(0);
    isInterrupted = true;
  });
  const [start] = (await once(process, 'message')) as [WorkerStart];
  respondTo(channel, 'ping', () => null);
  return start;
}

/** @param onOpen called once a store node has recovered its data, which may block the event loop for many minutes */
function run({ store, gateway, application }: WorkerStart, onOpen: () => void): unknown {
  // A gateway application and libraries such as the S3 client read `process.env`.
  for (const [name, value] of Object.entries((store ?? gateway)!)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }

  if (store !== undefined) return gateway === undefined ? runStoreNode(store, onOpen) : runServer(store, gateway).then(onOpen);
  if (application === undefined) return runGateway(AppModule);
  // Run the user's application in this process, because this process holds the lock on the data directory.
  process.argv.splice(1, Infinity, application);
  // Stack traces then name the application's TypeScript files. The maps of its packages would only use memory.
  Module.setSourceMapsSupport(true, { nodeModules: false });
  return Module.runMain(application);
}

disableFastApiCalls();
ignoreHangUps();
const channel = workerChannel();
const start = await (channel === null ? prepare() : startOfWorker(channel));
const watch = (): void => (channel === null ? feedWatchdog(process.env) : undefined);
if (start?.store === undefined) watch();
if (start !== null) await run(start, watch);
