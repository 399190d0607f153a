import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { Command, Option } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import { purgeStatusOf, surveyCluster } from '@app/cluster-admin';
import { ID_PATTERN } from '@app/contracts';
import { localPath } from '@app/environment';
import { decodeText, replaceFile } from '@app/files';
import type { Connection } from '@app/migration-control';
import {
  eraseUsers,
  exportUser,
  forgetSource,
  listErasures,
  listSweeps,
  parseUserIds,
  partsOfSubject,
  readSources,
  savedErasure,
  subjectOf,
  subjectView,
} from '@app/privacy';
import { CommandError, counted, UsageError } from '@app/terminal';
import { systemClock, systemRandom } from '@app/time';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { type JobOptions, runJob } from '../list-job.js';
import { jsonOption, report, withClusterOptions } from '../options.js';
import { erasureReport, requireMemory, subjectText } from './erasure-report.js';
import { callContext, registerAll, storedNameOf } from './list-options.js';

interface Selection {
  readonly group?: boolean;
  readonly list?: string;
  readonly withoutSources?: boolean;
}

export function users(context: Context): Command {
  const run = (options: Omit<JobOptions, 'workers'>, job: Parameters<typeof runJob>[2]) =>
    runJob(context, { ...options, workers: 1 }, job);
  const group = new Command('users')
    .summary('export or erase the data of a user or a group')
    .description(
      'Exports or erases everything that a running cluster stores about a user or a group, including all declared lists.',
    );
  withClusterOptions(group.command('export'))
    .description('print everything that is stored about a user, as JSON')
    .argument('<user>', 'the user id', readUser)
    .option('--group', 'the id is that of a group: print its shared lists')
    .option('--list <name>', 'print only this list')
    .addOption(withoutSourcesOption())
    .action((user, options) => {
      context.failOnOutputError?.('the export is incomplete');
      return run({ ...options, audit: { action: `export ${nounOf(options)}`, user } }, async ({ engine }) => {
        const [subject] = await subjectsOf(engine, [user], options);
        for await (const line of exportUser({ store: engine.store, clock: systemClock, context: callContext }, subject!))
          context.output.print(line);
        return true;
      });
    });
  withClusterOptions(group.command('erase'))
    .description('erase users permanently, and exclude their data from later restores')
    .argument('[users...]', 'user ids')
    .option('--file <file>', 'also erase the ids in this file, one per line; - reads standard input')
    .option('--group', 'the ids are those of groups: erase their shared lists')
    .option('--list <name>', 'erase only this list')
    .addOption(withoutSourcesOption())
    .addOption(yesOption())
    .addOption(jsonOption())
    .action(async (given, { file, ...options }) => {
      const ids = [...new Set([...given.map(readUser), ...(file === undefined ? [] : await readIds(file))])];
      if (ids.length === 0)
        throw new UsageError(file === undefined ? 'specify a user id, or pass --file' : `${file} has no user ids`);
      await confirm(context, options, effectOfErasure(ids, options));
      const noun = nounOf(options);
      const part = options.list === undefined ? '' : `the list ${options.list} of `;
      const jobOptions = {
        reportsAs: `users-${hostname()}-${process.pid}`,
        audit: { action: `erase ${part}${noun}s`.slice(0, 100), count: ids.length },
      };
      return run({ ...options, ...jobOptions }, async ({ engine }, { output, signal }) => {
        const subjects = await subjectsOf(engine, ids, options);
        const progress = output.progress({ label: 'erasing', unit: `${noun}s`, total: ids.length });
        const ports = { ...engine, clock: systemClock, random: systemRandom };
        const onProgress = (done: number): void => progress.update({ done });
        const { erased, withoutData, failed } = await lastValueFrom(
          eraseUsers(ports, subjects, callContext, { signal, onProgress }),
        ).finally(progress.end);
        for (const { user, error } of failed) output.warn(`could not erase ${subjectText(user)}: ${error.message}`);
        const left = ids.length - erased.length;
        const result = {
          erased: erased.map(savedErasure),
          withoutData: withoutData.map((subject) => partsOfSubject(subject).id).sort(),
          failed: failed.map(({ user, error }) => ({ ...subjectView(user), error: error.message })),
          left,
        };
        const remedy = left === 0 ? '' : ` ${left} ${left === 1 ? 'is' : 'are'} not completely erased: run the command again.`;
        const lines = [`Erased ${part}${counted(erased.length, noun)}.${remedy}`];
        if (options.withoutSources) lines.push('Data that applications keep outside the store was not erased.');
        if (withoutData.length > 0)
          lines.push(`${counted(withoutData.length, noun)} had no data: ${result.withoutData.join(', ')}`);
        report(context, options.json, result, lines);
        return left === 0;
      });
    });
  withClusterOptions(group.command('erasures'))
    .description('list the erased users and whether their items have left the disks, or save the records for a restore')
    .option('--save <file>', 'write the records to this file, for `triptych restore --erasures`')
    .addOption(jsonOption())
    .action(({ save, ...options }) =>
      run(options, async ({ engine }, _, cluster) => {
        const hasReport = save === undefined || options.json === true;
        const checkCount = (count: number): void => requireMemory(hasReport ? 'report' : 'file', count);
        const all = await lastValueFrom(listErasures(engine.store, callContext, checkCount));
        if (save !== undefined)
          saveTo(localPath(save, '--save'), `[${all.map((one) => `\n${JSON.stringify(savedErasure(one))}`).join()}\n]\n`);
        if (!hasReport) {
          context.output.print(`Saved ${counted(all.length, 'erasure record')} to ${save}.`);
          return true;
        }
        const sweeps = all.length === 0 ? [] : await lastValueFrom(listSweeps(engine.store, callContext));
        // A cluster that is configured by variables may have no reachable admin ports.
        const purge = await surveyCluster(cluster).then(purgeStatusOf, () => null);
        const { views, lines } = erasureReport(all, sweeps, purge);
        report(context, options.json, views, lines);
        return true;
      }),
    );
  withClusterOptions(group.command('forget-source'))
    .description("record that an application's own source of user data holds no data any more")
    .argument('<name>', 'the source, as APPLICATION/NAME')
    .action((name, options) =>
      run({ ...options, audit: { action: `forget source ${name}`.slice(0, 100) } }, async ({ engine }, { output }) => {
        const sources = await lastValueFrom(readSources(engine.store, callContext));
        if (!sources.includes(name))
          throw new CommandError(`there is no such source; the sources are: ${sources.join(', ') || 'none'}`);
        await lastValueFrom(forgetSource(engine.store, name, callContext));
        output.print(`The source ${name} is forgotten, until an application registers it again.`);
        return true;
      }),
    );
  return group;
}

