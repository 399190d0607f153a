import { Command, Option } from '@commander-js/extra-typings';
import type { Grant } from '@app/admin-api';
import { readDuration, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';
import { inviteApplication, listNames } from './invite-application.js';

export const invite = (context: Context) =>
  withClusterOptions(new Command('invite'))
    .summary('invite a host, an operator or an application')
    .description(
      'Prints a join token, which works once and expires, or the reusable credential of an application. Send it over a private channel.',
    )
    .option('--expires <duration>', 'how long the token is valid, at most 7d (default: 1h)', (text) =>
      readDuration('--expires', text),
    )
    .addOption(
      new Option('--role <role>', 'invite a host that runs only a gateway, with access to all lists').choices([
        'gateway',
      ] as const),
    )
    .addOption(new Option('--operator <name>', 'invite an operator, replacing any credential of that name').conflicts('role'))
    .option('--read-only', 'with --operator: the operator cannot change anything or read lists')
    .addOption(
      new Option(
        '--application <name>',
        'create a credential for an application; without lists, with the rights of its newest one',
      ).conflicts(['role', 'operator', 'expires']),
    )
    .option('--read <lists>', 'with --application: the lists that it may read, separated by commas', listNames)
    .option('--write <lists>', 'with --application: the lists that it may read and write', listNames)
    .option('--privacy', 'with --application: it may export and erase users, which covers all of their lists')
    .option('--keep-sessions', 'with --application: it shares the current token secrets, so that existing sessions continue')
    .addOption(
      new Option('--revoke <id|all>', 'with --application: revoke a credential instead of creating one').conflicts([
        'read',
        'write',
        'privacy',
        'keepSessions',
      ]),
    )
    .addOption(yesOption())
    .action(
      async ({ expires, role, operator, readOnly, application, read, write, privacy, keepSessions, revoke, ...options }) => {
        if (readOnly && operator === undefined) throw new UsageError('--read-only needs --operator');
        const flags = { read, write, privacy, keepSessions, revoke };
        if (application && revoke) {
          const credentials = revoke === 'all' ? 'all credentials' : `the credential ${revoke}`;
          await confirm(context, options, `revokes ${credentials} of ${application}, and disconnects their replicas`, 'always');
        }
        if (application !== undefined)
          return inviteApplication(await connect(options, context), application, flags, context.output);
        if (Object.values(flags).some((value) => value !== undefined))
          throw new UsageError('--read, --write, --privacy, --keep-sessions and --revoke need --application');
        const grant: Grant =
          operator === undefined
            ? { for: role ?? 'host' }
            : { for: 'operator', name: operator, role: readOnly ? 'read-only' : 'admin' };
        const cluster = await connect(options, context);
        const { token, expiresAt } = await cluster.invite({ ...grant, expiresInMs: expires }, context.output);
        const use = operator === undefined ? 'join TOKEN --zone ZONE --advertise HOST --data DIR' : 'context add NAME TOKEN';
        context.output.warn(`This token works once, until ${expiresAt}. On the other machine, run: triptych ${use}`);
        context.output.print(token);
      },
    );
