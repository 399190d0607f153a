/** Bounds the work in one slice of each kind while clients are served, by the records that the slice reads. */
import { repeat } from '@app/time';
import { afterEach, expect, it, vi } from 'vitest';
import type { WorkKind } from '../../ports/scheduler.js';
import { MemoryTable } from '../../testing/memory-table.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import type { TestClusterOptions } from '../../testing/test-machines.js';
import { SCRUB_SETTINGS } from '../repair/scrubber.js';
import { HINT_SETTINGS } from '../replication/hinted-handoff.js';
import { BackgroundScheduler } from './background-scheduler.js';

const ROWS = 600;

afterEach(() => void vi.restoreAllMocks());

function fill(cluster: TestCluster): void {
  for (let user = 0; user < ROWS; user++) cluster.add(`user-${user}`, 'x', { via: 'a1', value: 'v'.repeat(300) });
}

/** Serves clients for 15 s, and returns the number of records that each slice of the kind read. */
function slicesOf(kind: WorkKind, cluster: TestCluster, begin: () => void): number[] {
  let records = 0;
  const slices: number[] = [];
  const table = Object.getOwnPropertyDescriptors(MemoryTable.prototype);
  const { run } = Object.getOwnPropertyDescriptors(BackgroundScheduler.prototype);
  vi.spyOn(MemoryTable.prototype, 'get').mockImplementation(function (this: MemoryTable, key) {
    records++;
    return table.get.value!.call(this, key);
  });
  vi.spyOn(MemoryTable.prototype, 'scan').mockImplementation(function (this: MemoryTable, range, visit) {
    table.scan.value!.call(this, range, (key, value) => (records++, visit(key, value)));
  });
  vi.spyOn(BackgroundScheduler.prototype, 'run').mockImplementation(function (this: BackgroundScheduler, given, slice) {
    return run.value!.call(this, given, () => {
      const before = records;
      slice();
      if (given === kind) slices.push(records - before);
    });
  });
  const read = (): void => {
    for (const name of cluster.nodes)
      cluster.begin(cluster.node(name).list({ ...favorites('ann'), limit: 1, level: 'ONE' }, cluster.context()));
  };
  begin();
  read();
  repeat(cluster.clock, () => 50, read);
  cluster.advance(15_000);
  return slices;
}

function missWrites(cluster: TestCluster): void {
  cluster.isolate('c1');
  fill(cluster);
  cluster.advance(3_000);
}

interface Case {
  readonly kind: WorkKind;
  readonly recordsMax: number;
  readonly settings?: TestClusterOptions['settings'];
  readonly prepare?: (cluster: TestCluster) => void;
  readonly begin: (cluster: TestCluster) => void;
}

it.each<Case>([
  { kind: 'checkpoint', recordsMax: 256, begin: (cluster) => cluster.engine('a1').takeCheckpoint() },
  { kind: 'summary', recordsMax: 64, begin: (cluster) => cluster.restart('a1') },
  {
    kind: 'scrub',
    recordsMax: 400,
    settings: { scrub: { ...SCRUB_SETTINGS, startAfterMs: 10_000, bytesPerSecond: 1e6 } },
    begin: () => {},
  },
  { kind: 'hints', recordsMax: 64, prepare: missWrites, begin: (cluster) => cluster.heal() },
  {
    kind: 'anti-entropy',
    recordsMax: 64,
    settings: { hints: { ...HINT_SETTINGS, maxBytes: 0 } },
    prepare: missWrites,
    begin: (cluster) => cluster.heal(),
  },
  { kind: 'rebuild', recordsMax: 160, begin: (cluster) => (cluster.loseDisk('a1'), cluster.start('a1')) },
])('a slice of $kind reads at most $recordsMax records', ({ kind, recordsMax, settings, prepare = fill, begin }) => {
  const cluster = testCluster({ ...(settings && { settings }) });
  prepare(cluster);
  const slices = slicesOf(kind, cluster, () => begin(cluster));
  expect(slices.reduce((sum, records) => sum + records, 0)).toBeGreaterThanOrEqual(ROWS);
  expect(Math.max(...slices)).toBeLessThanOrEqual(recordsMax);
});

it('checkpoints keep the log short while clients never pause', () => {
  const minLogBytes = 32 * 1024;
  const cluster = testCluster({ engine: { segmentBytes: 4_096, checkpoint: { minLogBytes, pieceBytes: 4_096 } } });
  let longestBytes = 0;
  for (let round = 0; round < 1_000; round++) {
    cluster.add(`user-${round % 50}`, 'x', { value: 'v'.repeat(300) });
    cluster.remove(`user-${(round + 25) % 50}`, 'x');
    for (const name of cluster.nodes) longestBytes = Math.max(longestBytes, cluster.engine(name).stats().logBytes);
  }
  expect(cluster.engine('a1').stats().checkpoints).toBeGreaterThan(10);
  expect(longestBytes).toBeLessThan(3 * minLogBytes);
});

it('an import waits for the scheduler, but the same request of a client does not', () => {
  const cluster = testCluster();
  const run = vi.spyOn(cluster.node('a1').scheduler, 'run').mockReturnValue(() => {});
  const request = { ...favorites('ann'), items: [{ item: 'x', value: new Uint8Array(1), writtenAtMs: 1 }] };
  const calls = (['background', 'write'] as const).map((priority) =>
    cluster.begin(cluster.node('a1').prepareAll(request, { ...cluster.context(), priority })),
  );
  cluster.advance(100);
  expect(calls.map(({ state }) => state === 'waiting')).toEqual([true, false]);
  expect(run).toHaveBeenCalledWith('import', expect.any(Function));
});

it('[C9] a relayed write does not wait for the scheduler', () => {
  const cluster = testCluster();
  vi.spyOn(cluster.node('c1').scheduler, 'run').mockReturnValue(() => {});
  cluster.network.onDelivery = ({ from, to, kind }) => {
    if (from !== 'a1' || kind !== 'apply') return true;
    if (to === 'b1') cluster.clock.after(0, () => cluster.crash('a1'));
    return to === 'b1';
  };
  const prepare = cluster.prepare('ann', 'x', addOf(), { via: 'a1' });
  cluster.advance(10);
  cluster.commit('ann', prepare.result.delta!, { via: 'a1' });
  cluster.advance(500);
  expect(cluster.locally('c1', 'ann')).toEqual(['x']);
});
