/** The commands for clusters on several machines: `backup` and `restore`. Like store nodes and gateways, they are configured by environment variables. */
import { serveMetrics, MetricsText, processMetrics } from '@app/metrics';
import {
  backupConfiguration,
  backupLocation,
  localPath,
  readTime,
  storeConfiguration,
  TIME_EXPECTED,
  type BackupConfiguration,
  type Environment,
} from '@app/environment';
import { CommandError, commandTo } from '@app/terminal';
import { zoneId } from '@app/contracts';
import { parseArgs } from 'node:util';
import { runReadingCommand } from './restore/backup-commands.js';
import type { BackupReport } from './create/backup-report.js';
import { clusterOverWire, wirePorts } from './create/cluster-over-wire.js';
import { withRestoreScratch } from './restore/restore-scratch.js';
import { restoreStore } from './restore/restore-store.js';
import { runBackupOf } from './create/run-backup.js';
import { backupMetrics } from './create/backup-metrics.js';

const BACKUP_USAGE = `usage: ${commandTo('backup', '--to DIR', '[options]')}
Adds this moment to a backup of a cluster on several machines. Its settings are environment variables, as those of a gateway:
TRIPTYCH_CLUSTER_ID and TRIPTYCH_SEEDS, and with TLS TRIPTYCH_TLS and TRIPTYCH_TLS_DIR. docs/OPERATIONS.md has the others.
  --to DIR          a directory, or a bucket: s3://BUCKET/PREFIX
  --key FILE        encrypts the backup
  --keep 30d        removes what is older
  --every 60s       goes on until Ctrl-C
  --rate 16         the most to copy from the store nodes, MB a second
For a cluster of ${commandTo('start')}, use ${commandTo('cluster', 'backup')}.`;

const RESTORE_USAGE = `usage: ${commandTo('restore', '--from DIR', '[--at TIME]', '[--key FILE]')}
Fills the empty data directory of a store node from a backup, on the machine of the node and with its environment variables.
Start the nodes when all are restored.
Into a running cluster, with the environment variables of a gateway:
  --user USER [--at TIME]                 puts back what the lists of a user had
  --table TABLE [--at TIME]               replays the adds and removals that a table has lost
    [--with-removed]                      instead restores every item that the table had, even items removed since
  --undo-removals TIME TIME               puts back what was removed between the two times
  --dry-run                               with any of these: lists the changes, and makes none
For a cluster of ${commandTo('start')}, use ${commandTo('start', '--restore DIR')} and ${commandTo('cluster', 'restore')}.`;

const MB = 1_000_000;
/** Takes a store node at most a tenth of a core. */
const RATE_MB = 16;

/**
 * @param words the first is the command
 * @param release of this build; null if unknown
 * @returns the exit code
 * @throws CommandError, ConfigurationError
 */
export async function runMachinesCommand(
  [command, ...words]: readonly string[],
  environment: Environment,
  release: string | null,
  print: (line: string) => void,
): Promise<number> {
  const usage = command === 'backup' ? BACKUP_USAGE : RESTORE_USAGE;
  if (words.includes('--help') || words.includes('-h')) {
    print(usage);
    return 0;
  }
  return command === 'backup' ? backup(words, environment, release, print) : restore(words, environment, print);
}

const TEXT = { type: 'string' } as const;
const FLAG = { type: 'boolean' } as const;

async function backup(
  words: readonly string[],
  environment: Environment,
  release: string | null,
  print: (line: string) => void,
): Promise<number> {
  const { to, keep, every, key, rate } = parsed(BACKUP_USAGE, () =>
    parseArgs({ args: [...words], options: { to: TEXT, keep: TEXT, every: TEXT, key: TEXT, rate: TEXT } }),
  ).values;
  if (!to) throw new CommandError(BACKUP_USAGE);
  const rateMb = rate === undefined ? RATE_MB : Number(rate);
  if (!(rateMb >= 0.1 && rateMb <= 100_000))
    throw new CommandError(`--rate is ${JSON.stringify(rate)}: expected a number of MB a second, such as ${RATE_MB}`);
  const configuration = backupConfiguration(withKey(environment, key));
  const ports = await wirePorts(configuration, release, rateMb * MB);
  let report: BackupReport = {};
  const endMetrics = every === undefined ? () => {} : showMetrics(configuration, release, () => report, print);
  try {
    return await runBackupOf(
      { to, keep, every },
      {
        keyFile: configuration.keyFile,
        readCluster: () => clusterOverWire(configuration, ports),
        report: (location, change) =>
          void (report = { [location]: { coveredMs: null, withinMs: null, failure: null, ...report[location], ...change } }),
        print,
      },
    );
  } finally {
    endMetrics();
  }
}

