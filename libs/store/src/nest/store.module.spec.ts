import 'reflect-metadata';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { BACKUP_ROLE, PATTERNS, type TriptychError } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient, type WireReport } from '@app/wire';
import { WireExceptionFilter, WireTransport } from '@app/wire/nest';
import { NestFactory } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { finalize, firstValueFrom, lastValueFrom, tap } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { processIdentity } from '../adapters/process-identity.js';
import { StoreNode } from '../node/store-node.js';
import type { RunningNode, StartNodeOptions } from '../server/create-node.js';
import { startNode } from '../server/start-node.js';
import { StoreTransport } from './store-transport.js';
import { StoreModule } from './store.module.js';
import { RUNNING_NODE } from './tokens.js';

const HOST = '127.0.0.1';
const ROW = { table: 'notes', row: 'ann', item: 'x' };
const tables = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100, counted: true }] as const;
const ports = { network: tcpNetwork(), clock: systemClock, random: systemRandom };

async function inNest(options: StartNodeOptions): Promise<RunningNode> {
  const module = await Test.createTestingModule({ imports: [StoreModule.forRoot(options)] }).compile();
  const app = module.createNestMicroservice({ strategy: module.get(StoreTransport) });
  await app.listen();
  return { ...app.get<RunningNode>(RUNNING_NODE), stop: () => app.close() };
}

async function started(start: typeof startNode) {
  const directory = mkdtempSync(`${tmpdir()}/store-module-`);
  const reports: WireReport[] = [];
  const running = await start({ zone: 'zone-a', directory, tables, report: (report) => reports.push(report) });
  onTestFinished(() => running.stop(0).then(() => rmSync(directory, { recursive: true })));
  const callerOf = (role: string) => {
    const identity = processIdentity({ clusterId: 'store', name: role, role, tables });
    const client = new WireClient({ ...ports, identity, address: running.address });
    onTestFinished(() => client.close());
    return (pattern: string, payload: unknown) => client.call(pattern, payload, running.context());
  };
  return { running, reports, callerOf };
}

it('responds to every message and role as a node without Nest does, and keeps the same statistics', async () => {
  const payloads = [undefined, { table: 'unheard-of' }, { ...ROW, items: [], deltas: [], fromSlot: 0, toSlot: 1, limit: 1 }];
  const transcriptOf = async (start: typeof startNode) => {
    const { running, reports, callerOf } = await started(start);
    // A scan fails until the node has synced its slots.
    await vi.waitFor(() => running.node.scan(payloads[2] as never), { timeout: 30_000 });
    const responses: Record<string, unknown> = {};
    for (const role of ['gateway', 'store', BACKUP_ROLE]) {
      const call = callerOf(role);
      await firstValueFrom(call(PATTERNS.ring, {}));
      for (const pattern of [...Object.values(PATTERNS), 'store.unknown']) {
        for (const [i, payload] of payloads.entries()) {
          responses[`${role} ${pattern} ${i}`] = await firstValueFrom(call(pattern, payload)).then(
            (response) => Object.keys(response as object),
            ({ code, message, details }: TriptychError) => ({ code, message, details }),
          );
        }
      }
    }
    const calls = [...running.server.callsByPattern()].map(([pattern, { answered, failed }]) => [pattern, [answered, failed]]);
    return { responses, calls: Object.fromEntries(calls) as unknown, reports: reports.map(({ error }) => String(error)) };
  };
  const transcript = await transcriptOf(inNest);
  expect(transcript).toEqual(await transcriptOf(startNode));
  expect(transcript.responses).toMatchObject({
    'gateway store.count 1': { code: 'STORE_TABLE_UNKNOWN' },
    'gateway store.count 2': expect.arrayContaining(['sets']) as unknown,
    'gateway store.peer 0': { code: 'ACCESS_DENIED', message: 'Only store nodes may send this message.' },
    'store store.backup 0': { code: 'ACCESS_DENIED', message: 'Only backup processes may send this message.' },
    'backup store.backup 0': { code: 'REQUEST_INVALID' },
    'backup store.scan 1': { code: 'ACCESS_DENIED', message: 'Backup processes may not send this message.' },
    'backup store.restore 0': { code: 'ACCESS_DENIED', message: 'Backup processes may not send this message.' },
    'gateway store.restore 1': { code: 'REQUEST_INVALID' },
    'backup store.peer 1': { code: 'ACCESS_DENIED', message: 'Backup processes may not send this message.' },
    'backup store.ring 0': expect.arrayContaining(['members']) as unknown,
  });
});

describe('a stream', () => {
  it('is unsubscribed when the caller cancels', async () => {
    const { running, callerOf } = await started(inNest);
    const { watch } = running.node;
    const ended = vi.fn<() => void>();
    running.node.watch = (...args) => watch(...args).pipe(finalize(ended));
    await firstValueFrom(callerOf('gateway')(PATTERNS.watch, ROW));
    await vi.waitFor(() => expect(ended).toHaveBeenCalledOnce());
  });

  it('ends with STORE_DRAINING when the application closes', async () => {
    const { running, callerOf } = await started(inNest);
    const events$ = callerOf('gateway')(PATTERNS.watch, ROW).pipe(tap(() => void running.stop()));
    await expect(lastValueFrom(events$)).rejects.toMatchObject({ code: 'STORE_DRAINING' });
  });
});

it('gives a Nest microservice the node, and answers clients there', async () => {
  const directory = mkdtempSync(`${tmpdir()}/store-module-`);
  const running = await startNode({ zone: 'zone-a', directory, tables });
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
