import { Command, Option } from '@commander-js/extra-typings';
import { type ClusterConnection, ClusterUnreachable } from '@app/cluster-admin';
import { type CreatedInvitation, type Grant, NoResponse } from '@app/cluster-agent';
import { retried } from '@app/runtime';
import { commandTo, type Output, readDuration, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';

/** How long to wait for the store node on this host, because a script may run `invite` immediately after starting `serve`. */
const STARTUP_MS = 20_000;
const RETRY_MS = 250;

export const invite = (context: Context) =>
  withClusterOptions(new Command('invite'))
    .summary('create a join token for a host or an operator')
    .description('Prints a join token, which works once and expires. Send it over a private channel.')
    .option('--expires <duration>', 'how long the token is valid, at most 7d (default: 1h)', (text) =>
      readDuration('--expires', text),
    )
    .addOption(new Option('--role <role>', 'invite a host that can run only a gateway').choices(['gateway'] as const))
    .addOption(new Option('--operator <name>', 'invite an operator, replacing any credential of that name').conflicts('role'))
    .option('--read-only', 'with --operator: the operator cannot change anything or read lists')
    .action(async ({ expires, role, operator, readOnly, ...options }) => {
      if (readOnly && operator === undefined) throw new UsageError('--read-only needs --operator');
      const grant: Grant =
        operator === undefined
          ? { for: role ?? 'host' }
          : { for: 'operator', name: operator, role: readOnly ? 'read-only' : 'admin' };
      const cluster = await connect(options, context);
      if (cluster.origin.kind === 'local' && grant.for !== 'operator')
        throw new UsageError(`a local cluster has no other hosts: add a store node with ${commandTo('members', 'add', 'ZONE')}`);
      const { token, expiresAt } = await createInvitation(cluster, { ...grant, expiresInMs: expires }, context.output);
      const use = operator === undefined ? 'join TOKEN --zone ZONE --advertise HOST --data DIR' : 'context add NAME TOKEN';
      context.output.warn(`This token works once, until ${expiresAt}. On the other machine, run: triptych ${use}`);
      context.output.print(token);
    });

export function createInvitation(cluster: ClusterConnection, body: object, { warn }: Output): Promise<CreatedInvitation> {
  return retried(() => cluster.call<CreatedInvitation>({ method: 'POST', path: 'invitations', body, timeoutMs: 5_000 }), {
    intervalMs: RETRY_MS,
    timeoutMs: cluster.origin.kind === 'host' ? STARTUP_MS : 0,
    // A host resets its admin connections when the cluster starts. A token that was lost on the way merely expires.
    isTemporary: (error) => error instanceof ClusterUnreachable || error.cause instanceof NoResponse,
    onFirstRetry: () => warn('waiting for triptych serve to start'),
  });
}
