import { Argument, Command } from '@commander-js/extra-typings';
import { ACTIONS, connectCluster } from '@app/cluster-admin';
import { tableOf } from '@app/terminal';
import type { Context } from '../context.js';
import { dataOption, jsonOption, report } from '../options.js';

export const processCommand = (context: Context) =>
  new Command('process')
    .summary('kill, stop, start, pause or resume processes')
    .description(
      'Controls the processes of a running local cluster. `kill` sends SIGKILL, `stop` shuts down gracefully, and `pause` freezes a process until `resume`. A process stays down until you `start` it.',
    )
    .addArgument(new Argument('<action>', 'what to do').choices(ACTIONS))
    .argument('<target>', 'a zone (zone-b), a role (gateway), a process (a1), a region (region-2) or a part of one (region-2/a1)')
    .addOption(dataOption())
    .addOption(jsonOption())
    .action(async (action, target, { data, json }) => {
      const outcomes = await connectCluster(data, context.environment).supervisor().act(action, target);
      report(context, json, outcomes, tableOf(outcomes.map(({ name, text }) => [name, text])));
      if (!outcomes.every(({ done }) => done)) context.exitCode = 1;
    });
