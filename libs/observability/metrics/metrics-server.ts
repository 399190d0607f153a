/**
 * The metrics port of a process. It is read-only and needs no token, so that Prometheus and health probes can use it from other
 * machines.
 *
 *     GET /metrics         metrics for Prometheus
 *     GET /health/live     200 while the process responds
 *     GET /health/ready    200 if the process is ready, otherwise 503 with the reason; also at /health
 *
 * With `?scope=pod`, readiness covers every role of the host, and survives the loss of the quorum. Kubernetes has one readiness for
 * routing and for evictions, and it routes nothing if no pod is ready. The scope is a parameter instead of a path, so that the probe
 * still works after a rollback to a release that ignores it.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { respondTo, workerChannel } from '@app/runtime';
import { METRICS_TYPE } from './metrics-text.js';

export interface MetricsLog {
  error(details: object, message: string): void;
}

export interface MetricsPorts {
  readonly metrics: () => string | Promise<string>;
  /** Returns why the process is not ready, or null if it is. */
  readonly notReadyReason: () => string | null | Promise<string | null>;
  /** The same for `?scope=pod`. Default: `notReadyReason`. */
  readonly podNotReadyReason?: MetricsPorts['notReadyReason'];
  readonly log: MetricsLog;
}

export interface MetricsAddress {
  readonly host: string;
  readonly port: number;
}

/** A scraper sends one short request at a time. */
const LIMITS = { maxHeaderSize: 8 * 1024, headersTimeout: 10_000, requestTimeout: 10_000, connectionsCheckingInterval: 10_000 };
const CONNECTIONS_MAX = 100;

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Creates the server without starting it. */
export function metricsServer(ports: MetricsPorts): Server {
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    request.resume();
    const { status, type, body } = await answerTo(request, ports);
    const headers = {
      'content-type': type,
      'content-length': Buffer.byteLength(body),
      'cache-control': 'no-store',
      ...(status === 405 && { allow: 'GET, HEAD' }),
    };
    response.writeHead(status, headers).end(request.method === 'HEAD' ? undefined : body);
  };
  const server = createServer(LIMITS, (request, response) => void respond(request, response));
  server.maxConnections = CONNECTIONS_MAX;
  return server;
}

/**
 * Serves the metrics, and returns a function that closes the port. If the port is unavailable, the process continues without it,
 * because serving lists matters more and the alert for a missing target reports the failure.
 */
export function serveMetrics({ host, port }: MetricsAddress, ports: MetricsPorts): () => void {
  const server = metricsServer(ports);
  server.on('error', (error) => ports.log.error({ err: error, host, port }, 'could not open the metrics port'));
  server.listen({ host, port, exclusive: true });
  return () => {
    server.close();
    server.closeAllConnections();
  };
}

/** Returns the first reason that one of the checks finds, or null. */
export const firstNotReadyReason = async (checks: Iterable<MetricsPorts['notReadyReason']>): Promise<string | null> =>
  (await Promise.all([...checks].map(async (check) => check()))).find((reason) => reason !== null) ?? null;

/** One for each role that this process runs. */
const podChecks = new Set<MetricsPorts['notReadyReason']>();

/** Like `serveMetrics`, but a worker responds to its supervisor instead, which serves the metrics of the whole host. */
export function serveRoleMetrics(role: 'store' | 'gateway', address: MetricsAddress, ports: Required<MetricsPorts>): () => void {
  const channel = workerChannel();
  if (channel === null) {
    podChecks.add(ports.podNotReadyReason);
    const close = serveMetrics(address, { ...ports, podNotReadyReason: () => firstNotReadyReason(podChecks) });
    return () => {
      podChecks.delete(ports.podNotReadyReason);
      close();
    };
  }
  const metrics = async (): Promise<string | null> => {
    try {
      return await ports.metrics();
    } catch (error) {
      ports.log.error({ err: error }, 'the metrics could not be read');
      return null;
    }
  };
  const cancels = [
    respondTo(channel, `${role} metrics`, metrics),
    respondTo(channel, `${role} obstacle`, ports.notReadyReason),
    respondTo(channel, `${role} pod obstacle`, ports.podNotReadyReason),
  ];
  return () => cancels.forEach((cancel) => cancel());
}

async function answerTo(
  { method, url = '' }: IncomingMessage,
  { metrics, notReadyReason, podNotReadyReason = notReadyReason, log }: MetricsPorts,
): Promise<Answer> {
  const [path, query] = url.split('?', 2);
  if (method !== 'GET' && method !== 'HEAD') return plain(405, 'This port is read-only.');
  try {
    switch (path) {
      case '/metrics':
        return { status: 200, type: METRICS_TYPE, body: await metrics() };
      case '/health/live':
        return health(200, { status: 'live' });
      case '/health':
      case '/health/ready': {
        const detail = await (new URLSearchParams(query).get('scope') === 'pod' ? podNotReadyReason() : notReadyReason());
        return detail === null ? health(200, { status: 'ready' }) : health(503, { status: 'not ready', detail });
      }
      default:
        return plain(404, 'This port serves /metrics, /health, /health/live and /health/ready.');
    }
  } catch (error) {
    log.error({ err: error }, 'the metrics could not be read');
    return plain(500, 'The metrics could not be read. See the log for the cause.');
  }
}

const plain = (status: number, text: string): Answer => ({ status, type: 'text/plain; charset=utf-8', body: `${text}\n` });
const health = (status: number, body: object): Answer => ({ status, type: 'application/json', body: JSON.stringify(body) });
