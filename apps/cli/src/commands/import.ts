import { hostname } from 'node:os';
import { Option } from '@commander-js/extra-typings';
import { checkSource, DAY_ORDERS, FIELDS, importLists, type NamedColumns } from '@app/import';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { pacedCommand, rejectConflicts, runJob } from '../list-job.js';
import { jsonOption, report } from '../options.js';

const choice = <Flags extends string, const Choices extends readonly string[]>(flags: Flags, text: string, choices: Choices) =>
  new Option(flags, text).choices(choices);

/** The arguments and options, without the action. */
export function importSyntax() {
  const command = pacedCommand('import')
    .summary('import lists from a file, Redis or Cassandra')
    .description('Adds favorites, bookmarks or ratings to a running cluster. A file is validated before anything is written.')
    .argument('<source>', 'a CSV or JSON file, or a redis://, rediss:// or cassandra:// URL')
    .option('--follow', 'keep copying changes from Redis or Cassandra until you stop the command')
    .addOption(new Option('--once', 'exit as soon as all lists have been copied (default)').conflicts('follow'))
    .addOption(jsonOption())
    .optionsGroup('Source options:')
    .addOption(choice('--table <table>', 'the table to import into', ['favorites', 'bookmarks', 'ratings']))
    .option('--column <field=name>', `the column that holds a field (${FIELDS.join(', ')}); repeatable`, addColumn)
    .option('--header <names>', 'comma-separated column names, for a file without a header', (text) => text.split(','))
    .option('--encoding <name>', 'the encoding of a file that is not Unicode, such as windows-1252')
    .addOption(choice('--escapes <style>', 'whether \\" and \\\\ in CSV are escapes, as in cqlsh exports', ['backslash', 'none']))
    .addOption(choice('--dates <order>', 'how to read dates such as 04/03/24 and 04.03.24', DAY_ORDERS))
    .option('--time-zone <zone>', 'the time zone of dates that have none, such as Europe/Berlin (default: UTC)')
    .addOption(choice('--decimal <separator>', 'the decimal separator in numbers such as 1,234', ['comma', 'point']))
    .addOption(choice('--order <by>', 'how to order lists that have no position column', ['rows', 'dates']))
    .addOption(choice('--duplicates <keep>', 'keep the later of two entries for the same film', ['latest']))
    .option('--undated <date>', 'the date for films that have none, such as 2024-12-31')
    .option('--exact-ids', 'accept ids exactly as written, even 1.0 and null')
    .option('--key-pattern <pattern>', 'the Redis keys that hold the lists, such as favorites:{user}')
    .addOption(choice('--scores <meaning>', 'treat the scores of Redis sorted sets as positions, not dates', ['order']))
    .option('--skip-other-keys', 'skip Redis keys whose user part is not a valid id')
    // Commander's own error would repeat the arguments, and a URL may contain a password.
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      if (args.length > 1) throw new UsageError(`expected one source, but got ${args.length}`);
    });
  return rejectConflicts(command, ['column']);
}

export const importCommand = (context: Context) =>
  importSyntax().action((source, options) => {
    checkSource(source, options, Date.now());
    return runJob(context, { ...options, reportsAs: `import-${hostname()}-${process.pid}` }, async ({ engine }, ports) => {
      const summary = await importLists(source, options, { ...ports, target: engine.store });
      report(context, options.json, summary, []);
      return summary.isComplete;
    });
  });

function addColumn(text: string, columns: NamedColumns = {}): NamedColumns {
  const field = FIELDS.find((name) => text.startsWith(`${name}=`) && text !== `${name}=`);
  if (field === undefined)
    throw new UsageError(`--column is ${JSON.stringify(text)}: expected FIELD=NAME, where FIELD is one of ${FIELDS.join(', ')}`);
  if (field in columns) throw new UsageError(`--column ${field} is given twice`);
  return { ...columns, [field]: text.slice(field.length + 1) };
}
