import { Command, Option } from '@commander-js/extra-typings';
import { restoreLists, restoreStore, type RestoreScope } from '@app/backup';
import { ID_PATTERN } from '@app/contracts';
import { startConfiguration, storeConfiguration } from '@app/environment';
import { restoreCluster } from '@app/local-cluster';
import { commandTo, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';
import { atOption, clusterOf, fromOption, keyFileOf, keyFileOption, readTable, timeOf } from './backup-options.js';

const NOT_WITH_UNDO = ['user', 'table', 'at'];

export const restore = (context: Context) =>
  new Command('restore')
    .summary('restore a cluster, a store node or some lists from a backup')
    .description(
      'With --user, --table or --undo-removals, restores lists into a running cluster. Otherwise, fills an empty data directory: ' +
        "that of one store node if the node's variables are set and --data is not given, and that of a new local cluster if not.",
    )
    .addOption(fromOption())
    .addOption(atOption())
    .addOption(keyFileOption())
    .addOption(new Option('--user <user>', "put back the items of this user's lists").argParser(readUser).conflicts('table'))
    .option('--table <table>', 'replay the adds and removals that this table has lost', readTable)
    .option('--with-removed', 'with --table: put back every item that the table had, even if it was removed since')
    .addOption(new Option('--undo-removals <times...>', 'put back the items removed between two times').conflicts(NOT_WITH_UNDO))
    .option('--dry-run', 'list the changes to a running cluster without making them')
    .addOption(dataOption())
    .option('--zones <n>', 'zones of a new local cluster, 1 to 9 (default: as in the backup)')
    .option('--nodes-per-zone <n>', 'store nodes per zone of a new local cluster, 1 to 9 (default: as in the backup)')
    .action(async (options) => {
      const { from, at = null, keyFile, user, table, withRemoved = false, undoRemovals, dryRun = false, data } = options;
      const { environment, output } = context;
      const source = { backup: from, atMs: at, keyFile: keyFileOf(keyFile, context) };
      if (withRemoved && table === undefined) throw new UsageError('--with-removed needs --table');
      let scope: RestoreScope | undefined = undoRemovals && removalsBetween(undoRemovals);
      if (user !== undefined) scope = { kind: 'user', user };
      if (table !== undefined) scope = { kind: 'table', table, withRemoved };
      if (dryRun && !scope) throw new UsageError('--dry-run needs --user, --table or --undo-removals');

      const connection = clusterOf(data, context);
      const dataDirectory = data === undefined && environment['TRIPTYCH_DATA_DIR'] ? null : connection.dataDirectory;
      if ((scope || dataDirectory === null) && (options.zones ?? options.nodesPerZone) !== undefined)
        throw new UsageError('--zones and --nodes-per-zone apply only to the restore of a whole local cluster');
      if (scope) return restoreLists(connection, { ...source, scope, isDryRun: dryRun }, output);
      if (dataDirectory === null) return restoreStore(source, storeConfiguration(environment), output);

      const { TRIPTYCH_ZONES, TRIPTYCH_NODES_PER_ZONE } = environment;
      const given = { zones: options.zones, 'nodes-per-zone': options.nodesPerZone };
      const { zones, nodesPerZone, isGiven } = startConfiguration(given, { TRIPTYCH_ZONES, TRIPTYCH_NODES_PER_ZONE });
      const layout = { ...(isGiven.zones && { zones }), ...(isGiven.nodesPerZone && { nodesPerZone }) };
      await restoreCluster({ ...source, dataDirectory, layout }, output);
      const flags =
        data === undefined ? [] : ['--data', /^[\w./-]+$/.test(data) ? data : `'${dataDirectory.replaceAll("'", "'\\''")}'`];
      output.print(`The cluster is restored. Start it with: ${commandTo('start', ...flags)}`);
    });

function removalsBetween(times: readonly string[]): RestoreScope {
  const [fromMs, toMs, ...more] = times.map((text) => timeOf('--undo-removals', text));
  if (fromMs === undefined || toMs === undefined || more.length > 0)
    throw new UsageError('--undo-removals needs exactly two times');
  if (fromMs >= toMs) throw new UsageError(`${times[0]} is not before ${times[1]}`);
  return { kind: 'removals', fromMs, toMs };
}

function readUser(text: string): string {
  if (ID_PATTERN.test(text)) return text;
  throw new UsageError(`--user is ${JSON.stringify(text)}: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
}
