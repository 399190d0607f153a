import { Command, Option } from '@commander-js/extra-typings';
import { connectCluster, dataDirectoryOf, TOKEN_ROLES } from '@app/cluster-admin';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';

export const token = (context: Context) =>
  new Command('token')
    .summary('print an access token')
    .description('Prints an access token for a local cluster that was started with --auth. The token is valid for one day.')
    .argument('<user>', 'the user id that the token identifies')
    .addOption(
      new Option('--role <role>', "grant a role; without one, the token gives access only to the user's own lists").choices(
        TOKEN_ROLES,
      ),
    )
    .option(
      '--profiles <users>',
      'further user ids that the token may act for, separated by commas',
      (ids, earlier?: string[]) => [...(earlier ?? []), ...ids.split(',').map((id) => id.trim())],
    )
    .addOption(dataOption())
    .action(async (user, { role, profiles, data }) => {
      // Only a local cluster issues tokens, so the variables of a production deployment are ignored.
      const cluster = connectCluster(dataDirectoryOf(data, context.environment), context.environment);
      context.output.print(await cluster.supervisor().tokenFor({ user, role, profiles }));
    });
