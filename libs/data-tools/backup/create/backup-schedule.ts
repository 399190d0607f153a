/** Sets, ends and describes the backup schedule that a cluster keeps. */
import { readFileSync } from 'node:fs';
import { ADMIN_API, callTo, type ScheduleReport } from '@app/admin-api';
import type { ClusterConnection } from '@app/cluster-admin';
import { FOREVER_MS } from '@app/cluster-agent';
import { commandTo, durationText, type Output, shellQuoted, UsageError } from '@app/terminal';
import { checkKeyFile } from '../format/backup.js';
import { readOrCreateKey } from '../format/backup-key.js';
import { timeOf } from '../format/restore-point.js';
import { highestPointIn } from '../format/restore-point-files.js';
import type { BackupRequest } from './create-restore-point.js';

type Cluster = Pick<ClusterConnection, 'call'>;

const KEEP_FLAGS = '--keep 30d, another duration, or --keep forever';
const NO_RETENTION = "backups have no retention, so they keep everything, including erased users' items";

const CALL_TIMEOUT_MS = 10_000;
/** The cluster checks the location on one store node first, and then on all others in parallel. Each step can take 45 s. */
const SET_TIMEOUT_MS = 120_000;

/** @throws CommandError if the key file cannot be used, or a store node cannot use the location */
export async function setSchedule(
  cluster: Cluster,
  { keyFile, ...request }: BackupRequest & { readonly everyMs: number },
  output: Output,
): Promise<void> {
  checkKeyFile(request.to, keyFile);
  // Find out whether the cluster responds before creating a key for it.
  await readSchedule(cluster);
  if (keyFile === null) output.warn(`${request.to} is not encrypted: protect it, or start a new backup with --key-file`);
  else await readOrCreateKey(keyFile, output.warn);
  const body = { ...request, key: keyFile && readFileSync(keyFile, 'utf8').trim() };
  const progress = output.progress({ label: 'checking the location on each store node' });
  const { unchecked } = await cluster
    .call(callTo(ADMIN_API.setBackupSchedule, { body, timeoutMs: SET_TIMEOUT_MS }))
    .finally(progress.end);
  for (const node of unchecked) output.warn(`${node} does not respond, so its access to ${request.to} was not checked`);
}

export const endSchedule = (cluster: Cluster): Promise<unknown> =>
  cluster.call(callTo(ADMIN_API.endBackupSchedule, { timeoutMs: CALL_TIMEOUT_MS }));

export const readSchedule = (cluster: Cluster, timeoutMs: number = CALL_TIMEOUT_MS): Promise<ScheduleReport> =>
  cluster.call(callTo(ADMIN_API.backupSchedule, { timeoutMs }));

export function scheduleLines({ schedule, lastRun, problem }: ScheduleReport): string[] {
  if (schedule === null) return ['The cluster has no backup schedule.'];
  const { to, everyMs, keepMs, isEncrypted } = schedule;
  const retention = (keepMs ?? FOREVER_MS) === FOREVER_MS ? 'keeping everything' : `keeping ${durationText(keepMs!)}`;
  const coveredMs = lastRun?.coveredMs ?? null;
  return [
    `The cluster backs up to ${to} every ${durationText(everyMs)}, ${retention}, ${isEncrypted ? 'with' : 'without'} encryption.`,
    coveredMs === null ? 'No run has completed yet.' : `The backup is complete up to ${timeOf(coveredMs)}.`,
    ...retentionLines(schedule),
    ...(problem === null ? [] : [`PROBLEM: ${problem}`]),
  ];
}

/** Tells the operator what becomes of the backup that a schedule no longer extends. */
export function formerLocationLine(
  { to, isEncrypted }: NonNullable<ScheduleReport['schedule']>,
  keepMs: number,
  nowMs: number,
): string {
  const when = keepMs === FOREVER_MS ? 'once you no longer need its history' : `after ${timeOf(nowMs + keepMs)}`;
  const key = isEncrypted ? ' A restore from it needs its old key.' : '';
  return `The schedule no longer extends or prunes ${to}.${key} If the new backup succeeds, delete the old one ${when}.`;
}

/** Asks for a retention if an earlier release has set the schedule without one. */
export function retentionLines(schedule: ScheduleReport['schedule']): string[] {
  if (schedule === null || schedule.keepMs !== null) return [];
  const { to, everyMs, isEncrypted } = schedule;
  const flags = ['--to', shellQuoted(to), '--every', durationText(everyMs), ...(isEncrypted ? ['--key-file', 'FILE'] : [])];
  return [`${NO_RETENTION}: run ${commandTo('backup', 'schedule', ...flags)} with ${KEEP_FLAGS}`];
}

/**
 * For `backup --every` without `--keep`. An existing backup continues, so that an upgrade never stops backups.
 * @throws UsageError if the backup is new
 */
export async function requireExistingBackup(to: string, output: Output): Promise<void> {
  // A location that exists but cannot be read is left to the run, which retries.
  if ((await highestPointIn(to).catch(() => null)) === 0) throw missingRetention();
  output.warn(`${NO_RETENTION}: add ${KEEP_FLAGS}`);
}

export const missingRetention = (): UsageError =>
  new UsageError(`regular backups need a retention, because they keep erased users' items until it ends: add ${KEEP_FLAGS}`);
