/**
 * The cost of a list operation depends on what it touches, not on the size or history of the list. Counted at the ports of production
 * nodes: records and bytes read and written by all three replicas, and messages between them.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { INLINE_ROW_BYTES } from '@app/store/testing';
import { MAX_KEY_BYTES } from '../../libs/store/src/ports/storage-engine.js';
import { CountedCluster, type Cost } from './counted-cluster.js';
import { Films, VALUE } from './films.js';

/** Highest allowed ratio. */
const TOLERATED = 1.2;

const add = (counted: CountedCluster, user: string, film: string): Cost =>
  counted.costOf(() => counted.cluster.add(user, film, { via: counted.cluster.replicasOf(user)[0]!, value: VALUE.toString() }));
const list = (counted: CountedCluster, user: string): Cost =>
  counted.costOf(() => counted.cluster.list(user, { via: counted.cluster.replicasOf(user)[0]!, limit: 50 }));

function expectAtMost(cost: Cost, reference: Cost): void {
  if (process.env['TRIPTYCH_PRINT']) console.log({ cost, reference });
  for (const [name, count] of Object.entries(reference)) {
    expect({ [name]: cost[name as keyof Cost] <= TOLERATED * count }).toEqual({ [name]: true });
  }
}

/** Building the lists takes longer than measuring. */
const BUILDING_MS = 60_000;

describe('[T7] adding a film', () => {
  let counted: CountedCluster;
  beforeAll(() => {
    counted = new CountedCluster();
    counted.apply('long', new Films().many(9_998));
    counted.apply('short', new Films().many(100));
    counted.apply('small', new Films().many(20));
  }, BUILDING_MS);

  it('to a list of 10,000 costs at most 1.2 times as much as to a list of 100', () => {
    const [long, short] = [add(counted, 'long', 'one-more'), add(counted, 'short', 'one-more')];
    expect(short.recordsWritten).toBe(3 * 3);
    expectAtMost(long, short);
    expect(counted.cluster.get('long', 'one-more')).not.toBeNull();
  });

  it('to a small list writes one record of limited size at each replica', () => {
    const small = add(counted, 'small', 'one-more');
    expect(small.recordsRead).toBeLessThanOrEqual(5); // two of them to prepare it
    expect(small.recordsWritten).toBe(3);
    expect(small.bytesWritten / 3).toBeLessThan(INLINE_ROW_BYTES + MAX_KEY_BYTES);
  });

  it('that is already in the list costs the same, however long the list', () => {
    expectAtMost(add(counted, 'long', 'film-000005'), add(counted, 'short', 'film-000005'));
  });

  it('in the middle of the list also costs the same', () => {
    const between = (user: string, after: string): Cost =>
      counted.costOf(() =>
        counted.cluster.add(user, 'between', {
          via: counted.cluster.replicasOf(user)[0]!,
          placement: { after },
          value: VALUE.toString(),
        }),
      );
    expectAtMost(between('long', 'film-004500'), between('short', 'film-000005'));
  });
});

describe('[T7] listing 50 films of a row with 100,000 adds and removes behind it, through 20 restarts', () => {
  let counted: CountedCluster;
  beforeAll(() => {
    counted = new CountedCluster(1);
    const films = new Films();
    for (let incarnation = 0; incarnation < 20; incarnation++) {
      films.restarted(incarnation);
      const history = films.many(2_500);
      counted.apply('old', [...history, ...history.map((added) => films.remove(added))]);
    }
    for (const user of ['old', 'fresh']) counted.apply(user, films.many(60));
  }, BUILDING_MS);

  it('costs at most 1.2 times as much as in a new row', () => {
    expectAtMost(list(counted, 'old'), list(counted, 'fresh'));
  });

  it('also when the headers have to be read from disk', () => {
    // A row enters a full cache only when it is read again.
    for (let read = 0; read < 2 * 11_000; read++)
      counted.cluster.node('a1').rows.header({ table: 'favorites', row: `other-${read % 11_000}` });
    const [old, fresh] = [list(counted, 'old'), list(counted, 'fresh')];
    expect(fresh.recordsRead).toBe(51 + 1);
    expectAtMost(old, fresh);
  });
});
