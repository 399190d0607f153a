/** Entry point of the gateway process. */
import 'reflect-metadata';
import path from 'node:path';
import { ConfigurationError, gatewayConfiguration, PROCESS_VARIABLES } from '@app/environment';
import { saveMemoryWhenIdle, tuneV8 } from '@app/runtime';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { processContext } from './process/process-context.js';
import { startGateway } from './process/start-gateway.js';
import { stopOnSignals } from './process/stop-on-signals.js';

/** In a build, this file is apps/gateway/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');

async function main(): Promise<void> {
  answerHelp(usageOfProcess('Serves the REST API of one zone.', PROCESS_VARIABLES.gateway));
  saveMemoryWhenIdle();
  const context = await processContext(gatewayConfiguration(process.env), process.env, BUILD);
  const { configuration, release, log } = context;
  const gateway = await startGateway(context);
  stopOnSignals(gateway, configuration.drainNoticeMs, log);
  tuneV8();
  const ports = { http: gateway.httpPort, admin: configuration.adminPort };
  log.info({ host: configuration.host, ...ports, release }, 'listening');
  process.send?.({ type: 'listening', ports });
}

main().catch((error: unknown) => {
  // Problems that the operator can fix (a setting, a file, a port in use) are printed as one line, others with their stack.
  const isFixable =
    error instanceof ConfigurationError || (error instanceof Error && ('syscall' in error || error.name === 'Error'));
  const text = error instanceof Error ? (isFixable ? error.message : error.stack) : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(error instanceof ConfigurationError ? 2 : 1);
});
