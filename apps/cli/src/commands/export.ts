import { Command } from '@commander-js/extra-typings';
import { exportTable } from '@app/backup';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { runJob } from '../list-job.js';
import { readUser, withClusterOptions } from '../options.js';
import { atOption, fromOption, keyFileOf, keyFileOption, readTable } from './backup-options.js';
import { erasuresOfOrigin, erasuresOption, savedErasures } from './erasure-sources.js';
import { groupOption, ownerOf } from './list-options.js';
import { exportLive } from './live-export.js';

const LISTS_AT_ONCE = 8;

export const exportCommand = (context: Context) =>
  withClusterOptions(new Command('export'))
    .summary('print a table or a list as JSON lines')
    .description(
      'Prints a table or a list of a running cluster to standard output, as one JSON object per item. With --from, it reads a backup ' +
        'instead, and needs no running cluster; if one is selected, it also leaves out the users who have been erased there.',
    )
    .argument('[table]', 'the table, such as favorites', readTable)
    .option('--list <name>', 'print this list instead of a whole table')
    .option('--user <user>', 'print only the items of this user', readUser)
    .addOption(groupOption('print only the items of this group'))
    .addOption(fromOption())
    .addOption(atOption())
    .addOption(keyFileOption())
    .addOption(erasuresOption())
    .action((table, { from, at = null, keyFile, erasures, data, context: name, list, ...owner }) => {
      if (table === undefined && list === undefined) throw new UsageError('specify a table, or pass --list');
      context.failOnOutputError?.('the export is incomplete');
      const filter = { table, list, owner: ownerOf(owner) };
      if (from === undefined) {
        if ((at ?? keyFile ?? erasures) !== undefined) throw new UsageError('--at, --key-file and --erasures need --from <dir>');
        const audit = { action: `export ${list ?? table}`.slice(0, 100), user: filter.owner?.id };
        return runJob(context, { data, context: name, audit, workers: LISTS_AT_ONCE }, async ({ engine }, ports) => {
          await exportLive(engine, filter, ports);
          return true;
        });
      }
      const source = { backup: from, atMs: at, keyFile: keyFileOf(keyFile, context), erasures: savedErasures(erasures) };
      return exportTable(
        filter,
        { ...source, erasuresOfOrigin: erasuresOfOrigin(context, { data, context: name }) },
        context.output,
      );
    });
