import { throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { OPEN_ERASURES_SHARED_FOR_MS, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { guardedStore } from './guarded-store.js';
import { FAVORITES, TestUser } from './testing/test-user.js';

function open(sharesErasureReads = true) {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const user = new TestUser({ store }, clock);
  const importer = guardedStore({ store }, clock, { sharesErasureReads });
  const imports = (item: string) =>
    user.run(importer.addAll({ ...FAVORITES, items: [{ item, value: Buffer.of(), writtenAtMs: 1_000 }] }, user.context()));
  return { clock, store, user, imports };
}

describe('an import that shares its reads of the open erasures of an older release', () => {
  it('closes an erasure from before it began, so that its films are kept', () => {
    const { user, imports } = open();
    user.eraseAsOlderRelease();
    imports('alien');
    user.sweep();
    expect(user.items()).toEqual(['alien']);
  });

  it('leaves an erasure open that it has missed, so that the sweep removes its films', () => {
    const { user, imports } = open();
    imports('alien');
    user.eraseAsOlderRelease();
    imports('brazil');
    user.sweep();
    expect(user.items()).toEqual([]);
  });

  it('misses an erasure for only a second', () => {
    const { clock, user, imports } = open();
    imports('alien');
    user.eraseAsOlderRelease();
    clock.advance(OPEN_ERASURES_SHARED_FOR_MS);
    imports('brazil');
    user.sweep();
    expect(user.items()).toEqual(['brazil']);
  });

  it('writes nothing after a failed read, and does not share the failure with later writes', () => {
    const { store, user, imports } = open();
    vi.spyOn(store, 'list').mockReturnValueOnce(throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum')));
    expect(() => imports('alien')).toThrow('no quorum');
    imports('brazil');
    expect(user.items()).toEqual(['brazil']);
  });
});

it('a gateway reads the open erasures for every dated write', () => {
  const { user, imports } = open(false);
  imports('alien');
  user.eraseAsOlderRelease();
  imports('brazil');
  user.sweep();
  expect(user.items()).toEqual(['brazil']);
});

it('an import keeps its films although it has missed an erasure of this release', () => {
  const { user, imports } = open();
  imports('alien');
  user.erase();
  imports('brazil');
  user.sweep();
  expect(user.items()).toEqual(['brazil']);
});
