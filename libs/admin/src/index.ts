/**
 * Shared by all processes that serve HTTP: the admin port, problem+json, bodies, CORS, event streams, the order of requests, trace ids,
 * secret files, metrics, and memory returned when idle.
 */
export { ADMIN, ADMIN_HOST, adminServer, type AdminPage, type AdminPorts, type AdminRoute } from './admin-server.js';
export { ConnectionLog, type HandshakeFailure } from './connection-log.js';
export { Cors, EXPOSED_HEADERS } from './cors.js';
export { readRestBeforeClosing } from './early-answer.js';
export { acceptsEvents, EVENT_STREAM, EVENT_STREAM_HEADERS, unavailableStream } from './event-stream.js';
export { faultRoutes, type FaultLog, type InjectableFaults } from './fault-routes.js';
export { saveMemoryWhenIdle } from './idle-memory.js';
export { tuneV8 } from './v8-tuning.js';
export { acceptJsonOnly } from './json-body.js';
export { type LoopDelay, loopDelayRoute } from './loop-delay.js';
export { metricsServer, type MetricsAddress, type MetricsLog, type MetricsPorts, serveMetrics } from './metrics-server.js';
export { type Labels, MetricsText, type Sample, type Samples } from './metrics-text.js';
export {
  PROBLEM_JSON,
  problemOf,
  PROBLEMS,
  refusalOf,
  refuse,
  requestInvalid,
  type ErrorLog,
  type Problem,
  type SchemaIssue,
} from './problem.js';
export { problemMetrics } from './problem-metrics.js';
export { processMetrics, type ProcessNames } from './process-metrics.js';
export { ProcessMonitor, type MonitorSources, type Observation, type ProcessProblem, type ProcessStatus } from './process-monitor.js';
export { ProtocolErrors } from './protocol-errors.js';
export { keepRequestOrder } from './request-order.js';
export { adminToken, clusterSecrets, type ClusterSecret } from './secret-file.js';
export { tlsMetrics } from './tls-metrics.js';
export { type LineLog, type LogLine, SummarizedLog, type SummaryLimits } from './summarized-log.js';
export { traceIds, type TraceIdOf, traceParentOf } from './trace-id.js';
export { listenOnSharedPort } from './shared-port.js';
export { sendWarmUpRequests, type WarmUpCounts } from './warm-up-requests.js';
