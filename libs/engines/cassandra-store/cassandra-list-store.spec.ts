import { type CallContext, type Item, type Operation, TriptychError } from '@app/contracts';
import type { ClearRequest, ListStoreRequest, PendingWrite, UncertainBatch, WriteFailure } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import { catchError, concatMap, EMPTY, forkJoin, mergeMap, NEVER, type Observable, range, tap, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { CassandraListStore } from './cassandra-list-store.js';
import type { PartitionCall, Partitions } from './partitions.js';
import { stampedSessionMemory } from './seen.js';
import { contractOverPartitions } from './testing/contract-over-partitions.js';
import { LosingPartitions } from './testing/losing-partitions.js';
import { MemoryPartitions } from './testing/memory-partitions.js';
import { SlowPartitions } from './testing/slow-partitions.js';

contractOverPartitions('CassandraListStore over partitions in memory', () => new MemoryPartitions());

const ROW = { table: 'favorites', row: 'ann' } as const;
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };
const HOUR_MS = 3_600_000;

/** A gateway with a clock of its own, over partitions that it shares with others. */
class Gateway {
  readonly store: CassandraListStore;
  readonly partitions: LosingPartitions;

  constructor(
    partitions: Partitions,
    readonly clock: SimClock,
    skewMs = 0,
    seed = 1,
  ) {
    this.partitions = new LosingPartitions(partitions);
    this.store = new CassandraListStore({
      partitions: this.partitions,
      clock: clock.at(() => skewMs),
      random: new SeededRandom(seed),
    });
  }

  hear<T>(call: (context: CallContext) => Observable<T>, timeoutMs = 1_000): { value?: T; error?: WriteFailure; atMs?: number } {
    const heard: { value?: T; error?: WriteFailure; atMs?: number } = {};
    const beganMs = this.clock.monotonicMs();
    const ended = (): void => void (heard.atMs = this.clock.monotonicMs() - beganMs);
    const context: CallContext = {
      deadlineMs: beganMs + timeoutMs,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: 'ann' },
    };
    call(context).subscribe({
      next: (value) => void (heard.value = value),
      error: (error) => (ended(), (heard.error = error)),
      complete: ended,
    });
    this.clock.runUntil(() => heard.atMs !== undefined, 10_000);
    return heard;
  }

  write(item: string, operation: Operation, more: { pending?: PendingWrite } & ListStoreRequest = ROW) {
    return this.hear((context) => this.store.write({ ...ROW, ...more, item, operation }, context));
  }

  addAll(items: readonly string[], more: Partial<ClearRequest> = {}) {
    const add = items.map((item) => ({ item, value: Uint8Array.of(1) }));
    return this.hear((context) => this.store.writeAll({ ...ROW, ...more, add }, context));
  }

  clear(more: Partial<ClearRequest> = {}) {
    return this.hear((context) => this.store.clear({ ...ROW, ...more }, context));
  }

  list(more: Partial<ListStoreRequest & { limit: number }> = {}): string[] {
    return this.hear((context) => this.store.list({ ...ROW, limit: 100, ...more }, context)).value!.items.map(({ item }) => item);
  }
}

