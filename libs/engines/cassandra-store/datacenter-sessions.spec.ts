import { type CallContext, type Operation, type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { ListStoreRequest, RowReply, UncertainWrite, WriteRequest } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import { defer, NEVER, type Observable, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { CassandraListStore } from './cassandra-list-store.js';
import type { PartitionCall, CqlLevel, Mutation } from './partitions.js';
import { datacenterTagOf } from './datacenter-sessions.js';
import { copiesElsewhere } from './replication.js';
import { decodeSeen, digestIn, encodeSeen, stampedSessionMemory, withDigest } from './seen.js';
import { LosingPartitions } from './testing/losing-partitions.js';
import { MemoryPartitions } from './testing/memory-partitions.js';

const ROW = { table: 'favorites', row: 'ann' };
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };

/** A data centre whose writes reach the other one only through `replicate`, or through a read that involves both. */
class Datacenter extends MemoryPartitions {
  readonly store: CassandraListStore;
  readonly levels: CqlLevel[] = [];
  readonly #written: Mutation[] = [];
  other!: Datacenter;
  link: 'up' | 'down' | 'silent' = 'up';

  constructor(
    name: string,
    readonly clock: SimClock,
    skewMs: number,
  ) {
    super();
    const datacenterTag = (): number => datacenterTagOf(name);
    this.store = new CassandraListStore({
      partitions: this,
      clock: clock.at(() => skewMs),
      random: new SeededRandom(1),
      datacenterTag,
    });
  }

  override readRow(key: RowKey, limit: number, call: PartitionCall): ReturnType<MemoryPartitions['readRow']> {
    return defer(() => {
      this.levels.push(call.consistency);
      if (call.consistency.startsWith('LOCAL_')) return super.readRow(key, limit);
      if (this.link === 'silent') return NEVER;
      if (this.link === 'down') return throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'down'));
      this.other.replicate();
      return super.readRow(key, limit);
    });
  }

  override write(key: RowKey, mutation: Mutation): ReturnType<MemoryPartitions['write']> {
    this.#written.push(mutation);
    return super.write(key, mutation);
  }

  replicate(): void {
    for (const mutation of this.#written.splice(0)) this.other.write(ROW, mutation).subscribe();
  }
}

/** The clock of `us` is an hour ahead. */
function datacenters(): [us: Datacenter, eu: Datacenter] {
  const clock = new SimClock();
  const [us, eu] = [new Datacenter('us', clock, 3_600_000), new Datacenter('eu', clock, 0)];
  [us.other, eu.other] = [eu, us];
  return [us, eu];
}

class Device {
  seen: Uint8Array | undefined;
  isAhead = false;

  list(at: Datacenter, options: Partial<ListStoreRequest> = {}): string[] {
    return this.run(at, (context) => at.store.list({ ...ROW, limit: 10, seen: this.seen, ...options }, context)).items.map(
      ({ item }) => item,
    );
  }

  write(at: Datacenter, item: string, operation: Operation): void {
    this.run(at, (context) => at.store.write({ ...ROW, item, operation, seen: this.seen }, context));
  }

  run<T extends Pick<RowReply, 'achieved'> & Partial<RowReply>>(
    { clock }: Pick<Datacenter, 'clock'>,
    call: (context: CallContext) => Observable<T>,
  ): T {
    let outcome: { reply: T } | { error: Error } | undefined;
    call(serviceContext('test', clock.monotonicMs() + 2_000)).subscribe({
      next: (reply) => (outcome = { reply }),
      error: (error: Error) => (outcome = { error }),
    });
    clock.runUntil(() => outcome !== undefined, 10_000);
    if ('error' in outcome!) throw outcome.error;
    const { reply } = outcome!;
    [this.seen, this.isAhead] = [reply.seen, reply.achieved.tokenAhead === true];
    return reply;
  }
}