/** The alerts for backups (monitoring/alerts.yml) use them. */
function showMetrics(
  { metrics, nodeId: node, clusterId }: BackupConfiguration,
  release: string | null,
  report: () => BackupReport,
  print: (line: string) => void,
): () => void {
  if (metrics === undefined) return () => {};
  const read = (): string => {
    const text = new MetricsText();
    processMetrics(text, { role: 'backup', node, clusterId, release });
    backupMetrics(text, report(), Date.now());
    return text.toString();
  };
  return serveMetrics(metrics, {
    metrics: read,
    obstacle: () => null,
    log: { error: (details, message) => print(`${message}: ${String((details as { err?: unknown }).err)}`) },
  });
}

async function restore(words: readonly string[], environment: Environment, print: (line: string) => void): Promise<number> {
  const options = {
    from: TEXT,
    at: TEXT,
    key: TEXT,
    user: TEXT,
    table: TEXT,
    'undo-removals': TEXT,
    'with-removed': FLAG,
    'dry-run': FLAG,
  } as const;
  const { values, positionals } = parsed(RESTORE_USAGE, () => parseArgs({ args: [...words], allowPositionals: true, options }));
  const { from, at, key, user, table, 'undo-removals': since } = values;
  if (!from) throw new CommandError(RESTORE_USAGE);
  const configured = withKey(environment, key);
  const keyFile = configured['TRIPTYCH_BACKUP_KEY'] || null;
  if ([user, table, since].some((option) => option !== undefined)) {
    const findCluster = async () => {
      const configuration = backupConfiguration(configured);
      const { clusterId, seeds, nodeId: nodeName } = configuration;
      return {
        seeds,
        clusterId,
        nodeName,
        zone: zoneId(environment['TRIPTYCH_ZONE'] ?? ''),
        network: (await wirePorts(configuration, null, 1)).network,
      };
    };
    if (await runReadingCommand({ ...values, command: 'restore', rest: positionals }, { keyFile, findCluster, print })) return 0;
    throw new CommandError(RESTORE_USAGE);
  }
  if (values['dry-run'] === true)
    throw new CommandError('--dry-run needs --user, --table or --undo-removals: it lists changes to a running cluster');
  const atMs = at === undefined ? null : readTime(at);
  if (positionals.length > 0 || values['with-removed'] === true) throw new CommandError(RESTORE_USAGE);
  if (atMs === undefined) throw new CommandError(`--at is ${JSON.stringify(at)}: expected ${TIME_EXPECTED}`);
  const location = backupLocation(from);
  const store = storeConfiguration(environment);
  await withRestoreScratch(store.dataDirectory, () => restoreStore({ backup: location, atMs, keyFile, store, say: print }));
  return 0;
}

/** An empty `--key` is an error, unlike an empty variable: `--key "$KEY"` must not make a backup that is not encrypted. */
function withKey(environment: Environment, key: string | undefined): Environment {
  const file = key ?? (environment['TRIPTYCH_BACKUP_KEY'] || undefined);
  if (file === undefined) return environment;
  return { ...environment, TRIPTYCH_BACKUP_KEY: localPath(file, key === undefined ? 'TRIPTYCH_BACKUP_KEY' : '--key') };
}

function parsed<T>(usage: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new CommandError(`${(error as Error).message.split(/[.\n]/)[0]}\n${usage}`);
  }
}