describe('batches and clears', () => {
  const resumeOf = ({ error }: { error?: unknown }): Partial<ClearRequest> => {
    const { pending, seen } = error as UncertainBatch;
    return { pending, seen };
  };

  it('are one mutation each, and a clear is one tombstone after it has advanced the head', () => {
    const partitions = new MemoryPartitions();
    const write = vi.spyOn(partitions, 'write');
    const gateway = new Gateway(partitions, new SimClock());
    const films = Array.from({ length: 500 }, (_, at) => `film-${999 - at}`);
    gateway.addAll(films);
    expect(gateway.list({ limit: 500 })).toEqual(films);
    expect(gateway.clear().value).toMatchObject({ removed: 500 });
    expect(write.mock.calls.map(([, { changes }]) => changes.length)).toEqual([500, 0, 1]);
  });

  it.each([
    ['fails', throwError(() => new TriptychError('STORE_READ_TIMEOUT', 'too many tombstones'))],
    ['never ends', NEVER],
  ])('a clear succeeds if the scan of the list %s', (_, scan$) => {
    const gateway = new Gateway(new MemoryPartitions(), new SimClock());
    gateway.addAll(['a', 'b']);
    gateway.partitions.readPlaces = () => scan$;
    expect([gateway.clear().value?.removed, gateway.list()]).toEqual([2, []]);
  });

  it('a late clear from a clock that is an hour ahead keeps a later add', () => {
    const [partitions, clock] = [new MemoryPartitions(), new SimClock()];
    const [ahead, right] = [new Gateway(partitions, clock, HOUR_MS), new Gateway(partitions, clock, 0, 2)];
    right.addAll(['old']);
    ahead.partitions.lost.push(false);
    const resume = resumeOf(ahead.clear());
    right.write('new', ADD);
    expect(ahead.clear(resume).value).toMatchObject({ removed: 1 });
    expect(right.list()).toEqual(['new']);
  });

  it('a late clear keeps a later add, even if it supersedes a lost write from a clock that is an hour ahead', () => {
    const [partitions, clock] = [new MemoryPartitions(), new SimClock()];
    const [ahead, right] = [new Gateway(partitions, clock, HOUR_MS), new Gateway(partitions, clock, 0, 2)];
    ahead.partitions.lost.push(false);
    const { seen } = resumeOf(ahead.addAll(['lost']));
    const write = ahead.partitions.write.bind(ahead.partitions);
    const losing = vi.spyOn(ahead.partitions, 'write').mockImplementation((key, mutation, call) => {
      if (mutation.changes[0]?.kind === 'clear') ahead.partitions.lost.push(false);
      return write(key, mutation, call);
    });
    const resume = resumeOf(ahead.clear({ seen }));
    losing.mockRestore();
    right.write('new', ADD);
    expect(ahead.clear(resume).value).toMatchObject({ removed: 0 });
    expect(right.list()).toEqual(['new']);
  });

  it("a session's add survives its own late clear, although the item was still present", () => {
    const gateway = new Gateway(new MemoryPartitions(), new SimClock());
    gateway.write('film', ADD);
    gateway.partitions.lost.push(false);
    const { pending, seen } = resumeOf(gateway.clear());
    gateway.write('film', ADD, { ...ROW, seen });
    gateway.clear({ pending });
    expect(gateway.list()).toEqual(['film']);
  });

  it("a session's clear supersedes its own late batch", () => {
    const gateway = new Gateway(new MemoryPartitions(), new SimClock());
    gateway.partitions.lost.push(false);
    const { pending, seen } = resumeOf(gateway.addAll(['film']));
    gateway.clear({ seen });
    gateway.addAll(['film'], { pending });
    expect(gateway.list()).toEqual([]);
  });

  it('a batch with adds cannot be retried once tombstones may have expired', () => {
    const [partitions, clock] = [new MemoryPartitions(), new SimClock()];
    const gateway = new Gateway(partitions, clock);
    gateway.partitions.lost.push(true);
    const resume = resumeOf(gateway.addAll(['film']));
    expect(new Gateway(partitions, clock, 10 * 24 * HOUR_MS).addAll(['film'], resume).error?.code).toBe('RETRY_TOKEN_INVALID');
  });
});

describe('clocks', () => {
  it('an hour apart lose nothing while writes see each other', () => {
    const [partitions, clock] = [new MemoryPartitions(), new SimClock()];
    const [ahead, right] = [new Gateway(partitions, clock, HOUR_MS), new Gateway(partitions, clock, 0, 2)];
    for (let turn = 0; turn < 3; turn++) {
      ahead.write('film', ADD);
      expect(right.list()).toEqual(['film']);
      right.write('film', REMOVE);
      expect(ahead.list()).toEqual([]);
      ahead.write('film', REMOVE);
      right.write('film', ADD);
      expect(right.list()).toEqual(['film']);
    }
  });
});

