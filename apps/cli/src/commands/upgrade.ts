import { Command, Option } from '@commander-js/extra-typings';
import { connectCluster, finishUpgrade } from '@app/cluster-admin';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, dataOption } from '../options.js';

export const upgrade = (context: Context) =>
  new Command('upgrade')
    .summary('upgrade or roll back a running cluster')
    .description(
      'Performs a rolling upgrade of a local cluster to the build that runs this command, one zone at a time. If the upgrade is interrupted, run the command again to resume it. With --finish, it ends the upgrade of any cluster.',
    )
    .argument('[zone]', 'upgrade only this zone')
    .option('--rollback', 'return to the previous build')
    .addOption(new Option('--finish', "activate this release's data format, which ends rollback").conflicts('rollback'))
    .addOption(dataOption())
    .addOption(new Option('--context <name>', 'with --finish, the cluster to operate').conflicts('data'))
    .action(async (zone, { rollback, finish, ...choice }) => {
      if (finish ? zone !== undefined : choice.context !== undefined)
        throw new UsageError(finish ? '--finish applies to all zones' : '--context needs --finish');
      if (finish) {
        await finishUpgrade(await connect(choice, context));
        return context.output.print(
          'the upgrade is finished: conditional writes are atomic, and 0.4.0 can no longer run this cluster',
        );
      }
      const command = { build: rollback ? null : context.build, ...(zone !== undefined && { zone }) };
      return connectCluster(choice.data, context.environment).supervisor().upgrade(command, context.output);
    });
