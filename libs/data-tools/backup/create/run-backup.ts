/** Runs a backup once, or continuously until a signal stops it, and publishes its state. */
import type { BackedUpCluster, BackupReport, BackupState, ClusterConnection } from '@app/cluster-admin';
import { backupConfiguration } from '@app/environment';
import { MetricsText, processMetrics, serveMetrics } from '@app/metrics';
import { orFail, type Output } from '@app/terminal';
import { corruptFilesOf } from '../check/find-damage.js';
import { readKey } from '../format/backup-key.js';
import { untilStopped } from '../stopping.js';
import { readerOf } from '../storage/storage-at.js';
import { backupMetrics, isBehind } from './backup-report.js';
import { keepBackingUp } from './continuous-backup.js';
import { backUpWhenFree, type BackupRequest, type Run } from './create-restore-point.js';

export interface BackupCommand extends BackupRequest, Pick<Run, 'confirmTakeOver'> {
  /** Names this build; null if unknown. */
  readonly release: string | null;
  /** Makes a single run first reread every file. */
  readonly verifies?: boolean | undefined;
}

/**
 * @returns false if a continuous backup was behind when it was stopped
 * @throws CommandError
 */
export async function runBackup(
  connection: ClusterConnection,
  { release, verifies, ...request }: BackupCommand,
  output: Output,
): Promise<boolean> {
  const { everyMs } = request;
  const status = new BackupStatus(connection, request, output);
  const readCluster = (): Promise<BackedUpCluster> => connection.readForBackup(release);

  if (everyMs === null) {
    return untilStopped(status.shortfall, async (signal) => {
      const corrupt = verifies ? await rereadAll(request, output, signal) : undefined;
      const cluster = await readCluster();
      try {
        const coveredMs = await backUpWhenFree({ ...request, corrupt, cluster, output, details: output, signal });
        status.update({ coveredMs, withinMs: null, failure: null });
        return true;
      } catch (error) {
        status.update({ failure: (error as Error).message });
        throw error;
      }
    });
  }

  const stopMetrics = serveReport(connection, release, () => status.report, output);
  return untilStopped(status.shortfall, async (signal) => {
    const isUpToDate = await keepBackingUp({ ...request, everyMs, readCluster, report: status.update, output, signal });
    if (!isUpToDate) output.warn((signal.reason as Error).message);
    return isUpToDate;
  }).finally(stopMetrics);
}

async function rereadAll({ to, keyFile }: BackupRequest, output: Output, signal: AbortSignal): Promise<string[]> {
  const cipher = keyFile === null ? null : await readKey(keyFile);
  const progress = output.progress({ label: 'rereading the backup' });
  return orFail(to, () => corruptFilesOf(readerOf(to), cipher, signal)).finally(progress.end);
}

/** The state of this command's backup. Every change is also recorded for `triptych status`. */
class BackupStatus {
  /** Empty until the first run ends, so that a long first run raises no alert. */
  report: BackupReport = {};
  #state: BackupState;

  constructor(
    private readonly connection: ClusterConnection,
    private readonly request: BackupRequest,
    private readonly output: Output,
  ) {
    this.#state = { coveredMs: null, withinMs: request.everyMs, failure: null };
  }

  readonly update = (change: Partial<BackupState>): BackupState => {
    const { to } = this.request;
    this.#state = { ...this.#state, ...change };
    this.report = { [to]: this.#state };
    try {
      this.connection.recordBackup(to, change);
    } catch (error) {
      this.output.warn(`triptych status cannot show this backup: ${(error as Error).message}`);
    }
    return this.#state;
  };

  /** Describes what would be left undone if the command ended now, or returns null. */
  readonly shortfall = (): string | null => {
    const state = this.#state;
    if (state.coveredMs === null) return 'the backup was not complete; run it again to resume';
    return state.failure !== null || isBehind(state, Date.now()) ? 'the backup was behind' : null;
  };
}

/**
 * Starts a server for the metrics that the backup alerts in monitoring/alerts.yml use, if a port is set. Returns a function that
 * stops the server.
 */
function serveReport(connection: ClusterConnection, release: string | null, report: () => BackupReport, output: Output) {
  const address = connection.backupMetricsAddress();
  if (address === undefined) return undefined;
  const { nodeId: node, clusterId } = backupConfiguration(connection.variables());
  const metrics = (): string => {
    const text = new MetricsText();
    processMetrics(text, { role: 'backup', node, clusterId, release });
    backupMetrics(text, report(), Date.now());
    return text.toString();
  };
  const error = (details: object, message: string): void =>
    output.warn(`${message}: ${String((details as { err?: unknown }).err)}`);
  return serveMetrics(address, { metrics, notReadyReason: () => null, log: { error } });
}
