/**
 * The supervisor's metrics endpoint. It reports on backups, because the backup command itself may have exited or been killed. It
 * listens on any free port, which Prometheus finds in metrics-targets.json.
 */
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { readReport } from '@app/cluster-admin';
import { metricsServer, MetricsText, processMetrics } from '@app/metrics';
import { backupMetrics } from '@app/backup';
import { HOST } from '../plan/cluster-plan.js';
import type { MeasuredProcess } from './metrics-targets.js';

const SUPERVISOR = 'supervisor';

export interface SupervisorMetrics extends MeasuredProcess {
  close(): void;
}

export interface SupervisorMetricsOptions {
  readonly clusterId: string;
  readonly release: string | null;
  readonly dataDirectory: string;
  readonly print: (line: string) => void;
}

export async function serveSupervisorMetrics(options: SupervisorMetricsOptions): Promise<SupervisorMetrics> {
  const { clusterId, release, dataDirectory, print } = options;
  const log = { error: (details: object, message: string) => print(`${message}: ${String((details as { err?: unknown }).err)}`) };
  const metrics = (): string => {
    const text = new MetricsText();
    processMetrics(text, { role: SUPERVISOR, node: SUPERVISOR, clusterId, release });
    backupMetrics(text, readReport(dataDirectory), Date.now());
    return text.toString();
  };
  const server = metricsServer({ metrics, notReadyReason: () => null, log });
  await once(server.listen({ host: HOST, port: 0 }), 'listening');
  return {
    name: SUPERVISOR,
    host: HOST,
    metricsPort: (server.address() as AddressInfo).port,
    close: () => server.close().closeAllConnections(),
  };
}
