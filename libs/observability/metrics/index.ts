export { followerMetrics } from './follower-metrics.js';
export { firstNotReadyReason, type MetricsPorts, metricsServer, serveMetrics, serveRoleMetrics } from './metrics-server.js';
export { MetricsText, type Sample } from './metrics-text.js';
export { problemMetrics } from './problem-metrics.js';
export { processMetrics, type ProcessNames } from './process-metrics.js';
export { type Observation, ProcessMonitor, type ProcessProblem, type ProcessStatus } from './process-monitor.js';
export { tlsMetrics } from './tls-metrics.js';
