/**
 * "Appending a movie to the favorites list" (Adrian Cockcroft, five NoSQL questions, 2010, question 3, and Jonathan Ellis' answer
 * for Cassandra). Each user has a row and each movie is a column, so an add needs no read. Also tests the limits of rows and columns.
 */
import { describe, expect, it } from 'vitest';
import { PROBLEMS } from '@app/http';
import { ERRORS, STORED_TABLES, type ErrorCode, type ListReply } from '@app/contracts';
import { VALUE_MAX_BYTES } from '@app/store';
import { addOf, codeOf, testCluster, type TestCluster } from '@app/store/testing';
import { ended } from './schedule.js';

/** Counts the requests between nodes during `act`, by kind. */
function messagesOf(cluster: TestCluster, act: () => void): Record<string, number> {
  const counts: Record<string, number> = {};
  cluster.network.onDelivery = ({ kind, isReply }) => {
    if (!isReply) counts[kind] = (counts[kind] ?? 0) + 1;
  };
  act();
  cluster.advance(5);
  cluster.network.onDelivery = null;
  return counts;
}

const film = (i: number): string => `film-${String(i).padStart(4, '0')}`;

describe('appending a movie to the favorites list (five NoSQL questions, question 3)', () => {
  it('after 1,000 concurrent adds to one list through all zones, every zone has all of them', () => {
    const cluster = testCluster({ seed: 3 });
    const films = Array.from({ length: 1_000 }, (_, i) => film(i));
    const prepares = films.map((name, i) => cluster.prepare('ann', name, addOf(), { via: cluster.nodes[i % 3]! }));
    const commits = prepares.map((prepare, i) =>
      cluster.commit('ann', ended(cluster, prepare).delta!, { via: cluster.nodes[i % 3]! }),
    );
    for (const commit of commits) ended(cluster, commit);
    for (const via of cluster.nodes) {
      const first = cluster.page('ann', { via });
      const rest = cluster.page('ann', { via, after: first.items.at(-1)! });
      expect([...first.items, ...rest.items].map(({ item }) => item).sort()).toEqual(films);
    }
  });

  it('"columns can be added without needing to read the row first": an add to a list of 10 or 400 films sends the same two messages, and neither is a read', () => {
    const cluster = testCluster();
    let added = 0;
    for (const length of [10, 400]) {
      while (added < length) cluster.add('ann', film(added++), { via: 'a1', level: 'ONE' });
      cluster.advance(50);
      expect(messagesOf(cluster, () => cluster.add('ann', film(added++), { via: 'a1' }))).toEqual({ apply: 2 });
    }
  });

  it('"columns can be added or modified": adding an existing film reads one digest and writes nothing', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(50);
    expect(messagesOf(cluster, () => cluster.add('ann', 'x', { via: 'a1', value: 'other' }))).toEqual({ digest: 1 });
  });

  it('"if you wanted to allow duplicates you would use a UUID as the column name": clients choose the names of items', () => {
    const cluster = testCluster();
    const uuids = ['3f333df6-90a4-4fda-8dd3-9485d27cee36', '6ecd8c99-4036-403d-bf84-cf8400f67836'];
    for (const uuid of uuids) cluster.add('ann', uuid, { value: 'the same film' });
    expect(cluster.page('ann').items.map(({ item, value }) => [item, Buffer.from(value).toString()])).toEqual(
      uuids.map((uuid) => [uuid, 'the same film']),
    );
  });

  it('"what limits exist on the size of the value": 8 KiB here; a larger one is refused with a 4xx, before it has any effect', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { value: 'v'.repeat(VALUE_MAX_BYTES) });
    expect(cluster.get('ann', 'x')!.value).toHaveLength(8 * 1024);
    expectRefusal('STORE_VALUE_TOO_LARGE', () => cluster.add('ann', 'y', { value: 'v'.repeat(VALUE_MAX_BYTES + 1) }));
    expectRefusal('REQUEST_INVALID', () => cluster.add('ann', 'n'.repeat(129)));
    expect(cluster.list('ann')).toEqual(['x']);
  });

  it('"or number of attribute/values": 10,000 a row here; the next one is refused with a 4xx, before it has any effect', () => {
    expect(STORED_TABLES.map(({ maxItemsPerRow }) => maxItemsPerRow)).toEqual(STORED_TABLES.map(() => 10_000));
    const tables = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: 3 }));
    const cluster = testCluster({ settings: { tables } });
    for (let i = 0; i < 3; i++) cluster.add('ann', film(i), { via: 'a1' });
    expectRefusal('LIST_FULL', () => cluster.add('ann', film(3), { via: 'a1' }));
    expect(cluster.list('ann')).toHaveLength(3);
    cluster.remove('ann', film(0), { via: 'a1' });
    cluster.add('ann', film(3), { via: 'a1' });
  });
});

describe('queries by attribute (five NoSQL questions, question 3)', () => {
  it('"are queries by attribute/value supported": filtering a list by genre or device, page by page, finds the same films as a full scan', () => {
    const cluster = testCluster();
    const [genres, devices] = [
      ['drama', 'comedy', 'western'],
      ['tv', 'phone'],
    ];
    const attributesOf = (i: number): Record<string, string> => ({ genre: genres[i % 3]!, device: devices[i % 2]! });
    for (let i = 0; i < 40; i++)
      cluster.add('ann', film(i), { via: cluster.nodes[i % 3]!, value: `\u0001${JSON.stringify(attributesOf(i))}` });
    for (let i = 0; i < 40; i += 7) cluster.remove('ann', film(i), { via: 'b1' });
    const whole = cluster.list('ann');
    const asked: Record<string, string>[] = [
      { genre: 'comedy' },
      { device: 'tv' },
      { genre: 'drama', device: 'phone' },
      { genre: 'none' },
    ];
    for (const where of asked) {
      const found: string[] = [];
      for (let after: ListReply['lookedTo'] = undefined, more = true; more;) {
        const page: ListReply = cluster.run(
          cluster
            .node('c1')
            .list(
              { table: 'favorites', row: 'ann', limit: 4, level: 'QUORUM', where, ...(after && { after }) },
              cluster.context(),
            ),
        );
        found.push(...page.items.map(({ item }) => item));
        after = page.lookedTo;
        more = page.more;
      }
      const matches = (name: string): boolean =>
        Object.entries(where).every(([attribute, value]) => attributesOf(Number(name.slice(-4)))[attribute] === value);
      expect(found).toEqual(whole.filter(matches));
    }
  });
});

/** Expects a caller's mistake: a 4xx, certainly not applied, and ignored by circuit breakers. */
function expectRefusal(code: ErrorCode, act: () => unknown): void {
  expect(codeOf(act)).toBe(code);
  expect(ERRORS[code]).toEqual({ applied: 'no', breaker: 'ignores', about: 'request' });
  expect(Math.floor(PROBLEMS[code].status / 100)).toBe(4);
}