describe('the deadline', () => {
  const hanging = (): Partitions =>
    Object.assign(new LosingPartitions(new MemoryPartitions()), { readItems: () => NEVER, readRow: () => NEVER });

  it('ends a read to the millisecond, and a write whose read hangs, with nothing applied', () => {
    const gateway = new Gateway(hanging(), new SimClock());
    const page = gateway.hear((context) => gateway.store.list({ ...ROW, limit: 5 }, context), 300);
    expect([page.error?.code, page.atMs]).toEqual(['STORE_READ_TIMEOUT', 300]);
    const write = gateway.write('film', ADD);
    expect([write.error?.code, write.error?.applied, write.error?.pending, write.atMs]).toEqual([
      'STORE_READ_TIMEOUT',
      'no',
      undefined,
      1_000,
    ]);
    expect(gateway.clock.pending).toBe(0);
  });

  it('keeps a write unknown that is sent again to nobody, but not another one that overrides it', () => {
    const partitions = new LosingPartitions(new MemoryPartitions());
    const gateway = new Gateway(partitions, new SimClock());
    gateway.partitions.lost.push(false);
    const pending = gateway.write('film', ADD).error!.pending!;
    partitions.write = () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
    expect(gateway.write('film', ADD, { ...ROW, pending }).error).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN', pending });
    const { error } = gateway.write('film', REMOVE, { ...ROW, pending });
    expect([error?.code, error?.pending]).toEqual(['STORE_QUORUM_UNAVAILABLE', undefined]);
  });

  it('ends a write that Cassandra does not acknowledge as uncertain, with all that continues it', () => {
    const gateway = new Gateway(
      Object.assign(new LosingPartitions(new MemoryPartitions()), { write: () => NEVER }),
      new SimClock(),
    );
    const { error, atMs } = gateway.write('film', ADD);
    expect([error?.code, error?.applied, error?.pending?.item, atMs]).toEqual(['DEADLINE_EXCEEDED', 'unknown', 'film', 1_000]);
    expect([gateway.clock.pending, gateway.store.uncertainWrites]).toEqual([0, 1]);
  });
});

describe('a write of unknown outcome', () => {
  it('may be repeated while Cassandra remembers a removal of the film, and a removal at any time', () => {
    const [clock, partitions] = [new SimClock(), new MemoryPartitions()];
    const gateway = new Gateway(partitions, clock);
    const lose = (operation: Operation): PendingWrite => {
      gateway.partitions.lost.push(true);
      return gateway.write('film', operation).error!.pending!;
    };
    const [added, removed] = [lose(ADD), lose(REMOVE)];
    clock.advance(8 * 24 * HOUR_MS);
    expect(gateway.write('film', ADD, { ...ROW, pending: added }).error).toBeUndefined();
    clock.advance(2 * 24 * HOUR_MS);
    expect(gateway.write('film', ADD, { ...ROW, pending: added }).error?.code).toBe('RETRY_TOKEN_INVALID');
    expect(gateway.write('film', REMOVE, { ...ROW, pending: removed }).error).toBeUndefined();
    expect(gateway.write('film', REMOVE, { ...ROW, pending: added }).error).toBeUndefined();
  });
});

describe('a fallback', () => {
  /** Only one replica is left. */
  function oneLeft(partitions: Partitions): Partitions {
    const none = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive: 1 });
    const guard =
      <A extends unknown[], T>(call: (...words: A) => Observable<T>) =>
      (...words: A): Observable<T> =>
        (words.at(-1) as PartitionCall).consistency === 'LOCAL_ONE' ? call(...words) : throwError(() => none);
    return {
      readTable: (...w) => partitions.readTable(...w),
      readItems: guard((...w) => partitions.readItems(...w)),
      readRow: guard((...w) => partitions.readRow(...w)),
      readPlaces: guard((...w) => partitions.readPlaces(...w)),
      readHolders: guard((...w) => partitions.readHolders(...w)),
      write: guard((...w) => partitions.write(...w)),
      count: guard((...w) => partitions.count(...w)),
    };
  }

  it('answers where the level cannot be had, and says so', () => {
    const gateway = new Gateway(oneLeft(new MemoryPartitions()), new SimClock());
    const refused = gateway.write('film', ADD).error;
    expect([refused?.code, refused?.applied, refused?.details]).toEqual([
      'STORE_QUORUM_UNAVAILABLE',
      'no',
      { needed: 2, alive: 1 },
    ]);
    const { value } = gateway.write('film', ADD, { ...ROW, fallback: 'ONE' });
    expect(value?.achieved).toMatchObject({ level: 'ONE', fallback: true });
    expect(gateway.list({ fallback: 'ONE' })).toEqual(['film']);
  });

  it('that is rejected leaves a write unknown if the level wanted may have had it', () => {
    const partitions = new LosingPartitions(new MemoryPartitions());
    const write = partitions.write.bind(partitions);
    const none = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
    partitions.write = (key, mutation, call) =>
      call.consistency === 'LOCAL_ONE' ? throwError(() => none) : write(key, mutation, call);
    const gateway = new Gateway(partitions, new SimClock());
    partitions.lost.push(true);
    const { error } = gateway.write('film', ADD, { ...ROW, fallback: 'ONE' });
    expect([error?.code, error?.applied, error?.pending?.item]).toEqual(['STORE_WRITE_UNCERTAIN', 'unknown', 'film']);
    expect(gateway.list()).toEqual(['film']);
  });
});

