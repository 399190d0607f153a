/** Tests requests to store nodes with full disks, using the production node code in virtual time. */
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { type ListReply, TriptychError } from '@app/contracts';
import { decodeDelta } from '@app/store';
import { favorites } from '@app/store/testing';
import { ZoneA } from './testing/zone-a.js';

/** The guaranteed response time of 250 ms, minus the network time between the device and the gateway. */
const WITHIN_MS = 230;
const ADD = { kind: 'add', value: Buffer.of() } as const;

/** A device in zone a has seen x. Then the disk of a1 fills up. The first write that a1 misses belongs to another user. */
class Zone extends ZoneA {
  #seen: Uint8Array | undefined;

  constructor() {
    super();
    this.cluster.add('ann', 'x', { via: 'a1' });
    this.cluster.advance(7_000);
    expect(this.list()).toBe('a1: x');
    this.cluster.fillDisk('a1');
    this.cluster.add('bob', 'x', { via: 'b1' });
    this.cluster.advance(100);
    expect(this.cluster.engine('a1').isFull).toBe(true);
  }

  /** Lists the films. Returns the responding nodes and the films, or the error code. */
  list(): string {
    const list$ = this.store.list(
      { ...favorites('ann'), level: 'SESSION', limit: 10, ...(this.#seen && { seen: this.#seen }) },
      this.contextOf(),
    );
    return this.#outcomeOf(list$, ({ achieved, items, seen }: ListReply) => {
      this.#seen = seen;
      return `${achieved.node}: ${items.map(({ item }) => item).join()}`;
    });
  }

  has(item: string): string {
    const get$ = this.store.get({ ...favorites('ann'), level: 'SESSION', items: [item], seen: this.#seen! }, this.contextOf());
    return this.#outcomeOf(get$, ({ items }) => (items[0] === null ? 'no' : 'yes'));
  }

  #outcomeOf<T>(call$: Observable<T>, textOf: (reply: T) => string): string {
    let outcome = 'pending';
    call$.subscribe({ next: (reply) => (outcome = textOf(reply)), error: ({ code }: TriptychError) => (outcome = code) });
    this.cluster.advance(WITHIN_MS);
    return outcome;
  }
}

describe('[W9] a SESSION read through a node whose disk is full', () => {
  it('shows what another device has added since', () => {
    const zone = new Zone();
    zone.cluster.add('ann', 'y', { via: 'b1' });
    zone.cluster.advance(100);
    expect(zone.has('y')).toBe('yes');
    expect(zone.list()).toMatch(/^[bc]1: x,y$/);
  });

  it('is answered by that node if the list has not changed', () => {
    expect(new Zone().list()).toBe('a1: x');
  });

  it('is answered from its own copy while its zone is cut off', () => {
    const zone = new Zone();
    zone.cluster.add('ann', 'y', { via: 'b1' });
    zone.cutOff();
    for (let i = 0; i < 20; i++) expect(zone.list()).toBe('a1: x');
    zone.heal();
    zone.cluster.advance(5_000);
    expect(zone.list()).toMatch(/^[bc]1: x,y$/);
  });

  it('never goes back to that copy once the device has seen more', () => {
    const zone = new Zone();
    zone.cluster.add('ann', 'y', { via: 'b1' });
    zone.cluster.advance(100);
    expect(zone.list()).toMatch(/x,y$/);
    zone.cutOff();
    expect(zone.list()).toBe('STORE_SESSION_AHEAD');
  });

  it.each(['down', 'full'] as const)(
    'is answered from its own copy if c1 is %s too, and b1 has a write that no quorum has',
    (how) => {
      const zone = new Zone();
      if (how === 'down') zone.transport.crash('c1');
      else zone.cluster.fillDisk('c1');
      zone.cluster.add('ann', 'y', { via: 'b1', level: 'ONE' });
      expect(zone.cluster.locally('b1', 'ann')).toEqual(['x', 'y']);
      for (let i = 0; i < 20; i++) expect(zone.list()).toBe('a1: x');
    },
  );
});

describe('[W9] a client of nodes whose disks are all full', () => {
  /** Each copy of Bob's list has a film that the others lack. */
  function fullZone() {
    const zone = new ZoneA();
    const { cluster } = zone;
    cluster.add('ann', 'x', { level: 'ALL' });
    for (const via of cluster.nodes) {
      const { delta } = cluster.run(
        cluster.node(via).prepare({ ...favorites('bob'), item: via, operation: ADD }, zone.contextOf()),
      );
      cluster.node(via).rows.applyAll(favorites('bob'), [decodeDelta(delta!)], () => {});
    }
    cluster.advance(20);
    for (const name of cluster.nodes) cluster.fillDisk(name);
    expect(() => cluster.add('eve', 'x')).toThrow(TriptychError);
    expect(cluster.nodes.map((name) => cluster.engine(name).isFull)).toEqual([true, true, true]);
    return zone;
  }
  const bob = { ...favorites('bob'), level: 'QUORUM' } as const;

  it.each<[string, (zone: ZoneA) => Observable<unknown>]>([
    ['writes', (zone) => zone.store.write({ ...bob, item: 'y', operation: ADD }, zone.contextOf())],
    ['reads that need a repair', (zone) => zone.store.list({ ...bob, limit: 10 }, zone.contextOf())],
  ])('reads other lists however many %s fail', (_, call) => {
    const zone = fullZone();
    const { cluster, store } = zone;
    let replies = 0;
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < 10; i++) call(zone).subscribe({ next: () => replies++, error() {} });
      cluster.advance(100);
      expect(cluster.run(store.list({ ...favorites('ann'), level: 'QUORUM', limit: 10 }, zone.contextOf())).total).toBe(1);
    }
    expect(replies).toBe(0);
  });
});

describe('[W15] a client of nodes at their disk reserve', () => {
  function zoneWith(spent: readonly string[]) {
    const zone = new ZoneA();
    const { cluster, store } = zone;
    cluster.add('ann', 'x', { level: 'ALL' });
    const row = { ...favorites('ann'), level: 'QUORUM' } as const;
    const { seen } = cluster.run(store.list({ ...row, limit: 10 }, zone.contextOf()));
    for (const name of spent) cluster.node(name).room.setLevel('spent');
    cluster.advance(50);
    return {
      add: () => cluster.run(store.write({ ...row, item: 'y', operation: ADD }, zone.contextOf())),
      clear: () => cluster.run(store.clear(row, zone.contextOf())).removed,
      count: (level: 'QUORUM' | 'SESSION') => cluster.run(store.list({ ...row, level, seen, limit: 10 }, zone.contextOf())).total,
    };
  }

  it('gets STORE_FULL for any number of adds, and can still read and remove', () => {
    const { add, clear, count } = zoneWith(['a1', 'b1', 'c1']);
    for (let i = 0; i < 200; i++) expect(add).toThrow(expect.objectContaining({ code: 'STORE_FULL' }));
    expect([count('QUORUM'), clear()]).toEqual([1, 1]);
  });

  it('uses the other zones if only its own has no room', () => {
    const { add, clear, count } = zoneWith(['a1']);
    add();
    expect([count('SESSION'), count('QUORUM'), clear()]).toEqual([2, 2, 2]);
  });
});
