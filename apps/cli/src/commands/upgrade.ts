import { Command } from '@commander-js/extra-typings';
import { connectCluster } from '@app/cluster-admin';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';

export const upgrade = (context: Context) =>
  new Command('upgrade')
    .summary('upgrade or roll back a running cluster')
    .description(
      'Performs a rolling upgrade of a local cluster to the build that runs this command, one zone at a time. If the upgrade is interrupted, run the command again to resume it.',
    )
    .argument('[zone]', 'upgrade only this zone')
    .option('--rollback', 'return to the previous build')
    .addOption(dataOption())
    .action((zone, { rollback, data }) => {
      const command = { build: rollback ? null : context.build, ...(zone !== undefined && { zone }) };
      return connectCluster(data, context.environment).supervisor().upgrade(command, context.output);
    });
