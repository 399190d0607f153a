import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

const FILM = '/v1/users/ada/favorites/heat-1995';

let gateway: TestGateway;
let port: number;
const clients: Socket[] = [];
beforeEach(async () => {
  gateway = await testGateway();
  port = Number(new URL(await gateway.listen()).port);
});
afterEach(() => {
  for (const socket of clients.splice(0)) socket.destroy();
  return gateway.close();
});

/** A client that never closes its end of the connection. */
function client(): Socket & { received: string } {
  const socket = Object.assign(connect({ port, host: '127.0.0.1', allowHalfOpen: true }), { received: '' });
  socket.on('data', (chunk) => (socket.received += String(chunk))).on('error', () => {});
  clients.push(socket);
  return socket;
}
const problemIn = (text: string): unknown => JSON.parse(text.slice(text.indexOf('{')));

describe('what Node would refuse by itself', () => {
  it.each([
    [
      'an expectation that nobody can meet',
      `PUT ${FILM} HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nExpect: nothing\r\n\r\n`,
      417,
    ],
    ['HTTP/1.1 without a host', 'GET /health/live HTTP/1.1\r\n\r\n', 400],
  ])('%s gets a problem', async (_, request, status) => {
    const socket = client();
    socket.write(request);
    await until(() => socket.received.endsWith('}'));
    expect(socket.received).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*application/problem\\+json`));
    expect(problemIn(socket.received)).toMatchObject({ status, code: 'REQUEST_INVALID' });
  });

  it('HTTP/1.0 needs no host, as with simple health checks', async () => {
    const socket = client();
    socket.write('GET /health/live HTTP/1.0\r\n\r\n');
    await until(() => socket.received.endsWith('}'));
    expect(socket.received).toMatch(/^HTTP\/1\.1 200 /);
  });
});

describe('a request that does not end', () => {
  it('may take 15 seconds', () => {
    const { requestTimeout, headersTimeout } = gateway.app.getHttpServer() as Server;
    expect([requestTimeout, headersTimeout]).toEqual([15_000, 15_000]);
  });

  it.each([
    ['headers', `PUT ${FILM} HTTP/1.1\r\nHost: x\r\nCont`],
    ['the body', `PUT ${FILM} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 20\r\n\r\n{`],
  ])('gets 408 within %s, and its connection is closed even if the client keeps it', async (_, half) => {
    Object.assign(gateway.app.getHttpServer() as Server, { requestTimeout: 50, headersTimeout: 50 });
    const socket = client();
    socket.write(half);
    await until(() => socket.received.endsWith('}'));
    expect(problemIn(socket.received)).toMatchObject({ status: 408, detail: 'the request did not arrive in time' });
    expect(socket.closed).toBe(false);
    gateway.clock.advance(1_000);
    // The client notices that the connection is closed only when it sends more data.
    await until(() => (socket.write('x'), socket.closed));
  });
});

describe('a body that is too large', () => {
  it.each([
    ['with a length', `Content-Length: ${4 << 20}`, 'x'.repeat(4 << 20)],
    ['in chunks', 'Transfer-Encoding: chunked', `${(4 << 20).toString(16)}\r\n${'x'.repeat(4 << 20)}\r\n0\r\n\r\n`],
  ])('%s gets a 413 that a client can read that sends all of it first', async (_, length, body) => {
    const socket = client();
    socket.pause();
    socket.write(`PUT ${FILM} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n${length}\r\n\r\n`);
    if (!socket.write(body)) await once(socket, 'drain');
    socket.resume();
    await until(() => socket.received.endsWith('}'));
    expect(problemIn(socket.received)).toMatchObject({ status: 413, code: 'BODY_TOO_LARGE' });
    socket.received = '';
    socket.write('GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n');
    await until(() => socket.received.endsWith('}'));
    expect(socket.received).toMatch(/^HTTP\/1\.1 200 /);
  });
});

it('a connection on which nothing was ever sent is closed without an answer', async () => {
  Object.assign(gateway.app.getHttpServer() as Server, { requestTimeout: 50, headersTimeout: 50 });
  const socket = client();
  await once(socket, 'end');
  expect(socket.received).toBe('');
});

it('a client that wants its connection closed reads the 413 too, and is not reset', async () => {
  const socket = client();
  const errors: Error[] = [];
  socket.on('error', (error) => errors.push(error));
  socket.write(
    `PUT ${FILM} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: ${4 << 20}\r\n\r\n`,
  );
  socket.write('x'.repeat(4 << 20));
  await once(socket, 'end');
  expect([problemIn(socket.received), errors]).toMatchObject([{ status: 413 }, []]);
});

it('an idle connection stays open for the time that is set, which clients are told', async () => {
  const patient = await testGateway({ environment: { TRIPTYCH_KEEP_ALIVE_MS: '620000' } });
  const { headers } = await fetch(`${await patient.listen()}/health/live`);
  expect(headers.get('keep-alive')).toBe('timeout=620');
  await patient.close();
});

describe('requests sent at once on one connection', () => {
  it.each([
    ['PUT', 'DELETE', 'GET'],
    ['PUT', 'PATCH', 'DELETE'],
    ['GET', 'PUT', 'GET'],
  ])('take effect in their order: %s, %s, %s', async (...methods) => {
    // All three must end within the request timeout, which counts from their arrival.
    gateway.store.delayMs = 500;
    const socket = client();
    const body = '{"position":"first"}';
    const sent = methods.map((method) => {
      const [url, content] = method === 'GET' ? ['/v1/users/ada/favorites', ''] : [FILM, method === 'PATCH' ? body : ''];
      return `${method} ${url} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${content.length}\r\n\r\n${content}`;
    });
    socket.write(sent.join(''));
    const answers = () => socket.received.match(/HTTP\/1\.1 \d+/g) ?? [];
    for (const at of methods.keys()) {
      await until(() => gateway.clock.pending === 1);
      expect(answers()).toHaveLength(at);
      gateway.clock.advance(500);
      await until(() => answers().length === at + 1);
    }
    expect(answers()).toEqual(methods.map((method) => `HTTP/1.1 ${method === 'DELETE' ? 204 : 200}`));
  });
});
