/** Counts the memory and the reads of streams on long lists, over real sockets. The gateway's clock is virtual. */
import { type ClientRequest, get } from 'node:http';
import { createInterface } from 'node:readline';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { map } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { CassandraListStore, stampedSessionMemory } from '@app/cassandra-store';
import { MemoryPartitions } from '@app/cassandra-store/testing';
import { serviceContext } from '@app/contracts';
import { rowCopies } from '@app/list-store';
import type { MemoryListStore } from '@app/list-store/testing';
import { defineList } from '@app/services';
import { SeededRandom, SimClock } from '@app/time';
import { testGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { ListsModule } from '../lists/lists.module.js';
import { RowEvents, STREAM_BUDGET_BYTES } from './row-events.js';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as () => void;

/** The longest list. Its text is more than the kernel buffers for a device that does not read. */
const ITEMS = 10_000;
const LIST_BYTES = 11.5e6;

interface StreamedEvent {
  readonly event: string;
  readonly data: string;
}

function onCassandra(): TestGatewayOptions {
  const clock = new SimClock();
  const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random: new SeededRandom(1) });
  return { clock, store: store as unknown as MemoryListStore, sessionMemory: stampedSessionMemory };
}

/** Returns the size of the live objects and buffers of the process. */
async function retainedBytes(): Promise<number> {
  gc();
  await nextIteration();
  gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

async function start(options: TestGatewayOptions = {}, limits: { readonly expireAfterMs?: number } = {}) {
  const notes = defineList('notes', { kind: 'map', value: z.string(), ...limits });
  const gateway = await testGateway({ ...options, imports: [ListsModule.forFeature(notes)] });
  const url = await gateway.listen();
  const { store, clock } = gateway;
  const { memory } = gateway.app.get(RowEvents);
  const counts = { mostBytes: 0, reads: 0 };
  const requests: ClientRequest[] = [];
  onTestFinished(async () => {
    for (const request of requests) request.destroy();
    await until(() => memory.heldBytes === 0 && rowCopies.heldBytes === 0 && !store.watchers);
    await gateway.close();
  });

  const watch = store.watch.bind(store);
  let row = '';
  // Every user has the items of one stored list, and a first item of their own, so that the test needs to fill only one.
  store.watch = (request, context) => {
    if (!request.row.includes('long')) return watch(request, context);
    return watch({ ...request, row }, context).pipe(
      map((event) => {
        if (event.kind !== 'full') return event;
        counts.reads++;
        return request.row === row ? event : { ...event, items: event.items.with(0, { ...event.items[0]!, item: request.row }) };
      }),
    );
  };
  const write = store.write.bind(store);
  store.write = (request, context) => {
    const { operation } = request;
    if (row === '' && request.row.includes('long') && 'value' in operation) {
      ({ row } = request);
      const add = Array.from({ length: ITEMS - 1 }, (_, at) => ({ item: `note-${at}`, value: operation.value }));
      for (let at = 0; at < add.length; at += 500)
        store.writeAll({ table: request.table, row, add: add.slice(at, at + 500) }, serviceContext('test', Infinity)).subscribe();
    }
    return write(request, context);
  };
  expect((await gateway.ask('PUT', '/v1/users/long/notes/last', { body: { value: 'v'.repeat(1_020) } })).status).toBe(200);

  const open = (user: string, reads: boolean) => {
    const device = { events: [] as StreamedEvent[], read: () => {}, isOpen: false };
    const request = get(`${url}/v1/users/${user}/notes/events`, { agent: false }, (response) => {
      response.on('error', () => {});
      let event = '';
      const take = (line: string): void => {
        if (line.startsWith('event: ')) event = line.slice('event: '.length);
        if (line.startsWith('data: ')) device.events.push({ event, data: line.slice('data: '.length) });
      };
      device.read = () =>
        void createInterface(response)
          .on('line', take)
          .on('error', () => {});
      device.isOpen = true;
      if (reads) device.read();
    });
    requests.push(request.on('error', () => {}));
    return device;
  };
  /** Advances the gateway's clock by `stepMs` at each look. */
  const run = (isDone: () => boolean, stepMs = 0): Promise<unknown> =>
    until(() => {
      counts.mostBytes = Math.max(counts.mostBytes, memory.heldBytes);
      clock.advance(stepMs);
      return isDone();
    }, 60_000);
  return { ...gateway, memory, counts, open, run };
}

const itemsIn = ([first]: readonly StreamedEvent[]): string[] =>
  (JSON.parse(first!.data) as { items: { itemId: string }[] }).items.map(({ itemId }) => itemId);

it.each([3, 30])('%i devices get the longest list within the budget, and read it at most twice each', async (count) => {
  const { open, run, counts } = await start();
  const devices = Array.from({ length: count }, () => open('long', true));
  await run(() => devices.every(({ events }) => events.length > 0));
  expect(itemsIn(devices.at(-1)!.events)).toHaveLength(ITEMS);
  expect(new Set(devices.map(({ events }) => events[0]!.data.length)).size).toBe(1);
  expect(counts.mostBytes).toBeLessThanOrEqual(STREAM_BUDGET_BYTES);
  expect(counts.reads).toBeLessThanOrEqual(2 * count);
});

it('30 devices follow the longest list with limits on Cassandra, and the gateway keeps one small copy', async () => {
  const { open, run, ask, counts } = await start(onCassandra(), { expireAfterMs: 86_400_000 });
  const devices = Array.from({ length: 30 }, () => open('long', true));
  await run(() => devices.every(({ events }) => events.length > 0), 50);
  expect(itemsIn(devices.at(-1)!.events)).toHaveLength(ITEMS);
  expect((await ask('DELETE', '/v1/users/long/notes/note-7')).status).toBe(204);
  await run(() => devices.every(({ events }) => events.length > 1), 50);
  for (const { events } of devices) expect(events.slice(1)).toEqual([{ event: 'removed', data: '{"itemId":"note-7"}' }]);
  expect(rowCopies.heldBytes).toBeLessThan(80 * ITEMS);
  expect(counts.mostBytes).toBeLessThanOrEqual(STREAM_BUDGET_BYTES);
});

it.each([2, 20])('%i stalled streams of one list hold one copy, and then get it and what changed meanwhile', async (count) => {
  const { open, run, memory, ask } = await start();
  const bytesBefore = await retainedBytes();
  const devices = Array.from({ length: count }, () => open('long', false));
  await run(() => devices.every(({ isOpen }) => isOpen));
  expect(memory.heldBytes).toBeGreaterThan(10e6);
  expect(memory.heldBytes).toBeLessThan(LIST_BYTES);
  expect((await retainedBytes()) - bytesBefore).toBeLessThan(2 * LIST_BYTES);
  await ask('DELETE', '/v1/users/long/notes/note-7');
  const device = devices.at(-1)!;
  device.read();
  await run(() => device.events.length === 2);
  expect(itemsIn(device.events)).toContain('note-7');
  expect(device.events[1]).toMatchObject({ event: 'removed', data: '{"itemId":"note-7"}' });
});

it('stalled streams of 20 lists stay within the budget, delay no short list, and give way to a device that reads', async () => {
  const { open, run, memory, counts, ask, clock } = await start();
  for (let item = 0; item < 60; item++) await ask('PUT', `/v1/users/ann/notes/${item}`, { body: { value: 'v' } });
  const bytesBefore = await retainedBytes();
  for (let user = 0; user < 20; user++) {
    const stalled = open(`long-${user}`, false);
    await run(() => stalled.isOpen, 20);
  }
  expect(memory.isExhausted).toBe(true);
  expect((await retainedBytes()) - bytesBefore).toBeLessThan(STREAM_BUDGET_BYTES);
  const short = open('ann', true);
  await run(() => short.events.length > 0);
  const readsBefore = counts.reads;
  const healthy = open('long', true);
  await run(() => counts.reads > readsBefore);
  const startMs = clock.monotonicMs();
  await run(() => !memory.isExhausted, 400);
  // Three lists fit at a time, and a stalled stream is evicted within 20 seconds.
  expect(clock.monotonicMs() - startMs).toBeLessThan(10 * 20_000);
  await run(() => healthy.events.length > 0);
  expect(itemsIn(healthy.events)).toHaveLength(ITEMS);
  expect(counts.mostBytes).toBeLessThanOrEqual(STREAM_BUDGET_BYTES);
});
