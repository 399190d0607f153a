/** `triptych auth`, which shows and changes the cluster's record of access control. */
import { Command } from '@commander-js/extra-typings';
import { ADMIN_API, callTo } from '@app/admin-api';
import { readRegions } from '@app/cluster-admin';
import { ACCESS_VARIABLES, authConfiguration, type Environment } from '@app/environment';
import { sharedKeys } from '@app/host';
import { commandTo, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';

const timeoutMs = 10_000;

export const auth = (context: Context) =>
  withClusterOptions(new Command('auth'))
    .summary('show or change the access control that gateways inherit')
    .description(
      'Records the identity provider for all hosts and application replicas, including later ones. Each applies the record at ' +
        'its next start, and its own variables take precedence. Without arguments, the command prints the record.',
    )
    .argument('[NAME=VALUE...]', 'TRIPTYCH_AUTH_ variables to set; an empty value removes one')
    .option('--no-auth', 'record that every caller may read and change every list')
    .addOption(yesOption())
    .action(async (assignments, options) => {
      const changes = Object.fromEntries(assignments.map(assignmentIn));
      if (!options.auth && assignments.length > 0) throw new UsageError('--no-auth cannot be combined with variables');
      const cluster = await connect(options, context);
      if (cluster.origin.kind === 'local')
        throw new UsageError(
          `a local cluster has no such record: use ${commandTo('start', '--auth')}, or start it with the variables`,
        );
      const { variables: before, isOfHosts } = await cluster.call(callTo(ADMIN_API.accessControl, { timeoutMs }));
      const { print } = context.output;
      if (options.auth && assignments.length === 0) return linesOf(before).forEach((line) => print(line));
      const variables = options.auth ? changed(before, changes) : { TRIPTYCH_AUTH: 'off' };
      if (options.auth) await confirm(context, options, 'changes which tokens the gateways accept once they restart', 'always');
      else await confirm(context, options, 'lets every caller read and change every list, once the gateways restart');
      await cluster.call(callTo(ADMIN_API.setAccessControl, { body: { variables }, timeoutMs }));
      linesOf(variables).forEach((line) => print(line));
      print('Running gateways are unchanged. Restart the hosts and the replicas of applications, one zone at a time.');
      if (options.auth && !isOfHosts)
        print('Before a rollback to 0.4.0, set these variables on every gateway, because that release ignores the record.');
      const others = (await readRegions(cluster))?.links.map(({ name }) => name) ?? [];
      if (others.length > 0) print(`Each region has its own record, so repeat this command in ${others.join(', ')}.`);
    });

function assignmentIn(text: string): [string, string] {
  const [, name = '', value = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  if (ACCESS_VARIABLES.includes(name)) return [name, value];
  throw new UsageError(`${JSON.stringify(text)} is not NAME=VALUE, with one of the names ${ACCESS_VARIABLES.join(', ')}`);
}

/** @throws ConfigurationError or UsageError unless a gateway could start with the result */
function changed(before: Environment, changes: Environment): Record<string, string> {
  const { TRIPTYCH_AUTH: _off, ...all } = { ...before, ...changes };
  const { TRIPTYCH_AUTH_KEYS: keys } = all;
  // The record holds the keys of a file, not its path.
  const isKept = keys?.startsWith('{') === true && !('TRIPTYCH_AUTH_KEYS' in changes);
  const { auth: checked } = authConfiguration(isKept ? { ...all, TRIPTYCH_AUTH_KEYS: 'recorded.json' } : all);
  if (checked === null) throw new UsageError('to turn access control off, pass --no-auth');
  const entries = Object.entries({
    ...all,
    ...(!isKept && { TRIPTYCH_AUTH_KEYS: sharedKeys(checked.keys, 'TRIPTYCH_AUTH_KEYS') }),
  });
  return Object.fromEntries(entries.flatMap(([name, value]) => (value ? [[name, value]] : [])));
}

function linesOf(variables: Environment): string[] {
  if (variables.TRIPTYCH_AUTH_KEYS === undefined)
    return ['The cluster has recorded no identity provider: a gateway without its own variables serves every caller.'];
  return Object.entries(variables).map(([name, value]) => `${name}=${value?.startsWith('{') ? '(the keys of a file)' : value}`);
}
