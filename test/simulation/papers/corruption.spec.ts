/**
 * "What happens when data is corrupted" (Adrian Cockcroft, five NoSQL questions, 2010, question 4): "corruption is handled the
 * same way as other inconsistencies", by read repair and anti-entropy. That only works if corruption is noticed. Without a checksum, a
 * damaged timestamp that happens to be higher wins, and repair spreads it. Here every record has a checksum.
 */
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { LONGEST_WRITE_MS } from '@app/contracts';
import { codeOf, INLINE_ROW_BYTES, testCluster, type TestCluster, type TestClusterOptions } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { RowKeys } from '../../../libs/store/src/core/row/row-keys.js';
import { SCRUB_SETTINGS } from '../../../libs/store/src/node/repair/scrubber.js';
import { SimWire } from '../../../libs/wire/src/testing/sim-wire.js';
import { LastWriterWins } from './last-writer-wins.js';
import { areEqual, print } from './schedule.js';

const FILMS = ['x', 'y', 'z'];
const keys = new RowKeys('favorites', 'ann');
/** Name of the damaged record, size up to which a row is a single record, and key. */
const RECORDS = [
  ['a small row', INLINE_ROW_BYTES, keys.header()],
  ['a header', 0, keys.header()],
  ['an item', 0, keys.item('x')],
] as const;

function clusterWithList(settings: TestClusterOptions['settings'] = {}): TestCluster {
  const cluster = testCluster({ settings });
  for (const film of FILMS) cluster.add('ann', film, { via: 'a1', value: `value of ${film}` });
  cluster.remove('ann', 'z', { via: 'b1' });
  cluster.add('ann', 'z', { via: 'c1', value: 'value of z' });
  cluster.advance(50);
  return cluster;
}

/** Expects every reply to be correct, at ONE and at QUORUM, through every node. Only the damaged one may refuse. */
function expectNothingDamaged(cluster: TestCluster, damaged: string): void {
  for (const level of ['ONE', 'QUORUM'] as const) {
    for (const via of cluster.nodes) {
      const seen = codeOf(() => {
        const { items } = cluster.page('ann', { via, level });
        expect(items.map(({ item, value }) => [item, Buffer.from(value).toString()])).toEqual(
          FILMS.map((film) => [film, `value of ${film}`]),
        );
      });
      // The damaged node may refuse. All others must answer.
      expect(seen).toBe(via === damaged && seen !== 'none' ? 'STORE_ROW_DAMAGED' : 'none');
    }
  }
}

