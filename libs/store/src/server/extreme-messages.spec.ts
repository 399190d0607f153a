/** Sends extreme messages to nodes whose tables are real LMDB files. Everything else is simulated, so a seed can be replayed. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as nextTimer } from 'node:timers/promises';
import { inspect } from 'node:util';
import { BACKUP_ROLE, PATTERNS, REGION_ROLE, type RowKey, TriptychError } from '@app/contracts';
import { SeededRandom } from '@app/time';
import type { Peer, WireServer } from '@app/wire';
import * as fc from 'fast-check';
import { config, defer, map, type Observable, take } from 'rxjs';
import { LmdbTables } from '../adapters/lmdb-table.js';
import { BackupMemory } from '../adapters/backup-memory.js';
import { ServedBackups } from '../adapters/served-backups.js';
import { PREPARE } from '../core/codec/client-messages.js';
import { SCRUB_SETTINGS } from '../node/repair/scrubber.js';
import { UNLIMITED_DEMAND } from '../node/rows/row-watch.js';
import type { OrderedTable } from '../ports/ordered-table.js';
import { extremeOf } from '../testing/extremes.js';
import { codeOf, type TestCluster, testRegions } from '../testing/index.js';
import { MemoryTable, MemoryTables } from '../testing/memory-table.js';
import { SAMPLE_ITEMS, SAMPLE_VALUE, sampleMessages } from '../testing/sample-messages.js';
import { NodeMessages } from './node-messages.js';
import { Tenants } from './sharing/tenants.js';

const MESSAGES_PER_SEED = 400;
const ROWS: RowKey[] = ['short', 'long'].flatMap((user) => [
  { table: 'favorites', row: user },
  { table: 'user-maps', row: `${user}:cart` },
]);
const ROLES: Record<string, string> = {
  [PATTERNS.peer]: 'store',
  [PATTERNS.region]: REGION_ROLE,
  [PATTERNS.backup]: BACKUP_ROLE,
};
const RIGHTS = { read: [], write: ['favorites', 'cart'] };

/** Returns the node's wire handlers by pattern. */
function handlersOf(cluster: TestCluster, name: string, directory: string) {
  const [node, engine, { clock }] = [cluster.node(name), cluster.engine(name), cluster];
  const handlers = new Map<string, (payload: unknown, peer: object) => Observable<unknown>>();
  const handle: WireServer['handle'] = (pattern, handler, encode) =>
    handlers.set(pattern, (payload, peer) =>
      defer(() => handler(payload, cluster.context(), peer as Peer, UNLIMITED_DEMAND)).pipe(
        take(1),
        map((reply) => encode?.(reply, Infinity)),
      ),
    ) as never;
  const tenants = new Tenants({
    admission: node.admission,
    clock,
    sizes: node.summary.sizes,
    systemRowOf: node.systemRowOf,
    ringShare: () => 1,
  });
  // On one node, the application is at its storage limit.
  if (name === 'c1') tenants.setLimits(new Map([['shop', { maxBytes: 1 }]]));
  const memory = new BackupMemory({ node, engine }, directory);
  const backups = new ServedBackups({ node, engine, directory, clock, scheduler: node.scheduler, memory });
  new NodeMessages(node, tenants, backups).serveDirectly({ handle });
  return handlers;
}

function fill(cluster: TestCluster): void {
  for (const key of ROWS)
    for (const [index, item] of SAMPLE_ITEMS.entries()) {
      const node = cluster.node(cluster.nodes[index]!);
      const value = key.row.startsWith('long') ? Buffer.from(`\x01{"a":"${'a'.repeat(2_000)}"}`) : SAMPLE_VALUE;
      const prepare = () => cluster.run(node.prepare({ ...key, item, operation: { kind: 'add', value } }, cluster.context()));
      while (codeOf(prepare) === 'STORE_TABLE_UNKNOWN') cluster.clock.advance(500);
      cluster.run(node.commit({ ...key, delta: prepare().delta! }, cluster.context()));
    }
  cluster.run(cluster.node('a1').declareIndex({ table: 'user-maps', list: 'cart' }, 'test'));
  cluster.clock.advance(1_000);
}

