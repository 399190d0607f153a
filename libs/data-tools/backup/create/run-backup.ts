/** Runs a backup once, or continuously until a signal stops it, and publishes its state. */
import type { ClusterConnection } from '@app/cluster-admin';
import { backupConfiguration } from '@app/environment';
import { MetricsText, processMetrics, serveMetrics } from '@app/metrics';
import type { Output } from '@app/terminal';
import { untilStopped } from '../stopping.js';
import { readCluster } from './backed-up-cluster.js';
import { backupMetrics, isBehind, writeReport, type BackupReport, type BackupState } from './backup-report.js';
import { keepBackingUp } from './continuous-backup.js';
import { backUpInTurn, type BackupRequest } from './create-restore-point.js';

/**
 * @param request `release` names this build; null if unknown
 * @returns false if a continuous backup was behind when it was stopped
 * @throws CommandError
 */
export async function runBackup(
  connection: ClusterConnection,
  { release, ...request }: BackupRequest & { readonly release: string | null },
  output: Output,
): Promise<boolean> {
  const { to, everyMs } = request;
  const { dataDirectory } = connection;
  let state: BackupState = { coveredMs: null, withinMs: everyMs, failure: null };
  let published: BackupReport = {}; // Empty until the first run ends, so that a long first run raises no alert.
  const report = (change: Partial<BackupState>): BackupState => {
    state = { ...state, ...change };
    published = { [to]: state };
    try {
      if (dataDirectory !== null) writeReport(dataDirectory, to, change);
    } catch (error) {
      output.warn(`triptych status cannot show this backup: ${(error as Error).message}`);
    }
    return state;
  };
  const shortfall = (): string | null => {
    if (state.coveredMs === null) return 'the backup was not complete; run it again to resume';
    return state.failure !== null || isBehind(state, Date.now()) ? 'the backup was behind' : null;
  };
  const backUp = async (signal: AbortSignal): Promise<boolean> => {
    const run = { ...request, output, details: output, signal, readCluster: () => readCluster(connection, release) };
    if (everyMs !== null) {
      if (await keepBackingUp({ ...run, everyMs, report })) return true;
      output.warn((signal.reason as Error).message);
      return false;
    }
    const cluster = await run.readCluster();
    try {
      report({ coveredMs: await backUpInTurn({ ...run, cluster }), withinMs: null, failure: null });
      return true;
    } catch (error) {
      report({ failure: (error as Error).message });
      throw error;
    }
  };
  // A local cluster needs no metrics server here, because its supervisor serves these metrics from the report file.
  const hasMetrics = everyMs !== null && dataDirectory === null;
  const stopMetrics = hasMetrics ? serveReport(connection, release, () => published, output) : undefined;
  return untilStopped(shortfall, backUp).finally(stopMetrics);
}

/**
 * Starts a server for the metrics that the backup alerts in monitoring/alerts.yml use, if a port is set. Returns a function that
 * stops the server.
 */
function serveReport(connection: ClusterConnection, release: string | null, report: () => BackupReport, output: Output) {
  const { metrics: address, nodeId: node, clusterId } = backupConfiguration(connection.variables());
  const metrics = (): string => {
    const text = new MetricsText();
    processMetrics(text, { role: 'backup', node, clusterId, release });
    backupMetrics(text, report(), Date.now());
    return text.toString();
  };
  const error = (details: object, message: string): void =>
    output.warn(`${message}: ${String((details as { err?: unknown }).err)}`);
  return address && serveMetrics(address, { metrics, obstacle: () => null, log: { error } });
}
