import { describe, expect, it } from 'vitest';
import { ERASURE_SWEEP_EVERY_MS } from '@app/contracts';
import { copyRound, type MigrationPlan, partsOf } from '@app/migration';
import { map, type Observable, of, tap } from 'rxjs';
import { readList } from '@app/list-store';
import { context, SimulatedMigration } from '../../engines/migration/testing/simulated-migration.js';
import { eraseUser } from './erase-user.js';
import { sweepContinuously } from './sweep.js';
import { FAVORITES, TestUser } from './testing/test-user.js';

function backfilled(seed = 1) {
  const migration = new SimulatedMigration(seed);
  const { store, sides } = migration.gateways[0]!.migrating;
  const stores = { store, migration: { sides } };
  const user = new TestUser(stores, migration.clock);
  user.add('alien');
  user.add('brazil');
  migration.copy('old');
  const inEach = () => [sides.old, sides.new].map((side) => user.items(side.store));
  const apply = (change: Partial<MigrationPlan>) => migration.run(migration.steps().apply(change));
  expect(inEach()).toEqual([
    ['alien', 'brazil'],
    ['alien', 'brazil'],
  ]);
  return { migration, stores, user, inEach, apply };
}

describe('an erasure during a migration', () => {
  it.each<[string, 'old' | 'new', Partial<MigrationPlan>]>([
    ['the backfill', 'old', { writesBoth: false }],
    ['shadow writes', 'old', { shadowWrites: 1 }],
    ['dual writes', 'old', { writesBoth: true }],
    ['dual writes after the cutover', 'new', { writesBoth: true }],
    ['the end of dual writes', 'new', { writesBoth: false }],
  ])('empties both stores in the phase of %s, and survives the next cutover', (_, serving, change) => {
    const { migration, stores, user, inEach, apply } = backfilled();
    if (serving === 'new') migration.serve('new');
    apply(change);
    const { erasedAtMs } = user.erase();
    expect(inEach()).toEqual([[], []]);
    for (const { store } of Object.values(stores.migration.sides)) expect(user.erasures(store)).toMatchObject([{ erasedAtMs }]);
    user.add('contact');
    migration.serve(serving === 'old' ? 'new' : 'old');
    expect(user.sweep()).toBe(0);
    expect(inEach()).toEqual([['contact'], ['contact']]);
    expect(user.erasures()).toEqual([{ user: 'ann', erasedAtMs, isOpen: false }]);
  });

  it.each(['a sweep', 'the copy before a cutover'])('succeeds while the other store is down, and %s catches up', (how) => {
    const { migration, user, inEach } = backfilled();
    migration.link.new.cut();
    user.erase();
    migration.link.new.heal();
    if (how === 'a sweep') user.sweep();
    else migration.serve('new');
    expect(inEach()).toEqual([[], []]);
    expect(user.erasures(migration.sides.new.store)).toMatchObject([{ user: 'ann' }]);
  });

  it.each([1, 2, 3, 4])('keeps exactly the new data of a user who is erased all the time, there and back (seed %d)', (seed) => {
    const { migration, user, inEach, apply } = backfilled(seed);
    const { clock, random } = migration;
    const gateways = migration.gateways.map(({ migrating }) => ({ store: migrating.store, migration: migrating, clock, random }));
    const sweeping = sweepContinuously({ ...gateways[0]!, onFailure: () => {} }).subscribe();
    let [expected, count, erasures, isOver] = [['alien', 'brazil'], 0, 0, false];
    const faults: unknown[] = [];
    const act = (): Observable<unknown> => {
      const ports = random.pick(gateways);
      const [chance, item] = [random.fraction(), `film-${count++}`];
      if (chance < 0.15)
        return eraseUser(ports, 'ann', user.context).pipe(tap(() => ([expected, erasures] = [[], erasures + 1])));
      const add = { ...FAVORITES, item, operation: { kind: 'add', value: Buffer.of() } } as const;
      if (chance < 0.7) return ports.store.write(add, user.context()).pipe(tap(() => expected.push(item)));
      const shown$ = readList(ports.store, FAVORITES, user.context).pipe(map((items) => items.map((one) => one.item)));
      return shown$.pipe(
        tap((shown) => shown.toSorted().join() === expected.toSorted().join() || faults.push({ shown, expected })),
      );
    };
    const next = (): unknown =>
      isOver ||
      act().subscribe({ error: (error) => faults.push(error), complete: () => clock.after(1 + random.below(60), next) });
    next();
    for (const [from, to] of [
      ['old', 'new'],
      ['new', 'old'],
    ] as const) {
      apply({ shadowWrites: 1 });
      migration.copy(from);
      migration.serve(to);
      clock.advance(1_000);
      apply({ writesBoth: false, shadowWrites: 0 });
      clock.advance(1_000);
    }
    isOver = true;
    clock.advance(4 * ERASURE_SWEEP_EVERY_MS);
    sweeping.unsubscribe();
    expect(faults).toEqual([]);
    expect(erasures).toBeGreaterThan(3);
    const [serving, standby] = inEach();
    expect(serving!.toSorted()).toEqual(expected.toSorted());
    expect(expected).toEqual(expect.arrayContaining(standby!));
  });

  it('leaves nothing behind if a copy races with it, even if the copy is killed at any point', () => {
    let wasLeftBehind = false;
    for (let seed = 1; seed <= 30; seed++) {
      const { migration, stores, user, inEach } = backfilled(seed);
      const { clock, random, sides } = migration;
      user.add('contact');
      // The copy reads the list before the erasure, and waits at a random point of the erasure before it goes on.
      const target = { ...sides.new.store };
      const delayMs = random.below(400);
      target.addAll = (request, call) => {
        clock.after(delayMs, () => sides.new.store.addAll(request, call).subscribe());
        return of();
      };
      const checkpoints = { load: () => null, save: () => {} };
      const ports = { source: sides.old.store, target, context, clock, checkpoints, permit: () => of(null), concurrency: 4 };
      const copying = copyRound(ports, partsOf([FAVORITES.table], 1), 1).subscribe();
      clock.advance(random.below(60));
      eraseUser({ ...stores, clock, random }, 'ann', user.context).subscribe();
      clock.advance(random.below(100));
      copying.unsubscribe();
      clock.advance(2_000);
      wasLeftBehind ||= inEach()[1]!.length > 0;
      user.sweep();
      expect(inEach(), `seed ${seed}`).toEqual([[], []]);
    }
    expect(wasLeftBehind).toBe(true);
  });
});
