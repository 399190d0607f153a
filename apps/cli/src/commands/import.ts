import { hostname } from 'node:os';
import { Option } from '@commander-js/extra-typings';
import { BUILT_IN_LIST_TABLES } from '@app/contracts';
import {
  checkPersonal,
  checkSource,
  DAY_ORDERS,
  FIELDS,
  importLists,
  importPersonal,
  loadDeclaration,
  PERSONAL_FIELDS,
  ROUNDINGS,
} from '@app/import';
import type { Connection } from '@app/migration-control';
import { BUILT_IN_LISTS } from '@app/privacy';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { pacedCommand, rejectConflicts, runJob } from '../list-job.js';
import { jsonOption, readUser, report } from '../options.js';
import {
  choice,
  columnParser,
  decimalOption,
  dialectOption,
  duplicatesOption,
  encodingOption,
  escapesOption,
  exactIdsOption,
  headerOption,
} from './file-options.js';
import { groupOption, listNamed, ownerOf } from './list-options.js';

const PERSONAL_ONLY = PERSONAL_FIELDS.filter((field) => !(FIELDS as readonly string[]).includes(field));

const DECLARED_FIELDS = ['user', 'group', 'item', 'date', 'order', 'value'];
const NOT_PERSONAL = ['duplicates', 'deleted', 'exactIds', 'encodeIds', 'between', 'listsPerSecond', 'force'] as const;

const flagOf = (option: string): string => `--${option.replace(/[A-Z]/g, '-$&').toLowerCase()}`;

/** The fields of a value are checked once the list's schema is known. */
const readColumn = (text: string, columns?: Partial<Record<string, string>>): Partial<Record<string, string>> =>
  columnParser([...new Set([...FIELDS, ...PERSONAL_ONLY, ...DECLARED_FIELDS, ...(/^value\.[^=]+/.exec(text) ?? [])])])(
    text,
    columns,
  );

/** The arguments and options, without the action. */
export function importSyntax() {
  const command = pacedCommand('import')
    .summary('import lists from a file, Redis or Cassandra')
    .description(
      'Adds items to any list of a running cluster, and removes none without --follow. A file is validated before anything is written. With --user and a built-in list, ' +
        "the file is one person's list from IMDb, Letterboxd, Netflix or Trakt, whose films are looked up in the catalog.",
    )
    .argument('<source>', 'a CSV or JSON file, or a redis://, rediss:// or cassandra:// URL')
    .option('--follow', 'keep copying changes from Redis or Cassandra, including removals, until you stop the command')
    .addOption(new Option('--once', 'exit as soon as all lists have been copied (default)').conflicts('follow'))
    .option(
      '--force',
      'also import the items that users may have removed, moved or changed in the cluster, unless they were erased',
    )
    .addOption(new Option('--dry-run', 'report what would be left out, and change nothing').conflicts('follow'))
    .addOption(jsonOption())
    .optionsGroup('Source options:')
    .addOption(choice('--table <table>', 'the table to import into', ['favorites', 'bookmarks', 'ratings']))
    .addOption(new Option('--list <name>', 'the list to import into, such as a declared list').conflicts('table'))
    .option(
      '--declaration <module>',
      'run this JavaScript module, which exports the declared list, and check values with its schema',
    )
    .addOption(groupOption('import only the items of this group, or give it all items if the file names no group'))
    .option(
      '--column <field=name>',
      `the column or JSON path that holds a field (${FIELDS.join(', ')}; with --user also ${PERSONAL_ONLY.join(', ')}; for a declared list ${DECLARED_FIELDS.join(', ')}, value.FIELD); repeatable`,
      readColumn,
    )
    .addOption(headerOption())
    .addOption(encodingOption())
    .addOption(dialectOption())
    .addOption(escapesOption())
    .addOption(choice('--dates <order>', 'how to read dates such as 04/03/24 and 04.03.24', DAY_ORDERS))
    .option('--time-zone <zone>', 'the time zone of dates that have none, such as Europe/Berlin (default: UTC)')
    .addOption(decimalOption())
    .option('--scale <highest>', 'the highest rating in the source, such as 10 (default: 5, or 10 for IMDb and Trakt)', readScale)
    .addOption(choice('--round <direction>', 'how to round ratings to whole stars', ROUNDINGS))
    .addOption(choice('--order <by>', 'how to order lists that have no position column', ['rows', 'dates']))
    .addOption(duplicatesOption())
    .addOption(choice('--deleted <action>', 'what to do with rows that a column such as deleted_at marks', ['skip', 'keep']))
    .option('--undated <date>', 'the date for items that have none, such as 2024-12-31')
    .addOption(exactIdsOption())
    .option('--encode-ids', 'convert the ids of owners and items, such as URLs, as encodeId does')
    .option('--key-pattern <pattern>', 'the Redis keys that hold the lists, such as favorites:{user}')
    .addOption(choice('--scores <meaning>', 'treat the scores of Redis sorted sets as positions, not dates', ['order']))
    .option('--skip-other-keys', 'skip Redis keys whose user part is not a valid id')
    .optionsGroup("Options for one person's list:")
    .addOption(new Option('--user <user>', 'the user whose list receives the items').argParser(readUser))
    .option('--profile <name>', 'the profile to import from a file with several (default: the one named after the user)')
    .option('--thumbs <stars>', 'the stars for a thumb down, a thumb up and two thumbs up, such as 1,4,5', readThumbs)
    .option('--report <file>', 'write the list as a CSV file in which you can choose the films that were not found')
    // Commander's own error would repeat the arguments, and a URL may contain a password.
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      if (args.length > 1) throw new UsageError(`expected one source, but got ${args.length}`);
    });
  return rejectConflicts(command, ['column']);
}

