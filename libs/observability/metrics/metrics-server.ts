/**
 * The metrics port of a process. It is read-only and needs no token, so that Prometheus and health probes can use it from other
 * machines.
 *
 *     GET /metrics         metrics for Prometheus
 *     GET /health/live     200 while the process responds
 *     GET /health/ready    200 if the process is ready, otherwise 503 with the reason; also at /health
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
  readonly obstacle: () => string | null | Promise<string | null>;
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

/** Like `serveMetrics`, but a worker responds to its supervisor instead, which serves the metrics of the whole host. */
export function serveRoleMetrics(
  role: 'store' | 'gateway',
  address: MetricsAddress,
  ports: { readonly metrics: () => string; readonly obstacle: () => string | null; readonly log: MetricsLog },
): () => void {
  const channel = workerChannel();
  if (channel === null) return serveMetrics(address, ports);
  const metrics = (): string | null => {
    try {
      return ports.metrics();
    } catch (error) {
      ports.log.error({ err: error }, 'the metrics could not be read');
      return null;
    }
  };
  const cancels = [respondTo(channel, `${role} metrics`, metrics), respondTo(channel, `${role} obstacle`, ports.obstacle)];
  return () => cancels.forEach((cancel) => cancel());
}

async function answerTo({ method, url = '' }: IncomingMessage, { metrics, obstacle, log }: MetricsPorts): Promise<Answer> {
  if (method !== 'GET' && method !== 'HEAD') return plain(405, 'This port is read-only.');
  try {
    switch (url.split('?', 1)[0]) {
      case '/metrics':
        return { status: 200, type: METRICS_TYPE, body: await metrics() };
      case '/health/live':
        return health(200, { status: 'live' });
      case '/health':
      case '/health/ready': {
        const detail = await obstacle();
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
