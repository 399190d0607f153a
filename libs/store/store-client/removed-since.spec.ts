/** Retries of adds whose first attempt reached no replica. The ListStore contract has the basic cases for maps. */
import { describe, expect, it } from 'vitest';
import type { Observable } from 'rxjs';
import { type Operation, PATTERNS } from '@app/contracts';
import type { UncertainWrite, WriteRequest } from '@app/list-store';
import { addOf, testCluster, testRegions } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';

const REMOVE: Operation = { kind: 'remove' };
const REJECTED = 'x was removed';

function listWithX(cluster = testCluster(), table = 'bookmarks') {
  const row = { table, row: 'ann' };
  const { store, transport } = clientOf(cluster);
  const send = (operation: Operation, more?: Partial<WriteRequest>): Observable<unknown> =>
    store.write({ ...row, item: 'x', operation, ...more }, cluster.context());
  const write = (...args: Parameters<typeof send>) => cluster.run(send(...args));
  const lose = (operation: Operation, more?: Partial<WriteRequest>): UncertainWrite => {
    transport.lose = (pattern) => (pattern === PATTERNS.commit ? false : null);
    const call = cluster.begin(send(operation, more));
    cluster.advance(10_000);
    transport.lose = () => null;
    return call.error as UncertainWrite;
  };
  cluster.advance(5_000);
  write(addOf());
  return {
    cluster,
    write,
    lose,
    retry: ({ pending, seen }: UncertainWrite) => write(pending.operation, { pending, seen }),
    hasX: () => cluster.run(store.get({ ...row, items: ['x'] }, cluster.context())).items[0] !== null,
  };
}

describe('[F29] the retry of an add', () => {
  it('is rejected after a removal in a set with regions, where an add always writes', () => {
    const { write, lose, retry, hasX } = listWithX(testRegions({ regions: ['a', 'b'] }).region('a'), 'favorites');
    const lost = lose(addOf());
    write(REMOVE);
    expect(() => retry(lost)).toThrow(REJECTED);
    expect(hasX()).toBe(false);
  });

  it('is rejected after a removal that its coordinator has missed', () => {
    const { cluster, lose, retry } = listWithX();
    const lost = lose(addOf());
    cluster.network.hold = ({ kind, to }) => to === 'a1' && (kind === 'apply' || kind === 'hints');
    const { store } = clientOf(cluster, cluster.memberOf('b1').zone);
    cluster.run(store.write({ table: 'bookmarks', row: 'ann', item: 'x', operation: REMOVE }, cluster.context()));
    expect(() => retry(lost)).toThrow(REJECTED);
  });

  it('takes effect in a region that has not received the item yet', () => {
    const world = testRegions({ regions: ['a', 'b'] });
    world.cut('a', 'b');
    const [a, b] = [listWithX(world.region('a')), listWithX(world.region('b'))];
    b.write(REMOVE);
    b.retry(a.lose(addOf()));
    expect(b.hasX()).toBe(true);
  });

  it('takes effect if its replica had missed the item, because nothing shows which item was removed', () => {
    const afterRemovalOf = (item: string) => {
      const { cluster, write, lose, retry, hasX } = listWithX(testCluster(), 'favorites');
      const { store } = clientOf(cluster, cluster.memberOf('b1').zone);
      const row = { table: 'favorites', row: 'ann' };
      write(REMOVE);
      cluster.network.hold = ({ to, kind }) => to === 'a1' && (kind === 'apply' || kind === 'hints');
      cluster.run(store.write({ ...row, item, operation: addOf() }, cluster.context()));
      const lost = lose(addOf());
      cluster.run(store.write({ ...row, item, operation: REMOVE }, cluster.context()));
      const { items, seen } = cluster.run(store.list({ ...row, limit: 10, level: 'QUORUM' }, cluster.context()));
      retry(lost);
      return { tokens: [lost.pending, lost.seen], row: [items, seen], hasX: hasX() };
    };
    expect(afterRemovalOf('x')).toEqual({ ...afterRemovalOf('y'), hasX: true });
  });

  it('keeps its token if the check fails', () => {
    const { cluster, lose } = listWithX();
    const { pending } = lose(addOf());
    cluster.network.hold = () => true;
    expect(lose(addOf(), { pending })).toMatchObject({ applied: 'unknown', pending });
  });

  it('succeeds without effect if its own session has overridden it', () => {
    const { write, lose, retry, hasX } = listWithX();
    const lost = lose(addOf());
    write(REMOVE, { seen: lost.seen });
    retry(lost);
    expect(hasX()).toBe(false);
  });

  it('takes effect after a late removal that it overrides', () => {
    const { lose, retry, hasX } = listWithX();
    const removal = lose(REMOVE);
    const lost = lose(addOf(), { seen: removal.seen });
    [removal, lost].forEach(retry);
    expect(hasX()).toBe(true);
  });

  it('takes effect if it found only a leftover position', () => {
    const { write, lose, retry, hasX } = listWithX();
    const move = lose({ kind: 'move', placement: 'first' });
    write(REMOVE);
    retry(move);
    const lost = lose(addOf());
    write(addOf(), { item: 'y' });
    retry(lost);
    expect(hasX()).toBe(true);
  });
});