describe('adds at the same time', () => {
  it('leave room between them', () => {
    const clock = new SimClock();
    const gateway = new Gateway(new SlowPartitions(new MemoryPartitions(), clock, new SeededRandom(5)), clock);
    new Gateway(gateway.partitions, clock, HOUR_MS).write('first', ADD);
    const films = ['a', 'b', 'c'];
    gateway.hear((context) => forkJoin(films.map((item) => gateway.store.write({ ...ROW, item, operation: ADD }, context))));
    for (const item of films) expect(gateway.write('new', { ...ADD, placement: { before: item } }).error).toBeUndefined();
  });

  it.each([
    { gateways: 1, atOnce: 6, excess: 0 },
    { gateways: 3, atOnce: 2, excess: 2 },
  ])(
    'stop at the limit of the list through $gateways gateways, or at most $excess films later',
    ({ gateways, atOnce, excess }) => {
      const [clock, memory] = [new SimClock(), new MemoryPartitions()];
      const maxItemsPerRow = 100;
      const tables = [{ name: 'favorites', siblings: 'earliest', maxItemsPerRow }] as const;
      const context: CallContext = {
        deadlineMs: Infinity,
        traceId: 't',
        priority: 'write',
        principal: { kind: 'device', name: 'ann' },
      };
      const refusals: string[] = [];
      let left = gateways;
      for (let number = 0; number < gateways; number++) {
        const store = new CassandraListStore({
          partitions: new SlowPartitions(memory, clock, new SeededRandom(number)),
          clock,
          random: new SeededRandom(number),
          tables,
        });
        const add = (at: number) =>
          store
            .write({ ...ROW, item: `${number}-${at}`, operation: ADD }, context)
            .pipe(catchError((error: WriteFailure) => (refusals.push(error.code), EMPTY)));
        range(0, 600 / gateways)
          .pipe(mergeMap(add, atOnce))
          .subscribe({
            complete: () => {
              left--;
            },
          });
      }
      expect(clock.runUntil(() => left === 0, 60_000)).toBe(true);
      const count = new Gateway(memory, clock).list({ limit: 500 }).length;
      expect(count).toBeGreaterThanOrEqual(maxItemsPerRow);
      expect(count).toBeLessThanOrEqual(maxItemsPerRow + excess);
      expect(refusals).toEqual(Array.from({ length: 600 - count }, () => 'LIST_FULL'));
    },
  );
});

describe('the level ALL', () => {
  it('cannot be had while a replica is dead, also by a write that changes nothing', () => {
    const gateway = new Gateway(new MemoryPartitions(), new SimClock());
    gateway.write('film', ADD);
    const { readItems } = gateway.partitions;
    gateway.partitions.readItems = (...call) =>
      call[2].consistency === 'ALL'
        ? throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'))
        : readItems(...call);
    expect(gateway.write('film', ADD, { ...ROW, level: 'ALL' }).error?.code).toBe('STORE_QUORUM_UNAVAILABLE');
  });
});

