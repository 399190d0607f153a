/** An application with declared lists in memory, and the devices of the user ann. */
import type { DynamicModule, INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import supertest from 'supertest';
import { onTestFinished } from 'vitest';
import { createClient, type FetchLike } from '@app/client';
import { type Conflict, createOfflineClient, type ListChange } from '@app/client/offline';
import { FakeServices } from '@app/films/testing';
import { systemClock } from '@app/time';
import { GatewayModule, TriptychModule } from '../nest.js';
import { createTestGateway } from './create-test-gateway.js';
import { withMemoryStore } from './with-memory-store.js';

/** @param kind `application` is an existing application on Express. In both kinds, `Bearer NAME` is the user NAME. */
export async function listApplication(lists: DynamicModule, kind: 'gateway' | 'application' = 'gateway') {
  const fakes = new FakeServices(systemClock);
  const principalOf = ({ headers }: { headers: { authorization: string } }) =>
    ({ kind: 'device', name: headers.authorization.slice('Bearer '.length) }) as const;
  const root = kind === 'gateway' ? GatewayModule.forRoot() : TriptychModule.forRoot({ principalOf });
  const builder = Test.createTestingModule({ imports: [root, lists] });
  const app: INestApplication =
    kind === 'gateway'
      ? await createTestGateway(builder, { fakes, accessControl: true })
      : (await withMemoryStore(builder, { fakes }).compile()).createNestApplication({ logger: false });
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  const options = { gateways: [url], user: 'ann', token: () => 'ann' };
  const device = createClient(options);

  const network = { isOnline: true };
  const stored = new Map<string, string>();
  const conflicts: Conflict<ListChange>[] = [];
  const send: FetchLike = (to, init) =>
    network.isOnline ? fetch(to, init as RequestInit) : Promise.reject(new TypeError('offline'));
  const offline = createOfflineClient<ListChange>({
    ...options,
    fetch: send,
    queueStorage: {
      getItem: (key) => stored.get(key),
      setItem: (key, text) => stored.set(key, text),
      removeItem: (key) => stored.delete(key),
    },
    onConflict: (conflict) => conflicts.push(conflict),
  });
  /** Makes the changes without a network, and then sends them. */
  const queued = async (changes: () => Promise<unknown>): Promise<void> => {
    network.isOnline = false;
    await changes();
    await offline.queue.flush().catch(() => {});
    network.isOnline = true;
    await offline.queue.flush();
  };
  onTestFinished(async () => {
    device.close();
    offline.close();
    app.getHttpServer().closeAllConnections();
    await app.close();
  });
  const http = supertest.agent(url).set('authorization', 'Bearer ann');
  return { app, fakes, url, http, device, offline, queued, conflicts };
}
