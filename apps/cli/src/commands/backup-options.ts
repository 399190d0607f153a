/** Options and arguments that `backup`, `restore` and `export` share. */
import { Option } from '@commander-js/extra-typings';
import { STORED_TABLES } from '@app/contracts';
import { backupLocation, localPath, readTime, TIME_EXPECTED } from '@app/environment';
import { UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { connect } from '../options.js';

export const fromOption = () =>
  new Option('--from <dir>', 'the backup: a directory, or s3://BUCKET/PREFIX').argParser((text) =>
    backupLocation(text, '--from'),
  );

export const atOption = () =>
  new Option('--at <time>', 'use the lists as of this time (default: the latest restore point)').argParser((text) =>
    timeOf('--at', text),
  );

export const keyFileOption = () => new Option('--key-file <file>', 'key of an encrypted backup (default: TRIPTYCH_BACKUP_KEY)');

/**
 * Returns the key file, or null if there is none. An empty variable counts as unset, but an empty flag is an error, because
 * `--key-file "$KEY"` must not produce an unencrypted backup.
 */
export function keyFileOf(flag: string | undefined, { environment }: Context): string | null {
  if (flag !== undefined) return localPath(flag, '--key-file');
  return environment['TRIPTYCH_BACKUP_KEY'] ? localPath(environment['TRIPTYCH_BACKUP_KEY'], 'TRIPTYCH_BACKUP_KEY') : null;
}

/**
 * Connects to the cluster without passing on TRIPTYCH_BACKUP_KEY. Only `keyFileOf` reads that variable, and it does so only if
 * --key-file is absent.
 */
export const clusterOf: typeof connect = (options, { environment, output }, needs) =>
  connect(options, { environment: { ...environment, TRIPTYCH_BACKUP_KEY: undefined }, output }, needs);

export function timeOf(option: string, text: string): number {
  const ms = readTime(text);
  if (ms !== undefined) return ms;
  throw new UsageError(`${option} is ${JSON.stringify(text)}: expected ${TIME_EXPECTED}`);
}

export function readTable(text: string): string {
  const names: string[] = STORED_TABLES.map(({ name }) => name);
  if (names.includes(text)) return text;
  throw new UsageError(
    `there is no table ${JSON.stringify(text)}: choose one of ${names.join(', ')}, or name a list with --list`,
  );
}
