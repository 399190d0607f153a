import { once } from 'node:events';
import { Agent, createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { PortShare } from './port-share.js';
import { listenOnSharedPort } from './shared-port.js';

async function worker(name: string, port: number) {
  const http = createServer((_, response) => response.end(name));
  const extras = await listenOnSharedPort(http, { host: '127.0.0.1', port, isShared: true });
  onTestFinished(() => [http, ...extras].forEach((server) => server.close()));
  const events: string[] = [];
  for (const event of ['close', 'listening']) http.on(event, () => events.push(event));
  return { http, events, share: new PortShare(http, extras), port: (http.address() as AddressInfo).port };
}

async function request(port: number, agent: Agent | false = false): Promise<string> {
  const [response] = (await once(get({ host: '127.0.0.1', port, agent }), 'response')) as [IncomingMessage];
  return text(response);
}

it.runIf(process.platform === 'linux')('a worker that withdraws gets no connections until it rejoins', async () => {
  const first = await worker('first', 0);
  const kept = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => kept.destroy());
  await request(first.port, kept);
  await worker('second', first.port);
  const responders = async () => new Set(await Promise.all(Array.from({ length: 40 }, () => request(first.port))));
  for (const round of [1, 2]) {
    first.share.withdraw();
    expect(await responders()).toEqual(new Set(['second']));
    if (round === 1) expect([await request(first.port, kept), await request(first.port, kept)]).toEqual(['first', 'second']);
    first.share.rejoin();
    expect(await responders()).toEqual(new Set(['first', 'second']));
  }
  expect([first.events, first.http.maxRequestsPerSocket]).toEqual([[], 0]);

  first.share.withdraw();
  await responders();
  first.share.end();
  await new Promise((closed) => first.http.close(closed));
  expect(first.events).toEqual(['close']);
});
