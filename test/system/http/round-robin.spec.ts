/** Raw HTTP through the round robin to a real gateway: what one of them gets right alone can still go wrong between them. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { RETRY_TOKEN_MAX_LENGTH, SESSION_TOKEN_MAX_LENGTH } from '@app/list-store';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createRoundRobin } from '../../../apps/round-robin/src/round-robin-server.js';
import { testGateway, type TestGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../apps/gateway/src/testing/until.js';

const LIST = '/v1/users/ada/favorites';

let gateway: TestGateway;
let gatewayPort: number;
let roundRobin: Server;
let client: Socket;
let received: string;
let failure: Error | null;
beforeEach(async () => {
  gateway = await testGateway();
  const { hostname: host, port } = new URL(await gateway.listen());
  gatewayPort = Number(port);
  roundRobin = createRoundRobin([{ host, port: gatewayPort }]);
  await once(roundRobin.listen(0, '127.0.0.1'), 'listening');
  [received, failure] = ['', null];
  client = connect((roundRobin.address() as AddressInfo).port, '127.0.0.1');
  client.on('data', (chunk) => (received += String(chunk))).on('error', (error) => (failure = error));
});
afterEach(async () => {
  client.destroy();
  roundRobin.close();
  roundRobin.closeAllConnections();
  await gateway.close();
});

it.each([
  ['9 kB', 9_000, ''],
  ['300 kB', 300_000, ''],
  ['4 MB', 4_000_000, ''],
  ['4 MB on a connection that ends then', 4_000_000, 'Connection: close\r\n'],
])('a body of %s gets 413, read by a client that sends all of it first', async (_, bytes, header) => {
  client.pause();
  client.write(
    `PUT ${LIST}/heat-1995 HTTP/1.1\r\nHost: x\r\n${header}Content-Type: application/json\r\nContent-Length: ${bytes}\r\n\r\n`,
  );
  await new Promise((sent) => client.write('x'.repeat(bytes), sent));
  client.resume();
  await until(() => received.endsWith('}'));
  expect(received).toMatch(/^HTTP\/1\.1 413 [^]*"code":"BODY_TOO_LARGE"/);
  if (header !== '') await until(() => client.closed);
  expect(failure).toBeNull();
});

it('writes that were sent at once take effect in their order', async () => {
  const write = (method: string, film: string) => `${method} ${LIST}/${film} HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n`;
  const films = Array.from({ length: 20 }, (_, at) => `film-${at}`);
  client.write(films.map((film) => write('PUT', film) + write('DELETE', film)).join(''));
  await until(() => received.match(/HTTP\/1\.1 20[04]/g)?.length === 40);
  expect((await gateway.ask('GET', LIST)).body.items).toEqual([]);
});

it.each([
  ['GET / HTTP/1.1\r\n\r\n', 400],
  ['GET / HTTP/1.1\r\nHost: x\r\nExpect: nothing\r\n\r\n', 417],
])('%j gets the problem of the gateway', async (request, status) => {
  client.write(request);
  await until(() => received.endsWith('}'));
  expect(received).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*application/problem\\+json[^]*"code":"REQUEST_INVALID"`));
});

it.each(['GET /health/ready', 'HEAD /health/live', 'OPTIONS /', `PUT ${LIST}/heat-1995`])(
  '%s as HTTP/1.0 without Host gets the status that it gets at a gateway',
  async (line) => {
    const statusAt = async (port: number): Promise<string> => {
      const socket = connect(port, '127.0.0.1');
      socket.write(`${line} HTTP/1.0\r\n\r\n`);
      return (await text(socket)).split(' ')[1]!;
    };
    const status = await statusAt((roundRobin.address() as AddressInfo).port);
    expect(status).not.toBe('400');
    if (!line.startsWith('PUT')) expect(status).toBe(await statusAt(gatewayPort));
  },
);

it('headers as long as the largest tokens reach the gateway', async () => {
  const padding = 'x'.repeat(RETRY_TOKEN_MAX_LENGTH + SESSION_TOKEN_MAX_LENGTH);
  client.write(`GET ${LIST} HTTP/1.1\r\nHost: x\r\nX-Padding: ${padding}\r\n\r\n`);
  await until(() => received.includes('\r\n'));
  expect(received).toMatch(/^HTTP\/1.1 200 /);
});

it('a batch that is too large gets 413 before its body is sent', async () => {
  client.write(`POST ${LIST} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 230000\r\n\r\n{`);
  await until(() => received.endsWith('}'));
  expect(received).toMatch(/^HTTP\/1\.1 413 [^]*"code":"BODY_TOO_LARGE"/);
});