const withoutSourcesOption = () => new Option('--without-sources', 'skip the user data that applications keep outside the store');

const nounOf = ({ group }: Selection): string => (group ? 'group' : 'user');

async function subjectsOf(
  engine: Connection['engine'],
  ids: readonly string[],
  { group: isGroup = false, list, withoutSources }: Selection,
): Promise<string[]> {
  const sources =
    isGroup || list !== undefined || withoutSources ? [] : await lastValueFrom(readSources(engine.store, callContext));
  if (sources.length > 0)
    throw new CommandError(
      `applications also keep user data in ${sources.join(', ')}, which this command cannot reach. Use the export or erase route of ` +
        'the application, or add --without-sources to cover only the lists',
    );
  if (isGroup) await registerAll(engine);
  const name = list === undefined ? undefined : await storedNameOf(engine, list, isGroup);
  return ids.map((id) => subjectOf({ id, isGroup }, name));
}

function readUser(text: string): string {
  if (ID_PATTERN.test(text)) return text;
  throw new UsageError(`${JSON.stringify(text)} is not a user id: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
}

async function readIds(file: string): Promise<string[]> {
  try {
    const bytes = file === '-' ? await buffer(process.stdin) : readFileSync(localPath(file, '--file'));
    return parseUserIds(decodeText(bytes, 'the file'));
  } catch (error) {
    throw new CommandError(`${file} cannot be used: ${(error as Error).message}`, { cause: error });
  }
}

function saveTo(file: string, text: string): void {
  try {
    replaceFile(file, text);
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
}

function effectOfErasure(ids: readonly string[], selection: Selection): string {
  const { group, list } = selection;
  const owners = ids.length <= 5 ? `${group ? 'group ' : ''}${ids.join(', ')}` : counted(ids.length, nounOf(selection));
  const who = list === undefined ? owners : `${owners} in the list ${list}`;
  return `erases all data of ${who}, which cannot be undone`;
}
