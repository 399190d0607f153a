/**
 * The metrics port of the supervisor. It tells how the backups are doing, which are made by commands that end, or may have been killed. The
 * port is a free one: Prometheus finds it in metrics-targets.json.
 */
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { metricsServer, MetricsText, processMetrics } from '@app/metrics';
import { backupMetrics, readReport } from '@app/backup';
import type { MeasuredProcess } from './metrics-targets.js';

export const SUPERVISOR = 'supervisor';

export interface SupervisorMetrics extends MeasuredProcess {
  close(): void;
}

export interface SupervisorMetricsOptions {
  readonly host: string;
  readonly clusterId: string;
  readonly release: string | null;
  readonly dataDirectory: string;
  readonly say: (line: string) => void;
}

export async function serveSupervisorMetrics({
  host,
  clusterId,
  release,
  dataDirectory,
  say,
}: SupervisorMetricsOptions): Promise<SupervisorMetrics> {
  const log = { error: (details: object, message: string) => say(`${message}: ${String((details as { err?: unknown }).err)}`) };
  const metrics = (): string => {
    const text = new MetricsText();
    processMetrics(text, { role: SUPERVISOR, node: SUPERVISOR, clusterId, release });
    backupMetrics(text, readReport(dataDirectory), Date.now());
    return text.toString();
  };
  const server = metricsServer({ metrics, obstacle: () => null, log });
  await once(server.listen({ host, port: 0 }), 'listening');
  return {
    name: SUPERVISOR,
    host,
    metricsPort: (server.address() as AddressInfo).port,
    close: () => server.close().closeAllConnections(),
  };
}
