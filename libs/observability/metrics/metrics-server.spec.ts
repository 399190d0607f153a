import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { metricsServer, serveMetrics, serveRoleMetrics, type MetricsPorts } from './metrics-server.js';

const HOST = '127.0.0.1';
const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

async function started(over: Partial<MetricsPorts> = {}) {
  const errors: string[] = [];
  const log = { error: (_: object, message: string) => void errors.push(message) };
  const server: Server = metricsServer({ metrics: () => 'one 1\n', notReadyReason: () => null, log, ...over }).listen(0, HOST);
  await once(server, 'listening');
  ends.push(() => server.close());
  const { port } = server.address() as AddressInfo;
  const ask = async (path: string, method = 'GET') => {
    const answer = await fetch(`http://${HOST}:${port}${path}`, { method });
    return { status: answer.status, type: answer.headers.get('content-type'), text: await answer.text() };
  };
  return { ask, errors, port };
}

it('serves metrics to Prometheus, and nothing but reads', async () => {
  const { ask } = await started();
  expect(await ask('/metrics?x=1')).toEqual({ status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', text: 'one 1\n' });
  expect(await ask('/metrics', 'HEAD')).toMatchObject({ status: 200, text: '' });
  expect([await ask('/metrics', 'POST'), await ask('/health', 'DELETE'), await ask('/admin/state')]).toMatchObject([
    { status: 405 },
    { status: 405 },
    { status: 404 },
  ]);
});

it('tells probes whether the process lives and whether it serves in full', async () => {
  let reason: string | null = 'the disk is full';
  const { ask } = await started({ notReadyReason: () => reason });
  expect(await ask('/health/live')).toMatchObject({ status: 200, text: '{"status":"live"}' });
  for (const path of ['/health', '/health/ready'])
    expect(await ask(path)).toMatchObject({ status: 503, text: '{"status":"not ready","detail":"the disk is full"}' });
  reason = null;
  for (const path of ['/health', '/health/ready'])
    expect(await ask(path)).toMatchObject({ status: 200, text: '{"status":"ready"}' });
});

it('answers 500 if the metrics cannot be read, and logs why', async () => {
  const { ask, errors } = await started({
    metrics: () => {
      throw new Error('no statistics');
    },
  });
  expect(await ask('/metrics')).toMatchObject({ status: 500 });
  expect(errors).toEqual(['the metrics could not be read']);
  expect(await ask('/health')).toMatchObject({ status: 200 });
});

it('a process whose metrics port is in use goes on, and logs it', async () => {
  const { port } = await started();
  const log = { error: vi.fn<(details: object, message: string) => void>() };
  ends.push(serveMetrics({ host: HOST, port }, { metrics: () => '', notReadyReason: () => null, log }));
  await vi.waitFor(
    () => expect(log.error).toHaveBeenCalledWith(expect.objectContaining({ port }), 'could not open the metrics port'),
    30_000,
  );
});

it('listens until it is closed', async () => {
  const free = createServer().listen(0, HOST);
  await once(free, 'listening');
  const { port } = free.address() as AddressInfo;
  await new Promise((resolve) => free.close(resolve));
  const end = serveMetrics(
    { host: HOST, port },
    { metrics: () => 'one 1\n', notReadyReason: () => null, log: { error: () => {} } },
  );
  ends.push(end);
  const status = () =>
    fetch(`http://${HOST}:${port}/metrics`).then(
      (answer) => answer.status,
      () => null,
    );
  await vi.waitFor(async () => expect(await status()).toBe(200), 30_000);
  end();
  await vi.waitFor(async () => expect(await status()).toBeNull(), 30_000);
});

it('tells the probe of a pod about every role of the process, with the reason', async () => {
  const reasons: Record<string, string | null> = { store: 'it is syncing', gateway: null };
  let port = 0;
  for (const role of ['store', 'gateway'] as const) {
    const free = createServer().listen(0, HOST);
    await once(free, 'listening');
    ({ port } = free.address() as AddressInfo);
    await once(free.close(), 'close');
    const ports = { metrics: () => '', notReadyReason: () => 'no quorum', podNotReadyReason: () => reasons[role]!, log: console };
    ends.push(serveRoleMetrics(role, { host: HOST, port }, ports));
  }
  const ready = async (query: string) => (await fetch(`http://${HOST}:${port}/health/ready${query}`)).json();
  expect(await vi.waitFor(() => ready('?scope=pod'), 10_000)).toEqual({ status: 'not ready', detail: 'it is syncing' });
  reasons['store'] = null;
  expect([await ready('?scope=pod'), await ready('')]).toEqual([
    { status: 'ready' },
    { status: 'not ready', detail: 'no quorum' },
  ]);
});
