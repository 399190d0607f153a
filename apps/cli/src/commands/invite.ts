import { Command, Option } from '@commander-js/extra-typings';
import type { Grant } from '@app/cluster-agent';
import { readDuration, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';

export const invite = (context: Context) =>
  withClusterOptions(new Command('invite'))
    .summary('create a join token for a host or an operator')
    .description('Prints a join token, which works once and expires. Send it over a private channel.')
    .option('--expires <duration>', 'how long the token is valid, at most 7d (default: 1h)', (text) =>
      readDuration('--expires', text),
    )
    .addOption(
      new Option('--role <role>', 'invite a host that runs only a gateway or an existing Nest application').choices([
        'gateway',
      ] as const),
    )
    .addOption(new Option('--operator <name>', 'invite an operator, replacing any credential of that name').conflicts('role'))
    .option('--read-only', 'with --operator: the operator cannot change anything or read lists')
    .action(async ({ expires, role, operator, readOnly, ...options }) => {
      if (readOnly && operator === undefined) throw new UsageError('--read-only needs --operator');
      const grant: Grant =
        operator === undefined
          ? { for: role ?? 'host' }
          : { for: 'operator', name: operator, role: readOnly ? 'read-only' : 'admin' };
      const cluster = await connect(options, context);
      const { token, expiresAt } = await cluster.invite({ ...grant, expiresInMs: expires }, context.output);
      const use = operator === undefined ? 'join TOKEN --zone ZONE --advertise HOST --data DIR' : 'context add NAME TOKEN';
      context.output.warn(`This token works once, until ${expiresAt}. On the other machine, run: triptych ${use}`);
      context.output.print(token);
    });
