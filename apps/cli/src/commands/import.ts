import { hostname } from 'node:os';
import { Option } from '@commander-js/extra-typings';
import {
  checkPersonal,
  checkSource,
  DAY_ORDERS,
  FIELDS,
  importLists,
  importPersonal,
  PERSONAL_FIELDS,
  ROUNDINGS,
} from '@app/import';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { pacedCommand, rejectConflicts, runJob } from '../list-job.js';
import { jsonOption, readUser, report } from '../options.js';
import {
  choice,
  columnParser,
  decimalOption,
  duplicatesOption,
  encodingOption,
  escapesOption,
  exactIdsOption,
  headerOption,
} from './file-options.js';

const PERSONAL_ONLY = PERSONAL_FIELDS.filter((field) => !(FIELDS as readonly string[]).includes(field));

/** The arguments and options, without the action. */
export function importSyntax() {
  const command = pacedCommand('import')
    .summary('import lists from a file, Redis or Cassandra')
    .description(
      'Adds favorites, bookmarks or ratings to a running cluster. A file is validated before anything is written. With --user, ' +
        "the file is one person's list from IMDb, Letterboxd, Netflix or Trakt, whose films are looked up in the catalog.",
    )
    .argument('<source>', 'a CSV or JSON file, or a redis://, rediss:// or cassandra:// URL')
    .option('--follow', 'keep copying changes from Redis or Cassandra until you stop the command')
    .addOption(new Option('--once', 'exit as soon as all lists have been copied (default)').conflicts('follow'))
    .addOption(jsonOption())
    .optionsGroup('Source options:')
    .addOption(choice('--table <table>', 'the table to import into', ['favorites', 'bookmarks', 'ratings']))
    .option(
      '--column <field=name>',
      `the column or JSON path that holds a field (${FIELDS.join(', ')}; with --user also ${PERSONAL_ONLY.join(', ')}); repeatable`,
      columnParser([...FIELDS, ...PERSONAL_ONLY]),
    )
    .addOption(headerOption())
    .addOption(encodingOption())
    .addOption(escapesOption())
    .addOption(choice('--dates <order>', 'how to read dates such as 04/03/24 and 04.03.24', DAY_ORDERS))
    .option('--time-zone <zone>', 'the time zone of dates that have none, such as Europe/Berlin (default: UTC)')
    .addOption(decimalOption())
    .option('--scale <highest>', 'the highest rating in the source, such as 10 (default: 5, or 10 for IMDb and Trakt)', readScale)
    .addOption(choice('--round <direction>', 'how to round ratings to whole stars', ROUNDINGS))
    .addOption(choice('--order <by>', 'how to order lists that have no position column', ['rows', 'dates']))
    .addOption(duplicatesOption())
    .option('--undated <date>', 'the date for films that have none, such as 2024-12-31')
    .addOption(exactIdsOption())
    .option('--key-pattern <pattern>', 'the Redis keys that hold the lists, such as favorites:{user}')
    .addOption(choice('--scores <meaning>', 'treat the scores of Redis sorted sets as positions, not dates', ['order']))
    .option('--skip-other-keys', 'skip Redis keys whose user part is not a valid id')
    .optionsGroup("Options for one person's list:")
    .addOption(
      new Option('--user <user>', 'the user whose list receives the films')
        .argParser(readUser)
        .conflicts(['duplicates', 'exactIds', 'between', 'listsPerSecond']),
    )
    .option('--profile <name>', 'the profile to import from a file with several (default: the one named after the user)')
    .option('--thumbs <stars>', 'the stars for a thumb down, a thumb up and two thumbs up, such as 1,4,5', readThumbs)
    .option('--report <file>', 'write the list as a CSV file in which you can choose the films that were not found')
    .option('--dry-run', 'report what would be imported, and change nothing')
    // Commander's own error would repeat the arguments, and a URL may contain a password.
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      if (args.length > 1) throw new UsageError(`expected one source, but got ${args.length}`);
    });
  return rejectConflicts(command, ['column']);
}

export const importCommand = (context: Context) =>
  importSyntax().action((source, options) => {
    const { user, json, column = {} } = options;
    const job = { ...options, reportsAs: `import-${hostname()}-${process.pid}` };
    const fields: readonly string[] = user === undefined ? FIELDS : PERSONAL_FIELDS;
    const misplaced = Object.keys(column).find((field) => !fields.includes(field));
    if (user !== undefined) {
      if (misplaced !== undefined)
        throw new UsageError(`--column ${misplaced} does not apply with --user: expected one of ${fields.join(', ')}`);
      checkPersonal(source, { ...options, user }, Date.now());
      return runJob(context, job, async ({ engine }, ports) => {
        const summary = await importPersonal(source, { ...options, user }, { ...ports, target: engine.store });
        report(context, json, summary, []);
        return summary.found > 0;
      });
    }
    const personal = (['profile', 'thumbs', 'report', 'dryRun'] as const).find((name) => options[name] !== undefined);
    if (personal !== undefined) throw new UsageError(`--${personal === 'dryRun' ? 'dry-run' : personal} needs --user`);
    if (misplaced !== undefined) throw new UsageError(`--column ${misplaced} needs --user`);
    checkSource(source, options, Date.now());
    return runJob(context, job, async ({ engine }, ports) => {
      const summary = await importLists(source, options, { ...ports, target: engine.store });
      report(context, json, summary, []);
      return summary.isComplete;
    });
  });

function readScale(text: string): number {
  if (/^\d{1,3}$/.test(text) && Number(text) >= 2 && Number(text) <= 100) return Number(text);
  throw new UsageError(`--scale is ${JSON.stringify(text)}: expected a whole number from 2 to 100, such as 10`);
}

function readThumbs(text: string): number[] {
  if (/^[1-5](?:, ?[1-5]){2}$/.test(text)) return text.split(',').map(Number);
  throw new UsageError(`--thumbs is ${JSON.stringify(text)}: expected three numbers from 1 to 5, such as 1,4,5`);
}
