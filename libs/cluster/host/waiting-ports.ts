/**
 * Serves the HTTP and metrics ports of a host whose cluster has not started yet. The responses tell probes and users what the
 * host is waiting for.
 */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { PROBLEM_JSON, problemOf, traceIds } from '@app/http';
import { systemRandom } from '@app/time';

/**
 * Responds with 200 to /health/live, and with 503 to everything else. Returns a function that closes the port.
 * @throws EADDRINUSE and other bind errors
 */
export async function serveWaiting(address: Address, notReadyReason: () => string): Promise<() => Promise<void>> {
  const traceIdOf = traceIds(systemRandom);
  const respond: RequestListener = ({ url = '', headers }, response) => {
    response.setHeader('connection', 'close');
    if (/^\/health\/live\/?(\?|$)/.test(url)) {
      response.writeHead(200, { 'content-type': 'application/json' }).end('{"status":"live"}');
    } else {
      const problem = problemOf(new TriptychError('GATEWAY_STARTING', notReadyReason()), 503, traceIdOf(headers));
      response.writeHead(503, { 'content-type': PROBLEM_JSON, 'retry-after': '1' }).end(JSON.stringify(problem));
    }
  };
  const server = createServer(respond).listen({ host: address.host, port: address.port });
  await once(server, 'listening');
  return async () => {
    server.close().closeAllConnections();
    await once(server, 'close');
  };
}