/** Returns the patterns that had a successful call. */
function exercise(seed: number, directory: string, log: string[]): Set<string> {
  const random = new SeededRandom(seed);
  const scrub = { ...SCRUB_SETTINGS, startAfterMs: 0, passEveryMs: 5_000, hurriedBytesPerSecond: 1e7 };
  const world = testRegions({
    seed,
    regions: 1 + (seed % 2),
    roundTripMs: 4,
    cluster: { settings: { scrub }, hasLatestFormat: true },
  });
  const cluster = world.region('region-1');
  fill(cluster);
  const handlers = new Map(cluster.nodes.map((name) => [name, handlersOf(cluster, name, directory)]));
  const succeeded = new Set<string>();
  const epochMarks = (): string => cluster.nodes.map((name) => cluster.node(name).members.mark).join();

  for (let count = 0; count < MESSAGES_PER_SEED; count++) {
    const [name, key] = [random.pick(cluster.nodes), random.pick(ROWS)];
    const samples = Object.entries(sampleMessages(cluster, key, random));
    expect(samples.map(([pattern]) => pattern).sort()).toEqual([...handlers.get(name)!.keys()].sort());
    // Half of the time, a pattern with many kinds is chosen more often.
    const [pattern, kinds] = random.pick(count % 2 === 0 ? samples : samples.flatMap((each) => each[1].map(() => each)));
    const sample = random.pick(kinds) as { kind?: string };
    let text = `${name} ${pattern} ${sample.kind ?? ''} ${key.row}`;
    let payload: unknown;
    try {
      payload = extremeOf(sample, random.pick([0, 1, 1, 1, 1, 2, 3]), random, (path, value) => {
        text += ` ${path}=${inspect(value, { maxArrayLength: 2, maxStringLength: 20, breakLength: Infinity, compact: true })}`;
      });
    } catch {
      continue; // no sender can encode this message
    }
    log.push(text);
    const peer = {
      name: 'region-2',
      role: ROLES[pattern] ?? 'gateway',
      ...(random.below(5) === 0 && { name: 'shop-1', rights: RIGHTS }),
    };
    const marksBefore = epochMarks();
    try {
      const reply = cluster.run(handlers.get(name)!.get(pattern)!(payload, peer));
      succeeded.add(pattern);
      const delta = pattern === PATTERNS.prepare ? PREPARE.decodeReply(reply).delta : null;
      if (delta !== null) cluster.run(cluster.node(name).commit({ ...PREPARE.decodeRequest(payload), delta }, cluster.context()));
    } catch (error) {
      // An error that counts against the node would open its circuit for the requests of other users.
      const isOwn = error instanceof TriptychError && (error.breaker === 'ignores' || error.reasonCode === 'backup-run-lost');
      const meetsLaterEpoch = error instanceof TriptychError && error.code === 'STORE_NOT_SYNCED' && epochMarks() !== marksBefore;
      if (!isOwn && !meetsLaterEpoch) throw error;
    }
    for (const each of cluster.nodes) expect(cluster.engine(each).failure).toBeNull();
    // A much later epoch is valid. It tells the nodes that they have missed changes, so they sync before they vote again.
    // A node can adopt it after the reply, and so during a later message to another node.
    if (epochMarks() !== marksBefore) world.clock.advance(30_000);
  }

  // Hints, repair and the scrubber now meet what was stored.
  world.clock.advance(12_000);
  for (const region of world.clusters)
    for (const via of region.nodes) {
      region.add('bystander', via, { via, level: 'ALL' });
      expect(region.list('bystander', { via, level: 'ALL' })).toContain(via);
    }
  return succeeded;
}

async function onRealTables<T>(run: (directory: string) => T): Promise<T> {
  const directory = mkdtempSync(`${tmpdir()}/triptych-extreme-`);
  const tables: OrderedTable[] = [];
  const uncaught: unknown[] = [];
  config.onUnhandledError = (error) => uncaught.push(error);
  const spy = vi.spyOn(MemoryTables.prototype, 'create').mockImplementation(() => {
    tables.push(new LmdbTables(mkdtempSync(`${directory}/`)).create());
    // A prefetch would end in real time.
    return Object.assign(tables.at(-1)!, { prefetcher: { isNeeded: () => false, readTook() {} } }) as unknown as MemoryTable;
  });
  try {
    const result = run(directory);
    await nextTimer(); // RxJS reports from a timer
    if (uncaught.length > 0) throw uncaught[0];
    return result;
  } finally {
    config.onUnhandledError = null;
    spy.mockRestore();
    for (const table of tables) await new Promise((closed) => table.close(null, closed));
    rmSync(directory, { recursive: true });
  }
}

it('fails an extreme message alone, and keeps serving', { timeout: 0 }, async () => {
  const succeeded = new Set<string>();
  const property = fc.property(fc.noBias(fc.nat()), async (seed) => {
    const log: string[] = [];
    try {
      for (const pattern of await onRealTables((directory) => exercise(seed, directory, log))) succeeded.add(pattern);
    } catch (cause) {
      throw new Error(`the last messages were:\n${log.slice(-3).join('\n')}`, { cause });
    }
  });
  await fc.assert(property, { numRuns: 6, endOnFailure: true, examples: [[0], [1], [1303548875], [947804161]] });
  expect([...succeeded].sort()).toEqual(Object.values(PATTERNS).sort());
});
