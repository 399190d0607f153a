/** Entry point of `triptych serve`: a gateway and a store node in one process, or one of them. */
import 'reflect-metadata';
import { existsSync } from 'node:fs';
import Module from 'node:module';
import path from 'node:path';
import { runStoreNode } from '@app/favorites-service';
import { AppModule, runGateway } from '@app/gateway';
import { openHost, readServeFlags, type RoleVariables, rolesOfVariables, type ServeFlags } from '@app/host';
import { releaseIn } from '@app/runtime';
import { CommandError, UsageError } from '@app/terminal';
import { runServer } from './run-server.js';

/** In a build, this file is apps/server/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');
const STOP_EVENTS = ['SIGTERM', 'SIGINT', 'disconnect'];

/** Exits with code 2 if the flags or settings are invalid, and with 1 if the host cannot start for another reason. */
async function prepare(): Promise<ServeFlags & RoleVariables> {
  const stopped = new AbortController();
  const stop = (): void => stopped.abort();
  for (const event of STOP_EVENTS) process.once(event, stop);
  try {
    const flags = readServeFlags(process.argv.slice(2), process.env);
    const { directory, application, role } = flags;
    if (application !== undefined && !existsSync(application))
      throw new UsageError(`--gateway ${application} does not exist: build your application first`);
    if (directory === undefined) return { ...flags, ...rolesOfVariables(process.env, role) };
    const host = await openHost(directory, flags, {
      environment: process.env,
      release: releaseIn(BUILD),
      signal: stopped.signal,
    });
    process.once('exit', host.unlock);
    stopped.signal.throwIfAborted();
    return { ...flags, ...host };
  } catch (error) {
    if (stopped.signal.aborted) process.exit(0);
    if (!(error instanceof CommandError || (error instanceof Error && 'syscall' in error))) throw error;
    process.stderr.write(`triptych: ${error.message}\n`);
    return process.exit(error instanceof UsageError ? 2 : 1);
  } finally {
    for (const event of STOP_EVENTS) process.off(event, stop);
  }
}

const { store, gateway, application } = await prepare();
// A gateway application and libraries such as the S3 client read `process.env`.
for (const [name, value] of Object.entries((store ?? gateway)!)) {
  if (value === undefined) delete process.env[name];
  else process.env[name] = value;
}

if (store !== undefined) await (gateway === undefined ? runStoreNode(store) : runServer(store, gateway));
else if (application === undefined) await runGateway(AppModule);
else {
  // Run the user's application in this process, because this process holds the lock on the data directory.
  process.argv.splice(1, Infinity, application);
  // Stack traces then name the application's TypeScript files. The maps of its packages would only use memory.
  Module.setSourceMapsSupport(true, { nodeModules: false });
  Module.runMain(application);
}
