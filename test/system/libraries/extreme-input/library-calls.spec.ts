/**
 * Calls every public method that can reach the store with extreme arguments: those of an embedded node, the store client, the
 * services and the device clients. Three real nodes and a Nest application run in this process.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { inspect } from 'node:util';
import { type DynamicModule, type INestApplication, StandardSchemaValidationPipe } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import * as nest from '@triptych-queue/triptych/nest';
import * as fc from 'fast-check';
import { firstValueFrom, from, isObservable, throwError, timeout } from 'rxjs';
import { z } from 'zod';
import { type Client, createClient } from '@app/client';
import { createOfflineClient } from '@app/client/offline';
import { STORED_TABLES, TriptychError, zoneId } from '@app/contracts';
import { LIST_STORE_METHODS } from '@app/list-store';
import { freePortBlock } from '@app/local-cluster';
import { decodeDelta, decodeSeen, encodeDelta, encodeSeen } from '@app/store';
import { connectListStore, type ListStoreConnection } from '@app/store-client';
import { type RunningNode, startNode } from '@app/store/server';
import { encoded, extremeOf } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { methodsOf } from './methods-of.js';

const value = z.object({ text: z.string(), more: z.json().optional() });
class Notes extends nest.clientOf(nest.defineList('notes', { kind: 'map', value, updatable: true })) {}
class Recent extends nest.clientOf(
  nest.defineList('recent', { kind: 'map', value, updatable: true, keepNewest: 2, expireAfterMs: 60_000 }),
) {}
class Wishes extends nest.clientOf(nest.defineList('wishes', { kind: 'set', indexed: true })) {}

/** These codes blame a node or a process for the input. Timeouts are not among them, because a busy machine causes them too. */
const BLAMES_A_NODE = /INTERNAL|STORE_FAILED|STORE_READ_ONLY|CORRUPT|DAMAGED|REQUEST_FAILED|WIRE_PROTOCOL|NEVER_ENDED/;
const neverEnded = () => Object.assign(new Error('the call never ended'), { code: 'NEVER_ENDED' });
const PATIENCE = { timeout: 60_000, interval: 100 };

const directory = mkdtempSync(`${tmpdir()}/triptych-extreme-`);
const failedHandlers: unknown[] = [];
let nodes: RunningNode[];
let connection: ListStoreConnection;
let app: INestApplication;
let url: string;
let rootModule: () => DynamicModule;

const context = () => nodes[0]!.context();
const writeNote = (user: string) => firstValueFrom(app.get(Notes).set({ user, item: 'one', value: { text: 'a' } }, context()));

beforeAll(async () => {
  const firstPort = await freePortBlock('127.0.0.1', 3);
  const members = ['a', 'b', 'c'].map((zone, index) => ({ zone, host: '127.0.0.1', port: firstPort + index }));
  const report = (event: { kind: string; error: unknown }) => event.kind === 'handler-failed' && failedHandlers.push(event.error);
  nodes = await Promise.all(
    members.map(({ zone }) => startNode({ zone, members, report, tables: STORED_TABLES, directory: `${directory}/${zone}` })),
  );
  const cluster = { seeds: members, clusterId: 'store', zone: zoneId('a') };
  connection = connectListStore({ ...cluster, nodeName: 'client', tables: STORED_TABLES });
  writeFileSync(`${directory}/secret`, 'a'.repeat(64), { mode: 0o600 });
  const principalOf = () => ({ kind: 'service', name: 'test' }) as const;
  rootModule = () => nest.TriptychModule.forRoot({ ...cluster, secretFile: `${directory}/secret`, principalOf });
  const imports = [
    rootModule(),
    nest.ListsModule.forFeature(Notes, Recent, Wishes),
    ...[nest.FavoritesModule, nest.BookmarksModule, nest.RatingsModule, nest.FilmsModule, nest.HomeModule, nest.PrivacyModule],
  ];
  app = (await Test.createTestingModule({ imports }).compile()).createNestApplication({
    logger: false,
    forceCloseConnections: true,
  });
  app.useGlobalPipes(new StandardSchemaValidationPipe());
  await app.listen(0, '127.0.0.1');
  url = await app.getUrl();
  await vi.waitFor(() => writeNote('first'), PATIENCE);
  const update = { user: 'first', item: 'one', fields: { text: 'b' }, upsert: true };
  await vi.waitFor(() => firstValueFrom(app.get(Notes).update(update, context())), PATIENCE);
}, 150_000);

