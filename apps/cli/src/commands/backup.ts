import { Command } from '@commander-js/extra-typings';
import { runBackup } from '@app/backup';
import { backupLocation } from '@app/environment';
import { releaseIn } from '@app/runtime';
import { readDuration, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { dataOption } from '../options.js';
import { clusterOf, keyFileOf, keyFileOption } from './backup-options.js';

/** This rate costs a store node at most a tenth of a core. */
const MB_PER_SECOND = 16;
/** The interval has a minimum because each run makes every node close a log segment. */
const SHORTEST_INTERVAL_MS = 5_000;

export const backup = (context: Context) =>
  new Command('backup')
    .summary('back up a running cluster')
    .description(
      'Adds a restore point to an incremental backup while the cluster serves requests. A production deployment is named by ' +
        'TRIPTYCH_CLUSTER_ID and TRIPTYCH_SEEDS, plus TRIPTYCH_TLS and TRIPTYCH_TLS_DIR if it uses TLS. The first run creates ' +
        'the key file if it does not exist.',
    )
    .requiredOption('--to <dir>', 'the backup: a directory, or s3://BUCKET/PREFIX', (text) => backupLocation(text, '--to'))
    .option('--keep <duration>', 'retention period, such as 30d (default: keep everything)', (text) =>
      readDuration('--keep', text),
    )
    .option('--every <duration>', 'run until stopped, backing up each write within this time; at least 5s', readInterval)
    .addOption(keyFileOption())
    .option('--mb-per-second <n>', 'rate limit for reading from the store nodes', readRate, MB_PER_SECOND)
    .addOption(dataOption())
    .action(async ({ to, keep = null, every = null, keyFile, mbPerSecond, data }) => {
      const request = {
        to,
        keyFile: keyFileOf(keyFile, context),
        keepMs: keep,
        everyMs: every,
        bytesPerSecond: mbPerSecond * 1e6,
      };
      // Lower the CPU priority, so that the backup does not slow down a store node on the same host.
      context.lowerPriority?.();
      const isUpToDate = await runBackup(
        clusterOf(data, context),
        { ...request, release: releaseIn(context.build) },
        context.output,
      );
      if (!isUpToDate) context.exitCode = 1;
    });

function readInterval(text: string): number {
  const ms = readDuration('--every', text);
  if (ms >= SHORTEST_INTERVAL_MS) return ms;
  throw new UsageError(`--every is ${JSON.stringify(text)}: expected at least ${SHORTEST_INTERVAL_MS / 1_000}s`);
}

function readRate(text: string): number {
  if (Number(text) >= 0.1 && Number(text) <= 100_000) return Number(text);
  throw new UsageError(`--mb-per-second is ${JSON.stringify(text)}: expected a number from 0.1 to 100000`);
}
