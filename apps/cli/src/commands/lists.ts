import { hostname } from 'node:os';
import { Command } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import { dropIndex } from '@app/cluster-admin';
import type { Connection } from '@app/migration-control';
import { BUILT_IN_LISTS, fullNameOf, knownLists, partsOfRow, listsNamed, markDropped, type NamedList } from '@app/privacy';
import { CommandError, counted } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { pacedCommand, runJob } from '../list-job.js';
import { connect, withClusterOptions } from '../options.js';
import { callContext, listNamed } from './list-options.js';
import { forEachRow, patiently } from './live-rows.js';
import { tighten } from './tighten.js';
import { unfollow } from './unfollow.js';

export function lists(context: Context): Command {
  const owners = pacedCommand('owners')
    .description('print the id of each user or group that has items in a list, one per line')
    .argument('<list>', 'the name of the list')
    .action((name, options) => {
      context.failOnOutputError?.('the list of owners is incomplete');
      return runJob(context, options, async ({ engine }, ports) => {
        await forEachRow(engine, await listNamed(engine, name), ports, (key) => context.output.print(partsOfRow(key)!.owner.id));
        return true;
      });
    });
  const drop = pacedCommand('drop')
    .description('remove the items of all owners from a declared list; if it is interrupted, run it again')
    .argument('<list>', 'the name of the list')
    .addOption(yesOption())
    .action(async (name, options) => {
      await confirm(context, options, `removes the items of all owners from ${name}. Only a backup can restore them`);
      const jobOptions = {
        reportsAs: `lists-${hostname()}-${process.pid}`,
        audit: { action: `drop list ${name}`.slice(0, 100) },
      };
      return runJob(context, { ...options, ...jobOptions }, async ({ engine }, ports) => {
        const list = await listToDrop(engine, name);
        const count = { items: 0, owners: 0 };
        try {
          await forEachRow(engine, list, ports, async (key) => {
            const { removed } = await lastValueFrom(
              patiently(() => engine.store.clear({ ...key, level: 'QUORUM' }, callContext())),
            );
            count.items += removed;
            count.owners++;
          });
        } finally {
          ports.output.print(
            `Removed ${counted(count.items, 'item')} of ${counted(count.owners, list.isShared ? 'group' : 'user')}.`,
          );
        }
        await lastValueFrom(patiently(() => markDropped(engine.store, list, callContext)));
        // A script may repeat a drop, so this is not a failure.
        if (count.items === 0) ports.output.warn(`there was nothing to remove: ${name} was already empty`);
        return true;
      });
    });
  const unindex = withClusterOptions(new Command('drop-index'))
    .description('delete the index of a list that is no longer declared with `indexed: true`; its items stay')
    .argument('<list>', 'the name under which the list is stored')
    .addOption(yesOption())
    .action(async (name, options) => {
      await confirm(context, options, `drops the index of ${name}. Queries for its owners fail until it is built again`);
      await dropIndex(await connect(options, context), name);
      context.output.print(`Dropped the index of ${name}. An application that still declares it will build it again.`);
    });
  return new Command('lists')
    .summary("print a list's owners, tighten its limits, retire a follower, or drop it or its index")
    .description('Works on one list of a running cluster, across all of its users or groups.')
    .addCommand(owners)
    .addCommand(tighten(context))
    .addCommand(unfollow(context))
    .addCommand(unindex)
    .addCommand(drop);
}

async function listToDrop(engine: Connection['engine'], name: string): Promise<NamedList> {
  const list = await listNamed(engine, name);
  if (BUILT_IN_LISTS.includes(list)) throw new CommandError(`${name} is a built-in list, and cannot be dropped`);
  const fullName = fullNameOf(list);
  const known = listsNamed(await lastValueFrom(knownLists(engine.store, callContext)), fullName);
  const other = known.find(({ declaredAs = name }) => declaredAs !== name);
  // After a rename, the retired name still refers to the items that are in use.
  if (other === undefined || name === fullName) return list;
  throw new CommandError(`${name} has the same items as the list ${other.declaredAs}: to drop both, use the name ${fullName}`);
}
