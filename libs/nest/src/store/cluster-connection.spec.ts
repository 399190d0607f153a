import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Test } from '@nestjs/testing';
import CircuitBreaker from 'opossum';
import { expect, it, onTestFinished, vi } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { gatewayConfiguration } from '@app/environment';
import { type RunningNode, startNode } from '@app/store/server';
import { ENVIRONMENT, start, TEST_SECRETS } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { CONFIGURATION, SECRETS } from '../configuration/gateway-options.js';
import { GatewayModule } from '../../../../apps/gateway/src/gateway.module.js';
import type { ClusterConnection } from './cluster-connection.js';
import { StoreConnection } from './store-connection.js';

const HOST = '127.0.0.1';

it('a favorites request passes through an opossum breaker, which a dead store node opens and a restarted one closes', async () => {
  const spies = {
    fire: vi.spyOn(CircuitBreaker.prototype, 'fire'),
    open: vi.spyOn(CircuitBreaker.prototype, 'open'),
    close: vi.spyOn(CircuitBreaker.prototype, 'close'),
    shutdown: vi.spyOn(CircuitBreaker.prototype, 'shutdown'),
  };
  onTestFinished(() => void vi.restoreAllMocks());
  const breakers = (method: keyof typeof spies): string[] =>
    spies[method].mock.contexts.map((breaker) => (breaker as CircuitBreaker).name);

  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-circuits-'));
  const startAt = (port: number): Promise<RunningNode> =>
    startNode({ clusterId: 'test', zone: 'zone-a', directory, tables: STORED_TABLES, host: HOST, port });
  let node = await startAt(0);
  onTestFinished(() => node.stop(0).then(() => rmSync(directory, { recursive: true })));
  const { port } = node.address;
  const { members } = node.node.ring();
  const [reads, writes] = [`store-read/${members[0]!.node}`, `store-write/${members[0]!.node}`];

  // This gateway differs from a production gateway only in where it reads its variables and secrets.
  const variables = {
    TRIPTYCH_SEEDS: `${HOST}:${port}`,
    TRIPTYCH_MEMBERS: JSON.stringify(members),
    TRIPTYCH_REPLICATION_FACTOR: '1',
  };
  const builder = Test.createTestingModule({ imports: [GatewayModule.forRoot({ environment: {} })] });
  builder.overrideProvider(CONFIGURATION).useValue(gatewayConfiguration({ ...ENVIRONMENT, ...variables }));
  const app = await start(builder.overrideProvider(SECRETS).useValue(TEST_SECRETS));
  const status = async (method: 'GET' | 'PUT', film = ''): Promise<number> =>
    (await app.inject({ method, url: `/v1/users/ada/favorites${film}` })).statusCode;
  const circuits = () => app.get<StoreConnection, ClusterConnection>(StoreConnection).state().circuits;
  const stateAfterRead = async (): Promise<string | undefined> => {
    await status('GET');
    return circuits().find(({ circuit }) => circuit === reads)?.state;
  };
  const patiently = { timeout: 20_000, interval: 10 };

  try {
    await expect.poll(() => status('PUT', '/heat-1995'), patiently).toBe(200);
    await expect.poll(() => status('GET'), patiently).toBe(200);
    spies.fire.mockClear();
    await expect.poll(() => status('PUT', '/ran-1985'), patiently).toBe(200);
    await expect.poll(() => status('GET'), patiently).toBe(200);
    expect(breakers('fire')).toEqual(expect.arrayContaining([reads, writes]));
    expect(new Set(circuits().map(({ machine }) => machine))).toEqual(new Set(['opossum']));

    await node.stop(0);
    await expect.poll(stateAfterRead, patiently).toBe('open');
    expect(breakers('open')).toContain(reads);

    node = await startAt(port);
    await expect.poll(stateAfterRead, patiently).toBe('closed');
    expect(breakers('close')).toContain(reads);
  } finally {
    await app.close();
  }
  expect(breakers('shutdown')).toEqual(expect.arrayContaining([reads, writes]));
}, 90_000);
