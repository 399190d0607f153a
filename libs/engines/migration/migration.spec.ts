import type { CallContext } from '@app/contracts';
import { checkHistory } from '@app/history';
import { LiveSettings, readLatestSettings, readSettings } from '@app/settings';
import { describe, expect, it } from 'vitest';
import { readList } from '@app/list-store';
import { isComplete } from './copy-table.js';
import { MigratingStore } from './migrating-store.js';
import { type MigrationSide, otherSide, type Side } from './migration-plan.js';
import { Devices, KEY } from './testing/devices.js';
import { context, SimulatedMigration } from './testing/simulated-migration.js';

const filmsIn = (migration: SimulatedMigration, { store }: Pick<MigrationSide, 'store'>): string[] =>
  migration.run(readList(store, KEY, context))!.map(({ item }) => item);

describe('a migration', () => {
  it.each([1, 2, 3, 4, 5, 6])(
    'goes there and back under load, without a failed request, a lost add or a removed film that returns (seed %d)',
    (seed) => {
      const migration = new SimulatedMigration(seed);
      const { gateways, clock } = migration;
      const devices = new Devices(
        clock,
        migration.random,
        gateways.map(({ migrating }) => migrating.store),
      );
      const steps = migration.steps();
      const go = (serving: Side): void => {
        const from = serving === 'new' ? 'old' : 'new';
        migration.run(steps.apply({ shadowWrites: 1, shadowReads: 0.5 }));
        migration.copy(from);
        clock.advance(500);
        migration.run(steps.apply({ writesBoth: true }));
        while (!isComplete(migration.copy(from)));
        migration.run(steps.ready());
        const startMs = clock.monotonicMs();
        migration.run(steps.serveFrom(serving));
        expect(clock.monotonicMs() - startMs).toBeLessThan(1_000);
        clock.advance(500);
        migration.run(steps.apply({ writesBoth: false, shadowWrites: 0, shadowReads: 0 }));
        clock.advance(500);
        expect(gateways.map(({ migrating }) => migrating.plan)).toEqual(
          gateways.map(() => ({ serving, writesBoth: false, holdsWrites: false, shadowReads: 0, shadowWrites: 0 })),
        );
      };
      go('new');
      go('old');
      devices.stop();
      clock.advance(2_500);
      expect(devices.history.length).toBeGreaterThan(300);
      expect(devices.history.filter(({ outcome }) => outcome !== 'acknowledged')).toEqual([]);
      expect(checkHistory(devices.history)).toEqual([]);
    },
  );

  it('continues if the command dies while writes are held', () => {
    const migration = new SimulatedMigration(7);
    const { gateways, clock } = migration;
    migration.steps().apply({ holdsWrites: true }).subscribe();
    clock.advance(500);
    expect(gateways.map(({ migrating }) => migrating.plan.holdsWrites)).toEqual([true, true]);
    clock.advance(4_000);
    expect(gateways.map(({ migrating }) => migrating.plan.holdsWrites)).toEqual([false, false]);
  });

  it.each<Side>(['old', 'new'])(
    'lets devices write again once the double writes end, if the store beside the %s one has failed',
    (serving) => {
      const migration = new SimulatedMigration(10);
      const { gateways, clock } = migration;
      migration.run(migration.steps().apply({ writesBoth: true }));
      if (serving === 'new') migration.serve('new');
      migration.link[otherSide(serving)].cut();
      clock.advance(20_000);
      migration.run(migration.steps().apply({ writesBoth: false }));
      clock.advance(5_000);
      const added = gateways.map(({ migrating }) =>
        migration.run(
          migrating.store.write(
            { ...KEY, item: 'x', operation: { kind: 'add', value: Uint8Array.of(1) } },
            { ...context(), deadlineMs: clock.monotonicMs() + 2_000 },
          ),
        ),
      );
      expect(added).toMatchObject(gateways.map(() => ({ item: { item: 'x' } })));
    },
  );

  it('goes back although a gateway was killed and replaced', () => {
    const migration = new SimulatedMigration(8);
    migration.serve('new');
    migration.run(migration.steps().apply({ writesBoth: false }));
    migration.gateways[1]!.kill();
    migration.open('gateway-c');
    migration.clock.advance(60_000);
    migration.serve('old');
    expect(migration.gateways[0]!.migrating.plan).toMatchObject({ serving: 'old', holdsWrites: false });
  });

  it('that is over leaves the next one, in the other direction, at the store that has the lists', () => {
    const migration = new SimulatedMigration(9);
    migration.serve('new');
    migration.run(migration.steps().apply({ writesBoth: false }));
    migration.gateways.forEach(({ kill }) => kill());
    const { migrating } = migration.open('gateway-a', { sides: { old: migration.sides.new, new: migration.sides.old } });
    migration.clock.advance(500);
    expect(migrating.plan).toMatchObject({ serving: 'old', holdsWrites: false });
  });
});

describe('a gateway that was cut off', () => {
  const device = (deadlineMs: number): CallContext => ({
    deadlineMs,
    traceId: 't',
    priority: 'write',
    principal: { kind: 'device', name: 'tv' },
  });

  /** Performs a cutover while one gateway is cut off for `awayMs`. Devices keep adding films through that gateway. */
  function switchWithout(
    seed: number,
    awayMs: number,
  ): { readonly acknowledged: readonly string[]; readonly present: ReadonlySet<string> } {
    const migration = new SimulatedMigration(seed);
    const { clock } = migration;
    const { migrating, link } = migration.gateways[1]!;
    link.cut();
    clock.advance(1_000);
    migration.run(migration.steps().apply({ writesBoth: true }));
    while (!isComplete(migration.copy('old')));
    const acknowledged: string[] = [];
    let count = 0;
    let isOver = false;
    const next = (): void => {
      if (isOver) return;
      const item = `film-${count++}`;
      migrating.store
        .write({ ...KEY, item, operation: { kind: 'add', value: Uint8Array.of(1) } }, device(clock.monotonicMs() + 2_000))
        .subscribe({ next: () => acknowledged.push(item), error: () => {} });
      clock.after(50, next);
    };
    next();
    clock.after(awayMs, () => link.heal());
    const steps = migration.steps();
    migration.run(steps.ready());
    migration.run(steps.serveFrom('new'));
    clock.advance(4_000);
    isOver = true;
    clock.advance(3_000);
    return { acknowledged, present: new Set(filmsIn(migration, migration.sides.new)) };
  }

  it.each(Array.from({ length: 20 }, (_, at) => 1_000 + 100 * at))(
    'writes nothing to the wrong store when it returns after %d ms',
    (awayMs) => {
      const { acknowledged, present } = switchWithout(awayMs, awayMs);
      expect(acknowledged.length).toBeGreaterThan(20);
      expect(acknowledged.filter((film) => !present.has(film))).toEqual([]);
    },
  );
});

it('a command that starts follows the latest step, although the store that served at first never heard of it', () => {
  const migration = new SimulatedMigration(1);
  const { clock, random, sides } = migration;
  migration.serve('new');
  migration.run(migration.steps().apply({ writesBoth: false }));
  const settings = new LiveSettings();
  settings.versions$.subscribe(() => command.settingsChanged());
  const command: MigratingStore = new MigratingStore({ gateway: 'migrate', sides, settings, clock, random, isReporting: false });
  const ports = { store: command.unheld, clock };
  migration.run(readSettings(settings, ports));
  expect(command.plan).toMatchObject({ serving: 'new', writesBoth: true });
  migration.run(readLatestSettings(settings, ports));
  expect(command.plan).toMatchObject({ serving: 'new', writesBoth: false });
});
