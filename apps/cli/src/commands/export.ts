import type { RowKey } from '@app/contracts';
import type { Connection, JobPorts } from '@app/migration-control';
import { isRowOfList, readerWithinLimits, rowsOfUser, subjectOf } from '@app/privacy';
import { concurrently } from '@app/runtime';
import { systemClock } from '@app/time';
import { Command } from '@commander-js/extra-typings';
import { exportedLine, exportTable, type RowFilter } from '@app/backup';
import { CommandError, UsageError } from '@app/terminal';
import { from, lastValueFrom } from 'rxjs';
import type { Context } from '../context.js';
import { runJob } from '../list-job.js';
import { readUser, withClusterOptions } from '../options.js';
import { atOption, fromOption, keyFileOf, keyFileOption, readTable } from './backup-options.js';
import { erasuresOfOrigin, erasuresOption, savedErasures } from './erasure-sources.js';
import { callContext, groupOption, listNamed, ownerOf, registerAll } from './list-options.js';
import { patiently, visitLiveRows } from './live-rows.js';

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
        {
          ...source,
          onIncomplete: () => void (context.exitCode = 1),
          erasuresOfOrigin: erasuresOfOrigin(context, { data, context: name }),
        },
        context.output,
      );
    });

/**
 * Prints the selected rows of a running cluster, in the format of a backup's export. Each row is read at quorum, and its lines stay
 * together. The rows are in no particular order, and are not read at the same instant.
 */
async function exportLive(engine: Connection['engine'], { table, list: name, owner }: RowFilter, ports: JobPorts): Promise<void> {
  const read = await lastValueFrom(patiently(() => from(readerWithinLimits(engine.store, systemClock, callContext, 'QUORUM'))));
  const print = async (key: RowKey): Promise<void> => {
    const items = await lastValueFrom(patiently(() => from(read(key))));
    for (const item of items) ports.output.print(exportedLine(key.row, item));
  };
  const list = name === undefined ? undefined : await listNamed(engine, name, owner?.isGroup);
  if (list && table !== undefined && list.table !== table)
    throw new CommandError(`the list ${name} is in the table ${list.table}, not ${table}`);
  if (owner === undefined) return await visitLiveRows(engine, list ?? table!, ports, print);
  if (owner.isGroup) await registerAll(engine);
  const keys = await lastValueFrom(rowsOfUser(engine.store, subjectOf(owner), callContext));
  const selected = keys.filter((key) => (list ? isRowOfList(key, list) : key.table === table));
  await concurrently(selected, ports.pace.workers, print);
}