describe('a session that moves to another data centre', () => {
  it('sees its writes after one read at EACH_QUORUM, even if the local head is later', () => {
    const [us, eu] = datacenters();
    const tv = new Device();
    tv.write(eu, 'x', ADD);
    new Device().write(us, 'y', ADD);
    expect([tv.list(us), tv.isAhead, tv.list(us)]).toEqual([['x', 'y'], false, ['x', 'y']]);
    expect(us.levels).toEqual(['EACH_QUORUM', 'LOCAL_QUORUM', 'LOCAL_QUORUM']);
  });

  it('catches up before a write takes over its token', () => {
    const [us, eu] = datacenters();
    const tv = new Device();
    tv.write(eu, 'x', ADD);
    tv.write(us, 'y', ADD);
    expect(tv.list(us)).toEqual(['x', 'y']);
  });

  it('catches up on a row that its token has dropped', () => {
    const [us, eu] = datacenters();
    new Device().write(eu, 'x', ADD);
    expect(new Device().list(us, { seen: stampedSessionMemory.recall(1) })).toEqual(['x']);
  });

  it.each(['down', 'silent'] as const)('is served with tokenAhead while the other is %s, and can undo its add', (link) => {
    const [us, eu] = datacenters();
    const tv = new Device();
    tv.write(us, 'x', ADD);
    eu.link = link;
    expect([tv.list(eu), tv.isAhead]).toEqual([[], true]);
    tv.write(eu, 'x', REMOVE);
    us.replicate();
    expect([tv.list(eu), tv.isAhead]).toEqual([[], false]);
  });
});

describe('with several data centres', () => {
  const add = [{ item: 'x', value: Uint8Array.of(2) }];

  it.each(['write', 'writeAll'] as const)(
    '[G1] %s rewrites a film that is present, so an older removal cannot undo it',
    (how) => {
      const [us, eu] = datacenters();
      const phone = new Device();
      new Device().write(eu, 'x', ADD);
      eu.replicate();
      new Device().write(eu, 'x', REMOVE);
      if (how === 'write') phone.write(us, 'x', ADD);
      else phone.run(us, (context) => us.store.writeAll({ ...ROW, add }, context));
      eu.replicate();
      expect(phone.list(us)).toEqual(['x']);
    },
  );

  it('an import leaves a film that is present alone', () => {
    const [us] = datacenters();
    const tv = new Device();
    tv.write(us, 'x', ADD);
    const { stamp } = decodeSeen(tv.seen);
    tv.run(us, (context) => us.store.addAll({ ...ROW, items: add }, context));
    tv.list(us);
    expect(decodeSeen(tv.seen).stamp).toBe(stamp);
  });

  it('EACH_QUORUM reads the writes of the other one, and falls back while it is down', () => {
    const [us, eu] = datacenters();
    new Device().write(eu, 'x', ADD);
    us.link = 'down';
    expect(new Device().list(us, { level: 'EACH_QUORUM', fallback: 'QUORUM' })).toEqual([]);
    us.link = 'up';
    expect(new Device().list(us, { level: 'EACH_QUORUM' })).toEqual(['x']);
  });

  it.each([0, 9])('a session keeps its data centre beside a digest, and in a merge (pending %i)', (pending) => {
    const seen = { stamp: 7, pending, datacenter: 0xd1 };
    const bytes = withDigest(encodeSeen(seen), new Uint8Array(8));
    expect([decodeSeen(bytes), digestIn(encodeSeen(seen))]).toEqual([seen, null]);
    const mergedWith = (datacenter: number) => decodeSeen(stampedSessionMemory.merge(bytes, encodeSeen({ ...seen, datacenter })));
    expect([mergedWith(0xd1).datacenter, mergedWith(5).datacenter]).toEqual([0xd1, undefined]);
  });

  it('only replicas in another data centre count', () => {
    const options: Record<string, string>[] = [
      { eu: '3' },
      { eu: '3', us: '0' },
      { replication_factor: '3' },
      { eu: '3', us: '3' },
    ];
    expect(options.map((more) => copiesElsewhere({ class: 'Strategy', ...more }, 'eu'))).toEqual([false, false, false, true]);
  });
});

it.each([
  ['there are several data centres', datacenterTagOf('us')],
  ['its session has a write of unknown outcome', null],
])('the clear of a set outdates a lost add that rewrites its item because %s', (_, tag) => {
  const [clock, partitions] = [new SimClock(), new LosingPartitions(new MemoryPartitions())];
  const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1), datacenterTag: () => tag });
  const run = <T extends RowReply>(call: (context: CallContext) => Observable<T>): T => new Device().run({ clock }, call);
  const add = (more?: Partial<WriteRequest>) =>
    run((context) => store.write({ ...ROW, item: 'x', operation: ADD, ...more }, context));
  const lose = (more: Partial<WriteRequest>): UncertainWrite => {
    partitions.lost.push(false);
    try {
      add(more);
    } catch (error) {
      return error as UncertainWrite;
    }
    return expect.unreachable();
  };
  add();
  const { pending, seen } = lose(tag === null ? { seen: lose({ item: 'y' }).seen } : {});
  run((context) => store.clear(ROW, context));
  add({ pending, seen });
  expect(run((context) => store.list({ ...ROW, limit: 10 }, context)).items).toEqual([]);
});
