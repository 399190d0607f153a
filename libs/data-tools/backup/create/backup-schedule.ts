/** Sets, ends and describes the backup schedule that a cluster keeps. */
import { readFileSync } from 'node:fs';
import { ADMIN_API, callTo, type ScheduleReport } from '@app/admin-api';
import type { ClusterConnection } from '@app/cluster-admin';
import { durationText, type Output } from '@app/terminal';
import { checkKeyFile } from '../format/backup.js';
import { readOrCreateKey } from '../format/backup-key.js';
import { timeOf } from '../format/restore-point.js';
import type { BackupRequest } from './create-restore-point.js';

type Cluster = Pick<ClusterConnection, 'call'>;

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

export const readSchedule = (cluster: Cluster): Promise<ScheduleReport> =>
  cluster.call(callTo(ADMIN_API.backupSchedule, { timeoutMs: CALL_TIMEOUT_MS }));

export function scheduleLines({ schedule, lastRun, problem }: ScheduleReport): string[] {
  if (schedule === null) return ['The cluster has no backup schedule.'];
  const { to, everyMs, keepMs, isEncrypted } = schedule;
  const retention = keepMs === null ? 'keeping everything' : `keeping ${durationText(keepMs)}`;
  const coveredMs = lastRun?.coveredMs ?? null;
  return [
    `The cluster backs up to ${to} every ${durationText(everyMs)}, ${retention}, ${isEncrypted ? 'with' : 'without'} encryption.`,
    coveredMs === null ? 'No run has completed yet.' : `The backup is complete up to ${timeOf(coveredMs)}.`,
    ...(problem === null ? [] : [`PROBLEM: ${problem}`]),
  ];
}
