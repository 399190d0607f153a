/** Starts the interfaces for operators: the health monitor, the admin API and the metrics endpoint. */
import { ADMIN_HOST, adminServer, faultRoutes, loopDelayRoute } from '@app/admin-api';
import { serveMetrics } from '@app/metrics';
import { adminState } from '../admin/admin-state.js';
import { type GatewayFigures, gatewayMetrics } from '../admin/gateway-metrics.js';
import { servicesState } from '../admin/services-state.js';
import { settingsRoutes } from '../admin/settings-routes.js';
import type { Gateway } from '../app.module.js';
import { readinessObstacle } from '../health/health-routes.js';
import { gatewayMonitor } from '../monitor/gateway-monitor.js';
import type { Backends } from './connect-backends.js';
import type { ProcessContext } from './process-context.js';
import type { ProcessPorts } from './process-ports.js';

/** Resolves once the admin API is listening. The result is a function that stops all three interfaces. */
export async function serveOperators(
  { configuration, environment, release, adminToken }: ProcessContext,
  { engine, settings, identity, connections, faults, tlsState }: Backends,
  ports: ProcessPorts,
  { drain, counters, admission, services, warmUp }: Gateway,
): Promise<() => Promise<void>> {
  const { nodeId, zone, clusterId, adminPort, replicationFactor, metrics } = configuration;
  const { clock, random, log, levels } = ports;
  const notReadyReason = (): string | null => readinessObstacle(ports, drain, warmUp)?.message ?? null;
  const monitor = gatewayMonitor({ ports, identity, lists: engine, services, admission, counters, connections, notReadyReason });

  const settingsStore = engine.migration?.unheld ?? engine.store;
  const routes = [
    adminState(ports, drain, counters, admission, monitor),
    servicesState(services),
    loopDelayRoute(),
    ...settingsRoutes(settings, environment, { store: settingsStore, clock, random, copies: replicationFactor }),
    ...faultRoutes(faults && { links: faults }, log, clock),
  ];
  const admin = adminServer(routes, { token: adminToken, random, log });
  await admin.listen({ host: ADMIN_HOST, port: adminPort });

  const sources: GatewayFigures = {
    names: { role: 'gateway', node: nodeId, zone, clusterId, release },
    isReady: () => notReadyReason() === null,
    counters,
    levels,
    admission,
    services,
    store: () => engine.state(),
    tls: tlsState,
    problems: () => monitor.status().problems,
    settings,
    migration: engine.migration,
  };
  const stopMetrics = metrics && serveMetrics(metrics, { metrics: () => gatewayMetrics(sources), obstacle: notReadyReason, log });
  return async () => {
    monitor.stop();
    stopMetrics?.();
    await admin.close();
  };
}
