import { Command } from '@commander-js/extra-typings';
import {
  type ClusterChoice,
  historyLines,
  listMembers,
  type MemberCommand,
  memberListLines,
  readMembers,
} from '@app/cluster-admin';
import { UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';

const NODE = 'the name of a store node, such as a1';

export function members(context: Context): Command {
  const group = new Command('members')
    .summary('list, add, remove, replace and reweight store nodes')
    .description(
      'Changes the store nodes of a cluster while it serves requests. One change runs at a time. A command waits until its ' +
        'change is complete. If you interrupt the command, the change continues, and `members list` shows its state.',
    );
  const subcommand = (name: string, description: string) => withClusterOptions(group.command(name).description(description));
  const change = (name: string, description: string) =>
    subcommand(name, description).option(
      '--gone <nodes>',
      'other members that are permanently lost, separated by commas; the change does not wait for them',
    );
  const send = async (request: MemberCommand, { gone, ...choice }: ClusterChoice & { readonly gone?: string }): Promise<void> => {
    const command = { ...request, ...(gone !== undefined && { gone: gone.split(',') }) };
    return (await connect(choice, context)).changeMembers(command, context.output);
  };

  withClusterOptions(group.command('list', { isDefault: true }).description('list the store nodes (the default)'))
    .addOption(jsonOption())
    .action(async ({ json, ...choice }) => {
      const nodes = await listMembers(await connect(choice, context));
      report(context, json, nodes, memberListLines(nodes));
    });
  change('add', 'add a store node: start one in a local cluster, or invite a host in production')
    .argument('[zone]', "the new node's zone (optional in production), or a running store node that is not a member yet")
    .option('--new-zone', "add the running store node's zone to a cluster that has three other zones")
    .action((zone, { newZone, ...options }) => send({ kind: 'add', zone, isNewZone: newZone }, options));
  change('remove', "move a store node's rows to the other nodes, and then stop or revoke the node")
    .argument('<node>', `${NODE}; in production, you can also name a gateway`)
    .addOption(yesOption())
    .action(async (node, options) => {
      await confirm(context, options, `removes ${node} from the cluster permanently`, 'always');
      return send({ kind: 'remove', node }, options);
    });
  change('replace', 'replace a store node with a new one in the same zone')
    .argument('<node>', NODE)
    .option('--with <node>', 'in production: a running store node to use instead of a newly invited host')
    .addOption(yesOption())
    .action(async (node, options) => {
      await confirm(context, options, `replaces ${node}, and removes it from the cluster permanently`, 'always');
      return send({ kind: 'replace', node, with: options.with }, options);
    });
  change('drain', "move a store node's rows to the other nodes, but keep it as a member")
    .argument('<node>', NODE)
    .action((node, options) => send({ kind: 'drain', node }, options));
  change('weight', "change a store node's share of the rows")
    .argument('<node>', NODE)
    .argument('<weight>', 'a number above 0; a new node has weight 1', readWeight)
    .action((node, weight, options) => send({ kind: 'weight', node, weight }, options));
  change('cancel', 'cancel the membership change in progress')
    .addOption(yesOption())
    .action(async (options) => {
      await confirm(context, options, 'cancels the membership change, and removes any node that the change was adding', 'always');
      return send({ kind: 'cancel' }, options);
    });
  subcommand('history', 'list past membership changes')
    .addOption(jsonOption())
    .action(async ({ json, ...choice }) => {
      const { history } = await readMembers(await connect(choice, context));
      report(context, json, history, historyLines(history));
    });
  return group;
}

function readWeight(text: string): number {
  const weight = Number(text);
  if (weight > 0 && Number.isFinite(weight)) return weight;
  throw new UsageError(`the weight is ${JSON.stringify(text)}: expected a number above 0`);
}
