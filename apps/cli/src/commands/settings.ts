import { Command, Option } from '@commander-js/extra-typings';
import { changeSettings, readSettings, readSettingsHistory, risksOf, unknownApplicationsIn } from '@app/cluster-admin';
import { readTime, TIME_EXPECTED } from '@app/environment';
import { UsageError } from '@app/terminal';
import { confirm } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';

export const settings = (context: Context) =>
  withClusterOptions(new Command('settings'))
    .summary('show or change runtime settings')
    .description('Shows or changes the settings that all gateways share. A change takes effect immediately, without a restart.')
    .argument('[settings...]', 'NAME to show one setting, or NAME=VALUE to change it')
    .option(
      '--unset <names>',
      'reset these settings, separated by commas, to the values that each gateway started with',
      (names, earlier: string | undefined) => (earlier === undefined ? names : `${earlier},${names}`),
    )
    .option('--reason <text>', 'why the change is made; recorded in the history')
    .option('--yes', 'do not ask for confirmation of a value that puts all zones at risk')
    .option('--at <time>', 'show the settings that were in effect at this time', readAt)
    .addOption(new Option('--history', 'list all changes').conflicts('at'))
    .addOption(jsonOption())
    .action(async (args, { unset, reason, at, history, json, ...options }) => {
      const isChange = unset !== undefined || args.length > 1 || args.some((arg) => arg.includes('='));
      if (isChange && (at !== undefined || history)) throw new UsageError('--at and --history cannot be combined with a change');
      if (!isChange && reason !== undefined) throw new UsageError('--reason requires a change: NAME=VALUE or --unset');
      if (history && args.length > 0) throw new UsageError('--history does not take the name of a setting');
      const cluster = await connect(options, context);
      const set = isChange ? readChanges(args, unset) : {};
      for (const name of await unknownApplicationsIn(cluster, set))
        context.output.warn(`the cluster has no credential for an application named ${name}, so its limit has no effect yet`);
      // With --yes, a change does not depend on reading the cluster's state, which may fail in an emergency.
      const risks = isChange && !options.yes ? await risksOf(cluster, set, (await cluster.status()).replicationFactor) : [];
      if (risks.length > 0)
        await confirm(context, options, `puts the cluster at risk: ${risks.map(({ detail }) => detail).join('; ')}`, 'always');
      const { result, lines } = await (isChange
        ? changeSettings(cluster, { set, reason })
        : history
          ? readSettingsHistory(cluster)
          : readSettings(cluster, { name: args[0], atMs: at }));
      report(context, json, result, lines);
    });

function readChanges(args: readonly string[], unset: string | undefined): Record<string, string | null> {
  const set: Record<string, string | null> = {};
  const add = (name: string, value: string | null): void => {
    if (Object.hasOwn(set, name)) throw new UsageError(`${name} is named twice`);
    set[name] = value;
  };
  for (const arg of args) {
    const at = arg.indexOf('=');
    if (at < 1)
      throw new UsageError(
        `${JSON.stringify(arg)} has no value: expected NAME=VALUE, in quotes if there are spaces: "read-level=quorum, one"`,
      );
    add(arg.slice(0, at).trim(), arg.slice(at + 1).trim());
  }
  for (const name of unset?.split(',') ?? []) add(name.trim(), null);
  return set;
}

function readAt(text: string): number {
  const ms = readTime(text);
  if (ms === undefined) throw new UsageError(`${JSON.stringify(text)} is not ${TIME_EXPECTED}`);
  return ms;
}