describe('a session', () => {
  it('is told when Cassandra has lost what it had seen', () => {
    const clock = new SimClock();
    const before = new Gateway(new MemoryPartitions(), clock);
    const { seen } = before.write('film', ADD).value!;
    const after = new Gateway(new MemoryPartitions(), clock);
    const { value } = after.hear((context) => after.store.list({ ...ROW, limit: 5, seen }, context));
    expect([value?.items, value?.achieved.tokenAhead]).toEqual([[], true]);
  });

  it('reads its own writes at ONE, too, though one replica has only the last of them', () => {
    const [all, one] = [new MemoryPartitions(), new MemoryPartitions()];
    const gateway = new Gateway(all, new SimClock());
    gateway.write('missed', ADD);
    gateway.partitions.write = (...call) => all.write(...call).pipe(concatMap(() => one.write(...call)));
    gateway.partitions.readRow = (key, limit, call) => (call.consistency === 'LOCAL_ONE' ? one : all).readRow(key, limit);
    gateway.partitions.readItems = (key, items, call) => (call.consistency === 'LOCAL_ONE' ? one : all).readItems(key, items);
    const { seen } = gateway.write('last', ADD).value!;
    expect(gateway.list({ level: 'ONE' })).toEqual(['last']);
    const forgotten = stampedSessionMemory.recall(1)!;
    for (const remembered of [seen, forgotten])
      expect(gateway.list({ level: 'ONE', seen: remembered })).toEqual(['missed', 'last']);
    expect(
      gateway.hear((context) => gateway.store.get({ ...ROW, items: ['missed'], level: 'ONE', seen }, context)).value?.items,
    ).toMatchObject([{ item: 'missed' }]);
  });
});

describe('a long list', () => {
  it('is shown page by page, from both ends and with a filter', () => {
    const gateway = new Gateway(new MemoryPartitions(), new SimClock());
    const names = Array.from({ length: 700 }, (_, at) => `film-${(at * 337) % 700}`);
    for (let at = 0; at < names.length; at += 200) {
      const items = names
        .slice(at, at + 200)
        .map((item, i) => ({ item, value: Buffer.from(`\u0001{"genre":"${i % 100 === 7 ? 'rare' : 'usual'}"}`) }));
      expect(gateway.hear((context) => gateway.store.addAll({ ...ROW, items }, context)).error).toBeUndefined();
    }
    const page = (more: object) => gateway.hear((context) => gateway.store.list({ ...ROW, limit: 300, ...more }, context)).value!;
    const shown: string[] = [];
    let after: object = {};
    for (let more = true; more;) {
      const { items, more: hasMore } = page(after);
      shown.push(...items.map(({ item }) => item));
      after = { after: items.at(-1) };
      more = hasMore;
    }
    expect(shown).toEqual(names);
    expect(page({ limit: 2, fromEnd: true })).toMatchObject({
      items: [{ item: names[699] }, { item: names[698] }],
      more: true,
      fromEnd: true,
    });
    expect(page({ whole: true }).items.map(({ item }) => item)).toEqual(names);
    expect(page({ whole: true, limit: 1, where: { genre: 'rare' } }).items).toHaveLength(7);
    const rare = page({ limit: 4, where: { genre: 'rare' } });
    expect([rare.items.map(({ item }) => item), rare.more]).toEqual([[7, 107, 207, 307].map((at) => names[at]), true]);
    expect(page({ where: { genre: 'rare' }, after: rare.lookedTo }).items).toHaveLength(3);
  });

  it.each(['first', 'last'] as const)(
    'resumes after the last item of a page that another device puts %s while the page is read',
    (placement) => {
      const gateway = new Gateway(new MemoryPartitions(), new SimClock());
      const films = Array.from({ length: 300 }, (_, at) => ({ item: `film-${at}`, value: Uint8Array.of(1) }));
      for (let at = 0; at < films.length; at += 100)
        gateway.hear((context) => gateway.store.addAll({ ...ROW, items: films.slice(at, at + 100) }, context));
      const page = (after?: Item) =>
        gateway.hear((context) => gateway.store.list({ ...ROW, limit: 100, ...(after && { after }) }, context)).value!.items;
      const { readPlaces } = gateway.partitions;
      gateway.partitions.readPlaces = (...call) => {
        gateway.partitions.readPlaces = readPlaces;
        return readPlaces(...call).pipe(tap(() => gateway.write('film-99', { kind: 'move', placement })));
      };
      const last = page().at(-1)!;
      expect([last.item, page(last)[0]!.item]).toEqual(['film-99', 'film-100']);
    },
  );
});
