import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command, Option } from '@commander-js/extra-typings';
import { ADMIN_API, callTo } from '@app/admin-api';
import { cancelRestore, restoreLists, restoreRunningCluster, restoreStore, type RestoreScope } from '@app/backup';
import { type ClusterChoice, openCluster, waitForWorkers } from '@app/cluster-admin';
import { startConfiguration, storeConfiguration } from '@app/environment';
import { RESTORED_CATALOG } from '@app/films';
import { restoreCluster } from '@app/local-cluster';
import { IDENTITY_FILE } from '@app/store';
import { commandTo, counted, shellQuoted, UsageError } from '@app/terminal';
import { confirm, type ConfirmedChoice, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { readUser, withClusterOptions } from '../options.js';
import { atOption, clusterOf, fromOption, keyFileOf, keyFileOption, readTable, timeOf } from './backup-options.js';
import { erasuresOfOrigin, erasuresOption, savedErasures } from './erasure-sources.js';
import { groupOption, ownerOf } from './list-options.js';

const NOT_WITH_UNDO = ['at', 'withRemoved', 'overwrite'];
const NOT_WITH_CANCEL = [
  ...NOT_WITH_UNDO,
  'user',
  'group',
  'list',
  'table',
  'from',
  'fromCluster',
  'erasures',
  'undoRemovals',
  'dryRun',
  'zones',
  'nodesPerZone',
];

export const restore = (context: Context) =>
  withClusterOptions(new Command('restore'))
    .summary('restore a cluster or some lists from a backup')
    .description(
      'Restores a whole backup into a new, empty, running cluster. If the command is interrupted, run it again. With --user, ' +
        '--group, --table or --undo-removals, restores some lists into a cluster that is in use; ' +
        '--list, --user and --group narrow such a restore. The command can also restore ' +
        'into the empty data directory of a new local cluster, or of one store node if its environment variables are set.',
    )
    .addOption(fromOption())
    .addOption(atOption())
    .addOption(keyFileOption())
    .addOption(erasuresOption())
    .addOption(new Option('--user <user>', "put back the items of this user's lists").argParser(readUser))
    .addOption(groupOption("put back the items of this group's shared lists"))
    .option(
      '--list <name>',
      'restore only this list; repeatable, and required for a declared list',
      (name, names: string[] | undefined) => [...(names ?? []), name],
    )
    .option('--table <table>', 'replay the adds and removals that this table has lost', readTable)
    .option('--with-removed', 'with --table or --list: put back every item that the backup has, even if it was removed since')
    .option('--overwrite', 'with --user, --group or --with-removed: also restore the values that have changed since')
    .addOption(new Option('--undo-removals <times...>', 'put back the items removed between two times').conflicts(NOT_WITH_UNDO))
    .option('--from-cluster <name>', 'allow lists from the backup of this unrelated cluster')
    .option('--dry-run', 'list the changes to a running cluster without making them')
    .option('--zones <n>', 'zones of a new local cluster, 1 to 9 (default: as in the backup)')
    .option('--nodes-per-zone <n>', 'store nodes per zone of a new local cluster, 1 to 9 (default: as in the backup)')
    .addOption(
      new Option('--cancel', 'stop waiting for a restore or for lost disks, and serve empty lists').conflicts(NOT_WITH_CANCEL),
    )
    .addOption(yesOption())
    .action(async (options) => {
      const { from, at = null, keyFile, list, table, withRemoved = false, undoRemovals, dryRun = false, data } = options;
      const { environment, output } = context;
      if (options.cancel) {
        await confirm(
          context,
          options,
          'stops waiting for a restore or for lost disks, and serves the missing lists as empty',
          'if the cluster is named',
        );
        return cancelRestore(await clusterOf(options, context), output);
      }
      if (from === undefined) throw new UsageError('--from <dir> is required');
      const source = {
        backup: from,
        atMs: at,
        keyFile: keyFileOf(keyFile, context),
        erasures: savedErasures(options.erasures),
        erasuresOfOrigin: erasuresOfOrigin(context),
        onIncomplete: () => void (context.exitCode = 1),
      };
      if (withRemoved && (table ?? list) === undefined) throw new UsageError('--with-removed needs --table or --list');
      const owner = ownerOf(options);
      if (list !== undefined && !withRemoved && (undoRemovals ?? owner ?? table) === undefined)
        throw new UsageError(
          '--list only narrows a restore: add --user, --group, --with-removed or --undo-removals to put back removed items, ' +
            'or --table to replay lost writes',
        );
      const kind = withRemoved || (owner && table === undefined) ? 'items' : 'lost writes';
      const overwrites = options.overwrite === true;
      if (overwrites && kind !== 'items')
        throw new UsageError('--overwrite needs --with-removed, or --user or --group without --table');
      const scope: RestoreScope | undefined =
        (undoRemovals ?? owner ?? list ?? table) === undefined
          ? undefined
          : { ...(undoRemovals ? removalsBetween(undoRemovals) : { kind }), table, lists: list, owner };
      if (dryRun && !scope) throw new UsageError('--dry-run needs --user, --group, --list, --table or --undo-removals');

      const target = scope ? 'running' : await targetOf(options, context);
      if (typeof target === 'string' && (options.zones ?? options.nodesPerZone) !== undefined)
        throw new UsageError('--zones and --nodes-per-zone apply only to the restore of a whole local cluster');
      if (target === 'store-node') return restoreStore(source, storeConfiguration(environment), output);
      if (target === 'running') {
        const ask = (removals: number): Promise<void> =>
          confirm(context, options, effectOf(scope!, overwrites, from, removals), 'if the cluster is named');
        if (!scope) await confirmWholeRestore(context, options, from);
        // A replay asks once it has counted its removals.
        else if (scope.kind !== 'lost writes') await ask(0);
        const connection = await clusterOf(options, context, { wire: true });
        const request = { ...source, isDryRun: dryRun, overwrites, fromCluster: options.fromCluster, confirm: ask };
        if (scope) return restoreLists(connection, { ...request, scope, sharedData: RESTORED_CATALOG }, output);
        await waitForWorkers(connection, output);
        return restoreRunningCluster(connection, source, output);
      }

      const { dataDirectory } = target;
      const { TRIPTYCH_ZONES, TRIPTYCH_NODES_PER_ZONE } = environment;
      const given = { zones: options.zones, 'nodes-per-zone': options.nodesPerZone };
      const { zones, nodesPerZone, isGiven } = startConfiguration(given, { TRIPTYCH_ZONES, TRIPTYCH_NODES_PER_ZONE });
      const layout = { ...(isGiven.zones && { zones }), ...(isGiven.nodesPerZone && { nodesPerZone }) };
      await restoreCluster({ ...source, dataDirectory, layout }, output);
      const flags = data === undefined ? [] : ['--data', shellQuoted(data) === data ? data : shellQuoted(dataDirectory)];
      output.print(`The cluster is restored. Start it with: ${commandTo('start', ...flags)}`);
    });

/** Selects the target: a running cluster, the data directory of one store node, or the data directory of a new local cluster. */
async function targetOf(
  choice: ClusterChoice,
  { environment }: Context,
): Promise<'running' | 'store-node' | { readonly dataDirectory: string }> {
  const { TRIPTYCH_CONTEXT, TRIPTYCH_CLUSTER_DIR, TRIPTYCH_DATA_DIR } = environment;
  if (choice.data === undefined && choice.context === undefined && !TRIPTYCH_CONTEXT && TRIPTYCH_DATA_DIR)
    return TRIPTYCH_CLUSTER_DIR && existsSync(path.join(TRIPTYCH_DATA_DIR, IDENTITY_FILE)) ? 'running' : 'store-node';
  const cluster = await openCluster(choice, environment);
  if (!cluster.hasCredential) return 'store-node';
  const dataDirectory = await cluster.stoppedDirectory();
  return dataDirectory === null ? 'running' : { dataDirectory };
}

/** The removal of an absent item leaves no record, so nothing shows whether devices have used a cluster that serves empty lists. */
async function confirmWholeRestore(context: Context, choice: ConfirmedChoice, from: string): Promise<void> {
  const cluster = await openCluster(choice, context.environment);
  const found = await cluster.call(callTo(ADMIN_API.restore, { timeoutMs: 5_000 })).catch(() => null);
  const effect = `restores all lists from ${from}`;
  // A cluster with a restore point has received its rows already, so the command only continues or repeats that restore.
  if (found?.state && (found.state !== 'done' || found.point !== undefined))
    return confirm(context, choice, effect, 'if the cluster is named');
  const cause =
    found === null
      ? 'is down or has not formed yet (see triptych status). Unless it waits for a restore,'
      : 'has not been waiting for a restore, so';
  const risk = `The cluster ${cause} any item that a device has removed in it comes back`;
  return confirm(context, choice, `${effect}. ${risk}`);
}

function effectOf(scope: RestoreScope, overwrites: boolean, from: string, removals: number): string {
  const { table, lists: names, owner } = scope;
  const lists = names?.join(', ') ?? table ?? 'the lists';
  const selection = `${lists} of ${owner === undefined ? 'all owners' : `${owner.isGroup ? 'group ' : ''}${owner.id}`}`;
  return scope.kind === 'lost writes'
    ? `replays lost adds and removals from ${from} in ${selection}, which removes ${counted(removals, 'item')}`
    : `puts removed items ${overwrites ? 'and earlier values ' : ''}from ${from} back into ${selection}, even if they were removed on purpose`;
}

function removalsBetween(times: readonly string[]): RestoreScope {
  const [fromMs, toMs, ...more] = times.map((text) => timeOf('--undo-removals', text));
  if (fromMs === undefined || toMs === undefined || more.length > 0)
    throw new UsageError('--undo-removals needs exactly two times');
  if (fromMs >= toMs) throw new UsageError(`${times[0]} is not before ${times[1]}`);
  return { kind: 'removals', fromMs, toMs };
}
