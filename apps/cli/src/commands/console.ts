import path from 'node:path';
import { Command } from '@commander-js/extra-typings';
import { openReadOnlyConsole } from '@app/console-server';
import { onStopSignals } from '@app/runtime';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';

export const consoleCommand = (context: Context) =>
  withClusterOptions(new Command('console'))
    .summary('serve the web console of a cluster on this machine')
    .description(
      'Serves a live, read-only view of a cluster on the loopback interface until you press Ctrl-C, and prints its URL.',
    )
    .option('--port <port>', 'port on 127.0.0.1; 0 selects a free port', '0')
    .action(async (options) => {
      const { print, warn } = context.output;
      const port = readPort(options.port);
      const connection = await connect(options, context);
      const hidesLists = await connection.isReadOnly();
      const opened = await openReadOnlyConsole({
        connection,
        hidesLists,
        port,
        directory: path.join(context.build, 'apps/console'),
        warn,
      });
      const stopped = Promise.withResolvers<unknown>();
      const removeHandlers = onStopSignals(stopped.resolve, () => process.exit(1));
      print(`Console  ${opened.url}`);
      await stopped.promise;
      await opened.close();
      removeHandlers();
    });

function readPort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new UsageError(`--port is ${JSON.stringify(text)}: expected a number from 0 to 65535`);
}
