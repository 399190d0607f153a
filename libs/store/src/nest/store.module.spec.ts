import 'reflect-metadata';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { BACKUP_ROLE, PATTERNS, PLATFORM_SYSTEM_ROWS, STORED_TABLES, type TriptychError } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { type Peer, tcpNetwork, WireClient, type WireReport } from '@app/wire';
import type { WireContext } from '@app/wire/nest';
import type { CanActivate, Provider } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { defer, finalize, firstValueFrom, lastValueFrom, type Observable, tap } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { processIdentity } from '../adapters/process-identity.js';
import { encodeClientRequest } from '../core/codec/client-messages.js';
import { UNLIMITED_DEMAND } from '../node/rows/row-watch.js';
import type { CreatedNode, StartNodeOptions } from '../server/create-node.js';
import { startNode } from '../server/start-node.js';
import { StoreTransport } from './store-transport.js';
import { StoreModule } from './store.module.js';
import { RUNNING_NODE } from './tokens.js';

const ROW = { table: 'notes', row: 'ann', item: 'x' };
const tables = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100, counted: true }] as const;
const ports = { network: tcpNetwork(), clock: systemClock, random: systemRandom };

async function inNest(options: StartNodeOptions, providers: Provider[] = []): Promise<CreatedNode> {
  const module = await Test.createTestingModule({ imports: [StoreModule.forRoot(options)], providers }).compile();
  const app = module.createNestMicroservice({ strategy: module.get(StoreTransport) });
  await app.listen();
  let closed: Promise<void> | undefined;
  return { ...app.get<CreatedNode>(RUNNING_NODE), stop: () => (closed ??= app.close()) };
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
    await vi.waitFor(() => firstValueFrom(running.node.scan(payloads[2] as never)), { timeout: 30_000 });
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

describe('every message', () => {
  const KEY = { table: 'favorites', row: 'ann' };
  const [item, value] = ['x', new Uint8Array(1)];
  const REQUESTS: Record<keyof typeof PATTERNS, object> = {
    list: { ...KEY, limit: 1 },
    get: { ...KEY, items: [item] },
    watch: KEY,
    count: { table: KEY.table, item },
    activateOverflow: {},
    declareIndex: { table: 'user-sets', list: 'wishes' },
    owners: { table: 'user-sets', list: 'wishes', item, limit: 1, epoch: 1 },
    journal: { table: KEY.table, suffix: '', follower: 'sql', parts: [] },
    prepare: { ...KEY, item, operation: { kind: 'add', value } },
    prepareBatch: { ...KEY, add: [{ item, value }], remove: [] },
    prepareAll: { ...KEY, items: [{ item, value }] },
    commit: { ...KEY, delta: value },
    commitAll: { ...KEY, deltas: [value] },
    ring: {},
    wait: { waitMs: 0, epoch: 0, rows: [], journals: [] },
    scan: { table: KEY.table, fromSlot: 0, toSlot: 1, limit: 1 },
    restore: {},
    backup: {},
    peer: {},
    region: {},
  };
  const NAMES = Object.keys(PATTERNS) as (keyof typeof PATTERNS)[];
  const application = (...write: string[]): Peer => ({
    name: 'shop-1a2b',
    role: 'application',
    remote: '',
    rights: { read: [], write },
  });

  /** Calls the server's handlers directly, because a peer with rights would need a certificate. */
  async function served() {
    const directory = mkdtempSync(`${tmpdir()}/store-module-`);
    const throughNest = new Set<string>();
    const guard: CanActivate = {
      canActivate: (context) => !!throughNest.add(context.switchToRpc().getContext<WireContext>().getPattern()),
    };
    const running = await inNest({ zone: 'zone-a', directory, tables: STORED_TABLES, systemRows: PLATFORM_SYSTEM_ROWS }, [
      { provide: APP_GUARD, useValue: guard },
    ]);
    onTestFinished(() => running.stop(0).then(() => rmSync(directory, { recursive: true })));
    const send = (name: keyof typeof PATTERNS, peer: Peer, timeoutMs?: number): Observable<unknown> => {
      const { handler } = running.server.handlerFor(PATTERNS[name])!;
      const payload = encodeClientRequest(PATTERNS[name], REQUESTS[name]);
      return defer(() => handler(payload, running.context(timeoutMs), peer, UNLIMITED_DEMAND));
    };
    const outcomesFor = async (peer: Peer): Promise<Record<string, string>> => {
      const outcomes: Record<string, string> = {};
      for (const name of NAMES)
        outcomes[name] = await firstValueFrom(send(name, peer, 40)).then(
          () => 'served',
          ({ code }: TriptychError) => code,
        );
      return outcomes;
    };
    return { running, throughNest, send, outcomesFor };
  }
  const all = (outcome: string, names: readonly string[] = NAMES) => Object.fromEntries(names.map((name) => [name, outcome]));

  it('is dispatched by Nest, except for the four that are measured to need a bypass', async () => {
    const { throughNest, outcomesFor } = await served();
    await outcomesFor(application());
    expect(NAMES.filter((name) => !throughNest.has(PATTERNS[name])).sort()).toEqual(['commit', 'list', 'peer', 'prepare']);
  });

  it('is denied to an application without rights, except for the ring and the waiting call', async () => {
    const { outcomesFor } = await served();
    expect(await outcomesFor(application('cart'))).toEqual({ ...all('ACCESS_DENIED'), ...all('served', ['ring', 'wait']) });
  });

  it("that an application may send counts toward the application's quota, except for those two", async () => {
    const { running, send, outcomesFor } = await served();
    running.tenants.setLimits(new Map([['shop', { callsPerSecond: 0.001 }]]));
    await firstValueFrom(send('count', application(KEY.table)));
    expect(await outcomesFor(application(KEY.table, 'wishes'))).toEqual({
      ...all('TOO_MANY_REQUESTS'),
      ...all('ACCESS_DENIED', ['scan', 'activateOverflow', 'restore', 'backup', 'peer', 'region']),
      ...all('served', ['ring', 'wait']),
    });
  });

  it('that waits tells an application only about the system rows and the journals that it may read', async () => {
    const { running } = await served();
    const rows = [
      'settings',
      'erasures.1',
      'list-declarations',
      'followers.favorites.shop',
      'gateways',
      'followers.favorites.other',
    ];
    const journal = { table: KEY.table, suffix: '', follower: 'sql', parts: [] };
    await firstValueFrom(running.node.journal(journal));
    const keys = [...rows.map((row) => ({ table: 'catalog', row })), KEY];
    const request = { waitMs: 0, epoch: 0, rows: keys.map((key) => ({ ...key, digest: null })), journals: [journal] };
    const toldTo = async (peer: Peer) => {
      const { digests, areQuiet } = await firstValueFrom(running.messages.wait(request, running.context(), peer));
      return [keys.filter((_, at) => digests[at] !== null).map(({ row }) => row), areQuiet];
    };
    const gateway = { name: 'gateway', role: 'gateway', remote: '' };
    await vi.waitFor(async () => expect(await toldTo({ ...gateway })).toEqual([[...rows, KEY.row], [true]]), { timeout: 30_000 });
    expect(await toldTo(application(KEY.table))).toEqual([rows.slice(0, 4), [true]]);
    expect(await toldTo(application('cart'))).toEqual([rows.slice(0, 3), [false]]);
  });

  it('leaves no watch in the quota if its caller cancels before Nest has dispatched it', async () => {
    const { running, send } = await served();
    send('watch', application(KEY.table)).subscribe().unsubscribe();
    await firstValueFrom(send('count', application(KEY.table)));
    expect(running.tenants.usage().calls).toMatchObject([{ application: 'shop', watches: 0 }]);
  });
});
