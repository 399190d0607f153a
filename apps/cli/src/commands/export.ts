import { Command } from '@commander-js/extra-typings';
import { exportTable } from '@app/backup';
import type { Context } from '../context.js';
import { withClusterOptions } from '../options.js';
import { atOption, fromOption, keyFileOf, keyFileOption, readTable } from './backup-options.js';
import { erasuresOfOrigin, erasuresOption, savedErasures } from './erasure-sources.js';

export const exportCommand = (context: Context) =>
  withClusterOptions(new Command('export'))
    .summary('print a table of a backup as JSON lines')
    .description(
      'Prints a table of a backup to standard output, as one JSON object per item. It does not need a running cluster, ' +
        'but if one is selected, it also leaves out the users who have been erased there.',
    )
    .argument('<table>', 'the table, such as favorites', readTable)
    .addOption(fromOption())
    .addOption(atOption())
    .addOption(keyFileOption())
    .addOption(erasuresOption())
    .action((table, { from, at = null, keyFile, erasures, data, context: name }) => {
      context.failOnOutputError?.('the export is incomplete');
      const source = { backup: from, atMs: at, keyFile: keyFileOf(keyFile, context), erasures: savedErasures(erasures) };
      return exportTable(
        table,
        { ...source, erasuresOfOrigin: erasuresOfOrigin(context, { data, context: name }) },
        context.output,
      );
    });
