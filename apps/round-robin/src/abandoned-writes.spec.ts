import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../libs/local-cluster/src/testing/condition.js';
import { createRoundRobin, type RoundRobinOptions } from './round-robin-server.js';

const HOST = '127.0.0.1';
const closers: (() => void)[] = [];
afterEach(() => closers.splice(0).forEach((close) => close()));

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  server.on('connection', (socket) => closers.push(() => socket.destroy()));
  closers.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

interface Scene {
  readonly device: Socket;
  /** What the gateway has received since the first request, and how its connection ended. */
  readonly gateway: { received: string; end?: string };
}

/** A device and a gateway that both have an open connection to the round robin. The gateway responds only to GET. */
async function scene(options: Partial<RoundRobinOptions> = {}): Promise<Scene> {
  const gateway: Scene['gateway'] = { received: '' };
  const server = createServer((socket) => {
    socket.setEncoding('utf8').on('data', (text: string) => {
      if (text.startsWith('GET')) socket.write('HTTP/1.1 204 No Content\r\n\r\n');
      else gateway.received += text;
    });
    socket.on('end', () => (gateway.end ??= 'FIN')).on('error', () => (gateway.end ??= 'RST'));
  });
  const device = connect(await listen(createRoundRobin([{ host: HOST, port: await listen(server) }], options)), HOST);
  closers.push(() => device.destroy());
  device.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  await once(device, 'data');
  return { device, gateway };
}

const HEAD = 'PUT /film HTTP/1.1\r\nHost: x\r\n';

describe('the round robin', () => {
  it.each([
    ['no body', '', `${HEAD}\r\n`, /PUT/],
    ['a body', '', `${HEAD}Content-Length: 2\r\n\r\n{}`, /{}/],
    ['a body whose end is late', `${HEAD}Content-Length: 2\r\n\r\n{`, '}', /{}/],
    ['a chunked body whose end is late', `${HEAD}Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n`, '0\r\n\r\n', /\n0\r\n/],
  ])('does not complete a write with %s if its client has hung up', async (_, early, late, completed) => {
    const { device, gateway } = await scene();
    device.write(early);
    await eventually('the beginning arrives', () => early === '' || gateway.received.includes('{'));
    // The round robin runs in this process, so it finds the request and the hang-up together.
    device.write(late);
    device.destroy();
    await eventually('the connection ends', () => gateway.end !== undefined);
    expect(gateway.received).not.toMatch(completed);
  });

  it.each([
    ['the client hangs up', {}, (device: Socket): unknown => device.destroy()],
    ['the gateway does not respond', { answerTimeoutMs: 500 }, (): void => {}],
  ])('resets the connection of a write when %s, so that nothing is delivered later', async (_, options, act) => {
    const { device, gateway } = await scene(options);
    device.write(`${HEAD}\r\n`);
    await eventually('the write arrives', () => gateway.received !== '');
    act(device);
    await eventually('the connection ends', () => gateway.end !== undefined);
    expect(gateway.end).toBe('RST');
  });

  it('releases a connection that the gateway closes after its response', async () => {
    const gateway = createServer((socket) =>
      socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}')),
    );
    const device = connect(await listen(createRoundRobin([{ host: HOST, port: await listen(gateway) }])), HOST);
    closers.push(() => device.destroy());
    let isClosed = false;
    const opened = (message: unknown): void => void (message as { socket: Socket }).socket.on('close', () => (isClosed = true));
    subscribe('net.client.socket', opened);
    onTestFinished(() => void unsubscribe('net.client.socket', opened));
    device.write(`${HEAD}\r\n`);
    expect(String(await once(device, 'data'))).toContain('200 OK');
    await eventually('the socket to the gateway is closed', () => isClosed);
  });
});
