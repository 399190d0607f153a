import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Test } from '@nestjs/testing';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessName } from './tokens.js';
import { recordedLog } from '../../observability/logging/testing/recorded-log.js';
import { FavoritesService, TriptychModule, type TriptychModuleOptions } from '../../../apps/gateway/src/nest.js';

const compile = (options: TriptychModuleOptions) =>
  Test.createTestingModule({ imports: [TriptychModule.forRootAsync({ useFactory: () => options })] }).compile();

/** Returns the options for a cluster whose only node drops every connection. */
async function unreachableCluster() {
  const node = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(node, 'listening');
  onTestFinished(() => void node.close());
  const seeds = [{ host: '127.0.0.1', port: (node.address() as AddressInfo).port }];
  return { seeds, clusterId: 'test', zone: 'zone-a', connectTimeoutMs: 20 };
}

it('an application starts although the cluster is down, and logs a warning', async () => {
  const { log, lines } = recordedLog();
  const app = await (await compile({ ...(await unreachableCluster()), log })).init();
  onTestFinished(() => app.close());
  expect(lines).toContainEqual(expect.objectContaining({ level: 'warn', msg: 'the cluster is not available yet' }));
  const context = {
    deadlineMs: performance.now() + 50,
    traceId: 'test',
    priority: 'read',
    principal: { kind: 'service', name: 'job' },
  } as const;
  await expect(firstValueFrom(app.get(FavoritesService).page({ user: 'ann', limit: 1 }, context))).rejects.toMatchObject({
    name: 'TriptychError',
  });
});

it('during a migration, an application does not start without the settings', async () => {
  const cluster = await unreachableCluster();
  const app = await compile({ ...cluster, log: recordedLog().log, migration: { seeds: cluster.seeds, cassandra: null } });
  await expect(app.init()).rejects.toThrow('could not be read within 20 ms');
  await app.close();
});

it('the options can be an object with getters, such as a configuration service', async () => {
  class Configuration {
    readonly clusterId = 'test';
    readonly seeds = '127.0.0.1:1';
    readonly #zone = 'zone-b';

    get zone(): string {
      return this.#zone;
    }
  }
  const app = await compile(new Configuration());
  onTestFinished(() => app.close());
  expect(app.get(ProcessName).zone).toBe('zone-b');
});

it.each(['', 'localhost', 'http://a1:7000'])('the seeds %j are rejected', async (seeds) => {
  await expect(compile({ seeds, clusterId: 'test', zone: 'zone-a' })).rejects.toThrow('host:port');
});
