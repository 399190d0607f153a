import { Command, Option } from '@commander-js/extra-typings';
import { START_FLAGS, startConfiguration } from '@app/environment';
import { runCluster } from '@app/local-cluster';
import type { Context } from '../context.js';

export function start(context: Context): Command {
  const command = new Command('start')
    .summary('run a local cluster until Ctrl-C')
    .description(
      'Runs gateways, store nodes and a round-robin proxy on this machine until you press Ctrl-C. The data is kept between runs.',
    );
  for (const [flag, { value, help }] of Object.entries(START_FLAGS)) {
    command.addOption(new Option(value ? `--${flag} <${value}>` : `--${flag}`, help).hideHelp(help === undefined));
  }
  return command.action(() => {
    const flags = command.options.map((option) => [option.name(), command.getOptionValue(option.attributeName())] as const);
    return runCluster(startConfiguration(Object.fromEntries(flags), context.environment), context);
  });
}
