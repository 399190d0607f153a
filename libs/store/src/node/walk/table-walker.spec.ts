import type { Observable } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import {
  type JournalPartReply,
  type JournalPartRequest,
  PART_LEAVES,
  PATTERNS,
  type RowKey,
  type ScanRequest,
} from '@app/contracts';
import { SeededRandom } from '@app/time';
import { actorIdFrom } from '../../core/causality/dot.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { namesOf } from '../../core/row/row-names.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { Prefetcher } from '../../ports/prefetcher.js';
import { type KeyRange, MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { extremeOf } from '../../testing/extremes.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { answerOf, favorites } from '../../testing/operations.js';
import { sampleMessages } from '../../testing/sample-messages.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { testRegions } from '../../testing/test-regions.js';
import type { BackgroundScheduler } from '../background/background-scheduler.js';

const WHOLE_RING: ScanRequest = { table: 'favorites', fromSlot: 0, toSlot: SLOT_COUNT, limit: 500 };

const store = (cluster: TestCluster, key: RowKey, actor = 1): void =>
  cluster.node('a1').rows.apply(key, new MemoryRow(actorIdFrom(new Uint8Array(8).fill(actor))).add('heat'), () => {});

/** Returns rows of a follower's first part, in token order. */
function rowsOfFirstPart(count: number): RowKey[] {
  const keys: RowKey[] = [];
  for (let at = 0; keys.length < count; at++) if (namesOf(favorites(`u${at}`)).leaf < PART_LEAVES) keys.push(favorites(`u${at}`));
  return keys.sort((a, b) => Number(namesOf(a).token - namesOf(b).token));
}

function clusterWith(keys: readonly RowKey[]): TestCluster {
  const cluster = testCluster();
  for (const key of keys) store(cluster, key);
  cluster.advance(100);
  return cluster;
}

/** Sends a client's request to a1 every 50 ms. */
function serve(cluster: TestCluster): void {
  (cluster.node('a1').scheduler as BackgroundScheduler).requestArrived();
  cluster.clock.after(50, () => serve(cluster));
}

function timed<T>(cluster: TestCluster, call$: Observable<T>): { reply: T; tookMs: number } {
  const startMs = cluster.clock.monotonicMs();
  return { reply: cluster.run(call$), tookMs: cluster.clock.monotonicMs() - startMs };
}

/** Makes a1's table cold. Returns the batches of keys that the pool has loaded. */
function makeCold(cluster: TestCluster, loadMs: number): string[][] {
  const loads: string[][] = [];
  const prefetcher: Prefetcher = {
    isNeeded: () => true,
    prefetch: (keys, loaded) =>
      cluster.clock.after(loadMs, () => {
        loads.push(keys.map((key) => Buffer.from(key).toString('latin1')));
        loaded();
      }),
  };
  vi.spyOn(cluster.engine('a1'), 'prefetcher', 'get').mockReturnValue(prefetcher);
  return loads;
}

it('[N4] no message makes a node walk its table outside a slice, whatever its priority', () => {
  const cluster = testRegions({ regions: 2 }).region('region-1');
  cluster.add('ann', 'one', { level: 'ALL' });
  const [node, engine, random] = [cluster.node('a1'), cluster.engine('a1'), new SeededRandom(1)];
  const [run, scan] = [node.scheduler.run.bind(node.scheduler), engine.scan.bind(engine)];
  const isWalk = ({ start, end }: KeyRange): boolean => end.length > MAX_KEY_BYTES || (start[0] === 0 && start[1] === 0x74);
  const walks = new Set<string>();
  let [message, isInSlice] = ['', false];
  node.scheduler.run = (kind, slice) =>
    run(kind, () => {
      const wasInSlice = isInSlice;
      isInSlice = true;
      slice();
      isInSlice = wasInSlice;
    });
  engine.scan = (range, visit) => {
    if (isWalk(range)) walks.add(isInSlice ? message : `${message} outside a slice`);
    scan(range, visit);
  };
  for (let round = 0; round < 8; round++) {
    const samples = sampleMessages(cluster, favorites('ann'), random);
    for (const pattern of [PATTERNS.scan, PATTERNS.journal, PATTERNS.count, PATTERNS.peer, PATTERNS.region])
      for (const sample of samples[pattern]) {
        const payload = extremeOf(sample, 0, random, () => {}) as { kind?: string; isSorted?: boolean };
        message = payload.isSorted === true ? 'sorted page' : (payload.kind ?? pattern);
        const context = cluster.context();
        const reply$ =
          pattern === PATTERNS.region
            ? node.region('region-2', payload as never, context)
            : answerOf(node, pattern, payload, context);
        const pending = cluster.begin<unknown>(reply$);
        cluster.clock.runUntil(() => pending.state !== 'waiting', 2_000);
      }
  }
  expect([...walks].filter((walk) => walk.endsWith('outside a slice'))).toEqual([]);
  expect([...walks]).toEqual(
    expect.arrayContaining([PATTERNS.scan, PATTERNS.journal, 'leaves', 'slots', 'stream', 'sorted page', 'list']),
  );
});

describe('[N4] a page of a scan', () => {
  const KEYS = rowsOfFirstPart(300);
  const NAMES = KEYS.map(({ row }) => row);

  it('takes no time on an idle node, and short slices in any turn on a busy one', () => {
    const cluster = clusterWith(KEYS);
    const node = cluster.node('a1');
    const idle = timed(cluster, node.scan({ ...WHOLE_RING, takesTurns: true }));
    expect([idle.reply.rows.map(({ row }) => row), idle.tookMs]).toEqual([NAMES, 0]);
    serve(cluster);
    const header = node.rows.header.bind(node.rows);
    const readsAt = new Map<number, number>();
    node.rows.header = (key, isCached) => {
      readsAt.set(cluster.clock.monotonicMs(), (readsAt.get(cluster.clock.monotonicMs()) ?? 0) + 1);
      return header(key, isCached);
    };
    for (let turn = 0; turn < 3; turn++, cluster.advance(1_000)) {
      readsAt.clear();
      const busy = timed(cluster, node.scan(WHOLE_RING));
      expect([busy.reply, Math.max(...readsAt.values())]).toEqual([idle.reply, 64]);
      expect(busy.tookMs).toBeLessThan(50);
    }
  });

  it("waits for its zone's turn if it takes turns, but not for more than 4 seconds", () => {
    const cluster = clusterWith(KEYS);
    const node = cluster.node('a1');
    serve(cluster);
    const tookMsInSecondTurn = (zoneCount: number): number => {
      (node.scheduler as BackgroundScheduler).takeTurnsWith(
        Array.from({ length: zoneCount }, (_, at) => `z${at}`),
        'z0',
      );
      const roundMs = zoneCount * 1_000;
      cluster.advance(roundMs - (cluster.clock.wallMs() % roundMs) + 1_000);
      return timed(cluster, node.scan({ ...WHOLE_RING, takesTurns: true })).tookMs;
    };
    expect(tookMsInSecondTurn(3)).toSatisfy((ms) => ms >= 2_000 && ms < 2_100);
    expect(tookMsInSecondTurn(9)).toSatisfy((ms) => ms >= 4_000 && ms < 4_200);
  });

  it('lets the pool load its rows, a few at a time, and ends early on a slow disk', () => {
    const cluster = clusterWith(KEYS);
    const node = cluster.node('a1');
    serve(cluster);
    const loads = makeCold(cluster, 20);
    const header = node.rows.header.bind(node.rows);
    const unloaded: string[] = [];
    node.rows.header = (key, isCached) => {
      if (!loads.flat().includes(`favorites\0${key.row}\0h`)) unloaded.push(key.row);
      return header(key, isCached);
    };
    const { rows, lookedTo } = cluster.run(node.scan(WHOLE_RING));
    expect([unloaded, Math.max(...loads.map(({ length }) => length))]).toEqual([[], 8]);
    expect([rows.map(({ row }) => row), lookedTo]).toEqual([NAMES.slice(0, 128), KEYS[127]]);
  });

  it.each([
    ['name', 1],
    ['checksum', 0],
  ])('keeps its place at an index entry whose %s is damaged', (_, flipped) => {
    const cluster = clusterWith(KEYS);
    const engine = cluster.engine('a1');
    const scan = engine.scan.bind(engine);
    // The cursor reads 32 entries at a time, and resumes after the last one.
    const entry = Buffer.from(tokenIndexKey(KEYS[31]!));
    const damaged = entry.with(-1, entry.at(-1)! ^ flipped);
    engine.scan = (range, visit) => scan(range, (key, record) => (entry.equals(key) ? visit(damaged, null) : visit(key, record)));
    const { rows } = cluster.run(cluster.node('a1').scan(WHOLE_RING));
    expect(rows.map(({ row }) => row)).toEqual(NAMES.toSpliced(31, flipped));
  });

  it('fails if the node loses its vote between two slices', () => {
    const cluster = clusterWith(KEYS);
    serve(cluster);
    const page = cluster.begin(cluster.node('a1').scan(WHOLE_RING));
    cluster.node('a1').syncSlots([0], 'regained');
    cluster.advance(50);
    expect(page.error?.code).toBe('STORE_NOT_SYNCED');
  });
});

describe("a journal's scan, when rows change between its slices", () => {
  const [NEW, ...KEYS] = rowsOfFirstPart(100) as [RowKey, ...RowKey[]];

  /** Changes the row after the first slice. */
  function readAround(key: RowKey, hasCursor: boolean): JournalPartReply {
    const cluster = clusterWith(KEYS);
    const node = cluster.node('a1');
    const read = (part: Omit<JournalPartRequest, 'part'>): Observable<JournalPartReply[]> =>
      node.journal({ table: 'favorites', suffix: '', follower: 'mirror', parts: [{ part: 0, ...part }] });
    const { cursor } = cluster.run(read({}))[0]!;
    serve(cluster);
    makeCold(cluster, 5);
    const header = vi.spyOn(node.rows, 'header');
    const reply = cluster.begin(read({ scanFrom: 0, ...(hasCursor && { cursor }) }));
    cluster.clock.runUntil(() => header.mock.calls.length > 0, 1_000);
    store(cluster, key, 2);
    cluster.advance(500);
    return reply.result[0]!;
  }

  it('[F43] reports every change that its digests show', () => {
    const key = KEYS.at(-1)!;
    const [{ scan, changed }, unchanged] = [readAround(key, true), readAround(NEW, true)];
    expect(scan!.rows.at(-1)!.row).toBe(key.row);
    expect(scan!.rows.at(-1)!.digest).not.toBe(unchanged.scan!.rows.at(-1)!.digest);
    expect(changed).toEqual([key.row]);
  });

  it('[F42] after a gap, reports a new row in a leaf that it had passed', () => {
    const { hasGap, scan, changed } = readAround(NEW, false);
    expect([hasGap, scan!.rows.map(({ row }) => row), changed]).toEqual([true, KEYS.map(({ row }) => row), [NEW.row]]);
  });
});