afterAll(async () => {
  await app.close();
  connection.close();
  await Promise.all(nodes.map((node) => node.stop(0)));
  rmSync(directory, { recursive: true });
}, 60_000);

/** The arguments of each method. Null marks a method that takes no input for the store. */
type Samples = Record<string, readonly unknown[] | null>;
interface Target {
  readonly name: string;
  readonly object: any;
  readonly samples: Samples;
  readonly methods?: readonly string[];
}
type Entry = [name: string, object: unknown, samples: Samples, methods?: readonly string[]];

const inContext = (requests: Record<string, unknown>): Samples =>
  Object.fromEntries(Object.entries(requests).map(([method, request]) => [method, [request, encoded(timeless, withDeadline)]]));
const timeless = { timeoutMs: 2_000, traceId: 'trace', priority: 'write', principal: { kind: 'service', name: 'test' } };
const withDeadline = ({ timeoutMs, ...rest }: typeof timeless) => ({
  ...rest,
  deadlineMs: nodes[0]!.context(timeoutMs).deadlineMs,
});
const without = (...methods: string[]): Samples => Object.fromEntries(methods.map((method) => [method, null]));

async function targetsOf(user: string, random: SeededRandom): Promise<Target[]> {
  const maybe = (fields: object) => (random.below(2) === 0 ? fields : {});
  const [key, item, bytes] = [{ table: 'favorites', row: user }, 'one', Uint8Array.of(0)];
  const add = { kind: 'add', value: bytes } as const;
  const prepared = await vi.waitFor(async () => {
    await writeNote(user);
    await firstValueFrom(
      connection.store.write({ ...key, item: 'two', operation: { ...add, value: new Uint8Array(4_000) } }, context()),
    );
    await firstValueFrom(connection.store.write({ ...key, item, operation: add }, context()));
    return firstValueFrom(nodes[0]!.node.prepare({ ...key, item, operation: { kind: 'remove' } }, context()));
  }, PATIENCE);
  const delta = encoded({ ...decodeDelta(prepared.delta!) }, encodeDelta);
  const seen = encoded(decodeSeen(prepared.seen), encodeSeen);
  const pending = { ...key, item, operation: { kind: 'remove' }, delta, result: null, ...maybe({ basis: seen }) };
  const options = { ...maybe({ level: 'QUORUM', fallback: 'ONE' }), ...maybe({ seen }) };
  const [place, position] = [{ position: 'T1', item }, random.pick(['first', { before: 'two' }, { after: 'two' }])];
  const page = {
    ...options,
    limit: 10,
    withTotal: true,
    ...random.pick([{ after: place }, { fromEnd: true, before: place }, {}]),
  };
  const operation = random.pick([{ ...add, placement: position }, { kind: 'remove' }, { kind: 'move', placement: position }]);
  const newItems = [{ item, value: bytes, writtenAtMs: 1 }];
  const ofRows = {
    list: { ...key, ...page },
    get: { ...key, ...options, items: [item] },
    prepare: { ...key, ...options, item, operation, writtenAtMs: 1, ...maybe({ pending: delta }) },
    watch: { ...key, seen, atLeast: seen },
    count: { table: key.table, item },
  };
  const batch = { ...key, ...options, add: newItems, remove: ['three'] };

  const note = { text: 'a', more: [[1]] };
  const ofList = (name: 'film' | 'item', written: object, extra: object = {}): Samples => {
    const one = { user, [name]: item, ...options };
    return inContext({
      page: { user, ...page },
      all: { user, ...options },
      lookup: { user, ...options, [`${name}s`]: [item] },
      add: { ...one, ...written, position },
      set: { ...one, ...written, ...maybe({ date: '2020-01-01T00:00:00Z' }) },
      update: { ...one, fields: note, ...maybe({ upsert: true }) },
      move: { ...one, position },
      remove: { ...one, ...extra },
      writeAll: { user, ...options, add: [{ [name]: item, ...written }], remove: ['three'] },
      clear: { user: `${user}-2`, ...options },
      watch: { user, seen, atLeast: seen },
      count: { film: item },
      owners: { item, limit: 10, ...maybe({ after: 'a' }) },
      estimateOwners: { item },
    });
  };
  const call = { deadlineMs: 500 };
  const onDevice = (written: unknown): Samples => ({
    ...{
      add: [item, { position }],
      set: [item, written],
      update: [item, note, maybe({ upsert: true })],
      move: [item, position],
      remove: ['three', call],
    },
    ...{ batch: [{ add: [item], remove: ['three'] }], clear: [call], has: [item], get: [item], getMany: [[item]], all: [call] },
    ...{ list: [{ limit: 10, ...maybe({ cursor: 'a' }) }], follow: [() => {}, {}] },
    ...{ search: ['title', { limit: 10 }], genres: [call], similar: [item, { limit: 10 }], favoritesCount: [item] },
  });
  // The last entry closes the client.
  const ofDevice = (name: string, device: Client): Entry[] => [
    [`${name} notes`, device.list('notes'), onDevice(note)],
    [`${name} films`, device.films, onDevice(1)],
    [`${name} bookmarks`, device.bookmarks, onDevice(1)],
    [`${name} ratings`, device.ratings, onDevice(1)],
    [`${name} favorites`, device.favorites, onDevice(1)],
    [
      name,
      device,
      {
        ...{ list: ['notes', { group: user }], home: [{ rows: 1, columns: 1 }], continueWatching: [{ limit: 1 }] },
        ...{ request: ['PUT', `/v1/users/${user}/lists/notes/one`, { body: { value: note } }] },
        ...{ exportUser: [call], eraseUser: [call], onStatus: null, close: [] },
      },
    ],
  ];
  const deviceOptions = { gateways: [url], user, storage: null, ...call };
  const stored = new Map<string, string>();
  const queueStorage = {
    getItem: (name: string) => stored.get(name) ?? null,
    setItem: (name: string, text: string) => void stored.set(name, text),
    removeItem: (name: string) => void stored.delete(name),
  };
  const offline = createOfflineClient({ ...deviceOptions, queueStorage, onConflict() {} });

  const targets: Entry[] = [
    [
      'node',
      random.pick(nodes).node,
      {
        ...inContext({ ...ofRows, prepareBatch: batch, prepareAll: { ...key, items: newItems } }),
        ...inContext({ commit: { ...key, ...options, delta }, commitAll: { ...key, deltas: [delta] } }),
        ...{ scan: [{ table: key.table, fromSlot: 0, toSlot: 1, limit: 1, after: key }], hasTable: [key.table] },
        ...{ systemRowOf: [key], heldRow: [key], acceptRow: [key, () => {}] },
        ...without('activateOverflow'), // It takes no request.
        // extreme-messages.spec.ts covers these.
        ...without('peer', 'region', 'restore', 'ring', 'journal', 'wait', 'declareIndex', 'owners'),
        // These are the controls of the process that embeds the node.
        ...without(
          'rejectClients',
          'backupRejection',
          'endWatches',
          'dismissPossibleLoss',
          'acceptLoss',
          'hasVoteForAll',
          'farewell',
        ),
        ...without('syncSlots', 'setRebuildRate', 'discardObsoleteHints', 'onSynced', 'stats', 'stop'),
        ...without('dropIndex', 'removeOrphans'),
      },
    ],
    [
      'store',
      connection.store,
      inContext({
        ...ofRows,
        write: { ...key, ...options, item, operation, ...maybe({ pending }) },
        writeAll: batch,
        addAll: { ...key, items: newItems },
        clear: { ...key, row: `${user}-2`, ...options, within: [seen] },
        scan: { table: key.table, part: 0, parts: 64, ...maybe({ after: 'a' }) },
      }),
      [...LIST_STORE_METHODS, 'scan', 'prepare'],
    ],
    ['favorites', app.get(nest.FavoritesService), ofList('film', { device: 'TV' }, { pending })],
    ['bookmarks', app.get(nest.BookmarksService), ofList('film', { value: 1 })],
    ['ratings', app.get(nest.RatingsService), ofList('film', { value: 1 })],
    ['notes', app.get(Notes), ofList('item', { value: note })],
    ['recent', app.get(Recent), ofList('item', { value: note })],
    ['wishes', app.get(Wishes), ofList('item', {})],
    [
      'films',
      app.get(nest.FilmsService),
      inContext({ lookup: { films: [item] }, page: { ...page, genre: 'drama' }, topRated: page }),
    ],
    ['rows', app.get(nest.RowsService), inContext({ rows: { user, limit: 3 }, films: { user, row: 'favorites', limit: 3 } })],
    [
      'user data',
      app.get(nest.UserData),
      {
        ...inContext({ export: user, erase: `${user}-3`, exportGroup: user, eraseGroup: user }),
        ...without('register', 'onModuleInit', 'onModuleDestroy'),
      },
    ],
    ...ofDevice('device', createClient(deviceOptions)),
    ...ofDevice('offline device', offline).toSpliced(-1, 0, [
      'offline queue',
      offline.queue,
      { flush: [], discard: [], onStatus: null, resolve: [{ change: { id: 'a' } }, 'mine'] },
    ]),
  ];
  return targets.map(([name, object, samples, methods]) => ({ name, object, samples, methods }));
}

