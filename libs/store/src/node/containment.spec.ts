import { InvariantViolation, type RowKey, STORED_TABLES } from '@app/contracts';
import { seal } from '../core/codec/log-record.js';
import { InlineItems } from '../core/row/inline-items.js';
import { RowHasher } from '../core/row/row-header.js';
import { addOf, codeOf, favorites, testCluster, type TestCluster, testRegions } from '../testing/index.js';
import { MemoryTables } from '../testing/memory-table.js';
import type { SealedRecord } from './backup/archived-records.js';
import { WorkingCopy } from './backup/working-copy.js';
import { SCRUB_SETTINGS } from './repair/scrubber.js';
import { DeltaPreparation } from './replication/delta-preparation.js';
import { RowRecords } from './rows/row-records.js';
import { rowsIn } from './walk/rows-in.js';

const USERS = Array.from({ length: 12 }, (_, index) => `user-${index}`);
const FAILED = 'STORE_REQUEST_FAILED';

/** Makes methods throw whenever `isHit` accepts their object and arguments, on all nodes. */
function plant(type: { prototype: any }, methods: string[], isHit: (self: any, ...args: any[]) => boolean): void {
  for (const method of methods) {
    const original = type.prototype[method];
    vi.spyOn(type.prototype, method).mockImplementation(function (this: unknown, ...args: unknown[]) {
      if (isHit(this, ...args)) throw new InvariantViolation('planted');
      return original.apply(this, args);
    });
  }
}

const isPoison = (_: unknown, { row }: RowKey) => row === 'poison';
const hasVenom = (items: InlineItems) => Buffer.from(items.bytes).includes('venom');
const FAULTS: Record<string, () => void> = {
  'reading its header': () => plant(RowRecords, ['header'], isPoison),
  'reading its items': () => plant(RowRecords, ['inlineItems', 'salvage'], isPoison),
  'listing it': () => plant(RowRecords, ['page', 'itemNames'], isPoison),
  'hashing it': () => plant(RowHasher, ['hashVersion', 'hashItems'], (_, __, row) => row === 'poison'),
  'decoding it': () => plant(InlineItems, ['check', 'all', 'shown', 'versions', 'visitShown'], hasVenom),
};
const CASES = Object.keys(FAULTS).flatMap((fault) =>
  (fault === 'decoding it' ? [2_000] : [2_000, 0]).map((bytes) => [fault, bytes] as const),
);

function scene(inlineRowBytes?: number, periodicTable?: string): TestCluster {
  const scrub = { ...SCRUB_SETTINGS, startAfterMs: 1_000, passEveryMs: 20_000 };
  const tables = STORED_TABLES.map((table) =>
    table.name === periodicTable ? { ...table, durability: 'periodic' as const } : table,
  );
  const cluster = testCluster({ settings: { inlineRowBytes, scrub, tables, onFault: () => {} } });
  for (const user of USERS) cluster.add(user, 'first', { level: 'ALL' });
  cluster.add('poison', 'venom', { level: 'ALL' });
  return cluster;
}

function restartAll(cluster: TestCluster): void {
  for (const node of cluster.nodes) cluster.crash(node);
  for (const node of cluster.nodes) cluster.start(node);
  cluster.clock.advance(3_000);
}

function expectContained(cluster: TestCluster, item: string): void {
  for (const via of cluster.nodes) expect(codeOf(() => cluster.list('poison', { via }))).toMatch(/REQUEST_FAILED|DAMAGED/);
  for (const user of USERS) {
    cluster.add(user, item, { level: 'ALL' });
    expect(cluster.list(user, { level: 'ALL' })).toEqual(expect.arrayContaining(['first', item]));
  }
  for (const node of cluster.nodes)
    expect(cluster.node(node).stats()).toMatchObject({
      containment: { quarantinedRows: 1, examples: ['favorites/poison'] },
      damagedRows: 0,
      hints: { waitingCount: 0 },
      slotSync: { waitingSlots: 0 },
      summary: { isTreeReady: true },
    });
}

afterEach(() => vi.restoreAllMocks());

