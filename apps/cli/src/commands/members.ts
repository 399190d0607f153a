import { Command } from '@commander-js/extra-typings';
import { connectCluster, historyLines, type MemberCommand, readMembers, supervisorOf } from '@app/cluster-admin';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { dataOption, jsonOption, report } from '../options.js';

const NODE = 'the name of a store node, such as a1';

export function members(context: Context): Command {
  const group = new Command('members')
    .summary('add, remove, replace and reweight store nodes')
    .description('Changes the store nodes of a local cluster while it serves requests. One change runs at a time.');
  const change = (name: string, description: string) =>
    group
      .command(name)
      .description(description)
      .option('--gone <nodes>', 'other members that are permanently lost, separated by commas; the change does not wait for them')
      .addOption(dataOption());
  const send = (command: MemberCommand, { gone, data }: { readonly gone?: string; readonly data?: string }): Promise<void> =>
    supervisorOf(connectCluster(data, context.environment)).changeMembers(
      { ...command, ...(gone !== undefined && { gone: gone.split(',') }) },
      context.output,
    );

  change('add', 'start a new store node and add it to the cluster')
    .argument('<zone>', 'the zone of the new node, such as zone-a')
    .action((zone, options) => send({ kind: 'add', zone }, options));
  for (const [kind, description] of [
    ['remove', "move a store node's rows to the other nodes, and stop it"],
    ['replace', 'replace a store node with a new one in the same zone'],
    ['drain', "move a store node's rows to the other nodes, but keep it as a member"],
  ] as const) {
    change(kind, description)
      .argument('<node>', NODE)
      .action((node, options) => send({ kind, node }, options));
  }
  change('weight', "change a store node's share of the rows")
    .argument('<node>', NODE)
    .argument('<weight>', 'a number above 0; a new node has weight 1', readWeight)
    .action((node, weight, options) => send({ kind: 'weight', node, weight }, options));
  change('cancel', 'cancel the membership change in progress').action((options) => send({ kind: 'cancel' }, options));
  group
    .command('history')
    .description('list past membership changes')
    .addOption(dataOption())
    .addOption(jsonOption())
    .action(async ({ data, json }) => {
      const { history } = await readMembers(connectCluster(data, context.environment));
      report(context, json, history, historyLines(history));
    });
  return group;
}

function readWeight(text: string): number {
  const weight = Number(text);
  if (weight > 0 && Number.isFinite(weight)) return weight;
  throw new UsageError(`the weight is ${JSON.stringify(text)}: expected a number above 0`);
}