function codesOf(error: any): string[] {
  if (!(error instanceof Error)) return [];
  const { code, about, cause } = error as any;
  return [String(code), ...(about === 'request' ? [] : codesOf(cause))];
}

it('fails a call with extreme arguments alone, and keeps serving', { timeout: 0 }, async () => {
  const succeeded = new Set<string>();
  let names: string[] = [];
  const property = fc.property(fc.noBias(fc.nat()), async (seed) => {
    const random = new SeededRandom(seed);
    const targets = await targetsOf(`user-${seed}`, random);
    names = targets.map(({ name }) => name);
    for (const { name, object, samples, methods = methodsOf(object) } of targets)
      for (const method of methods) {
        expect(Object.keys(samples), `the samples of ${name}`).toContain(method);
        let text = `${name}.${method}`;
        let args: unknown[];
        try {
          args = extremeOf(samples[method], random.pick([0, 1, 1, 1, 2]), random, (path, part) => {
            text += ` ${path}=${inspect(part, { maxArrayLength: 2, maxStringLength: 20, breakLength: Infinity, compact: true })}`;
          }) as unknown[];
        } catch {
          continue; // a delta or a session cannot hold this value
        }
        if (samples[method] === null) continue;
        let failure: unknown;
        try {
          const result = object[method](...(method === 'close' ? [] : args));
          // A device rightly retries until an extreme deadline.
          await firstValueFrom(
            isObservable(result)
              ? result.pipe(timeout({ first: 30_000, with: () => throwError(neverEnded) }))
              : from(Promise.resolve(result)).pipe(timeout(1_000)),
          );
          succeeded.add(name);
        } catch (error) {
          failure = error;
        }
        expect(codesOf(failure).join(), `${text}: ${inspect(failure)}`).not.toMatch(BLAMES_A_NODE);
        expect(failedHandlers, `after ${text}`).toEqual([]);
        for (const { engine } of nodes) expect(engine.failure, `after ${text}`).toBeNull();
      }
    for (const { node } of nodes) expect(node.stats()).toMatchObject({ containment: { lastFault: null }, damagedRows: 0 });
    await vi.waitFor(
      () => firstValueFrom(app.get(Wishes).add({ user: `other-${seed}`, item: 'one', level: 'ALL' }, context())),
      PATIENCE,
    );
  });
  await fc.assert(property, { numRuns: 6, endOnFailure: true });
  expect([...succeeded].sort()).toEqual(names.sort());
});