describe('corruption (five NoSQL questions, question 4)', () => {
  it('without checksums, a value with a flipped bit in its timestamp replaces the correct one on every replica', () => {
    const replicas = [0, 1, 2].map(() => new LastWriterWins());
    for (const replica of replicas) replica.write('x', 1_000, { value: 'written' });
    replicas[1]!.cells.set('x', { at: 1_000 ^ (1 << 20), isRemoved: false, value: 'wriuten' });
    for (const replica of replicas) for (const other of replicas) replica.merge(other);
    for (const replica of replicas) expect(replica.cells.get('x')!.value).toBe('wriuten');
  });

  it('with checksums, a bit flipped in any record of a replica affects no reply, and the list is repaired', () => {
    const random = new SeededRandom(11);
    // A small list is a single record. A larger one has a header, and for each film a cell and an order entry.
    const records = [INLINE_ROW_BYTES, 0].flatMap((inlineRowBytes) =>
      clusterWithList({ inlineRowBytes })
        .recordsOf('b1', 'ann')
        .map((_, i) => ({ inlineRowBytes, i })),
    );
    expect(records).toHaveLength(1 + 1 + 2 * FILMS.length);
    for (const { inlineRowBytes, i } of records) {
      const cluster = clusterWithList({ inlineRowBytes });
      const key = cluster.recordsOf('b1', 'ann')[i]!;
      cluster.rotRecord('b1', key, random.below(8 * cluster.table('b1').get(key)!.length));
      expectNothingDamaged(cluster, 'b1');
      cluster.touch('b1', 'ann');
      cluster.advance(30_000);
      expect(cluster.node('b1').stats().damagedRows).toBe(0);
      expect(areEqual(cluster, ['ann'])).toBe(true);
      expectNothingDamaged(cluster, 'none');
    }
  });

  it.each(RECORDS)('a missing record is noticed, and its loss does not spread as a removal: %s', (_, inlineRowBytes, record) => {
    const cluster = clusterWithList({ inlineRowBytes });
    const whole = [...FILMS, 'w'];
    cluster.crash('c1');
    cluster.add('ann', 'w', { via: 'a1' });
    cluster.restart('b1'); // it no longer remembers single operations
    cluster.advance(3_000);
    cluster.list('ann', { via: 'b1' });
    cluster.crash('a1');
    cluster.table('b1').apply([{ key: record, value: null }]);
    cluster.restart('c1');
    cluster.advance(2_000);
    let seen: readonly string[] = whole; // if no replica can answer, that is fine too
    codeOf(() => (seen = cluster.list('ann', { via: 'c1' })));
    expect(seen).toEqual(whole);
    cluster.restart('a1');
    cluster.advance(LONGEST_WRITE_MS + 30_000);
    for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual(whole);
  });

  it('"corruption is handled by read repair and anti-entropy", which both miss unread damage: here a scrubber finds it, and the list is repaired without a read', () => {
    const cluster = clusterWithList({ scrub: { ...SCRUB_SETTINGS, startAfterMs: 1_000, passEveryMs: 20_000 } });
    cluster.rot('b1', 'ann', 'x');
    expect(cluster.hasDamagedRecord('b1', 'ann')).toBe(true);
    expect(cluster.clock.runUntil(() => cluster.node('b1').stats().rebuiltRows === 1, 60_000)).toBe(true);
    expect(cluster.hasDamagedRecord('b1', 'ann')).toBe(false);
    expect(areEqual(cluster, ['ann'])).toBe(true);
    print('ms until unread damage is repaired, with passes of 20 s', cluster.clock.monotonicMs());
  });

  it('a bit flipped in a message between replicas never reaches the receiver: the connection closes, and the sender gets an error', () => {
    const taken: unknown[] = [];
    const wire = new SimWire({ handlers: { 'store.peer': (payload) => of(taken.push(payload)) } }).connected();
    const apply = { kind: 'apply', delta: Buffer.from('as written') };
    const random = new SeededRandom(4);
    for (let run = 0; run < 200; run++) {
      wire.network.tap = (bytes, byCaller) => {
        if (byCaller) bytes[random.below(bytes.length)]! ^= 1 << random.below(8);
      };
      const call = wire.call('store.peer', apply, 500);
      wire.settle();
      wire.network.tap = () => {};
      wire.clock.advance(10_000);
      expect(call.error?.code).toMatch(/^WIRE_/);
      expect(call.values).toEqual([]);
      wire.call('store.peer', apply);
      wire.settle();
    }
    expect(taken.length).toBe(200); // the connection is restored each time, even after a bit flipped in a length
    expect(taken.every((payload) => Buffer.compare((payload as typeof apply).delta, apply.delta) === 0)).toBe(true);
  });

  it('after a bit flipped in any file of a node that is down, it comes back with correct data or refuses to start', () => {
    const random = new SeededRandom(12);
    let refusals = 0;
    for (let run = 0; run < 12; run++) {
      const cluster = clusterWithList();
      cluster.crash('b1');
      const files = [...cluster.disk('b1').snapshot().files].filter(([, { length }]) => length > 0);
      const [name, { length }] = random.pick(files);
      cluster.disk('b1').flipBit(name, random.below(length), random.below(8));
      try {
        cluster.start('b1');
      } catch {
        refusals++;
      }
      for (const via of ['a1', 'c1']) expect(cluster.list('ann', { via })).toEqual(FILMS);
      if (!cluster.isUp('b1')) continue;
      cluster.advance(30_000);
      expectNothingDamaged(cluster, 'b1');
    }
    expect(refusals).toBeGreaterThan(0);
  });
});
