import { Command, Option } from '@commander-js/extra-typings';
import {
  endSchedule,
  formerLocationLine,
  missingRetention,
  probeLocation,
  readSchedule,
  requireExistingBackup,
  runBackup,
  scheduleLines,
  setSchedule,
} from '@app/backup';
import { FOREVER_MS, SHORTEST_BACKUP_INTERVAL_MS } from '@app/cluster-agent';
import { backupLocation } from '@app/environment';
import { releaseIn } from '@app/runtime';
import { durationText, readDuration, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { jsonOption, report, withClusterOptions } from '../options.js';
import { clusterOf, keyFileOf, keyFileOption } from './backup-options.js';

/** This rate costs a store node at most a tenth of a core. */
const MB_PER_SECOND = 16;

const withBackupOptions = (command: Command, every: string) =>
  withClusterOptions(
    command
      .option('--to <dir>', 'the backup: a directory, or s3://BUCKET/PREFIX', (text) => backupLocation(text, '--to'))
      .option('--keep <duration>', 'retention period, such as 30d, or forever; required with --every', readKeep)
      .option('--every <duration>', `${every}; at least 5s`, readInterval)
      .addOption(keyFileOption())
      .option('--mb-per-second <n>', 'rate limit for copying and verifying files', readRate, MB_PER_SECOND),
  );

export const backup = (context: Context) =>
  withBackupOptions(new Command('backup'), 'run until stopped, backing up each write within this time')
    .summary('back up a running cluster, now or on a schedule')
    .description(
      'Adds a restore point to the incremental backup in --to while the cluster serves requests. The first run creates the key ' +
        'file if it does not exist.',
    )
    .addOption(new Option('--verify', 'first reread every file of the backup').conflicts('every'))
    .addOption(
      new Option('--take-over', "continue in a location that has another cluster's history, or has lost its own").conflicts([
        'every',
        'verify',
      ]),
    )
    .addOption(yesOption())
    // A store node uses --probe to check the location of a schedule. The values are the id of the check and the name of the node
    // that is checked first (backup-process.ts in apps/favorites-service).
    .addOption(new Option('--probe <values...>').hideHelp())
    .enablePositionalOptions()
    .addCommand(schedule(context))
    .hook('preSubcommand', (command) => {
      const misplaced = command.options.find((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
      if (misplaced !== undefined) throw new UsageError(`put ${misplaced.long} after the word "schedule"`);
    })
    .action(async (options) => {
      const { to, keep: keepMs = null, every: everyMs = null, mbPerSecond, probe } = options;
      if (to === undefined) throw new UsageError('--to <dir> is required');
      const request = { to, keyFile: keyFileOf(options.keyFile, context), keepMs, everyMs, bytesPerSecond: mbPerSecond * 1e6 };
      if (everyMs !== null && keepMs === null) await requireExistingBackup(to, context.output);
      // Lower the CPU priority, so that the backup does not slow down a store node on the same host. A probe is short and has a
      // timeout, which it would exceed at that priority on a busy host.
      if (probe === undefined) context.lowerPriority?.();
      const cluster = await clusterOf(options, context, { wire: true });
      if (probe !== undefined) return probeLocation(cluster, request, { id: probe[0]!, first: probe[1]! }, context.output);
      const confirmTakeOver = options.takeOver && ((effect: string) => confirm(context, options, effect));
      const command = { ...request, confirmTakeOver, verifies: options.verify, release: releaseIn(context.build) };
      if (!(await runBackup(cluster, command, context.output))) context.exitCode = 1;
    });

const schedule = (context: Context) =>
  withBackupOptions(new Command('schedule'), 'the interval between backups')
    .summary('show, set or end the backup schedule')
    .description(
      'With --to, --every and --keep, makes the store nodes back up the cluster. Every store node needs write access to the location. ' +
        'Without options, shows the schedule, and exits with code 1 if its last run failed or is overdue.',
    )
    .addOption(
      new Option('--off', 'end the schedule, and keep the backup').conflicts(['to', 'every', 'keep', 'keyFile', 'mbPerSecond']),
    )
    .addOption(yesOption())
    .addOption(jsonOption())
    .action(async (options, command) => {
      const { to, every: everyMs, keep: keepMs = null, keyFile, mbPerSecond, off, json } = options;
      const isSetting =
        (to ?? everyMs ?? keepMs ?? keyFile) !== undefined || command.getOptionValueSource('mbPerSecond') === 'cli';
      if (isSetting && (to === undefined || everyMs === undefined)) throw new UsageError('a schedule needs --to and --every');
      if (isSetting && keepMs === null) throw missingRetention();
      if (off) await confirm(context, options, 'ends the scheduled backups', 'if the cluster is named');
      const cluster = await clusterOf(options, context);
      if (off) await endSchedule(cluster);
      if (to !== undefined && everyMs !== undefined && keepMs !== null) {
        const { schedule: earlier } = await readSchedule(cluster);
        if (earlier?.to === to && keepMs < (earlier.keepMs ?? FOREVER_MS)) {
          const effect = `deletes the restore points in ${to} that are older than ${durationText(keepMs)}, which cannot be undone`;
          await confirm(context, options, effect, 'if the cluster is named');
        }
        const request = { to, keyFile: keyFileOf(keyFile, context), keepMs, everyMs, bytesPerSecond: mbPerSecond * 1e6 };
        await setSchedule(cluster, request, context.output);
        if (earlier !== null && earlier.to !== to) context.output.warn(formerLocationLine(earlier, keepMs, Date.now()));
      }
      const result = await readSchedule(cluster);
      report(context, json, result, scheduleLines(result));
      if (result.problem !== null) context.exitCode = 1;
    });

const readKeep = (text: string): number => (text === 'forever' ? FOREVER_MS : readDuration('--keep', text));

function readInterval(text: string): number {
  const ms = readDuration('--every', text);
  if (ms >= SHORTEST_BACKUP_INTERVAL_MS) return ms;
  throw new UsageError(`--every is ${JSON.stringify(text)}: expected at least ${SHORTEST_BACKUP_INTERVAL_MS / 1_000}s`);
}

function readRate(text: string): number {
  if (Number(text) >= 0.1 && Number(text) <= 100_000) return Number(text);
  throw new UsageError(`--mb-per-second is ${JSON.stringify(text)}: expected a number from 0.1 to 100000`);
}