describe('a row that throws on every replica', () => {
  it.each(CASES)(
    'stops no restart, hint, scrub, rebuild or replacement if %s fails (inline: %i bytes)',
    (fault, inlineRowBytes) => {
      const cluster = scene(inlineRowBytes);
      cluster.crash('c1');
      for (const user of ['poison', ...USERS]) cluster.add(user, 'hinted');
      cluster.clock.advance(2_000);
      FAULTS[fault]!();
      restartAll(cluster);
      cluster.clock.advance(25_000);
      for (const user of USERS) expect(cluster.locally('c1', user)).toContain('hinted');
      expectContained(cluster, 'after-restart');
      expect(cluster.node('a1').stats().scrub.passes).toBeGreaterThan(0);
      expect(cluster.node('a1').stats().containment.lastFault).toContain('planted');

      cluster.loseDisk('c1');
      cluster.start('c1');
      cluster.clock.advance(30_000);
      expectContained(cluster, 'after-rebuild');
      const newcomer = cluster.replaceNode('c1');
      cluster.clock.advance(15_000);
      expectContained(cluster, 'after-replacement');

      // A corrected release finds the row unchanged. The newcomer has no vote for it until it has fetched it.
      vi.restoreAllMocks();
      restartAll(cluster);
      expect(codeOf(() => cluster.list('poison', { via: newcomer, level: 'ONE' }))).toBe('STORE_ROW_DAMAGED');
      cluster.clock.advance(15_000);
      expect(cluster.list('poison', { via: newcomer, level: 'ALL' })).toEqual(['venom', 'hinted']);
    },
  );

  it('[F9] has no vote on an old disk that could not be synced, even after a corrected release starts', () => {
    const cluster = scene();
    cluster.crash('c1');
    const old = cluster.snapshotDisk('c1');
    cluster.start('c1');
    cluster.clock.advance(3_000);
    cluster.remove('poison', 'venom', { level: 'ALL' });
    cluster.clock.advance(10_000);
    cluster.restoreDisk('c1', old);
    FAULTS['reading its items']!();
    cluster.start('c1');
    for (const via of ['a1', 'b1']) codeOf(() => cluster.list('poison', { via }));
    codeOf(() => cluster.touch('c1', 'poison'));
    cluster.clock.advance(30_000);
    expectContained(cluster, 'later');

    vi.restoreAllMocks();
    restartAll(cluster);
    expect(codeOf(() => cluster.list('poison', { via: 'c1', level: 'ONE' }))).toBe('STORE_ROW_DAMAGED');
    cluster.clock.advance(15_000);
    expect(cluster.locally('c1', 'poison')).toEqual([]);
  });

  it('stops no rebuild from a node that was itself rebuilt without it', () => {
    const cluster = scene();
    FAULTS['decoding it']!();
    restartAll(cluster);
    for (const node of ['c1', 'b1']) {
      cluster.loseDisk(node);
      cluster.start(node);
      cluster.clock.advance(30_000);
      expectContained(cluster, `after-${node}`);
    }
  });

  it('returns with a corrected release, although crashes made all nodes sync another table', () => {
    const cluster = scene(undefined, 'bookmarks');
    FAULTS['decoding it']!();
    restartAll(cluster);
    cluster.clock.advance(20_000);
    expectContained(cluster, 'later');
    vi.restoreAllMocks();
    restartAll(cluster);
    cluster.clock.advance(20_000);
    expect(cluster.list('poison', { level: 'ALL' })).toEqual(['venom']);
  });

  it.each(Object.keys(FAULTS))('stops neither anti-entropy nor the pulls of another region if %s fails', (fault) => {
    const world = testRegions({ cluster: { settings: { onFault: () => {} } } });
    const [here, there] = world.clusters as [TestCluster, TestCluster];
    // Written to one replica, without hints or shipments.
    for (const user of ['poison', ...USERS]) {
      const version = { facet: 'cell', position: 'T1', value: new Uint8Array() } as const;
      const dot = { actor: '1'.repeat(16) as never, counter: 1 };
      here
        .node('a1')
        .rows.apply(
          favorites(user),
          { item: user === 'poison' ? 'venom' : 'first', dot, hlc: 1, supersedes: [], version },
          () => {},
        );
    }
    FAULTS[fault]!();
    const hasAll = (cluster: TestCluster) => USERS.every((user) => cluster.locally('c1', user).length === 1);
    for (let seconds = 0; seconds < 120 && !(hasAll(here) && hasAll(there)); seconds++) world.clock.advance(1_000);
    expect([hasAll(here), hasAll(there)]).toEqual([true, true]);
  });

  it('can be given up, and is then an empty row', () => {
    const cluster = scene();
    FAULTS['decoding it']!();
    restartAll(cluster);
    for (const node of cluster.nodes) {
      const settled = vi.fn<() => void>();
      cluster.node(node).acceptRow(favorites('poison'), settled);
      cluster.clock.advance(1_000);
      expect(settled).toHaveBeenCalledWith(undefined);
      expect(cluster.node(node).stats().containment.quarantinedRows).toBe(0);
    }
    cluster.add('poison', 'antidote');
    expect(cluster.list('poison', { level: 'ALL' })).toEqual(['antidote']);
  });

  it.each([2_000, 0])('is in checkpoints, and is reported and left out by a restore (inline: %i bytes)', (inlineRowBytes) => {
    const cluster = scene(inlineRowBytes);
    FAULTS['hashing it']!();
    restartAll(cluster);
    const engine = cluster.engine('a1');
    engine.takeCheckpoint();
    cluster.clock.advance(10_000);
    expect(engine.stats()).toMatchObject({ checkpoints: 1, checkpointFailures: 0 });

    const records: SealedRecord[] = [];
    engine.scan({ start: Uint8Array.of(1), end: Uint8Array.of(0xff) }, (key, value) => {
      records.push({ key: Buffer.from(key), value: seal(key, value!) });
    });
    const onSkipped = vi.fn<() => void>();
    const copy = new WorkingCopy(
      new MemoryTables(null as never).create(),
      new RowHasher(cluster.digestKey),
      STORED_TABLES,
      onSkipped,
    );
    for (const _ of cluster.nodes) Array.from(copy.merge(records));
    expect(onSkipped.mock.calls).toEqual([[favorites('poison'), new InvariantViolation('planted')]]);
    expect(Array.from(rowsIn(copy.reader), ({ row }) => row)).toEqual(USERS.toSorted());
  });
});