export const importCommand = (context: Context) =>
  importSyntax().action((source, given) => {
    const table = given.table ?? BUILT_IN_LIST_TABLES.find((name) => name === given.list);
    const options = { ...given, ...(table && { table }) };
    const { list: name, user, json, column = {} } = options;
    const job = { ...options, reportsAs: `import-${hostname()}-${process.pid}` };
    const personal = (['profile', 'thumbs', 'report'] as const).find((option) => options[option] !== undefined);
    const run = (optionsOf: (engine: Connection['engine']) => Promise<Parameters<typeof importLists>[1]>): Promise<void> =>
      runJob(context, job, async ({ engine }, ports) => {
        const summary = await importLists(source, await optionsOf(engine), { ...ports, target: engine.store });
        report(context, json, summary, []);
        return summary.isComplete;
      });
    if (name !== undefined && table === undefined) {
      if (personal !== undefined) throw new UsageError(`--${personal} does not apply to a declared list`);
      const owner = ownerOf(options);
      return run(async (engine) => {
        const list = await listNamed(engine, name, owner?.isGroup);
        if (BUILT_IN_LISTS.includes(list)) throw new UsageError(`use --list ${list.name}`);
        const declaration = options.declaration === undefined ? undefined : await loadDeclaration(options.declaration, list);
        return { ...options, column: {}, declared: { list, declaration, owner: owner?.id, columns: column } };
      });
    }
    if (options.declaration !== undefined) throw new UsageError('--declaration needs --list with a declared list');
    if (options.group !== undefined) throw new UsageError('--group needs --list with a shared list');
    const fields: readonly string[] = user === undefined ? FIELDS : PERSONAL_FIELDS;
    const misplaced = Object.keys(column).find((field) => !fields.includes(field));
    if (user !== undefined) {
      if (misplaced !== undefined)
        throw new UsageError(`--column ${misplaced} does not apply with --user: expected one of ${fields.join(', ')}`);
      const other = NOT_PERSONAL.find((option) => options[option] !== undefined);
      if (other !== undefined) throw new UsageError(`--user cannot be used with ${flagOf(other)}`);
      checkPersonal(source, { ...options, user }, Date.now());
      return runJob(context, job, async ({ engine }, ports) => {
        const summary = await importPersonal(source, { ...options, user }, { ...ports, target: engine.store });
        report(context, json, summary, []);
        return summary.found > 0;
      });
    }
    if (personal !== undefined) throw new UsageError(`${flagOf(personal)} needs --user`);
    if (misplaced !== undefined)
      throw new UsageError(
        `--column ${misplaced} needs ${(PERSONAL_ONLY as string[]).includes(misplaced) ? '--user' : '--list with a declared list'}`,
      );
    checkSource(source, options, Date.now());
    return run(async () => options);
  });

function readScale(text: string): number {
  if (/^\d{1,3}$/.test(text) && Number(text) >= 2 && Number(text) <= 100) return Number(text);
  throw new UsageError(`--scale is ${JSON.stringify(text)}: expected a whole number from 2 to 100, such as 10`);
}

function readThumbs(text: string): number[] {
  if (/^[1-5](?:, ?[1-5]){2}$/.test(text)) return text.split(',').map(Number);
  throw new UsageError(`--thumbs is ${JSON.stringify(text)}: expected three numbers from 1 to 5, such as 1,4,5`);
}
