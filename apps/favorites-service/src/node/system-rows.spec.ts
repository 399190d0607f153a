/** How the store node process treats each system row. Release 0.4.0 does the same, and a rolling upgrade relies on that. */
import 'reflect-metadata';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { PATTERNS, type RowKey, type TriptychError } from '@app/contracts';
import { encodeClientRequest } from '@app/store';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { CreatedNode } from '@app/store/server';
import type { Peer } from '@app/wire';
import { Test } from '@nestjs/testing';
import { defer, firstValueFrom } from 'rxjs';
import { beforeAll, expect, it, vi } from 'vitest';
import { StoreNodeModule } from '../store-node.module.js';
import { singleNodeOptions } from '../testing/single-node-options.js';

const GATEWAY: Peer = { name: 'gateway-a', role: 'gateway', remote: '' };
const SHOP: Peer = { name: 'shop-1a2b', role: 'gateway', remote: '', rights: { read: [], write: ['wishes'] } };

const READ = 'list watch get';
/** The messages that SHOP may send for each row of the table `catalog`. */
const SYSTEM_TABLE_RIGHTS: Readonly<Record<string, string>> = {
  settings: READ,
  'probe-gateway-a': READ,
  'open-erasures.3': READ,
  'erasures.3': 'get',
  'declared-lists': `${READ} prepare`,
  'shared-lists': `${READ} prepare`,
  'list-limits': `${READ} prepare`,
  'user-data-sources': `${READ} prepare`,
  'list-declarations': 'get prepare',
  'followers.wishes.shop': 'list get prepare',
  films: READ,
  'films.63': READ,
  'film-stamps': READ,
  'top-rated': READ,
  loaded: READ,
  'genre.drama': READ,
  ...Object.fromEntries(
    [
      ...['audit', 'gateways', 'gateway-keys', 'store', 'limit-sweep', 'followers.wishes', 'followers.wishes.other'],
      ...['followers.notes.shop', 'settings2', 'my-films', 'films.x', 'genre.', 'probe-', 'erasures.x', 'first-read:1'],
    ].map((row) => [row, '']),
  ),
};
/** Rows that processes read at startup, and never write. */
const EMPTY_ROWS = ['favorites/warm-up:ann', 'favorites/first-read:1', 'user-sets/activation'];
const OTHER_ROWS = ['favorites/ann', 'favorites/settings', 'ratings/first-read:1', 'user-maps/activation', 'user-sets/ann:notes'];
const SYSTEM_TABLE_ROWS = Object.keys(SYSTEM_TABLE_RIGHTS).map((row) => `catalog/${row}`);

const keyOf = (name: string): RowKey => ({ table: name.split('/')[0]!, row: name.split('/')[1]! });

/** Returns a request of each type. In a registry, it names the entry of SHOP's own list. */
function requestsFor(key: RowKey) {
  const declaration = 'user-sets.wishes.user.wishes';
  const entries: Record<string, string> = {
    'list-declarations': declaration,
    'list-limits': declaration,
    'user-data-sources': 'sql',
  };
  const [item, value] = [entries[key.row] ?? 'user-sets.wishes', new Uint8Array(1)];
  return {
    list: { ...key, limit: 1 },
    watch: key,
    get: { ...key, items: [item] },
    prepare: { ...key, item, operation: { kind: 'add', value } },
    prepareAll: { ...key, items: [{ item, value }] },
    prepareBatch: { ...key, add: [{ item, value }], remove: [] },
    commit: { ...key, delta: value },
    commitAll: { ...key, deltas: [value] },
  };
}
type Message = keyof ReturnType<typeof requestsFor>;

let running: CreatedNode;

/** Returns the error of a call, or null. */
function send(peer: Peer, message: Message, name: string): Promise<TriptychError | null> {
  const payload = encodeClientRequest(PATTERNS[message], requestsFor(keyOf(name))[message]);
  const { handler } = running.server.handlerFor(PATTERNS[message])!;
  return firstValueFrom(defer(() => handler(payload, running.context(), peer, { credit: 1, whenCredit() {} }))).then(
    () => null,
    (error: TriptychError) => error,
  );
}

async function rowsWhere(test: (name: string) => Promise<boolean>): Promise<string[]> {
  const found: string[] = [];
  for (const name of [...SYSTEM_TABLE_ROWS, ...EMPTY_ROWS, ...OTHER_ROWS]) if (await test(name)) found.push(name);
  return found;
}

beforeAll(async () => {
  const directory = mkdtempSync(`${tmpdir()}/system-rows-`);
  const module = await Test.createTestingModule({ imports: [StoreNodeModule.forRoot(singleNodeOptions(directory))] }).compile();
  const app = module.createNestMicroservice({ strategy: module.get(StoreTransport) });
  await app.listen();
  running = app.get(RUNNING_NODE);
  // The first request activates the tables of declared lists.
  await vi.waitFor(async () => expect(await send(GATEWAY, 'list', 'user-sets/activation')).toBeNull(), { timeout: 30_000 });
  return () => app.close().then(() => rmSync(directory, { recursive: true }));
});

it.each([
  ...Object.entries(SYSTEM_TABLE_RIGHTS).map(([row, rights]) => [`catalog/${row}`, rights]),
  ...EMPTY_ROWS.map((name) => [name, READ]),
  ...OTHER_ROWS.map((name) => [name, '']),
])('for %s, an application may send: %s', async (name, rights) => {
  const allowed: Message[] = [];
  for (const message of Object.keys(requestsFor(keyOf(name))) as Message[])
    if ((await send(SHOP, message, name))?.code !== 'ACCESS_DENIED') allowed.push(message);
  expect(allowed.join(' ')).toBe(rights);
});

it("a gateway's calls skip the queues only for the system table, and for reads of the empty rows", async () => {
  const queuedCalls = (): number => running.tenants.usage().calls.reduce((sum, { calls }) => sum + calls, 0);
  const skipsQueue = (message: Message) => async (name: string) => {
    const before = queuedCalls();
    await send(GATEWAY, message, name);
    return queuedCalls() === before;
  };
  expect(await rowsWhere(skipsQueue('list'))).toEqual([...SYSTEM_TABLE_ROWS, ...EMPTY_ROWS]);
  expect(await rowsWhere(skipsQueue('prepare'))).toEqual(SYSTEM_TABLE_ROWS);
});

it('at the disk reserve, only the system table accepts adds', async () => {
  running.node.room.setLevel('reserve');
  const isAdmitted = async (name: string) => (await send(GATEWAY, 'prepare', name))?.reasonCode !== 'disk-reserve';
  expect(await rowsWhere(isAdmitted).finally(() => running.node.room.setLevel('ok'))).toEqual(SYSTEM_TABLE_ROWS);
});
