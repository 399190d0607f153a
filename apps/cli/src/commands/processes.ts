/** Commands that replace this process with another program. */
import path from 'node:path';
import { Command } from '@commander-js/extra-typings';
import { PROCESS_VARIABLES } from '@app/environment';
import { SERVE_FLAGS } from '@app/host';
import type { Context } from '../context.js';

function becomeNode(args: readonly string[], { environment }: Context): never {
  return process.execve!(process.execPath, [process.execPath, ...args], environment);
}

const productionProcess = (name: 'gateway' | 'store', program: string, what: string) => (context: Context) =>
  new Command(name)
    .summary(`run ${what}`)
    .description(`Runs ${what} of a production deployment until SIGTERM. Environment variables configure it.`)
    .addHelpText('after', `\nVariables (see docs/reference/configuration.md):\n  ${PROCESS_VARIABLES[name].join('\n  ')}`)
    .action(() => becomeNode([path.join(context.build, 'apps', program, 'main.js')], context));

export const gateway = productionProcess('gateway', 'gateway', 'one gateway');
export const store = productionProcess('store', 'favorites-service', 'one store node');

export function serve(context: Context): Command {
  const command = new Command('serve')
    .summary("run this host's gateway and store node")
    .description(
      'Runs a gateway and a store node in one process until SIGTERM. A new cluster starts to serve requests once hosts in ' +
        'three zones are running. Without a data directory, environment variables configure both roles.',
    );
  for (const [name, { value, help }] of Object.entries(SERVE_FLAGS)) command.option(`--${name} <${value}>`, help);
  return command.action(() => {
    const flags = Object.entries(command.opts() as Record<string, string>).map(([name, value]) => `--${name}=${value}`);
    becomeNode([path.join(context.build, 'apps/server/main.js'), ...flags], context);
  });
}

export const node = (context: Context) =>
  new Command('node')
    .summary('run the Node that Triptych uses')
    .description('Runs the pinned Node, for example to test your endpoints: `triptych node --test endpoints/`.')
    .argument('[arguments...]', 'passed to Node unchanged')
    .allowUnknownOption()
    .passThroughOptions()
    .action((args) => becomeNode(args, context));