it.each([2_000, 0])('a sync that skips a quarantined copy forgets no removal (inline: %i bytes)', (inlineRowBytes) => {
  const cluster = scene(inlineRowBytes, 'favorites');
  FAULTS['listing it']!();
  expect(codeOf(() => cluster.list('poison', { via: 'a1', level: 'ONE' }))).toBe(FAILED);
  vi.restoreAllMocks();
  cluster.remove('poison', 'venom', { via: 'b1' });
  cluster.add('poison', 'antidote', { via: 'b1' });
  cluster.clock.advance(15_000);
  for (const node of ['b1', 'c1']) cluster.crash(node);
  for (const node of ['b1', 'c1']) cluster.start(node);
  cluster.clock.advance(30_000);
  cluster.shutDown('a1');
  cluster.start('a1');
  for (const node of ['b1', 'c1']) {
    cluster.clock.advance(5_000);
    cluster.node(node).acceptRow(favorites('poison'), () => {});
  }
  cluster.clock.advance(15_000);
  expect(cluster.list('poison', { level: 'ALL' })).toEqual(['antidote']);
});

describe('a request that throws', () => {
  it('fails alone, and does not take the row from other readers', () => {
    const cluster = scene();
    plant(RowRecords, ['page'], (_, __, limit) => limit === 13);
    plant(DeltaPreparation, ['prepare'], (_, { item }) => item === 'unlucky');
    for (const via of cluster.nodes) {
      expect(codeOf(() => cluster.list('user-0', { via, limit: 13 }))).toBe(FAILED);
      expect(codeOf(() => cluster.add('user-0', 'unlucky', { via }))).toBe(FAILED);
      expect(codeOf(() => cluster.remove('user-0', 'unlucky', { via }))).toBe(FAILED);
      expect(cluster.node(via).stats().containment).toMatchObject({ faults: 3, quarantinedRows: 0 });
      expect(cluster.list('user-0', { via })).toEqual(['first']);
    }
  });

  it('leaves the row as it was if no replica can apply its delta', () => {
    const cluster = scene();
    plant(RowHasher, ['hashVersion'], (_, __, ___, { item }) => item === 'unlucky');
    const { delta } = cluster.prepare('user-0', 'unlucky', addOf()).result;
    const commit = cluster.commit('user-0', delta!);
    cluster.clock.advance(2_000);
    expect(codeOf(() => commit.result)).toBe('STORE_WRITE_UNCERTAIN');
    cluster.add('user-0', 'second');
    expect(cluster.list('user-0', { level: 'ALL' })).toEqual(['first', 'second']);
  });
});
