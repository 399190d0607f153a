import { Command } from '@commander-js/extra-typings';
import { exportTable } from '@app/backup';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';
import { atOption, fromOption, keyFileOf, keyFileOption, readTable } from './backup-options.js';

export const exportCommand = (context: Context) =>
  new Command('export')
    .summary('print a table of a backup as JSON lines')
    .description(
      'Prints a table of a backup to standard output, as one JSON object per item. It does not need a running cluster.',
    )
    .argument('<table>', 'the table, such as favorites', readTable)
    .addOption(fromOption())
    .addOption(atOption())
    .addOption(keyFileOption())
    // Earlier releases accepted --data, although an export uses no cluster.
    .addOption(dataOption().hideHelp())
    .action((table, { from, at = null, keyFile }) => {
      context.failOnOutputError?.('the export is incomplete');
      return exportTable(table, { backup: from, atMs: at, keyFile: keyFileOf(keyFile, context) }, context.output);
    });
