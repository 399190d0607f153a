import { execFileSync } from 'node:child_process';
import { type AddressInfo, connect, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { listenOnSharedPort } from '@app/http';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { Listener } from './listener.js';

let gateway: TestGateway;
let extraServers: readonly Server[];
let port: number;
beforeEach(async () => {
  gateway = await testGateway();
  extraServers = await listenOnSharedPort(gateway.app.getHttpServer(), { host: '127.0.0.1', port: 0 });
  port = (gateway.app.getHttpServer().address() as AddressInfo).port;
});
afterEach(async () => {
  for (const server of extraServers) server.close();
  await gateway.close();
});

/** Devices request a list and hang up while this process is blocked, so their connections wait to be accepted. */
function comeAndGo(devices: number): void {
  const request = 'GET /v1/users/ada/favorites HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n';
  const device = `require('node:net').connect(${port}, '127.0.0.1', function () { this.write('${request}', () => this.destroy()); })`;
  execFileSync(process.execPath, ['-e', `for (let i = 0; i < ${devices}; i++) ${device}`]);
}

describe('the sockets of a gateway', () => {
  it('do not serve devices that hung up before they were accepted', async () => {
    comeAndGo(20);
    await until(() => gateway.counters.counts().abandoned === 20);
    expect(gateway.admission.state().lines.read.admitted).toBe(0);
    expect(gateway.counters.counts()).toEqual({ inFlight: 0, answered: {}, abandoned: 20 });
  });

  it.skipIf(process.platform !== 'linux')('accept several connections in an iteration of the event loop', async () => {
    let accepted = 0;
    gateway.app.getHttpServer().on('connection', () => accepted++);
    comeAndGo(160);
    let turns = 0;
    for (; accepted < 160; turns++) await new Promise((resolve) => setImmediate(resolve));
    expect(turns).toBeLessThan(80);
  });

  it("send data immediately (TCP_NODELAY) like Node's own, so that events are not delayed", () => {
    const sockets = [gateway.app.getHttpServer(), ...extraServers] as { noDelay?: boolean }[];
    expect(sockets.map(({ noDelay }) => noDelay)).toEqual(sockets.map(() => true));
  });

  it('all respond to a read after a half-close', async () => {
    const read = () => text(connect(port, '127.0.0.1').end('GET /v1/users/ada/favorites HTTP/1.0\r\n\r\n'));
    for (let i = 0; i < 32; i++) expect(await read()).toMatch(/^HTTP\/1\.1 200/);
  });

  it('are refused if the port is in use, also by another gateway', async () => {
    const another = await testGateway();
    await expect(another.app.get(Listener).listen(another.app, { host: '127.0.0.1', port })).rejects.toThrow('EADDRINUSE');
    await another.close();
  });
});
