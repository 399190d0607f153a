import { Command, type CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import { type ClusterConfiguration, START_FLAGS, startConfiguration } from '@app/environment';
import { runCluster, runDevelopmentLoop } from '@app/local-cluster';
import type { Context } from '../context.js';

const DEV_FLAGS = ['zones', 'nodes-per-zone', 'port', 'data', 'fresh', 'without-samples', 'faults', 'console', 'auth', 'cache'];

export function start(context: Context): Command {
  const command = new Command('start')
    .summary('run a local cluster until Ctrl-C')
    .description(
      'Runs gateways, store nodes and a round-robin proxy on this machine until you press Ctrl-C. The data is kept between runs.',
    );
  const configuration = addFlags(command, Object.keys(START_FLAGS), context);
  return command.action(() => runCluster(configuration(), context));
}

export function dev(context: Context): CommandUnknownOpts {
  const command = new Command('dev')
    .summary('run your application in a local cluster, and reload it on save')
    .description(
      'Compiles the Nest project in this directory in watch mode, and runs it as the gateways of a local cluster until you ' +
        'press Ctrl-C. Each successful compilation restarts the gateways. Their errors and log lines are printed here.',
    )
    .option(
      '--with <command>',
      'also run this shell command, such as a stand-in for a service; can be repeated',
      (one: string, earlier: string[] | undefined) => [...(earlier ?? []), one],
    );
  const configuration = addFlags(command, DEV_FLAGS, context);
  return command.action(({ with: commands = [] }) =>
    runDevelopmentLoop(configuration(), { directory: process.cwd(), commands }, context),
  );
}

/** Adds the named `START_FLAGS`, and returns a function that reads the configuration after parsing. */
function addFlags(command: CommandUnknownOpts, names: readonly string[], { environment }: Context): () => ClusterConfiguration {
  for (const name of names) {
    const { value, help } = START_FLAGS[name]!;
    command.addOption(new Option(value ? `--${name} <${value}>` : `--${name}`, help));
  }
  return () => {
    const flags = command.options.map((option) => [option.name(), command.getOptionValue(option.attributeName())] as const);
    return startConfiguration(Object.fromEntries(flags), environment);
  };
}
