/**
 * Restores a whole backup into a new cluster that is already running.
 *
 * The cluster serves no lists until the restore is complete. Otherwise a user could remove a film before its row was restored.
 * Removing an absent film leaves no record, so the film would reappear when the row arrived.
 *
 * The cluster state records the progress:
 *
 *     awaited  the cluster serves no lists, and has received no rows; it can return to serving
 *     running  the cluster has rows of one restore point, and only a restore of that point can continue
 *     done     the cluster serves lists
 */
import { ADMIN_API, callTo } from '@app/admin-api';
import { type AdminConnection, type ClusterConnection, flagsFor, invitationOf } from '@app/cluster-admin';
import { waitUntil } from '@app/runtime';
import { processIdentity } from '@app/store';
import { CommandError, commandTo, counted, type Output } from '@app/terminal';
import { tcpNetwork } from '@app/wire';
import { readSchedule } from '../create/backup-schedule.js';
import { readSecret } from '../format/backup.js';
import { timeOf } from '../format/restore-point.js';
import { exactRestoreName, restoreName } from '../history/restore-name.js';
import { openBackup, type BackupSource, type ErasureSource, type OpenedBackup } from './choose-restore-point.js';
import { erasuresOfCluster } from './live-erasures.js';
import { leaveOutErasedMembers, withRows } from './read-backup.js';
import { RestoreControl } from './restore-control.js';
import { storeOptionsOf } from './restore-lists.js';
import { TargetCluster } from './target-cluster.js';

const STATE = callTo(ADMIN_API.gatewayState, { timeoutMs: 3_000 });
const SERVING_TIMEOUT_MS = 30_000;
const POLL_MS = 200;

/** @throws CommandError if the backup cannot be read, the cluster has other data, or the restore is incomplete */
export async function restoreRunningCluster(connection: ClusterConnection, source: BackupSource, output: Output): Promise<void> {
  const opened = await openBackup(source, output.warn);
  const cluster = await storeOptionsOf(connection);
  const { seeds, clusterId, nodeName: name, network = tcpNetwork() } = cluster;
  const target = new TargetCluster({ seeds, network, identity: processIdentity({ clusterId, name, role: 'gateway' }) }, output);
  try {
    const control = await RestoreControl.open(connection, await target.members());
    await restore(opened, target, control, () => erasuresOfCluster(cluster), output);
  } finally {
    target.close();
  }
  await untilServing(connection, output);
  const invitations = new Set(opened.point.applications?.map(invitationOf));
  if (invitations.size > 0) output.print('Create new credentials for the applications, and restart their replicas with them:');
  for (const command of invitations) output.print(`  ${command}${flagsFor(connection)}`);
  if (opened.point.withoutKeys !== true)
    output.warn(
      `If this is a staging copy, remove production's token secrets: triptych rotate token-secret --retire${flagsFor(connection)}`,
    );
  if ((await readSchedule(connection).catch(() => null))?.schedule === null)
    output.warn('The cluster has no backup schedule: set one to a new location with triptych backup schedule.');
}

/**
 * Lets a cluster that waits for a restore serve its lists as they are.
 * @throws CommandError if the cluster has received rows
 */
export async function cancelRestore(connection: AdminConnection, output: Output): Promise<void> {
  const control = await RestoreControl.open(connection, []);
  if ((control.found.state ?? 'done') === 'done') return output.print('The cluster is not waiting for a restore.');
  await control.change({ state: 'done' });
  await untilServing(connection, output);
}

async function restore(
  opened: OpenedBackup,
  target: TargetCluster,
  control: RestoreControl,
  ownErasures: () => Promise<ErasureSource>,
  output: Output,
): Promise<void> {
  const secret = await readSecret(opened.files, opened.cipher, opened.point);
  const { found } = control;
  const name = restoreName(opened.point, opened.atMs);
  // 0.4.0 may have begun the restore, under the shorter name.
  const point = found.state !== null && found.point === name ? name : exactRestoreName(opened.point, opened.atMs);
  if (found.state === 'done' && found.point === point) return output.print(`The lists of ${name} are already restored.`);
  let hasRows = found.state === 'running';
  // Check the cluster before blocking its clients, so that a cluster that already has data is rejected without an outage.
  await (hasRows ? control.change({ state: 'running', point }) : target.requireEmpty(false));
  output.print(`Restoring the lists as of ${timeOf(opened.atMs)} from ${opened.files.location} ...`);
  try {
    if (!hasRows) {
      await control.change({ state: 'awaited' });
      await target.requireEmpty(true);
    }
    // No erasure can complete while the cluster serves no lists, so these records stay current.
    const erasures = [...opened.erasures, { ...(await ownErasures()), name: 'the new cluster', isOtherCluster: true as const }];
    const count = await withRows({ ...opened, erasures, storeId: target.storeId }, output, async (rows, { applied }) => {
      for (const line of applied.lines()) output.print(line);
      await leaveOutErasedMembers(rows, applied, output);
      await control.change({ state: 'running', point });
      hasRows = true;
      return target.fill(rows);
    });
    await control.change({ state: 'done', point, secrets: String(Buffer.from(secret ?? [])).match(/\S+/g) ?? [] });
    output.print(`Restored ${counted(count, 'list')}.`);
  } catch (error) {
    const release = (): Promise<boolean> =>
      control.change({ state: 'done' }).then(
        () => true,
        () => false,
      );
    if (!hasRows && found.state !== 'awaited' && (await release())) throw error;
    const remedy = `run the same command again${hasRows ? '' : `, or give up with ${commandTo('restore', '--cancel')}`}`;
    throw new CommandError(`${(error as Error).message}\nThe cluster serves no lists yet: ${remedy}`, { cause: error });
  }
  if (secret === null) output.warn('The backup has no keys, so devices need new session tokens.');
}

/** Waits for the gateways that respond. A gateway that is not ready causes only a warning, because the restore is over. */
async function untilServing(connection: AdminConnection, output: Output): Promise<void> {
  const gateways = (await connection.status()).processes.filter(({ role }) => role === 'gateway');
  const isServing = async (gateway: (typeof gateways)[number]): Promise<boolean> => {
    const check = async (): Promise<string | { readonly problem: string | null }> => {
      const state = await connection.admin(gateway, STATE).catch(() => null);
      if (state === null) return { problem: 'does not respond' };
      return state.notReadyReason === null ? { problem: null } : `is not ready: ${state.notReadyReason}`;
    };
    const { problem } = await waitUntil(check, {
      intervalMs: POLL_MS,
      timeoutMs: SERVING_TIMEOUT_MS,
      onTimeout: (last) => ({ problem: last }),
    });
    if (problem !== null) output.warn(`${gateway.name} ${problem}`);
    return problem === null;
  };
  const isAnyServing = (await Promise.all(gateways.map(isServing))).includes(true);
  output.print(isAnyServing ? 'The cluster serves requests.' : 'The store nodes serve lists, but no gateway is ready yet.');
}
