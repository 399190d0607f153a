import 'reflect-metadata';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { storeConfiguration } from '@app/environment';
import { finishStoreNode } from '@app/favorites-service';
import { rolesOfVariables } from '@app/host';
import { freePortBlock } from '@app/local-cluster';
import { LiveSettings } from '@app/settings';
import { RUNNING_NODE } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { createServerApplication } from './server.module.js';

const HOST = '127.0.0.1';

/** Starts the only host of a cluster, and waits until it is ready. */
async function startHost({ hasAgent = false } = {}) {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-server-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const secret = path.join(directory, 'secret');
  writeFileSync(secret, 'ab'.repeat(32), { mode: 0o600 });
  const port = await freePortBlock(HOST, 6);
  const { store, gateway } = rolesOfVariables(
    {
      TRIPTYCH_CLUSTER_ID: 'test',
      TRIPTYCH_NODE_ID: 'a1',
      TRIPTYCH_ZONE: 'a',
      TRIPTYCH_REGION: 'local',
      TRIPTYCH_MEMBERS: JSON.stringify([{ node: 'a1', zone: 'a', region: 'local', host: HOST, port: port + 1, weight: 1 }]),
      TRIPTYCH_SEEDS: `${HOST}:${port + 1}`,
      TRIPTYCH_REPLICATION_FACTOR: '1',
      TRIPTYCH_PORT_HTTP: String(port),
      TRIPTYCH_PORT_WIRE: String(port + 1),
      TRIPTYCH_PORT_ADMIN: String(port + 2),
      TRIPTYCH_DATA_DIR: path.join(directory, 'data'),
      TRIPTYCH_SECRET_FILE: secret,
      TRIPTYCH_ADMIN_TOKEN_FILE: secret,
      TRIPTYCH_WARM_UP: 'off',
      TRIPTYCH_LOG_LEVEL: 'silent',
      ...(hasAgent && {
        TRIPTYCH_CLUSTER_DIR: path.join(directory, 'cluster'),
        TRIPTYCH_ADMIN_SEEDS: `${HOST}:${port + 2}`,
        TRIPTYCH_ADVERTISE: HOST,
      }),
    },
    undefined,
  );
  const die = vi.fn<() => void>();
  const options = {
    configuration: storeConfiguration(store!),
    adminToken: () => 'ab'.repeat(32),
    log: pino({ enabled: false }),
    die,
  };
  const app = await createServerApplication(
    { ...options, release: null, tracing: null, signal: new AbortController().signal },
    gateway!,
  );
  await app.startAllMicroservices();
  await app.listen(port, HOST);
  const { server, engine } = app.get<RunningNode>(RUNNING_NODE);
  const url = `http://${HOST}:${port}`;
  await vi.waitFor(async () => expect((await fetch(`${url}/health/ready`, { method: 'HEAD' })).status).toBe(200), 30_000);
  return { app, url, server, engine, die };
}

it('a new host with remote operation starts, although its gateway can ask no other store node about access control', async () => {
  const { app, url } = await startHost({ hasAgent: true });
  expect((await fetch(`${url}/v1/users/ann/favorites`)).status).toBe(200);
  await app.close();
  await finishStoreNode(app);
});

it('a store node takes the settings from the gateway of its process, without waiting for a poll', async () => {
  const { app } = await startHost({ hasAgent: true });
  const setRate = vi.spyOn(app.get<RunningNode>(RUNNING_NODE).node, 'setRebuildRate');
  const change = { version: 1, after: 0, atMs: 0, by: 'ann', set: { 'rebuild-rate': '2MB/s' } };
  const item = { item: '000000001-00000000', value: Buffer.from(JSON.stringify(change)), position: 'a', writtenAtMs: 0 };
  app.get(LiveSettings).take({ kind: 'full', items: [item], seen: new Uint8Array(0) });
  expect(setRate).toHaveBeenLastCalledWith(2_000_000);
  await app.close();
  await finishStoreNode(app);
});

it('a gateway writes through the store node of its process without a connection, and drains before that node', async () => {
  const { app, url, server, engine, die } = await startHost();
  // The shutdown begins as the add arrives, before the gateway has called the store node.
  const direct = vi.spyOn(server, 'directCallEnded');
  const closed = new Promise((resolve) => app.getHttpServer().prependOnceListener('request', () => resolve(app.close())));
  const added = await fetch(`${url}/v1/users/ann/favorites/alien-1979`, { method: 'PUT' });
  expect(await added.json()).toMatchObject({ filmId: 'alien-1979' });
  expect(direct).toHaveBeenCalled();
  await closed;
  await finishStoreNode(app);
  expect([engine.state, die.mock.calls]).toEqual(['closed', []]);
});
