/**
 * Warms up the forwarding code before the round robin listens. The requests go through a temporary round robin to a stub server,
 * so no gateway is involved.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { sendWarmUpRequests, type WarmUpCounts } from '@app/http';
import { createRoundRobin } from './round-robin-server.js';

const HOST = '127.0.0.1';
const ROUNDS = 1_000;
const TIMEOUT_MS = 2_000;

/** Rejects with the system error if it cannot listen on loopback. */
export async function warmUpRoundRobin(): Promise<WarmUpCounts> {
  const stub = createServer((request, response) => {
    request.resume().on('end', () => response.setHeader('content-type', 'application/json').end('{}'));
  });
  const roundRobin = createRoundRobin([{ host: HOST, port: await listen(stub) }]);
  const port = await listen(roundRobin);
  const counts = await sendWarmUpRequests(port, {
    list: 'any',
    body: '{}',
    rounds: ROUNDS,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  for (const server of [roundRobin, stub]) server.close().closeAllConnections();
  return counts;
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  return (server.address() as AddressInfo).port;
}
