import 'reflect-metadata';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { PATTERNS } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient } from '@app/wire';
import { WireExceptionFilter, WireTransport } from '@app/wire/nest';
import { NestFactory } from '@nestjs/core';
import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { processIdentity } from '../adapters/process-identity.js';
import { StoreNode } from '../node/store-node.js';
import { startNode } from '../server/start-node.js';
import { StoreModule } from './store.module.js';

const HOST = '127.0.0.1';
const ROW = { table: 'notes', row: 'ann' };

it('gives a Nest microservice the node, and answers clients there', async () => {
  const directory = mkdtempSync(`${tmpdir()}/store-module-`);
  const tables = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100, counted: true }] as const;
  const running = await startNode({ zone: 'zone-a', directory, tables });
  const ports = { network: tcpNetwork(), clock: systemClock, random: systemRandom };
  const identityOf = (name: string) => processIdentity({ clusterId: 'store', name, role: 'store', tables });
  const strategy = new WireTransport({
    ...ports,
    identity: identityOf('hosted'),
    address: { host: HOST, port: 0 },
    drainGraceMs: 0,
    report: () => {},
  });
  const app = await NestFactory.createMicroservice(StoreModule.forNode(running.node), { strategy, logger: false });
  app.useGlobalFilters(new WireExceptionFilter());
  await app.listen();
  const client = new WireClient({ ...ports, identity: identityOf('client'), address: { host: HOST, port: strategy.port! } });
  const ask = (pattern: string, payload: object) => firstValueFrom(client.call(pattern, payload, running.context()));
  try {
    expect(app.get(StoreNode)).toBe(running.node);
    const { deltas } = (await ask(PATTERNS.prepareAll, { ...ROW, items: [{ item: 'milk', value: new Uint8Array(1) }] })) as {
      deltas: Uint8Array[];
    };
    await ask(PATTERNS.commitAll, { ...ROW, deltas });
    expect(await ask(PATTERNS.count, ROW)).toMatchObject({ sets: expect.any(Array) as unknown });
    expect(await ask(PATTERNS.ring, {})).toMatchObject({ members: [{ node: 'zone-a' }] });
    expect(await ask(PATTERNS.watch, ROW)).toMatchObject({ kind: 'full', items: [{ item: 'milk' }] });
    await expect(ask(PATTERNS.count, { ...ROW, table: 'unheard-of' })).rejects.toMatchObject({ code: 'STORE_TABLE_UNKNOWN' });
  } finally {
    client.close();
    await app.close();
    await running.stop(0);
    rmSync(directory, { recursive: true });
  }
});
