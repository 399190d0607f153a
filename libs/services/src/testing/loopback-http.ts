/** An HTTP server on a free loopback port, for the tests of `overHttp`. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export interface LoopbackHttp {
  readonly url: string;
  readonly close: () => Promise<void>;
}

export type HttpHandler = (request: IncomingMessage, response: ServerResponse, body: string) => void;

export async function loopbackHttp(handle: HttpHandler): Promise<LoopbackHttp> {
  const server = createServer((request, response) => void text(request).then((body) => handle(request, response, body)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => new Promise((resolve) => server.close(() => resolve()).closeAllConnections()),
  };
}
