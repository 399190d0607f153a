import { concatMap, defer, type Observable } from 'rxjs';
import { expect, it } from 'vitest';
import { pause } from '@app/circuit';
import { serviceContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { claimName, type NameClaim } from './name-claim.js';

it.each([0, 5, 500])('of two applications that start together, exactly one gets the name if calls take up to %d ms', (maxMs) => {
  for (let seed = 1; seed <= 50; seed++) {
    const [clock, random] = [new SimClock(), new SeededRandom(seed)];
    const memory = new MemoryListStore(clock);
    const slowly = <T>(call: () => Observable<T>): Observable<T> =>
      defer(() => pause(clock, 1 + maxMs * random.fraction())).pipe(concatMap(call));
    const store: NameClaim['store'] = {
      list: (...call) => slowly(() => memory.list(...call)),
      write: (...call) => slowly(() => memory.write(...call)),
    };
    /** Returns the applications whose replicas may run the follower. */
    const start = (): string[] => {
      const running = new Set<string>();
      for (const [at, application] of ['shop', 'desk', 'shop', 'desk'].entries()) {
        const list = { table: 'favorites', suffix: '' };
        const claim = { store, storeId: 'eu', list, follower: 'search', application, process: `${at}`, clock, random };
        claimName(claim, () => serviceContext('test', Infinity)).subscribe((rival) => rival ?? running.add(application));
      }
      clock.advance(60_000);
      return [...running];
    };
    const running = start();
    expect(running, `seed ${seed}`).toHaveLength(1);
    expect(start(), `seed ${seed}`).toEqual(running);
  }
});
