import { text as readText } from 'node:stream/consumers';
import { Command } from '@commander-js/extra-typings';
import { addContext, Contexts } from '@app/cluster-admin';
import { readJoinToken } from '@app/cluster-agent';
import { type Address, readAddresses, textOfAddresses } from '@app/environment';
import { commandTo, tableOf, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { jsonOption, report } from '../options.js';

export function contextCommand(context: Context): Command {
  const contexts = new Contexts(context.environment);
  const { print } = context.output;
  const group = new Command('context')
    .summary('store the credentials of the clusters that you operate')
    .description('A context is a named credential for one cluster. Commands use the current context, or the one in --context.');
  group
    .command('add')
    .description("redeem an operator's token, and make the new context the current one")
    .argument('<name>', 'a name for the context, such as production')
    .argument('<token>', 'from `triptych invite --operator`; - reads it from standard input')
    .option(
      '--address <host:port>',
      'where to reach the admin port of the node that issued the token, such as a forwarded port',
      readAddress,
    )
    .action(async (name, token, { address }) => {
      const read = readJoinToken(token === '-' ? await readText(process.stdin) : token);
      const { clusterId, operator } = await addContext(contexts, name, read, address);
      contexts.use(name);
      print(`The current context is now ${name}: ${operator} in the cluster ${clusterId}.`);
    });
  group
    .command('list', { isDefault: true })
    .description('list the contexts')
    .addOption(jsonOption())
    .action(({ json }) => {
      const all = contexts.names().map((name) => {
        const { clusterId, operator, nodes } = contexts.read(name);
        return { name, isCurrent: name === contexts.current(), clusterId, operator, nodes: textOfAddresses(nodes) };
      });
      const rows = all.map((one) => [one.name, one.isCurrent ? '*' : '', one.clusterId, one.operator, one.nodes]);
      const none = [`There are no contexts. Add one with ${commandTo('context', 'add', 'NAME', 'TOKEN')}`];
      report(
        context,
        json,
        all,
        all.length === 0 ? none : tableOf([['name', 'current', 'cluster', 'operator', 'nodes'], ...rows]),
      );
    });
  group
    .command('use')
    .description('make a context the current one')
    .argument('<name>', 'the name of a context')
    .action((name) => {
      contexts.use(name);
      print(`The current context is now ${name}.`);
    });
  group
    .command('remove')
    .description('delete a context from this machine, without revoking its credential')
    .argument('<name>', 'the name of a context')
    .action((name) => {
      // Call `read` only to throw its error for an unknown name. It also throws for a damaged context, which must remain
      // removable.
      if (!contexts.has(name)) contexts.read(name);
      contexts.remove(name);
      print(`Removed the context ${name}.`);
    });
  return group;
}

function readAddress(text: string): Address {
  const [address, ...more] = readAddresses(text) ?? [];
  if (address !== undefined && more.length === 0) return address;
  throw new UsageError(`--address is ${JSON.stringify(text)}: expected host:port`);
}
