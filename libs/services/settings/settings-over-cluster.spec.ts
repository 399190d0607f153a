/**
 * Gateways follow the settings of a simulated cluster while nodes crash or are cut off. Administrators change the settings
 * through every zone, and their clocks are wrong.
 */
import { Activity, SeededRandom, SkewedClock } from '@app/time';
import { clientOf } from '@app/store-client/testing';
import { TestCluster } from '@app/store/testing';
import type { Subscription } from 'rxjs';
import { expect, it } from 'vitest';
import { changeSettings } from './change-settings.js';
import { followSettings } from './follow-settings.js';
import { LiveSettings } from './live-settings.js';

const ZONES = ['zone-a', 'zone-b', 'zone-c'];
const HOUR_MS = 3_600_000;
const SEEDS = 10;
const STEPS = 30;

function run(seed: number, counts: { made: number; failed: number; faults: number }): void {
  const random = new SeededRandom(seed);
  const cluster = new TestCluster({ seed });
  const { transport } = clientOf(cluster);
  const clients = ZONES.map((zone) => clientOf(cluster, zone, transport));
  const clocks = ZONES.map(() => new SkewedClock(cluster.clock));
  for (const clock of clocks) clock.wallSkewMs = random.below(3) * HOUR_MS - HOUR_MS;
  const gateways = clients.map(({ store }) => {
    const gateway: { settings: LiveSettings; following?: Subscription; start(): void } = {
      settings: new LiveSettings(),
      start() {
        this.following?.unsubscribe();
        this.settings = new LiveSettings();
        this.following = followSettings(this.settings, { store, clock: cluster.clock }).subscribe();
      },
    };
    gateway.start();
    return gateway;
  });

  /** The last acknowledged value of each setting. A setting is absent while the outcome of a change to it is unknown. */
  const expected = new Map<string, number>();
  const change = (): void => {
    const through = random.below(3);
    const name = random.pick(['user-limit', 'address-limit']);
    const value = 1 + random.below(1_000);
    const ports = { store: clients[through]!.store, clock: clocks[through]!, random, copies: 3 };
    let isOver = false;
    expected.delete(name);
    changeSettings({ set: { [name]: String(value) }, by: `admin-${through}` }, ports).subscribe({
      complete: () => {
        counts.made++;
        expected.set(name, value);
        isOver = true;
      },
      error: () => {
        counts.failed++;
        isOver = true;
      },
    });
    while (!isOver) cluster.advance(5);
  };

  let mend = null as (() => void) | null;
  const breakSomething = (): void => {
    counts.faults++;
    const [node, other] = [random.pick(cluster.nodes), random.pick(cluster.nodes)];
    if (random.fraction() < 0.4) {
      transport.crash(node);
      mend = () => transport.start(node);
    } else {
      // If two different nodes are isolated, no node can reach another, and writes fail partway through.
      for (const each of new Set([node, other])) cluster.isolate(each);
      mend = () => cluster.heal();
    }
  };
  for (let step = 0; step < STEPS; step++) {
    if (mend !== null && random.fraction() < 0.5) {
      mend();
      mend = null;
    } else if (mend === null && random.fraction() < 0.5) {
      // The short delay means that the fault usually occurs during a change.
      cluster.clock.after(random.below(15), breakSomething);
    }
    if (random.fraction() < 0.1) random.pick(gateways).start();
    change();
    cluster.advance(random.below(500));
  }
  mend?.();
  cluster.advance(30_000);
  const values = ({ settings: { current } }: (typeof gateways)[number]) => ({
    'user-limit': current.userLimit,
    'address-limit': current.addressLimit,
  });
  for (const gateway of gateways) {
    expect(values(gateway), `seed ${seed}`).toEqual(values(gateways[0]!));
    expect(values(gateway), `seed ${seed}`).toMatchObject(Object.fromEntries(expected));
    expect(gateway.settings.version, `seed ${seed}`).toBe(gateways[0]!.settings.version);
  }
  change();
  cluster.advance(1_000);
  for (const gateway of gateways)
    expect(values(gateway), `seed ${seed}, a second after the last change`).toMatchObject(Object.fromEntries(expected));
  for (const { following } of gateways) following?.unsubscribe();
}

it('all gateways end up with what was acknowledged last, and follow a healthy cluster within a second', () => {
  const counts = { made: 0, failed: 0, faults: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) run(seed, counts);
  // Check that the simulation really exercised successful changes, failed changes and faults.
  expect(counts.made).toBeGreaterThan(10 * SEEDS);
  expect(counts.failed).toBeGreaterThan(SEEDS);
  expect(counts.faults).toBeGreaterThan(5 * SEEDS);
});

it('an idle gateway that needs a watch holds none, sees a change within a round, and watches again once it has work', () => {
  const cluster = new TestCluster({ seed: 1 });
  const { store } = clientOf(cluster);
  const activity = new Activity(cluster.clock);
  activity.start();
  const settings = new LiveSettings();
  followSettings(settings, {
    store,
    clock: Object.assign(new SkewedClock(cluster.clock), { activity }),
    isMigrating: true,
  }).subscribe();
  const watchesAfter = (durationMs: number): number => {
    cluster.advance(durationMs);
    return cluster.nodes.reduce((sum, name) => sum + cluster.node(name).stats().watches.watches, 0);
  };
  expect([watchesAfter(10_000), watchesAfter(30_000)]).toEqual([1, 0]);
  const ports = { store, clock: cluster.clock, random: new SeededRandom(1), copies: 3 };
  changeSettings({ set: { 'user-limit': '7' }, by: 'admin' }, ports).subscribe();
  expect([watchesAfter(5_500), settings.current.userLimit]).toEqual([0, 7]);
  activity.note();
  expect(watchesAfter(500)).toBe(1);
});
