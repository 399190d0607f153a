/** Entry point of `triptych serve`: a gateway and a store node in one process, or one of them. */
import 'reflect-metadata';
import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Environment } from '@app/environment';
import { runStoreNode } from '@app/favorites-service';
import { GatewayModule, runGatewayWith } from '@app/gateway';
import { readServeFlags, type RoleVariables, rolesOfVariables, type ServeFlags } from '@app/host';
import { CommandError, UsageError } from '@app/terminal';
import { runServer } from './run-server.js';

/** Exits with code 2 if the flags or settings are invalid, and with 1 if the host cannot start. */
async function prepare(): Promise<ServeFlags & RoleVariables> {
  try {
    const flags = readServeFlags(process.argv.slice(2), process.env);
    if (flags.application !== undefined && !existsSync(flags.application))
      throw new UsageError(`--gateway ${flags.application} does not exist: build your application first`);
    return { ...flags, ...rolesOfVariables(process.env, flags.role) };
  } catch (error) {
    if (!(error instanceof CommandError || (error instanceof Error && 'syscall' in error))) throw error;
    process.stderr.write(`triptych: ${error.message}\n`);
    process.exit(error instanceof UsageError ? 2 : 1);
  }
}

/** Runs a team's gateway as if it were the main program. It runs in this process, which holds the lock on the directory. */
async function runApplication(file: string, environment: Environment): Promise<void> {
  for (const [name, value] of Object.entries(environment)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
  process.argv.splice(1, Infinity, file);
  await import(/* webpackIgnore: true */ pathToFileURL(file).href);
}

const { store, gateway, application } = await prepare();
if (gateway === undefined) await runStoreNode(store!);
else if (store !== undefined) await runServer(store, gateway);
else if (application !== undefined) await runApplication(application, gateway);
else await runGatewayWith(gateway, GatewayModule.forRoot({ environment: gateway }));