it('an extreme declaration fails only the application that has it', { timeout: 0 }, async () => {
  async function useList(name: any, options: any, user: string): Promise<void> {
    class Declared extends nest.clientOf<any>(nest.defineList(name, options)) {}
    const other = await Test.createTestingModule({
      imports: [rootModule(), nest.ListsModule.forFeature(Declared as any)],
    }).compile();
    try {
      await other.init();
      const list: any = other.get(Declared);
      await vi.waitFor(() => firstValueFrom(list.set({ user, item: 'one', value: { text: 'a' } }, context())), PATIENCE);
    } finally {
      await other.close();
    }
  }
  const options = { kind: 'map', value, storedAs: 'kept', shared: false, updatable: true, keepNewest: 5, expireAfterMs: 60_000 };
  await useList('declared', options, 'first');
  const property = fc.property(fc.noBias(fc.nat()), async (seed) => {
    const [name, changed] = extremeOf(['declared', options], 1, new SeededRandom(seed)) as unknown[];
    const [text, user] = [inspect([name, changed], { depth: 1, maxStringLength: 50 }), `declaring-${seed}`];
    // A declaration that is accepted must work, so an error of the store is never the right outcome.
    await useList(name, changed, user).catch((error) => expect(error, text).not.toBeInstanceOf(TriptychError));
    expect(failedHandlers, text).toEqual([]);
    await vi.waitFor(() => writeNote(user), PATIENCE);
    await vi.waitFor(() => firstValueFrom(app.get(nest.UserData).export(user, context())), PATIENCE);
  });
  await fc.assert(property, { numRuns: 10, endOnFailure: true });
});

it('rejects a lookup whose keys are not an array', async () => {
  const lookup$ = app.get(Notes).lookup({ user: 'ann', items: new Set(['one']) as never }, context());
  await expect(firstValueFrom(lookup$)).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
});
