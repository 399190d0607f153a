/** Runs the round robin as a separate process, so that it can be killed, paused and measured like the other processes. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { Cors, listenOnSharedPort } from '@app/http';
import { MetricsText, processMetrics, type ProcessNames, serveMetrics } from '@app/metrics';
import { SummarizedLog, createLogger } from '@app/logging';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { ConfigurationError, PROCESS_VARIABLES, roundRobinConfiguration } from '@app/environment';
import { disableFastApiCalls } from '@app/runtime';
import { systemClock } from '@app/time';
import { createRoundRobin } from './round-robin-server.js';
import { warmUpRoundRobin } from './round-robin-warm-up.js';

/** The number of requests rejected because of overload, by method. */
const shed = new Map<string, number>();

function metricsOf(names: ProcessNames): string {
  const text = new MetricsText();
  processMetrics(text, names);
  const counts = [...shed].map(([method, count]) => [{ method, route: '', status: '503' }, count] as const);
  text.counter('triptych_http_requests_total', 'Requests that the round robin rejected because of overload.', counts);
  return text.toString();
}

answerHelp(usageOfProcess('Forwards requests to the gateways in turn.', PROCESS_VARIABLES.roundRobin));
disableFastApiCalls();
try {
  const { nodeId, clusterId, host, httpPort, gateways, corsOrigins, logLevel, metrics, warmsUp } = roundRobinConfiguration(
    process.env,
  );
  const log = createLogger({ role: 'round-robin', node: nodeId }, logLevel);
  const rejections = new SummarizedLog(log, systemClock);
  const onOverload = (method: string): void => {
    shed.set(method, (shed.get(method) ?? 0) + 1);
    rejections.record('overload', {
      level: 'warn',
      message: 'request rejected',
      fields: { code: 'GATEWAY_OVERLOADED', status: 503 },
    });
  };
  const server = createRoundRobin(gateways, { cors: new Cors(corsOrigins), onOverload });
  process.once('disconnect', () => process.exit(1));
  let servers: readonly Server[] = [];
  process.once('SIGTERM', () => void Promise.all(servers.map((each) => once(each.close(), 'close'))).then(() => process.exit(0)));
  if (warmsUp) log.info(await warmUpRoundRobin(), 'warmed up');
  servers = [server, ...(await listenOnSharedPort(server, { host, port: httpPort }))];
  log.info({ host, port: httpPort, gateways }, 'listening');
  if (metrics !== undefined)
    serveMetrics(metrics, {
      metrics: () => metricsOf({ role: 'round-robin', node: nodeId, clusterId, release: null }),
      notReadyReason: () => null,
      log,
    });
  process.send?.({ type: 'listening', ports: { http: httpPort } });
} catch (error) {
  // The supervisor writes standard error to the log too.
  console.error(error instanceof ConfigurationError ? error.message : error);
  process.exit(1);
}
