import { hostname } from 'node:os';
import { extname } from 'node:path';
import { Command, Option } from '@commander-js/extra-typings';
import { ID_PATTERN } from '@app/contracts';
import { CATALOG_FIELDS, type CatalogPorts, exportCatalog, importCatalog, loadSamples, removeFilms } from '@app/import';
import { counted, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { type JobOptions, rejectConflicts, runJob } from '../list-job.js';
import { jsonOption, report, withClusterOptions } from '../options.js';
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

const editCommand = (name: string) =>
  withClusterOptions(new Command(name))
    .option('--dry-run', 'report what would change, and change nothing')
    .addOption(yesOption())
    .addOption(jsonOption());

/** Records the command in the audit log, unless the command changes nothing. */
const audited = <T extends { readonly dryRun?: boolean; readonly replace?: boolean }>(command: string, options: T) => ({
  ...options,
  ...(!options.dryRun && { audit: { action: `catalog ${command}${options.replace ? ' --replace' : ''}` } }),
});

const repeatable = (text: string, earlier: readonly string[] = []): string[] => [...earlier, text];

/** The arguments and options of `catalog import`, without the action. */
export const catalogImportSyntax = () =>
  editCommand('import')
    .summary('add and update films from a CSV or JSON file')
    .description(
      'Adds and updates films from a file, which is validated before anything is written. If the command is interrupted, run it again.',
    )
    .argument('<file>', 'a CSV, TSV or JSON file, optionally gzipped')
    .option('--replace', 'make the catalog equal to the file, by removing all other films')
    .optionsGroup('File options:')
    .option(
      '--column <field=name>',
      `the column or JSON path that holds a field (${CATALOG_FIELDS.join(', ')}); repeatable`,
      columnParser(CATALOG_FIELDS),
    )
    .option('--custom <name>', 'publish a column as a custom field, which every device can read; repeatable', repeatable)
    .option('--ignore <name>', 'omit a column; repeatable', repeatable)
    .option('--poster-base <url>', 'the URL to which poster paths are relative', readPosterBase)
    .addOption(
      choice('--namesakes <are>', 'whether a film without an id is the stored film with its title and year, if that is unclear', [
        'same',
        'different',
      ]),
    )
    .addOption(headerOption())
    .addOption(encodingOption())
    .addOption(dialectOption())
    .addOption(escapesOption())
    .addOption(decimalOption())
    .addOption(duplicatesOption())
    .addOption(exactIdsOption());

export function catalog(context: Context): Command {
  /** Runs a job, and prints its result with `--json`. */
  const run = (
    { data, context: name, json, audit }: Pick<JobOptions, 'data' | 'context' | 'json' | 'audit'>,
    job: (ports: CatalogPorts) => Promise<unknown>,
  ): Promise<void> =>
    runJob(
      context,
      { data, context: name, json, audit, workers: 1, reportsAs: `catalog-${hostname()}-${process.pid}` },
      async ({ engine }, ports) => {
        report(context, json, await job({ ...ports, target: engine.store }), []);
        return true;
      },
    );

  const importFile = catalogImportSyntax().action(async (file, options) => {
    if (options.replace)
      await confirm(context, options, `removes all films and fields that are not in ${file}`, 'if the cluster is named');
    return run(audited('import', options), (ports) => importCatalog(file, options, ports));
  });

  const exportFile = withClusterOptions(new Command('export'))
    .summary('write the catalog as CSV or JSON')
    .description('Writes all films in a form that `triptych catalog import` reads back exactly.')
    .argument('[file]', 'the file to write (default: standard output)')
    .addOption(choice('--format <format>', 'the format (default: json for a .json file, otherwise csv)', ['csv', 'json']))
    .option('--dry-run', 'count the films, and write nothing')
    .option('--json', 'print the result as JSON: the films or, with a file, their number')
    .action((given, { json, dryRun = false, ...options }) => {
      const file = given === '-' ? undefined : given;
      const printsFilms = file === undefined && !dryRun;
      if (printsFilms && json && options.format === 'csv')
        throw new UsageError('--json cannot be used with --format csv unless you name a file');
      const extension = extname(file ?? '');
      if (options.format === undefined && !/^(?:\.csv|\.json|\.txt)?$/i.test(extension))
        throw new UsageError(`cannot write a ${extension} file: name a .csv or .json file, or choose the format with --format`);
      const format = options.format ?? ((file === undefined ? json : /\.json$/i.test(file)) ? 'json' : 'csv');
      if (printsFilms) context.failOnOutputError?.('the export is incomplete');
      return run({ ...options, json: json && !printsFilms }, async (ports) => {
        const films = await exportCatalog({ file, format, dryRun }, ports);
        if (!printsFilms)
          ports.output.print(
            dryRun ? `dry run: the catalog has ${counted(films, 'film')}` : `wrote ${counted(films, 'film')} to ${file}`,
          );
        return { isDryRun: dryRun, file: file ?? null, format, films };
      });
    });

  const remove = editCommand('remove')
    .summary('remove films from the catalog')
    .description("Removes films from the catalog. Users' lists keep a removed film, and show it without details.")
    .argument('[ids...]', 'the ids of films')
    .option('--file <file>', 'a file with one id on each line, or with an id column')
    .addOption(new Option('--all', 'remove every film').conflicts('file'))
    .action(async (ids, { file, all, ...options }) => {
      const invalid = ids.find((id) => !ID_PATTERN.test(id));
      if (invalid !== undefined)
        throw new UsageError(`${JSON.stringify(invalid)} is not a film id: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
      if (all && ids.length > 0) throw new UsageError('--all cannot be used with ids');
      if (!all && ids.length === 0 && file === undefined)
        throw new UsageError('name the films to remove: give their ids, --file FILE or --all');
      if (all) await confirm(context, options, 'removes every film from the catalog');
      else await confirm(context, options, 'removes the named films from the catalog', 'if the cluster is named');
      return run(audited(all ? 'remove --all' : 'remove', options), (ports) =>
        removeFilms(all ? 'all' : { ids, file }, options, ports),
      );
    });

  const samples = editCommand('samples')
    .summary('add the sample films')
    .description('Adds the sample films to the catalog. They overwrite films with the same ids.')
    .option('--replace', 'remove all other films')
    .action(async (options) => {
      if (options.replace) await confirm(context, options, 'replaces the whole catalog with the sample films');
      return run(audited('samples', options), (ports) => loadSamples(options, ports));
    });

  const group = new Command('catalog')
    .summary('import, export and remove films')
    .description('Changes the film catalog of a running cluster, and exports it.');
  for (const command of [importFile, exportFile, remove, samples]) group.addCommand(command);
  return rejectConflicts(group, ['column', 'custom', 'ignore']);
}

function readPosterBase(text: string): string {
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return text;
  throw new UsageError(`--poster-base is ${JSON.stringify(text)}: expected an http or https URL`);
}
